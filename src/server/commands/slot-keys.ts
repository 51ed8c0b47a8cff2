/**
 * CLUSTER COUNTKEYSINSLOT and GETKEYSINSLOT. Keys aren't indexed by hash slot, so both commands
 * scan the whole keyspace. COUNTKEYSINSLOT counts this node's keys directly, while GETKEYSINSLOT
 * goes through the group like any other read.
 */

import type { Group, SessionReadSpec } from '../../group/group.js';
import type { Args } from '../../resp/args.js';
import type { StreamedView } from '../../statemachine/api/keys.js';
import { slotOf } from '../../statemachine/api/shards.js';
import { countKeys, type KeyTest, replyKeys } from '../../statemachine/api/values.js';
import type { Dispatcher } from '../dispatcher.js';
import { type LocalSpec, local, type Outcome } from '../local-spec.js';

export interface SlotKeysParts {
  readonly group: Group;
  readonly dispatcher: Dispatcher;
}

const slotMax = 16_383;
const shared = {
  group: 'cluster',
  acl: ['slow'],
  flags: ['stale', 'no_multi'],
  since: '3.0.0',
  complexity: 'O(N) with N keys in the keyspace.',
} as const;

export function countKeysInSlot(parts: SlotKeysParts): LocalSpec {
  const described = {
    ...shared,
    summary: 'Counts the keys that belong to a hash slot.',
    syntax: 'slot',
  };
  return local('countkeysinslot', 3, described, (client, args, reply): Outcome => {
    const slot = slotArgument(args);
    if (Number.isNaN(slot)) return reply.error('ERR Invalid slot');
    // As in Redis Cluster, both commands only look at database 0.
    const { group } = parts;
    if (!group.keyspace().isReleased) return countKeys(group.keyspace(), 0, isInSlot(slot), reply);
    const count = () => countKeys(group.keyspace(), 0, isInSlot(slot), client.reply);
    return group.untilKeys().then(count);
  });
}

export function getKeysInSlot(parts: SlotKeysParts): LocalSpec {
  const described = {
    ...shared,
    delegates: true,
    summary: 'Lists up to a given number of the keys in a hash slot.',
    syntax: 'slot count',
  };
  const spec = readSpec('getkeysinslot', 4, (keyspace, args, reply) =>
    replyKeys(keyspace, 0, isInSlot(slotArgument(args)), reply, Number(args.text(3))),
  );
  return local(spec.name, 4, described, (client, args, reply): Outcome => {
    const valid = !Number.isNaN(slotArgument(args)) && /^\d{1,9}$/.test(args.text(3));
    if (!valid) return reply.error('ERR Invalid slot or number of keys');
    return parts.dispatcher.execute(client, spec, args) ?? undefined;
  });
}

function slotArgument(args: Args): number {
  const text = args.text(2);
  return /^\d{1,5}$/.test(text) && Number(text) <= slotMax ? Number(text) : Number.NaN;
}

type Read = (
  keyspace: StreamedView,
  args: Args,
  reply: Parameters<SessionReadSpec['run']>[3],
) => void;

function readSpec(name: string, arity: number, read: Read): SessionReadSpec {
  return {
    kind: 'session-read',
    name,
    container: 'cluster',
    arity,
    ...shared,
    keys: { first: 0, last: 0, step: 0 },
    summary: '',
    syntax: '',
    run: (_origin, context, args, reply) => read(context.keyspace, args, reply),
  };
}

const isInSlot =
  (slot: number): KeyTest =>
  (...key) =>
    slotOf(...key) === slot;
