/** Describes a key apart from its value: when it was changed and how often it is read. */

import type { RpcParams } from '../../../group/peer-rpc.js';
import { ABSENT, Protection } from '../../../statemachine/api/keys.js';
import { ownShard } from '../../../statemachine/api/shards.js';
import { collect } from '../../http/all-nodes.js';
import { ask, askIfAllowed } from '../../http/ask.js';
import { type Exchange, sendJson } from '../../http/exchange.js';
import { encodePart } from '../../http/percent.js';
import type { Route } from '../../http/route.js';
import {
  databaseParameter,
  leaderErrors,
  noSuchKey,
  select,
  versionOf,
} from '../../http/routes/keys.js';
import type { ChangeTimes } from '../change-times.js';
import { KeyRows } from '../key-scans/key-rows.js';
import type { KeyFacts } from '../shapes/key-facts.js';

interface Parts {
  readonly changeTimes: ChangeTimes;
}

const countIn = (answer: unknown) => (typeof answer === 'number' ? answer : null);

/** The name that the response gives to each kind of protection. */
const reasons: Readonly<Record<number, KeyFacts['kept']>> = {
  [Protection.waitedFor]: 'waited-for',
  [Protection.byPrefix]: 'prefix',
  [Protection.byValue]: 'groups',
  [Protection.untilDue]: 'noevict',
  [Protection.blessed]: 'blessed',
};

/** Sums a count over all nodes. Returns null if any node didn't answer. */
async function countAll<Method extends 'holders-of-key' | 'waits-for-key'>(
  server: Exchange['server'],
  method: Method,
  params: RpcParams<Method>,
): Promise<number | null> {
  const { byNode, silent } = await collect(server, method, params, countIn);
  if (silent.length > 0) return null;
  return [...byNode.values()].reduce((sum, count) => sum + count, 0);
}

/** Computes `KeyFacts.limitUsed`. */
function limitUsedAt({ group, sharedSettings, extensions }: Exchange['server']): number | null {
  const { maxkeys, size, usedBytes } = group.keyspace();
  const maxmemory = Number(sharedSettings.clusterSetting('maxmemory'));
  if (maxmemory === 0 && maxkeys === 0) return null;
  const memory = maxmemory === 0 ? 0 : (usedBytes + extensions.usedBytes) / maxmemory;
  return Math.max(memory, maxkeys === 0 ? 0 : size / maxkeys);
}

async function giveFacts(exchange: Exchange<Parts>): Promise<void> {
  const { caller, response, named, server, parts } = exchange;
  await select(exchange);
  const key = named.key!;
  // This fails for a user who may not read the key.
  await ask(caller, 'TYPE', key);
  const version = await versionOf(caller, askIfAllowed(exchange, 'watch', key), key);
  const changed = version === null ? null : parts.changeTimes.of(version);
  await server.group.untilKeys();
  const keyspace = server.group.keyspace();
  const record = keyspace.find(key, 0, key.length, caller.client.database);
  if (version === 0 || record === ABSENT) throw noSuchKey();
  const rows = new KeyRows(exchange);
  rows.add(keyspace, record);
  const kept = reasons[keyspace.protections.reasonOf(record)] ?? null;
  const isEvictable = keyspace.eviction.mayEvict(record);
  const isMarkedReloadable = keyspace.isMarkedReloadable(record);
  const isBlessed = keyspace.protections.isBlessed(record);
  const uses = keyspace.uses.countOf(record);
  const name = key.toString('latin1');
  const [holders, waiting] = await Promise.all([
    countAll(server, 'holders-of-key', name),
    countAll(server, 'waits-for-key', { db: caller.client.database, key: name }),
  ]);
  const { state } = server.group.state.shards;
  const facts: KeyFacts = {
    key: encodePart(key),
    ...rows.all[0]!.fields,
    changed: changed && {
      agoMs: Math.max(0, Math.round(server.clock.wallMs() - changed.unixMs)),
      entry: changed.entry,
    },
    uses,
    limitUsed: limitUsedAt(server),
    holders,
    waiting,
    kept,
    isEvictable,
    isMarkedReloadable,
    isBlessed,
    ...(state === null ? {} : { shard: ownShard(state).name }),
  };
  sendJson(response, 200, facts);
}

export const keyFactRoutes: readonly Route<Parts>[] = [
  {
    method: 'GET',
    path: '/v1/key-facts/{key}',
    beginsWithRead: true,
    operation: 'getKeyFacts',
    gives: { shape: 'KeyFacts' },
    about:
      'When the key was changed, how often it is read, how many clients keep a copy of it or ' +
      'wait for it, and whether it may be evicted.',
    access: 'user',
    rights: ['type'],
    parameters: [databaseParameter],
    answers: {
      200:
        'The row of the key in the list of keys, and more details. Details that this node does ' +
        'not know are null.',
      404: 'There is no such key.',
      ...leaderErrors,
    },
    handle: giveFacts,
  },
];
