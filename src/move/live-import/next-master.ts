/**
 * The port at which the old server finds its new master. After `FAILOVER` it holds its writes until
 * its replica has all of them, and then asks that replica to follow it. From then on it gets every
 * change of the cluster, so that its users can return.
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
import type { ExportOrder } from '../export/read-rdb.js';
import { moveLimits } from '../limits.js';
import { FollowerServer, type TakeOver } from '../psync/follower-server.js';

export interface NextMasterOptions extends ExportOrder {
  /** Where to listen. Null for any port at the address that the source sees. */
  readonly address: HostPort | null;
  readonly listenPassword: string | undefined;
  /**
   * Resolves when the cluster has all changes of the source up to this offset, and copies none
   * afterwards. Null if the old server must not follow the cluster.
   */
  readonly takeOver: TakeOver | null;
}

export class NextMaster {
  /** What the old server must send as masterauth. It is empty if no other machine can connect. */
  password = '';
  private readonly changes: ClusterChanges;
  private server: FollowerServer | null = null;
  private listening: Promise<HostPort> | null = null;

  constructor(private readonly options: NextMasterOptions) {
    this.changes = new ClusterChanges(options);
  }

  /** Listens if it does not yet, and returns the address for the source. */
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
      // The old server may have a masteruser for its own replication.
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

  /** Throws CommandError if the old server lacks keys that were written since the switch. */
  checkVerdict(): void {
    this.changes.checkVerdict();
  }

  async close(): Promise<void> {
    this.changes.close();
    await this.server?.close();
  }
}
