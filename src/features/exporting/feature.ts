/** Keys for Redis and Valkey: an RDB file for SYNC, and the changes for servers that replicate. */
import type { Feature } from '../feature.js';
import { EditLog } from './edit-log.js';
import { editsCommand } from './edits-command.js';
import { SyncCommands } from './sync-commands.js';

declare module '../../group/peer-rpc.js' {
  interface RpcMethods {
    /**
     * Makes the node record key changes for a while longer, so that `tgcache-node export serve` can
     * switch to it if the node that it is reading from fails.
     */
    'hold-edits': { params: null; result: undefined };
  }
}

export const exporting: Feature = {
  create({ server, config }) {
    const { group, report, clock, peerRpc, listeners, table } = server;
    const { dataDir } = config;
    const editLog = new EditLog({ group, clock, peerRpc, listeners });
    return {
      commands: new SyncCommands({ ...server, dataDir }).commands,
      subcommands: [editsCommand({ group, report, table, editLog })],
      rpcHandlers: { 'hold-edits': () => void editLog.hold() },
      checks: [() => editLog.tick()],
    };
  },
};
