/** TGCACHE SHARD, with which operators manage shards. Any node accepts it. */
import { type HostPort, readHostPort } from '../../net/host-port.js';
import type { Clock } from '../../ports.js';
import { type LocalSpec, local } from '../../server/local-spec.js';
import { shardEndSpec } from '../../statemachine/api/shards.js';
import { enable, invite, type JoiningParts, join } from './joining.js';
import { measureSlots } from './moves/slot-sizes.js';
import { type RepairParts, type RepairRequest, repair } from './repairing.js';
import { replyLater } from './replies.js';
import { ShardError } from './shard-log.js';
import { type StatusParts, statusOfAll } from './status.js';

type CommandParts = JoiningParts & RepairParts & StatusParts & { readonly clock: Clock };

const syntaxError = 'ERR syntax error. Try TGCACHE HELP.';
const needsAllRights =
  'NOPERM shards trust each other completely, so this needs the rights +@all, ~* and &*';

export function shardCommand(parts: CommandParts): LocalSpec {
  return local(
    'shard',
    -3,
    {
      group: 'cluster',
      since: '7.2.4',
      acl: ['admin', 'slow', 'dangerous'],
      flags: ['admin', 'noscript', 'no_multi'],
      isSecret: (args, at) => at >= 3 && args.is(2, 'JOIN'),
      summary: 'Manages shards, which divide the keys among several clusters.',
      syntax:
        '<STATUS | SIZES | ENABLE name | DISABLE | INVITE | JOIN name invitation | LEAVE | ' +
        'REPAIR [LOST name] [VIA address]>',
    },
    (client, args, reply) => {
      const what = args.text(2).toLowerCase();
      const grantsAll = what === 'invite' || what === 'join';
      if (grantsAll && !client.user.allowsAll) return reply.error(needsAllRights);
      return replyLater(client, () => run(parts, what, args.texts(3)));
    },
  );
}

async function run(
  parts: CommandParts,
  what: string,
  words: readonly string[],
): Promise<string | object> {
  const { log } = parts;
  if (what === 'repair') return repair(parts, repairRequestIn(words));
  if (what === 'enable' && words.length === 1) return enable(parts, words[0]!);
  if (what === 'join' && words.length === 2) return join(parts, words[0]!, words[1]!);
  switch (words.length === 0 ? what : null) {
    case 'status':
      return statusOfAll(parts);
    case 'sizes':
      return log.catchUp().then(() => measureSlots(parts));
    case 'invite':
      return invite(parts);
    case 'leave':
      return log.current().then(() => log.apply('leave', undefined));
    case 'disable':
      return log.current().then(() => log.write(shardEndSpec));
    default:
      throw new ShardError(syntaxError);
  }
}

function repairRequestIn(words: readonly string[]): RepairRequest {
  const request = { lost: [] as string[], via: [] as HostPort[] };
  for (let at = 0; at < words.length; at += 2) {
    const [option, value] = [words[at]!.toLowerCase(), words[at + 1]];
    if (value === undefined || (option !== 'lost' && option !== 'via'))
      throw new ShardError(syntaxError);
    if (option === 'lost') request.lost.push(value);
    else request.via.push(addressIn(value));
  }
  return request;
}

function addressIn(text: string): HostPort {
  const address = readHostPort(text);
  if (address === null) throw new ShardError('ERR an address has the form HOST:PORT');
  return address;
}
