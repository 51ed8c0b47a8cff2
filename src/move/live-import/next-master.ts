/**
 * The port that acts as the old server's new master when a live import switches over. After
 * `FAILOVER`, the old server pauses its writes until its replica, the import, has all of them. It
 * then connects here as a replica and receives all of the cluster's changes, so that users can
 * switch back.
 */

import { randomBytes } from 'node:crypto';
import { CommandError } from '../../admin/command-error.js';
import {
  formatHostPort,
  type HostPort,
  isAnyHost,
  isLoopback,
  withoutMapping,
} from '../../net/host-port.js';
import { ClusterChanges } from '../export/cluster-changes.js';
import type { ExportOptions } from '../export/cluster-rdb.js';
import { moveLimits } from '../limits.js';
import { FollowerServer, type TakeOver } from '../psync/follower-server.js';

export interface NextMasterOptions extends ExportOptions {
  /**
   * Where to listen. If null, a free port on the replication connection's local address is used.
   */
  readonly address: HostPort | null;
  readonly listenPassword: string | undefined;
  /**
   * Also makes the import stop copying. Null if the old server can't become the cluster's replica:
   * the import only covers some keys, the cluster has shards, or the server lacks FAILOVER.
   */
  readonly takeOver: TakeOver | null;
}

export class NextMaster {
  /** The old server's `masterauth`. By default it is random, or empty on a loopback address. */
  password = '';
  private readonly changes: ClusterChanges;
  private server: FollowerServer | null = null;
  private listening: Promise<HostPort> | null = null;

  constructor(private readonly options: NextMasterOptions) {
    this.changes = new ClusterChanges(options);
  }

  /** Opens the port if necessary, and returns the address that the source should connect to. */
  async addressFor(localAddress: string): Promise<HostPort> {
    const local = withoutMapping(localAddress);
    this.listening ??= this.listen(this.options.address ?? { host: local, port: 0 });
    const address = await this.listening;
    return isAnyHost(address.host) ? { ...address, host: local } : address;
  }

  private async listen(address: HostPort): Promise<HostPort> {
    const { listenPassword, takeOver } = this.options;
    const usual = isLoopback(address.host) ? '' : randomBytes(16).toString('hex');
    this.password = listenPassword ?? usual;
    const server = new FollowerServer({
      source: this.changes,
      // The old server may already have `masteruser` set.
      login: { user: null, password: this.password },
      backlogBytes: moveLimits.followerBacklogBytes,
      note: this.options.operator.say,
      ...(takeOver === null ? {} : { takeOver }),
    });
    await server.start(address).catch((error: Error) => {
      throw new CommandError(`can't listen on ${formatHostPort(address)}: ${error.message}`);
    });
    this.server = server;
    return { ...address, port: server.port };
  }

  /** Returns why the old server could not follow the cluster, or null if it can. */
  refusal(): Promise<string | null> {
    return this.changes.check().then(
      () => null,
      (error: Error) => error.message,
    );
  }

  checkLosses(): void {
    this.changes.checkLosses();
  }

  async close(): Promise<void> {
    this.changes.close();
    await this.server?.close();
  }
}
