/**
 * Opens the log with which this node becomes part of a cluster: the one in its data directory or,
 * if that is empty, the first one of a cluster that it forms or joins.
 */

import { storageFault, TgError } from '../errors.js';
import type { Logger } from '../log.js';
import type { LogStore, PeerHello, SnapshotStore } from '../ports.js';
import type { Configuration } from '../raft/types.js';
import type { NodeConfig } from '../settings/node-config.js';
import type { Loading } from './consensus/loading.js';
import {
  clusterIdOf,
  Formation,
  type FormationVerdict,
  firstWrite,
  waitingNote,
} from './members/formation.js';
import type { NodeAdapters } from './node-ports.js';
import { type Recovered, recover } from './snapshots/recovery.js';

export interface LogOpenerOptions {
  readonly config: NodeConfig;
  readonly directory: Pick<NodeAdapters['directory'], 'identity' | 'setClusterId'>;
  readonly logStore: LogStore;
  readonly snapshotStore: SnapshotStore;
  readonly loading: Loading;
  readonly logger: Pick<Logger, 'info' | 'warn'>;
  /** Called once, with the log of the cluster that this node has formed or joined. */
  readonly onFormed: (recovered: Recovered) => void;
  readonly onFailed: (error: TgError) => void;
}

export class LogOpener {
  private readonly formation: Formation;
  private isForming = false;
  private lastWait = '';

  constructor(private readonly options: LogOpenerOptions) {
    const { config, directory } = options;
    const { incarnation } = directory.identity;
    this.formation = new Formation({ id: config.id, incarnation }, config.initialCluster);
  }

  /** Reads the data directory. */
  async open(): Promise<Recovered> {
    const recovered = await this.recover();
    const [first] = recovered.log.configurations;
    const { directory } = this.options;
    // A crash may have happened between the first entry and this step.
    if (directory.identity.clusterId === null && first?.configuration != null) {
      await directory.setClusterId(clusterIdOf(first.configuration));
    }
    await this.moveSnapshot(recovered.machine.level);
    return recovered;
  }

  /** Completes a change of the layout. Without space for it, the next snapshot does that. */
  private async moveSnapshot(level: number): Promise<void> {
    const { snapshotStore, logger } = this.options;
    try {
      await snapshotStore.followLayout?.(level);
    } catch (error) {
      if (error instanceof TgError) throw error;
      logger.warn({ err: error }, 'the snapshot stays in the previous layout until the next one');
    }
  }

  /** Forms a cluster if that does not depend on other nodes. Call it if there is none yet. */
  formAlone(): void {
    this.form(this.formation.verdict());
  }

  /** Forms or joins a cluster if this peer was the last one to wait for. */
  peerUp(peer: PeerHello): void {
    this.form(this.formation.hear(peer));
  }

  private form(verdict: FormationVerdict): void {
    const { config, logger, onFailed } = this.options;
    if (verdict.kind === 'wait') {
      const { level, text } = waitingNote(config, verdict.missing);
      if (text !== this.lastWait) logger[level](text);
      this.lastWait = text;
      return;
    }
    if (this.isForming) return;
    this.isForming = true;
    const joined =
      verdict.kind === 'bootstrap'
        ? this.bootstrap(verdict.configuration, verdict.clusterId)
        : this.adopt(verdict.clusterId);
    joined.catch((error: unknown) =>
      onFailed(storageFault(error, 'the cluster could not be formed')),
    );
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
    onFormed(await this.recover());
  }

  private recover(): Promise<Recovered> {
    const { logStore, snapshotStore, loading } = this.options;
    return recover(logStore, snapshotStore, loading);
  }
}
