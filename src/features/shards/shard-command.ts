/** Parses and dispatches `TGCACHE SHARD`, which operators use to manage shards from any node. */
import { type HostPort, readHostPort } from '../../net/host-port.js';
import { type LocalSpec, local } from '../../server/local-spec.js';
import type { Server } from '../../server/server.js';
import { Answer, rules } from '../../statemachine/api/shards.js';
import type { CensusRequest } from './census-taker.js';
import { enable, invite, type JoiningParts, join, rejoin } from './joining.js';
import { measureSlots } from './moves/slot-sizes.js';
import type { Repairs } from './repairing.js';
import { replyLater } from './replies.js';
import { ShardError } from './shard-log.js';
import { type FirstSharingParts, share } from './sharing/first-sharing.js';
import type { SharingOrders } from './sharing/sharing-orders.js';
import { type StatusParts, startupNames, statusOfAll } from './status.js';

type CommandParts = JoiningParts &
  StatusParts &
  FirstSharingParts &
  Pick<Server, 'clock'> & { readonly repairs: Repairs; readonly orders: SharingOrders };

const syntaxError = 'ERR syntax error. Try TGCACHE HELP.';
const needsAllRights =
  'NOPERM shards trust each other completely, so this needs the rights +@all, ~* and &*';
/** The subcommands that can grant or revoke access, and therefore require all permissions. */
const aboutUsers = ['invite', 'join', 'rejoin', 'share', 'appoint', 'block', 'unblock', 'sync'];

export function shardCommand(parts: CommandParts): LocalSpec {
  return local(
    'shard',
    -3,
    {
      group: 'cluster',
      since: '7.2.4',
      acl: ['admin', 'slow', 'dangerous'],
      flags: ['admin', 'noscript', 'no_multi'],
      allowsProvisional: (args) => args.is(2, 'STATUS'),
      // An invitation contains the shards' key, so it is hidden wherever arguments are shown.
      isSecret: (args, at) => at >= 3 && (args.is(2, 'JOIN') || args.is(2, 'REJOIN')),
      summary: 'Manages shards, which divide the keys among several clusters.',
      syntax:
        '<STATUS | SIZES | NAME | ENABLE name [SHARED] | DISABLE | INVITE [REPAIR] | ' +
        'JOIN name invitation | REJOIN id invitation [DRYRUN] | LEAVE | ' +
        'SHARE [DRYRUN] | APPOINT | BLOCK username | UNBLOCK username | SYNC address | ' +
        'REPAIR [LOST name] [VIA address] [EPOCH epoch] | ' +
        'PLAN [LOST name] [VIA address] [EMPTY id] [OLDER id]>',
    },
    (client, args, reply) => {
      const what = args.text(2).toLowerCase();
      if (aboutUsers.includes(what) && !client.user.allowsAll) return reply.error(needsAllRights);
      return replyLater(client, () => run(parts, what, args.texts(3), client.user.name));
    },
  );
}

/** Runs the subcommand `what`. `asking` is the name of the user who sent it. */
async function run(
  parts: CommandParts,
  what: string,
  words: readonly string[],
  asking: string,
): Promise<string | object> {
  const { log, repairs, orders, shardName, live, group } = parts;
  const endsWith = (option: string, count: number) =>
    words.length === count && words.at(-1)!.toLowerCase() === option;
  if (what === 'repair') return repairs.run(requestIn(words, false));
  if (what === 'plan') return repairs.plan(requestIn(words, true));
  if (what === 'invite' && endsWith('repair', 1)) return invite(parts, true);
  if (what === 'rejoin' && (words.length === 2 || endsWith('dryrun', 3))) {
    return rejoin(parts, words[0]!, words[1]!, words.length === 3);
  }
  if (what === 'enable' && (words.length === 1 || endsWith('shared', 2))) {
    return enable(parts, words[0]!, words.length === 2);
  }
  if (what === 'join' && words.length === 2) return join(parts, words[0]!, words[1]!);
  if (what === 'share' && endsWith('dryrun', 1)) return share(parts, true);
  if (what === 'block' && words.length === 1) return orders.block(words[0]!, asking);
  if (what === 'unblock' && words.length === 1) return orders.unblock(words[0]!);
  if (what === 'sync' && words.length === 1) {
    return orders.syncWith(addressIn(words[0]!)).then(() => Answer.ok);
  }
  switch (words.length === 0 ? what : null) {
    case 'status':
      return statusOfAll(parts);
    case 'sizes':
      return log.catchUp().then(() => measureSlots(parts));
    case 'name':
      await log.catchUp();
      return {
        name: live.shardName,
        startupNames: await startupNames(parts),
        isUnassigned: shardName.isUnassigned,
        keys: group.keyspace().size,
      };
    case 'invite':
      return invite(parts);
    case 'leave':
      if (rules.leave(await log.current())[1] === Answer.ok) await orders.beforeLeaving();
      return log.apply('leave', undefined);
    case 'share':
      return share(parts, false);
    case 'appoint':
      return orders.appoint();
    case 'disable':
      return shardName.disable();
    default:
      throw new ShardError(syntaxError);
  }
}

/** Parses the options of REPAIR and PLAN. */
function requestIn(words: readonly string[], isPlan: boolean): CensusRequest {
  const request = { lost: [] as string[], via: [] as HostPort[], usedEpoch: 0 };
  const returning = [];
  for (let at = 0; at < words.length; at += 2) {
    const [option, value] = [words[at]!.toLowerCase(), words[at + 1]];
    if (value === undefined) throw new ShardError(syntaxError);
    if (option === 'lost') request.lost.push(value);
    else if (option === 'via') request.via.push(addressIn(value));
    else if (option === 'epoch' && /^\d{1,5}$/.test(value)) request.usedEpoch = Number(value);
    else if (isPlan && (option === 'empty' || option === 'older')) {
      returning.push({ id: value, hasKeys: option === 'older' });
    } else throw new ShardError(syntaxError);
  }
  return { ...request, returning };
}

function addressIn(text: string): HostPort {
  const address = readHostPort(text);
  if (address === null) throw new ShardError('ERR an address has the form HOST:PORT');
  return address;
}
