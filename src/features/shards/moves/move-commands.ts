/** CLUSTER MIGRATESLOTS, GETSLOTMIGRATIONS and CANCELSLOTMIGRATIONS, as in Valkey 9. */
import { nodeOfShard, redisNodeId } from '../../../group/nodes.js';
import type { Args } from '../../../resp/args.js';
import { fieldsOf, writeValue } from '../../../resp/reply-fields.js';
import type { Client } from '../../../server/clients/client.js';
import { type LocalSpec, local } from '../../../server/local-spec.js';
import type { Server } from '../../../server/server.js';
import {
  countSlots,
  HASH_SLOTS,
  hasSlot,
  type Order,
  rangesText,
  rules,
  type ShardState,
  type SlotRange,
  type SlotRanges,
  shardOf,
  unite,
} from '../../../statemachine/api/shards.js';
import { shardLimits } from '../limits.js';
import type { Space } from '../peers/methods.js';
import type { PeerConnections } from '../peers/peer-connections.js';
import { replyLater } from '../replies.js';
import { expected, ShardError, type ShardLog } from '../shard-log.js';
import type { Mover } from './mover.js';
import { measureSlots, type SlotSizes, sumOver } from './slot-sizes.js';
import { checkTarget, matchLevel } from './target-check.js';

interface MoveCommandParts
  extends Pick<
    Server,
    'group' | 'sharedSettings' | 'clock' | 'random' | 'live' | 'settings' | 'extensions' | 'report'
  > {
  readonly log: ShardLog;
  readonly peers: PeerConnections;
  readonly mover: Mover;
}

const shared = {
  group: 'cluster',
  since: '7.2.4',
  acl: ['admin', 'slow', 'dangerous'],
  flags: ['admin', 'noscript', 'no_multi'],
} as const;

export function moveCommands(parts: MoveCommandParts): LocalSpec[] {
  const cancel = async () => {
    await parts.log.current();
    return parts.log.apply('stop', { name: null, outcome: 'cancelled', message: '' });
  };
  return [
    local(
      'migrateslots',
      -7,
      {
        ...shared,
        summary: 'Starts migrating slots from this shard to others.',
        complexity: 'O(N) with N keys in the shard.',
        syntax: 'SLOTSRANGE start-slot end-slot [start-slot end-slot ...] NODE node-id [EVICT]',
      },
      (client, args) => replyLater(client, async () => migrate(parts, requestsIn(args))),
    ),
    local(
      'getslotmigrations',
      2,
      { ...shared, summary: 'Lists the slot migrations from this shard.' },
      (client) => listMoves(parts, client),
    ),
    local(
      'cancelslotmigrations',
      2,
      { ...shared, summary: 'Cancels the slot migrations from this shard.' },
      (client) => replyLater(client, cancel),
    ),
  ];
}

interface Request {
  readonly node: string;
  readonly slots: SlotRanges;
  readonly mayEvict: boolean;
}

function requestsIn(args: Args): readonly Request[] {
  // valkey-cli 9.1 appends a zero byte to an argument.
  const words = args.texts(2).map((_, nth) => args.printed(2 + nth).toLowerCase());
  const requests: Request[] = [];
  for (let at = 0; at < words.length; ) {
    const end = words.indexOf('node', at);
    const isWhole = end >= at + 3 && (end - at) % 2 === 1 && end + 1 < words.length;
    if (words[at] !== 'slotsrange' || !isWhole) throw new ShardError('ERR syntax error');
    const ranges: SlotRange[] = [];
    for (at++; at < end; at += 2) ranges.push(rangeOf(words[at]!, words[at + 1]!));
    const slots = unite(ranges);
    if (countSlots(slots) < countSlots(ranges)) throw new ShardError('ERR Slot ranges overlap');
    const mayEvict = words[end + 2] === 'evict';
    requests.push({ node: words[end + 1]!, slots, mayEvict });
    at = end + (mayEvict ? 3 : 2);
  }
  return requests;
}

function rangeOf(...words: readonly [string, string]): SlotRange {
  if (!words.every((word) => /^\d{1,5}$/.test(word) && Number(word) < HASH_SLOTS)) {
    throw new ShardError('ERR Invalid or out of range slot');
  }
  const [first, last] = [Number(words[0]), Number(words[1])];
  if (first <= last) return [first, last];
  throw new ShardError(`ERR Start slot number ${first} is greater than end slot number ${last}`);
}

async function migrate(parts: MoveCommandParts, requests: readonly Request[]): Promise<string> {
  const { log, random } = parts;
  const state = await log.current();
  const wanted = requests.map(({ node, slots, mayEvict }): Order => {
    const target = state.shards.find((shard) =>
      shard.nodes.some(({ id }) => redisNodeId(nodeOfShard(shard.id, id)) === node),
    );
    if (target === undefined) throw new ShardError(`ERR Unknown node name: ${node.slice(0, 64)}`);
    return { name: random.bytes(20).toString('hex'), to: target.id, slots, bytes: 0, mayEvict };
  });
  const [planned, answer] = rules.plan(state, { orders: wanted }, parts.group.state.shards.facts);
  if (planned === state) throw new ShardError(answer);
  const sizes = await measureSlots(parts);
  // The targets at a lower level than this shard. They are asked to raise it once all checks pass.
  const lower = new Set<string>();
  for (const order of new Map(
    wanted.map((each) => [`${each.to} ${each.mayEvict}`, each]),
  ).values()) {
    const space = await parts.peers.using(shardOf(state, order.to)!, async (target) => {
      const facts = await checkTarget(parts, target);
      if (facts.level < parts.group.level) lower.add(order.to);
      return order.mayEvict
        ? target.ask('spaceAfterEviction', null, shardLimits.shardScanMs)
        : facts;
    });
    checkFit(planned, order, sizes, space);
  }
  for (const to of lower)
    await parts.peers.using(shardOf(state, to)!, (target) => matchLevel(parts, target));
  const orders = wanted.map((order) => ({ ...order, bytes: sumOver(sizes.bytes, order.slots) }));
  return log.apply('plan', { orders });
}

/**
 * Throws unless the target has space for all migrations that are planned to it. If they may evict,
 * only the keys that can't be evicted have to fit.
 */
function checkFit(
  state: ShardState,
  { to, mayEvict = false }: Order,
  sizes: SlotSizes,
  space: Space,
): void {
  const target = shardOf(state, to)!;
  const open = state.moves.filter((move) => move.outcome === null && move.to === to);
  const slots = unite(...open.map(({ left }) => left));
  for (const [unit, counts, free, limit] of [
    ['bytes', mayEvict ? sizes.protectedBytes : sizes.bytes, space.freeBytes, 'maxmemory'],
    ['keys', mayEvict ? sizes.protectedKeys : sizes.keys, space.freeKeys, 'maxkeys'],
  ] as const) {
    const needed = sumOver(counts, slots);
    if (free === null || needed <= free) continue;
    throw new ShardError(
      `OOM the slots have ${needed} ${unit}${mayEvict ? ' that may not be evicted' : ''}, ` +
        `and the shard ${target.name} has space for ${free}: raise its ${limit}, or ` +
        (mayEvict ? 'move fewer slots' : 'let it evict keys with --evict (EVICT in this command)'),
    );
  }
  if (!mayEvict && space.freeBytes !== null && sizes.growing.some((slot) => hasSlot(slots, slot))) {
    throw new ShardError(
      'TRYAGAIN a search index of the slots is being built, and may not fit into the target: ' +
        'wait for that, or use --evict',
    );
  }
  // A key that exceeds the space would make the target evict all others, and then be evicted
  // itself.
  const largest = Math.max(
    ...slots.flatMap(([first, last]) => sizes.largestBytes.slice(first, last + 1)),
  );
  if (space.freeBytes === null || largest <= space.freeBytes) return;
  throw new ShardError(
    `OOM one key has ${largest} bytes, and the shard ${target.name} can free ${space.freeBytes}: ` +
      'raise its maxmemory, or delete that key',
  );
}

async function listMoves({ log, mover }: MoveCommandParts, client: Client): Promise<void> {
  const failure = await log.catchUp().catch(expected);
  if (failure) return client.reply.error(failure.message);
  const { state } = log;
  if (state === null) return client.reply.array(0);
  const leaderOf = (id: string) => redisNodeId(nodeOfShard(id, shardOf(state, id)!.nodes[0]!.id));
  const rows = mover.statuses(state).map((move, nth) =>
    fieldsOf({
      name: move.name,
      operation: 'EXPORT',
      slot_ranges: rangesText(state.moves[nth]!.slots),
      target_node: leaderOf(state.moves[nth]!.to),
      source_node: leaderOf(state.id),
      create_time: Math.floor(move.createdMs / 1000),
      last_update_time: Math.floor(move.updatedMs / 1000),
      last_ack_time: Math.floor(move.updatedMs / 1000),
      state: move.state,
      message: move.message,
      cow_size: 0,
      remaining_repl_size: move.state === 'running' ? move.bytes - move.copiedBytes : 0,
    }),
  );
  writeValue(client.reply, rows.reverse());
}
