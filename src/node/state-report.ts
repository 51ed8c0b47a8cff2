/**
 * Implements GroupReport, which shows operators the Raft group and the applied state, mostly
 * through INFO, and lets them start snapshots and backups.
 */

import type {
  BackupReservation,
  DamageReport,
  DatabaseInfo,
  GroupReport,
  KeyspaceInfo,
  LoadingInfo,
  MemoryReport,
  OnceInfo,
  OpenBackup,
  RaftNumbers,
  RaftTimes,
  ScriptsInfo,
  SnapshotInfo,
} from '../group/group-report.js';
import type { UncertainWrites } from '../group/leadership-history.js';
import type { LogReport } from '../group/log-report.js';
import type { LeaseReport, MemberStatus } from '../group/node-reports.js';
import { parseSpareNodes, type SpareNodes, spareNodesSetting } from '../group/spare-nodes.js';
import type { Clock, PeerRefusal } from '../ports.js';
import type { NodeId, Role } from '../raft/types.js';
import { DATABASES_MAX, type Keyspace } from '../statemachine/api/keys.js';
import type { Scripts } from '../statemachine/api/scripts.js';
import type { AppliedState } from './consensus/applied-state.js';
import type { Consensus } from './consensus/consensus.js';
import type { EntryRecorder } from './consensus/entry-recorder.js';
import { memberStatusOf } from './member-status.js';
import type { ClusterView } from './members/cluster-view.js';
import type { Holds } from './members/hold.js';
import type { Freshness } from './operations/freshness.js';
import type { UncertainCounts } from './operations/lost-operations.js';
import type { ClusterLevel } from './shared-settings/cluster-level.js';
import type { LastLeader } from './shared-settings/last-leader.js';
import type { BackupOpener } from './snapshots/backup-opener.js';
import { digestOf, type StateDigest } from './snapshots/digest.js';
import { rebuilt } from './snapshots/recovery.js';
import { noSnapshots, type Snapshotter } from './snapshots/snapshotter.js';
import type { UndoKeeper } from './snapshots/undo-keeper.js';

export interface StateReportOptions {
  readonly self: NodeId;
  readonly clusterId: () => string | null;
  readonly clock: Clock;
  readonly freshness: Pick<Freshness, 'freshAtMs'>;
  readonly holds: Pick<Holds, 'heldMs'>;
  readonly lost: UncertainCounts;
  readonly lastLeader: Pick<LastLeader, 'lostAtMs'>;
  readonly state: AppliedState;
  readonly consensus: Consensus;
  readonly level: ClusterLevel;
  readonly view: Pick<ClusterView, 'emptiedMajority' | 'ownHttpAddress' | 'peerHttpAddresses'>;
  readonly entryRecorder: EntryRecorder;
  readonly memory: MemoryReport;
  readonly leases: () => LeaseReport;
  readonly damage: () => DamageReport | null;
  readonly snapshotter: () => Snapshotter | null;
  readonly backupOpener: () => BackupOpener | null;
  readonly undo: () => Pick<UndoKeeper, 'drop'> | null;
  readonly plainTextPeers: () => number;
  readonly secondSecretPeers: () => readonly NodeId[];
  readonly peerRefusals: () => readonly PeerRefusal[];
  readonly clockAheadMs: () => number;
}

export class StateReport implements GroupReport {
  constructor(private readonly options: StateReportOptions) {}

  raftInfo(): ReadonlyMap<string, string | number> {
    const { self, consensus, level } = this.options;
    const { core } = consensus;
    const numbers = this.raftNumbers();
    return new Map([
      ['node_id', self],
      ['state', states[core?.role ?? 'learner']],
      ['term', numbers.term],
      ['leader_id', core?.leader ?? ''],
      ['commit_index', numbers.commitIndex],
      ['last_applied', numbers.lastApplied],
      ['last_log_index', numbers.lastLogIndex],
      ['snapshot_index', numbers.snapshotIndex],
      ['voters', core?.configuration.voters.join(',') ?? ''],
      ['learners', core?.configuration.learners.join(',') ?? ''],
      ['lag_entries', numbers.lagEntries],
      ...this.spareFields(),
      ['level', level.own],
      ['cluster_level', level.logged],
      ['plain_text_peers', numbers.plainTextPeers],
      ['clock_ahead_ms', numbers.clockAheadMs],
      ['second_secret_peers', this.options.secondSecretPeers().join(',')],
      ['http_address', this.options.view.ownHttpAddress ?? ''],
      ['peer_http_addresses', this.options.view.peerHttpAddresses.join()],
    ]);
  }

  raftNumbers(): RaftNumbers {
    const { consensus, plainTextPeers, clockAheadMs } = this.options;
    const status = consensus.core?.status() ?? withoutLog;
    const { term, commitIndex, lastApplied, lastLogIndex, snapshotIndex } = status;
    return {
      term,
      commitIndex,
      lastApplied,
      lastLogIndex,
      snapshotIndex,
      lagEntries: Math.max(0, commitIndex - lastApplied),
      plainTextPeers: plainTextPeers(),
      clockAheadMs: clockAheadMs(),
    };
  }

  /** Lists the spares, and the lost members that a spare has replaced. */
  private spareFields(): Fields {
    const { spares, replaced } = this.spareNodes;
    return [
      ['spares', spares.join(',')],
      ['replaced', replaced.map(({ node }) => node).join(',')],
    ];
  }

  private get spareNodes(): SpareNodes {
    return parseSpareNodes(this.options.state.machine.clusterSetting(spareNodesSetting));
  }

  get clusterId(): string | null {
    return this.options.clusterId();
  }

  memberStatus(): MemberStatus | null {
    const { consensus, clock, freshness } = this.options;
    const { driver } = consensus;
    if (driver === null) return null;
    const behindMs = clock.elapsedMs() - freshness.freshAtMs;
    return memberStatusOf(driver.core.status(), behindMs, driver.times.newestRoundTripMs);
  }

  uncertainWrites(): UncertainWrites {
    const { lost, lastLeader, holds } = this.options;
    const { lostAtMs } = lastLeader;
    return { afterTerm: lost.afterTerm, counts: lost.list(), heldMs: holds.heldMs, lostAtMs };
  }

  get raftTimes(): RaftTimes | null {
    return this.options.consensus.driver?.times ?? null;
  }

  get log(): LogReport | null {
    const { consensus, entryRecorder } = this.options;
    return consensus.core === null ? null : entryRecorder;
  }

  keyspaceInfo(): KeyspaceInfo {
    const { machine } = this.options.state;
    const { keyspace } = machine;
    return {
      keys: keyspace.size,
      keysWithTtl: keyspace.stats.keysWithTtl,
      databases: databasesOf(keyspace),
      usedBytes: keyspace.usedBytes,
      unfreedBytes: keyspace.stats.unfreedBytes,
      allocatedBytes: keyspace.stats.allocatedBytes,
      untouchedBytes: keyspace.stats.untouchedBytes,
      protectedKeys: keyspace.protectedKeys,
      protectedBytes: keyspace.protectedBytes,
      unevictableBytes: keyspace.unevictable.bytes,
      expired: keyspace.stats.expired,
      expiredMembers: keyspace.stats.expiredMembers,
      activelyExpired: keyspace.stats.activelyExpired,
      blessedKeys: keyspace.stats.blessedKeys,
      activelyExpiredMembers: keyspace.stats.activelyExpiredMembers,
      evicted: keyspace.stats.evicted,
      evictedWithoutTtl: keyspace.stats.evictedWithoutTtl,
      hits: machine.hits,
      misses: machine.misses,
    };
  }

  get memory(): MemoryReport {
    return this.options.memory;
  }

  scriptsInfo(): ScriptsInfo {
    return scriptsInfoOf(this.options.state.machine.scripts);
  }

  leases(): LeaseReport {
    return this.options.leases();
  }

  libraries(): readonly string[] {
    return this.options.state.machine.scripts.store.allLibraries.map(({ source }) => source);
  }

  scriptOnlyReads(command: string, script: string): boolean {
    return this.options.state.machine.scripts.onlyReads(command, script);
  }

  resetHitCounts(): void {
    this.options.state.machine.resetHitCounts();
  }

  onceInfo(): OnceInfo {
    const { count: sessions, bytes } = this.options.state.machine.sessions;
    return { sessions, bytes };
  }

  loadingInfo(): LoadingInfo | null {
    const { loading, loadingProgress } = this.options.state;
    return loading ? loadingProgress.info() : null;
  }

  receivedBytes(): number | null {
    return this.options.state.receivedBytes;
  }

  restoredBytes(): number {
    return this.options.state.loadingProgress.restoredBytes;
  }

  emptiedMajority(): readonly string[] {
    return this.options.view.emptiedMajority();
  }

  peerRefusals(): readonly PeerRefusal[] {
    return this.options.peerRefusals();
  }

  damage(): DamageReport | null {
    return this.options.damage();
  }

  snapshotInfo(): SnapshotInfo {
    return this.options.snapshotter()?.info() ?? noSnapshots;
  }

  takeSnapshot(): Promise<boolean> | null {
    return this.options.snapshotter()?.takeNow() ?? null;
  }

  async dropUndo(): Promise<boolean> {
    return this.options.undo()?.drop() ?? true;
  }

  async openBackup(): Promise<OpenBackup | null> {
    const { self, clock } = this.options;
    const opener = this.options.backupOpener();
    const { clusterId } = this;
    if (opener === null || clusterId === null) return null;
    return opener.open({ self, clusterId, clock });
  }

  reserveBackup(): BackupReservation | null {
    const { self, clock } = this.options;
    const opener = this.options.backupOpener();
    const { clusterId } = this;
    if (opener === null || clusterId === null) return null;
    return opener.reserve({ self, clusterId, clock });
  }

  digest(): Promise<StateDigest> {
    return digestOf(this.options.state, this.options.clock);
  }

  reload(): void {
    const { state } = this.options;
    if (!state.machine.keyspace.isReleased) state.replace(rebuilt(state.machine));
  }
}

export function scriptsInfoOf({ store, functions }: Scripts): ScriptsInfo {
  const libraries = store.allLibraries;
  return {
    scripts: store.count,
    scriptBytes: store.bytes,
    libraries: libraries.length,
    functions: functions.index.size,
    libraryBytes: libraries.reduce((sum, { source }) => sum + source.length, 0),
  };
}

type Fields = [string, string | number][];

const states: Readonly<Record<Role, string>> = {
  leader: 'leader',
  follower: 'follower',
  learner: 'learner',
  candidate: 'candidate',
  'pre-candidate': 'candidate',
};

const withoutLog = { term: 0, commitIndex: 0, lastApplied: 0, lastLogIndex: 0, snapshotIndex: 0 };

/** Returns the databases that contain keys. */
function databasesOf(keyspace: Keyspace): DatabaseInfo[] {
  const found: DatabaseInfo[] = [];
  for (let database = 0; database < DATABASES_MAX; database++) {
    const keys = keyspace.sizeOf(database);
    if (keys === 0) continue;
    found.push({
      database,
      keys,
      keysWithTtl: keyspace.stats.keysWithTtlOf(database),
      timedValues: keyspace.stats.timedValuesOf(database),
    });
  }
  return found;
}
