/**
 * A Group with a single node on the real state machine. It answers operations in order after some
 * event loop iterations, as a cluster does. Tests can hold replies back and set refusals.
 */

import { newestLevel } from '../../src/levels.js';
import { noSnapshots } from '../../src/node/snapshots/snapshotter.js';
import { scriptsInfoOf } from '../../src/node/state-report.js';
import type { Args } from '../../src/resp/args.js';
import { userPrefix } from '../../src/server/acl/user-settings.js';
import type {
  ClusterNode,
  ExecutionMeter,
  Group,
  GroupReport,
  LoadingInfo,
  NodeAddress,
  OnceInfo,
  OpenBackup,
  Origin,
  Refusal,
  ScriptsInfo,
  SessionReadSpec,
  SettingOutcome,
  SettingsWatcher,
  SharedSettings,
  SnapshotInfo,
} from '../../src/server/group.js';
import type { UncertainWrites } from '../../src/server/leadership-history.js';
import type { LogReport } from '../../src/server/log-report.js';
import type { MemberStatus } from '../../src/server/node-reports.js';
import { BatchWriter, levelSetting } from '../../src/statemachine/batch-format.js';
import type { KeyspaceSpec, SpecBase } from '../../src/statemachine/command-spec.js';
import type { KeyListener } from '../../src/statemachine/keyspace/key-listener.js';
import type { ScriptHost } from '../../src/statemachine/scripts/host.js';
import { StateMachine } from '../../src/statemachine/state-machine.js';
import { encodeBackup } from '../../src/storage/backup-format.js';

interface Operation {
  readonly origin: Origin;
  readonly answer: () => void;
}

export class FakeGroup implements Group, SharedSettings, GroupReport {
  readonly machine = new StateMachine(undefined, 0, [[levelSetting, String(newestLevel())]]);
  isLeader = true;
  refusal: Refusal | null = null;
  /** Replies are held back while this is true. */
  held = false;
  /** If true, reads run at once when no operation is pending, as with a lease. */
  readsAtOnce = false;
  writes = 0;
  applyingOrigin: Origin | null = null;
  meter: ExecutionMeter | null = null;
  onLogging: Group['onLogging'] = null;
  isCurrent = true;
  readonly isFreshWithin = () => this.isCurrent;
  snapshots = noSnapshots;
  /** Ids of other nodes that are not reachable. */
  readonly lost = new Set<string>();
  /** The zone of all nodes; null if they have none. */
  zone: string | null = null;
  leaderPort = 7001;
  readonly shared = new Map<string, string>();
  settingsKnown: SharedSettings['settingsKnown'] = 'current';
  private readonly settingsWatchers: SettingsWatcher[] = [];
  private readonly waiting: Operation[] = [];
  private readonly watchers: (() => void)[] = [];
  private readonly writer = new BatchWriter();
  private scheduled = false;

  write(origin: Origin, spec: KeyspaceSpec, args: Args): Refusal | null {
    if (this.refuses(origin)) return this.refusal;
    const copy = args.clone();
    origin.lastWrite = this.writes + 1;
    this.push(origin, () => this.apply(origin, spec, copy));
    if (this.isLeader) this.onLogging?.(spec, copy, origin.database);
    return null;
  }

  writeRefusal(_spec: SpecBase, _args: Args, origin?: Origin): Refusal | null {
    return this.refuses(origin) ? this.refusal : null;
  }

  get clockMs(): number {
    return Date.now();
  }

  get applyingCommand(): SpecBase | null {
    return this.machine.command;
  }

  private refuses(origin?: Origin): boolean {
    return this.refusal === 'not-leader'
      ? origin?.forwardsToLeader?.() !== true
      : this.refusal !== null;
  }

  read(origin: Origin, spec: KeyspaceSpec | SessionReadSpec, args: Args): Refusal | null {
    // Followers execute reads too.
    const needsLeader = spec.kind === 'session-read' && spec.beforeWrite === true;
    const isAnswered = this.refusal === 'not-leader' && !needsLeader;
    if (!isAnswered && this.refuses(origin)) return this.refusal;
    if (this.readsAtOnce && origin.pending === 0) {
      this.run(origin, spec, args);
      origin.answered();
      return null;
    }
    const copy = args.clone();
    this.push(origin, () => {
      const denied = origin.denied?.(spec, copy) ?? null;
      if (denied === null) this.run(origin, spec, copy);
      else origin.reply.error(denied);
    });
    return null;
  }

  defer(origin: Origin, bytes: Uint8Array): void {
    const copy = new Uint8Array(bytes);
    this.push(origin, () => origin.reply.raw(copy));
  }

  leader(): NodeAddress | null {
    if (this.refusal === 'no-leader') return null;
    const id = this.isLeader ? 'n1' : 'n2';
    const tls = { host: '127.0.0.1', port: this.leaderPort + 100 };
    return { id, host: '127.0.0.1', port: this.leaderPort, tls };
  }

  hostScripts(host: ScriptHost): void {
    this.machine.scripts.host = host;
  }

  scriptOnlyReads(command: string, script: string): boolean {
    return this.machine.scripts.onlyReads(command, script);
  }

  scriptsInfo(): ScriptsInfo {
    return scriptsInfoOf(this.machine.scripts);
  }

  onceInfo(): OnceInfo {
    const { count: sessions, bytes } = this.machine.sessions;
    return { sessions, bytes };
  }

  onChange(run: () => void): void {
    this.watchers.push(run);
  }

  listen(listener: KeyListener | null): void {
    this.machine.keyspace.listen(listener);
  }

  /** Notifies the server that the role, the leader or the free capacity has changed. */
  changed(): void {
    for (const run of this.watchers) run();
  }

  get waitingCount(): number {
    return this.waiting.length;
  }

  /** Releases replies that were held back. */
  release(): void {
    this.held = false;
    this.schedule();
  }

  /** True if the node belongs to no cluster. */
  isAlone = false;

  nodes(): readonly ClusterNode[] {
    const offset = this.machine.appliedIndex;
    const members = ['n1', 'n2', 'n3'].map(
      (id, at): ClusterNode => ({
        id,
        host: '127.0.0.1',
        port: 7001 + at,
        peerPort: 17_001 + at,
        role: (id === 'n1') === this.isLeader && id !== 'n3' ? 'leader' : 'follower',
        self: id === 'n1',
        connected: !this.lost.has(id),
        lostAt: this.lost.has(id) ? 1 : null,
        zone: this.zone,
        location: null,
        httpAddress: null,
        level: 2,
        offset,
      }),
    );
    return this.isAlone ? [{ ...members[0]!, role: 'learner' }] : members;
  }

  replicaAnswer(): Promise<void> {
    return new Promise(() => {});
  }

  replicateNow(): void {}

  standing(): MemberStatus {
    const index = this.machine.appliedIndex;
    return {
      ...{
        role: this.isLeader ? 'leader' : 'follower',
        term: 3,
        leader: this.leader()?.id ?? null,
      },
      ...{ votedFor: 'n1', heard: null, candidacy: null, behindMs: 0 },
      ...{ commitIndex: index, appliedIndex: index, lastIndex: index, snapshotIndex: 0 },
      ...{ voters: ['n1', 'n2', 'n3'], followers: [] },
    };
  }

  lostWrites(): UncertainWrites {
    return { afterTerm: 0, counts: [], heldMs: null };
  }

  clusterId = '0000abcd';
  readonly raftTimes = null;
  log: LogReport | null = null;

  raftInfo(): ReadonlyMap<string, string | number> {
    return new Map<string, string | number>([
      ['node_id', 'n1'],
      ['term', 3],
      ...['commit_index', 'last_applied', 'last_log_index'].map((name): [string, number] => [
        name,
        this.machine.appliedIndex,
      ]),
      ['snapshot_index', 0],
      ['lag_entries', 0],
      ['plain_text_peers', 0],
      ['clock_ahead_ms', 0],
    ]);
  }

  reloads = 0;

  reload(): void {
    this.reloads++;
  }

  /** If false, no snapshot can be written for a backup. */
  backupsWork = true;
  /** Number of backups that were opened and not closed. */
  backupsOpen = 0;

  async openBackup(): Promise<OpenBackup | null> {
    if (!this.backupsWork) return null;
    const view = this.machine.openSnapshot();
    const chunks: Uint8Array[] = [];
    for (let chunk = view.next(); chunk !== null; chunk = view.next()) {
      chunks.push(Uint8Array.from(chunk));
    }
    view.close();
    const bytes = chunks.reduce((sum, { length }) => sum + length, 0);
    const index = this.machine.appliedIndex;
    const takenAtMs = Date.now();
    const head = { index, term: 3, clusterId: this.clusterId, node: 'n1', version: '1' };
    async function* given() {
      yield* chunks;
    }
    this.backupsOpen++;
    return {
      ...{ index, bytes, takenAtMs },
      pieces: encodeBackup({ ...head, takenAtMs, bytes }, given()),
      close: () => this.backupsOpen--,
    };
  }

  async digest() {
    return { index: this.machine.appliedIndex, digest: 'd'.repeat(40) };
  }

  loadingInfo(): LoadingInfo | null {
    if (this.refusal !== 'loading') return null;
    return { startedAtMs: Date.now() - 3000, totalBytes: 4000, loadedBytes: 1000 };
  }

  receivedBytes(): number | null {
    return null;
  }

  /** If false, snapshots fail. */
  snapshotsWork = true;

  takeSnapshot(): Promise<boolean> | null {
    if (this.snapshots.currentMs >= 0) return null;
    const { taken } = this.snapshots;
    const begun = Date.now();
    this.snapshots = { ...this.snapshots, currentMs: 0 };
    return new Promise((resolve) => {
      setImmediate(() => {
        const done = this.snapshotsWork ? { lastAtMs: begun, lastMs: 1, taken: taken + 1 } : {};
        this.snapshots = { ...this.snapshots, ...done, currentMs: -1 };
        resolve(this.snapshotsWork);
      });
    });
  }

  snapshotInfo(): SnapshotInfo {
    return this.snapshots;
  }

  keyspaceInfo() {
    const { keyspace, hits, misses } = this.machine;
    const figures = { keysWithTtl: 0, expired: 0, expiredMembers: 0, evicted: 0, hits, misses };
    const all = Array.from({ length: 16 }, (_, database) => ({
      database,
      keys: keyspace.sizeOf(database),
      keysWithTtl: keyspace.keysWithTtlOf(database),
    }));
    const databases = all.filter(({ keys }) => keys > 0);
    const { size: keys, usedBytes, unfreedBytes, keptKeys, keptBytes } = keyspace;
    return { ...figures, databases, keys, usedBytes, unfreedBytes, keptKeys, keptBytes };
  }

  forgetHits(): void {
    this.machine.forgetHits();
  }

  get appliedIndex(): number {
    return this.machine.appliedIndex;
  }

  get handedOut() {
    return this.machine.handedOut;
  }

  get homes() {
    return this.machine.homes;
  }

  /** Number of changes of users. */
  usersMark = 0;

  get sessions() {
    return this.machine.sessions;
  }

  keyspace() {
    return this.machine.keyspace;
  }

  /** Applies operations after some event loop iterations, in order. */
  async changeSettings(pairs: readonly (readonly [string, string])[]): Promise<SettingOutcome> {
    await new Promise<void>((resolve) => setImmediate(resolve));
    if (this.refusal !== null) return this.refusal;
    this.share(pairs);
    return null;
  }

  /** Simulates that another node has changed the settings. */
  share(pairs: readonly (readonly [string, string])[]): void {
    this.machine.skipEntry(this.machine.appliedIndex + 1);
    for (const [name, value] of pairs) {
      if (value === '') this.shared.delete(name);
      else this.shared.set(name, value);
    }
    const changed = new Set(pairs.map(([name]) => name));
    if (pairs.some(([name]) => name.startsWith(userPrefix))) this.usersMark++;
    for (const run of this.settingsWatchers) run(changed);
  }

  /** Entries that other nodes had acknowledged are applied first. */
  onCatchUp: () => void = () => {};
  catchUps = 0;

  async catchUp(): Promise<boolean> {
    this.catchUps++;
    await new Promise<void>((resolve) => setImmediate(resolve));
    this.onCatchUp();
    if (this.settingsKnown !== 'current') return false;
    return this.refusal !== 'no-leader' && this.refusal !== 'loading';
  }

  clusterSettings(prefix: string): readonly (readonly [string, string])[] {
    const ofLinks = this.machine
      .clusterSettings('link')
      .filter(([name]) => name.startsWith(prefix));
    return [...[...this.shared].filter(([name]) => name.startsWith(prefix)), ...ofLinks];
  }

  onSettings(run: SettingsWatcher): void {
    this.settingsWatchers.push(run);
  }

  get level(): number {
    return this.machine.level;
  }

  clusterSetting(name: string): string | null {
    return (
      this.shared.get(name) ?? (name.startsWith('link') ? this.machine.clusterSetting(name) : null)
    );
  }

  private push(origin: Origin, answer: () => void): void {
    origin.pending++;
    this.waiting.push({ origin, answer });
    this.schedule();
  }

  private schedule(): void {
    if (this.scheduled || this.held) return;
    this.scheduled = true;
    setImmediate(() => setImmediate(() => this.answerAll()));
  }

  private answerAll(): void {
    this.scheduled = false;
    for (const { origin, answer } of this.waiting.splice(0)) {
      origin.pending--;
      answer();
      origin.answered();
    }
  }

  private apply(origin: Origin, spec: KeyspaceSpec, args: Args): void {
    this.writes++;
    this.writer.begin();
    this.writer.append(spec.opcode, args, origin.database);
    const { machine } = this;
    const settingsBefore = machine.settingsVersion;
    machine.beginEntry(machine.appliedIndex + 1, this.writer.finish(Date.now(), 1));
    this.applyingOrigin = origin;
    const applied = machine.nextCommand();
    const begun = this.meter?.begin(applied, machine.commandArgs) ?? 0;
    machine.apply(applied, origin.reply, origin.tracker);
    this.meter?.end(origin, applied, machine.commandArgs, begun);
    this.applyingOrigin = null;
    machine.endEntry();
    if (machine.settingsVersion === settingsBefore) return;
    for (const run of this.settingsWatchers) run(null);
  }

  private run(origin: Origin, spec: KeyspaceSpec | SessionReadSpec, args: Args): void {
    const begun = this.meter?.begin(spec, args) ?? 0;
    const counts = origin.noTouch !== true || spec.name === 'touch';
    const context = this.machine.readContext(Date.now(), () => 1, counts, origin.database);
    if (spec.kind === 'session-read') spec.run(origin, context, args, origin.reply);
    else if (spec.kind === 'read') {
      spec.read(context, args, origin.reply);
      origin.tracker?.read(spec, args);
    } else throw new Error(`${spec.name} is no read`);
    this.machine.keyspace.settled();
    this.meter?.end(origin, spec, args, begun);
  }
}
