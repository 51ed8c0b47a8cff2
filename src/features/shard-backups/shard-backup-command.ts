/**
 * Implements TGCACHE SHARD-BACKUP, whose subcommands are the steps with which `tgcache-node shard
 * backup` captures all shards at the same moment.
 */

import { formatHostPort } from '../../net/host-port.js';
import type { Client } from '../../server/clients/client.js';
import { type LocalSpec, local } from '../../server/local-spec.js';
import type { Server } from '../../server/server.js';
import {
  Answer,
  otherShards,
  ownShard,
  ownSlots,
  restoredError,
  type ShardState,
} from '../../statemachine/api/shards.js';
import { needsAllKeys, notBegun } from '../backups/backup-command.js';
import type { Backups } from '../backups/backups.js';
import { replyLater } from '../shards/replies.js';
import { ShardError, type ShardLog } from '../shards/shard-log.js';
import type { ShardName } from '../shards/shard-name.js';
import type { LeaderHold } from './leader-hold.js';
import type { Reservations } from './reservations.js';

interface CommandParts extends Pick<Server, 'group' | 'securityLog' | 'table'> {
  readonly log: ShardLog;
  readonly shardName: ShardName;
  readonly transfers: Backups;
  readonly hold: LeaderHold;
  readonly reservations: Reservations;
}

export function shardBackupCommand(parts: CommandParts): LocalSpec {
  return local(
    'shard-backup',
    3,
    {
      group: 'cluster',
      acl: ['admin', 'slow', 'dangerous'],
      flags: ['admin', 'noscript', 'no_multi', 'skip_slowlog'],
      since: '7.2.4',
      summary: 'Coordinates a backup of all shards at a single point in time.',
      syntax: '<SHARDS | PREPARE | PAUSE | HOLD | FIX | RELEASE | KEEP>',
    },
    (client, args, reply) => {
      if (!client.user.readsAll(parts.table.named('tgcache|backup')!)) {
        return reply.error(`${needsAllKeys}, and to run TGCACHE BACKUP`);
      }
      const step = args.text(2).toLowerCase();
      return replyLater(client, async () => (await run(parts, client, step)) ?? Answer.ok);
    },
  );
}

async function run(parts: CommandParts, client: Client, step: string) {
  const { log, shardName, hold, reservations, transfers } = parts;
  switch (step) {
    case 'shards':
      await log.catchUp();
      // Fail here, or a backup script could mistake a shard that lost its disks for an unsharded
      // cluster.
      if (shardName.isUnassigned) throw shardName.unassignedError();
      return shardsIn(usable(log.known()));
    case 'prepare':
      usable(await log.current());
      return reservations.prepare(client) ? Answer.ok : Answer.busy;
    case 'pause':
      usable(log.known());
      return hold.pause(client);
    case 'hold':
      return hold.hold(client);
    case 'fix':
      await reservations.capture(client);
      parts.securityLog.record('export-started', client, { by: 'shard-backup' });
      return contentsOf(usable(log.known()));
    case 'release':
      return hold.release(client);
    case 'keep':
      if (transfers.keep(client)) return;
      throw new ShardError(notBegun);
    default:
      throw new ShardError('ERR syntax error. Try TGCACHE HELP.');
  }
}

/** Returns the state, or throws if this shard can't take part in a backup of all shards. */
function usable(state: ShardState): ShardState {
  if (state.isRestored) throw new ShardError(restoredError);
  if (ownShard(state).isRemoved) throw new ShardError('ERR this shard was removed: ask another');
  if (state.contested === undefined) return state;
  throw new ShardError(
    "ERR another shard claims slots of this one: run 'tgcache-node shard repair'",
  );
}

function shardsIn(state: ShardState) {
  return [ownShard(state), ...otherShards(state)].map(({ id, name, nodes }) => ({
    id,
    name,
    nodes: nodes.map((node) => ({
      address: formatHostPort(node),
      tlsAddress: node.tls && formatHostPort(node.tls),
    })),
  }));
}

/**
 * Returns what the command needs to check that the backups fit together. `knows` lists the IDs of
 * the other shards.
 */
function contentsOf(state: ShardState) {
  if (state.giving?.isGiven) throw new ShardError('TRYAGAIN slots are being handed over');
  return { id: state.id, slots: ownSlots(state), knows: otherShards(state).map(({ id }) => id) };
}
