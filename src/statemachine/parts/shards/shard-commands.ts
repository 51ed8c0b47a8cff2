/**
 * The internal log commands that change a shard's state. features/shards/ writes them, and clients
 * can't send them.
 *
 * - SHARD-BEGIN takes the new shard's initial state (`Beginning`) as JSON, and makes the cluster a
 *   shard. If it replaces a lost shard (`held`), or the shards share their users (`isShared`), a
 *   random hexadecimal number follows. That argument makes the command need a newer level, and
 *   gives a replacement the offset for its key versions.
 * - SHARD-END makes the shard an ordinary cluster again.
 * - SHARD-RULE takes a rule's name, and its details as JSON. For `take`, these are followed by the
 *   slots' search indexes as JSON, and by the names of their keys that clients have blocked on.
 *   Its details also include the `deadlines` of relayed prefixes, if the source has any.
 * - SHARD-STORE takes a `BatchHead` as JSON, and a batch of keys (moved-keys.ts).
 * - SHARD-SWEEP deletes some of the leftover keys in slots that belong to other shards.
 */

import { agreedLimits } from '../../../agreed-limits.js';
import { TgError } from '../../../errors.js';
import { Level } from '../../../levels.js';
import type { Args } from '../../../resp/args.js';
import { HASH_SLOTS } from '../../bytes/hash-slot.js';
import { SlotUse } from '../../keyspace/state/served-slots.js';
import type { ApplyContext, CommandFlag, WriteSpec } from '../../specs/command-spec.js';
import { noCheck, noKeys, writeSpec } from '../../specs/spec-helpers.js';
import { IndexDefinitions } from '../indexes/indexes-part.js';
import { LinkState } from '../links/link-state.js';
import { type MovedDeadline, takeDeadlines } from '../relays/deadline-rules.js';
import { swept } from './giving.js';
import { assertOwnership } from './invariants.js';
import { type Beginning, disableError, firstState } from './membership.js';
import { highestEpoch } from './owners.js';
import { type RuleName, rules } from './rules.js';
import { Answer, heldSlots, type ShardState, topEpoch } from './shard-state.js';
import { Shards, slotTable } from './shards.js';
import { storeMovedKeys } from './store-moved-keys.js';
import { type InStep, settle, store } from './taking.js';

export const noShardError = "ERR this cluster is no shard: see 'tgcache-node shard enable'";

/** Returns why the cluster cannot become a shard, or null. */
export function beginError(
  { state, keyspace }: Pick<Shards, 'state' | 'keyspace'>,
  { here, elsewhere }: LinkState['homes'],
  mayHaveKeys: boolean,
): string | null {
  if (state !== null) return 'ERR this cluster is a shard already';
  if (here.length + elsewhere.length > 0) return 'ERR shards cannot have links: remove them first';
  if (mayHaveKeys || keyspace.size === 0) return null;
  return `ERR only an empty cluster can be added, and this one has ${keyspace.size} keys`;
}

function begin(shards: Shards, args: Args, { parts }: ApplyContext): string {
  const state = firstState(JSON.parse(args.text(1)) as Beginning);
  const mayHaveKeys = heldSlots(state).length > 0;
  const error = beginError(shards, parts.get(LinkState).homes, mayHaveKeys);
  if (error !== null) return error;
  // A key's version is its ETag in the HTTP API. Each shard starts its versions at a random offset,
  // so that one shard's ETags don't match in another.
  const random = state.isRestored ? args.text(2) : state.id;
  // Seven hexadecimal digits are 28 bits, so four times their value is below 2^30.
  if (!mayHaveKeys) shards.keyspace.versions.skip(Number.parseInt(random.slice(0, 7), 16) * 4);
  shards.use(state);
  return Answer.ok;
}

function end(shards: Shards, state: ShardState): string {
  const error = disableError(state);
  if (error !== null) return error;
  // A restored shard may have used epochs that its backup doesn't know about, so skip past them.
  const skipped = state.isRestored ? agreedLimits.shardEpochsSkipped : 0;
  // Level 7 has shards but no repairs, and only takes the highest epoch in the slot map.
  const isLevel7 = shards.keyspace.level < Level.shardRepairs;
  const epoch = isLevel7 ? highestEpoch(state.owners) : topEpoch(state) + skipped;
  shards.formerEpoch = Math.max(shards.formerEpoch, epoch);
  shards.use(null);
  return Answer.ok;
}

function applyRule(shards: Shards, state: ShardState, args: Args, { parts }: ApplyContext): string {
  const name = args.text(1);
  if (!Object.hasOwn(rules, name)) {
    throw new TgError('UNKNOWN_FORMAT', `the log holds a rule of shards (${name}) that is newer`);
  }
  const details = JSON.parse(args.text(2)) as never;
  const [next, answer] = rules[name as RuleName](state, details, shards.facts);
  assertOwnership(next, HASH_SLOTS);
  shards.use(next);
  const indexes = parts.get(IndexDefinitions);
  const { uses } = shards.keyspace.slots.shard!;
  for (const [index, text] of indexes.inSlots((slot) => uses[slot] === SlotUse.foreign)) {
    indexes.replace(index, text, '');
  }
  if (answer !== Answer.taken || next === state) return answer;
  takeDeadlines(shards.keyspace, (details as { deadlines?: MovedDeadline[] }).deadlines ?? []);
  for (const [index, text] of JSON.parse(args.text(3)) as [string, string][])
    indexes.replace(index, '', text);
  for (let key = 4; key < args.count; key++)
    shards.keyspace.protections.protectWaitedFor(args.view(key));
  return answer;
}

export type BatchHead = InStep & { readonly charge: number };

function storeBatch(shards: Shards, state: ShardState, args: Args): string {
  const head = JSON.parse(args.text(1)) as BatchHead;
  const [next, answer] = store(state, head, shards.facts);
  if (answer !== Answer.ok) {
    shards.use(next);
    return answer;
  }
  const { keyspace } = shards;
  const { maxmemory, usedBytes } = keyspace;
  const mayEvict = next.taking[head.from]!.protection !== undefined;
  const lacksMemory = head.charge > keyspace.capacity.freeMemoryBytes;
  const isFull = mayEvict
    ? lacksMemory && !keyspace.limits.canEvict()
    : lacksMemory || (maxmemory > 0 && usedBytes + head.charge > maxmemory);
  // Update the state last, because hitting a capacity limit may interrupt the batch and undo its
  // keys.
  if (isFull || !storeMovedKeys(keyspace, args.view(2), mayEvict)) {
    shards.use(settle(next, head)[0]);
    return Answer.full;
  }
  shards.state = next;
  return answer;
}

/**
 * Deletes the next portion of leftover keys. A key never changes its record, and these slots get no
 * new keys, so a single pass over the records finds them all.
 */
function sweep(shards: Shards, state: ShardState): string {
  const { keyspace } = shards;
  const { slots, at: from } = state.sweep ?? { slots: state.leftovers, at: 0 };
  if (slots.length === 0) return Answer.ok;
  const isSwept = slotTable(slots);
  const last = Math.min(keyspace.recordLimit, from + agreedLimits.shardSweepRecordsMax);
  let at = from;
  for (let removed = 0; at < last && removed < agreedLimits.shardSweepKeysMax; at++) {
    const slot = keyspace.hashSlotOf(at);
    if (slot < 0 || isSwept[slot] === 0) continue;
    keyspace.remove(at);
    removed++;
  }
  if (at >= keyspace.recordLimit) shards.use(swept(state, slots));
  else shards.state = { ...state, sweep: { slots, at } };
  return Answer.ok;
}

type Run = (shards: Shards, args: Args, context: ApplyContext) => string;

/** Wraps a command that only a shard can run, so that other clusters answer with an error. */
function ofShard(run: (...all: Parameters<typeof applyRule>) => string): Run {
  return (shards, ...rest) =>
    shards.state === null ? noShardError : run(shards, shards.state, ...rest);
}

/** A larger entry may be slow to apply. */
const quickBytesMax = 1024 * 1024;

function command(opcode: number, name: string, run: Run, ...flags: CommandFlag[]): WriteSpec {
  const described = {
    keys: noKeys,
    group: 'cluster',
    since: '7.2.4',
    level: Level.shards,
    flags: ['noscript', 'no_multi', 'skip_monitor', 'skip_slowlog', ...flags],
    summary: 'Changes the state of a shard.',
    isQuick: (args: Args) => args.byteLength <= quickBytesMax,
  } as const;
  const spec = writeSpec(opcode, name, -1, described, noCheck, (context, args, reply) => {
    const answer = run(context.parts.get(Shards), args, context);
    if (answer.includes(' ')) reply.error(answer);
    else reply.simple(answer);
  });
  return { ...spec, container: 'tgcache', isSecret: () => true };
}

export const shardBeginSpec = command(475, 'shard-begin', begin);
export const shardEndSpec = command(476, 'shard-end', ofShard(end));
export const shardRuleSpec = command(477, 'shard-rule', ofShard(applyRule));
export const shardStoreSpec = command(478, 'shard-store', ofShard(storeBatch), 'denyoom');
export const shardSweepSpec = command(479, 'shard-sweep', ofShard(sweep));

export const shardCommands = [
  shardBeginSpec,
  shardEndSpec,
  shardRuleSpec,
  shardStoreSpec,
  shardSweepSpec,
];
