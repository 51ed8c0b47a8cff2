/**
 * Gives this node a log, which it needs to take part in a cluster. Normally, the log is in its data
 * directory. If that is empty, the node waits until it can form a new cluster, restore one from a
 * backup or join an existing one (members/formation.ts), and then creates its first log.
 */

import { storageFault, TgError } from '../errors.js';
import type { LogStore, PeerHello } from '../ports.js';
import type { Message } from '../raft/messages.js';
import type { Configuration, NodeId, SnapshotMeta } from '../raft/types.js';
import type { NodeConfig } from '../settings/node-config.js';
import type { Note } from '../settings/settings.js';
import { nodeLimits } from './limits.js';
import { memberOf } from './members/configuration-changes.js';
import {
  awaitingFounderNote,
  clusterIdOf,
  expectingNote,
  Formation,
  type FormationVerdict,
  firstWrite,
  hasRestoreFrom,
  restoredIdOf,
  waitingNote,
} from './members/formation.js';
import { Restorer, type RestorerOptions } from './members/restorer.js';
import type { NodeAdapters } from './node-ports.js';
import { firstTerm } from './snapshots/first-state.js';
import { type OnSizes, type Recovered, recover } from './snapshots/recovery.js';

export interface LogOpenerOptions extends RestorerOptions {
  readonly config: NodeConfig;
  readonly directory: Pick<NodeAdapters['directory'], 'identity' | 'setClusterId' | 'hasPermit'>;
  readonly logStore: LogStore;
  /** Called once, with the log of the cluster that this node has formed or joined. */
  readonly onFormed: (recovered: Recovered) => void;
  /** Called when `isFilling` changes, so that the peers can be sent a new hello. */
  readonly onFilling: () => void;
  /** Only called at startup. */
  readonly onSizes: OnSizes;
  readonly onFailed: (error: TgError) => void;
}

export class LogOpener {
  /**
   * True once this node has begun to receive or load a restored cluster's first snapshot. It is
   * reset if the transfer fails.
   */
  isFilling = false;
  private readonly formation: Formation;
  private readonly restorer: Restorer;
  /**
   * The attempt to form, restore or join a cluster. It is null until one begins, and again if it is
   * abandoned.
   */
  private forming: Promise<void> | null = null;
  /** The last message that logOnce() logged. */
  private lastNote = '';

  constructor(private readonly options: LogOpenerOptions) {
    const { config, directory } = options;
    const { incarnation } = directory.identity;
    const lacksPermit = config.isFromSetup && directory.hasPermit !== true;
    const self = { id: config.id, incarnation, restores: hasRestoreFrom(config), lacksPermit };
    this.formation = new Formation(self, config.initialCluster);
    this.restorer = new Restorer(options);
  }

  /** Reads the data directory. */
  async open(): Promise<Recovered> {
    if (this.options.directory.identity.clusterId !== null) this.warnOfUnusedBackup();
    return this.read(this.options.onSizes);
  }

  /**
   * Loads the snapshot and the log. If the directory has a first entry or snapshot but no cluster
   * ID yet, this also completes the cluster's formation.
   */
  private async read(onSizes?: OnSizes): Promise<Recovered> {
    let recovered = await this.recover(onSizes);
    const { snapshot, configurations } = recovered.log;
    const first = configurations[0]?.configuration;
    const { directory, logStore } = this.options;
    if (directory.identity.clusterId === null && first != null) {
      await directory.setClusterId(clusterIdOf(first));
    } else if (directory.identity.clusterId === null && snapshot !== null) {
      // This is a restored cluster's first snapshot.
      await logStore.write(firstTerm(snapshot));
      await directory.setClusterId(restoredIdOf(snapshot));
      recovered = { ...recovered, log: await logStore.load(nodeLimits.logWindowBytesMax) };
    }
    await this.moveSnapshot();
    return recovered;
  }

  private warnOfUnusedBackup(): void {
    const { config, logger } = this.options;
    if (!hasRestoreFrom(config)) return;
    logger.warn(
      'ignoring restore-from because this node already belongs to a cluster. Remove the ' +
        'setting, or that backup may be restored again if all members lose their data. To ' +
        'restore it now, stop all nodes and empty their data directories',
    );
  }

  /**
   * Moves the snapshot to the current storage layout, in case that has changed. If there isn't
   * enough disk space, the next snapshot completes the change.
   */
  private async moveSnapshot(): Promise<void> {
    const { snapshotStore, logger } = this.options;
    try {
      await snapshotStore.followLayout?.();
    } catch (error) {
      if (error instanceof TgError) throw error;
      logger.warn(
        { err: error },
        'keeping the snapshot in the old layout until the next one is written',
      );
    }
  }

  /** Forms a cluster if no other nodes are needed for that. Call it if the node has no cluster. */
  formAlone(): void {
    this.form(this.formation.verdict());
  }

  /** Forms or joins a cluster if this peer was the last one to wait for. */
  peerUp(peer: PeerHello): void {
    this.form(this.formation.hear(peer));
  }

  peerDown(peer: NodeId): void {
    this.formation.peerDown(peer);
    this.form(this.formation.verdict());
  }

  /** Joins the sender's cluster if the messages include a heartbeat, which only a leader sends. */
  step(from: NodeId, messages: readonly Message[]): void {
    const clusterId = this.formation.clusterOf(from);
    const leads = messages.some(({ kind }) => kind === 'heartbeat-request');
    if (leads && clusterId !== null) this.form({ kind: 'adopt', clusterId });
  }

  /** Receives a restored cluster's first snapshot. Resolves when it is durable. */
  async receive(
    from: NodeId,
    meta: SnapshotMeta,
    chunks: AsyncIterable<Uint8Array>,
  ): Promise<void> {
    const { config, directory, logger } = this.options;
    // The snapshot must belong to the sender's cluster, and list this node's data directory.
    const isOwn =
      restoredIdOf(meta) === this.formation.clusterOf(from) &&
      memberOf(meta.configuration, config.id)?.incarnation === directory.identity.incarnation;
    if (!isOwn || this.forming !== null)
      throw new Error('this node is not part of the cluster yet');
    this.setFilling(true);
    const stored = this.restorer.receive(meta, chunks);
    const failed = (error: unknown) => {
      const code = error instanceof TgError ? error.code : null;
      if (code === 'STORAGE_FAILED' || code === 'UNKNOWN_FORMAT') throw error;
      logger.warn({ from, error: String(error) }, 'failed to receive the restored data');
      this.giveUp();
    };
    this.begin(stored.then(() => this.openRestored(), failed));
    return stored;
  }

  /** Resolves when the attempt to form a cluster is over, so that the directory can be closed. */
  async untilIdle(): Promise<void> {
    await this.forming;
  }

  /** Acts on the decision of how to get a cluster. */
  private form(verdict: FormationVerdict): void {
    const { config, isStopped } = this.options;
    if (this.forming !== null || isStopped()) return;
    switch (verdict.kind) {
      case 'wait':
        return this.logOnce(waitingNote(config, verdict.missing));
      case 'await-founder':
        return this.logOnce(awaitingFounderNote);
      case 'expect':
        return this.logOnce(expectingNote(verdict.peer, verdict.isFirstMember));
      case 'restore':
        if (verdict.by === config.id) return this.begin(this.restore(verdict.configuration));
        return this.logOnce({
          level: 'info',
          text: `waiting for ${verdict.by} to restore its backup`,
        });
      case 'bootstrap':
        return this.begin(this.bootstrap(verdict.configuration, verdict.clusterId));
      case 'adopt':
        return this.begin(this.adopt(verdict.clusterId));
    }
  }

  private logOnce({ level, text }: Note): void {
    if (text !== this.lastNote) this.options.logger[level](text);
    this.lastNote = text;
  }

  private begin(step: Promise<void>): void {
    const { onFailed, isStopped } = this.options;
    this.forming = step.catch((error: unknown) => {
      if (!isStopped()) onFailed(storageFault(error, 'the cluster could not be formed'));
    });
  }

  private setFilling(isFilling: boolean): void {
    if (this.isFilling === isFilling || this.options.isStopped()) return;
    this.isFilling = isFilling;
    this.options.onFilling();
  }

  /** Abandons an attempt that has left the directory empty, and decides again what to do. */
  private giveUp(): void {
    this.forming = null;
    this.setFilling(false);
    this.form(this.formation.verdict());
  }

  private async restore(configuration: Configuration): Promise<void> {
    const { config, logger } = this.options;
    const path = config.settings.get('restore-from');
    logger.info({ path }, 'all initial members are empty: restoring the backup');
    // The restore continues if a member merely restarts in the meantime. It is abandoned if a
    // member loses its directory or turns up with data.
    const isWanted = () => {
      const now = this.formation.verdict();
      if (now.kind !== 'restore') return now.kind === 'wait';
      return now.by === config.id && clusterIdOf(now.configuration) === clusterIdOf(configuration);
    };
    if (await this.restorer.restore(configuration, isWanted)) await this.openRestored();
    else this.giveUp();
  }

  private async openRestored(): Promise<void> {
    const { directory, logger, onFormed, isStopped } = this.options;
    if (isStopped()) return;
    this.setFilling(true);
    onFormed(await this.read());
    const { clusterId } = directory.identity;
    logger.info({ clusterId }, 'formed a new cluster from a backup');
  }

  /** Writes the first configuration as the first entry, which is the same on every first member. */
  private async bootstrap(configuration: Configuration, clusterId: string): Promise<void> {
    const { logStore, logger } = this.options;
    await logStore.write(firstWrite(configuration));
    await this.adopt(clusterId);
    logger.info({ clusterId, voters: configuration.voters }, 'formed a new cluster');
  }

  private async adopt(clusterId: string): Promise<void> {
    const { directory, onFormed } = this.options;
    await directory.setClusterId(clusterId);
    this.warnOfUnusedBackup();
    onFormed(await this.recover());
  }

  private recover(onSizes?: OnSizes): Promise<Recovered> {
    const { logStore, snapshotStore, state } = this.options;
    return recover(logStore, snapshotStore, state.loadingProgress, onSizes);
  }
}
