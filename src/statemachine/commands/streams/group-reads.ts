/** XPENDING and XINFO, which describe streams and their consumer groups. */

import { agreedLimits } from '../../../agreed-limits.js';
import { Level } from '../../../levels.js';
import type { Args } from '../../../resp/args.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import type { HeldTree } from '../../keyspace/trees/held-tree.js';
import {
  anyConsumer,
  type Group,
  isSelected,
  noConsumer,
  type PendingFilter,
  type ShownPending,
  showPending,
} from '../../keyspace/trees/stream-groups.js';
import { ID_MAX, type StreamId, textOfId } from '../../keyspace/trees/stream-ids.js';
import type { StreamItems } from '../../keyspace/trees/stream-items.js';
import { oldestUnexpiredId } from '../../keyspace/trees/stream-producers.js';
import type { KeySpec, ReadContext, ReadSpec } from '../../specs/command-spec.js';
import {
  integerAt,
  notAnInteger,
  oneKey,
  readSpec,
  syntaxError,
  withKeyUses,
} from '../../specs/spec-helpers.js';
import { sendLong } from '../../values/streamed-replies.js';
import { replyEntries, replyPicked } from './entry-replies.js';
import { entriesMax, lagOf, type OpenGroup, openGroup, pieceEntries } from './group-values.js';
import { SteppedReply } from './stepped-reply.js';
import { intervalEnd, intervalStart } from './stream-id-arguments.js';
import { openStream } from './stream-values.js';

const described = { group: 'stream', level: Level.streams, since: '5.0.0', flags: [] } as const;

const replyName = (reply: ReplySink, name: Uint8Array) => reply.bulk(name, 0, name.length);

/** Returns the milliseconds since a timestamp that was stored on the log's clock. */
const idleMs = ({ clockMs }: ReadContext, storedMs: number) =>
  Math.max(0, Math.floor(clockMs) - storedMs);

// XPENDING

interface PendingRange {
  readonly minIdleMs: number;
  readonly first: StreamId;
  readonly last: StreamId;
  readonly count: number;
  /** Position of the name of the consumer, or 0 for all consumers. */
  readonly consumerAt: number;
}

function pendingRangeIn(args: Args): PendingRange | string {
  if (args.count < 6 || args.count > 9) return syntaxError;
  const hasIdle = args.is(3, 'IDLE');
  const minIdleMs = hasIdle ? integerAt(args, 4) : 0;
  if (minIdleMs === null) return notAnInteger;
  if (hasIdle && args.count < 8) return syntaxError;
  const at = hasIdle ? 5 : 3;
  const count = integerAt(args, at + 2);
  if (count === null) return notAnInteger;
  const first = intervalStart(args, at);
  if (typeof first === 'string') return first;
  const last = intervalEnd(args, at + 1);
  if (typeof last === 'string') return last;
  const consumerAt = at + 3 < args.count ? at + 3 : 0;
  return { minIdleMs, first, last, count: Math.max(0, count), consumerAt };
}

function xpending(context: ReadContext, args: Args, reply: ReplySink): void {
  const range = args.count === 3 ? null : pendingRangeIn(args);
  if (typeof range === 'string') return reply.error(range);
  const opened = openGroup(context, args, reply);
  if (opened === null) return;
  const { stream, group } = opened;
  if (range === null) return replySummary(context, stream, group, reply);
  replyPending(context, args, opened, range, reply);
}

function replySummary(
  { keyspace }: ReadContext,
  { groups }: StreamItems,
  group: Group,
  reply: ReplySink,
): void {
  reply.array(4);
  reply.integer(group.pending);
  if (group.pending === 0) {
    reply.nil();
    reply.nil();
    return reply.nilArray();
  }
  reply.text(textOfId(groups.pendingFrom(group, 0n, 1)[0]!.id));
  reply.text(textOfId(groups.lastPending(group)));
  keyspace.budget.visited(group.consumers * consumerSteps);
  const busy = groups.busyConsumers(group);
  reply.array(busy.length);
  for (const { name, pending } of busy) {
    reply.array(2);
    replyName(reply, name);
    reply.text(String(pending));
  }
}

/**
 * The steps charged for each consumer in the group. Even consumers that this code doesn't visit are
 * charged, because a command must cost the same number of steps in every release.
 */
const consumerSteps = 20;

function replyPending(
  context: ReadContext,
  args: Args,
  { stream, group }: OpenGroup,
  range: PendingRange,
  reply: ReplySink,
): void {
  const { groups, tree } = stream;
  const { minIdleMs, first, last, count, consumerAt } = range;
  const consumer = consumerAt === 0 ? null : groups.findConsumer(group, args.view(consumerAt));
  if (first > last || (consumerAt > 0 && consumer === null)) return reply.array(0);
  const nowMs = Math.floor(context.clockMs);
  const untilMs = minIdleMs <= 0 ? Number.POSITIVE_INFINITY : nowMs - minIdleMs;
  const filter: PendingFilter = { consumer: consumer?.number ?? anyConsumer, untilMs };
  const items = groups.pendingItems(group, first, last);
  const found = groups.selectPending(group, items, filter, count, checkedAtOnce());
  if (found !== null) {
    const names = new Map<number, Uint8Array>();
    reply.array(found.length);
    for (const pending of found) {
      const number = pending.consumer;
      if (!names.has(number)) names.set(number, groups.nameOf(group, number));
      writePending(pending, names, nowMs, reply);
    }
    return;
  }
  // The reply outlives the command's arguments, so it needs its own copy of the name.
  const owners =
    consumer === null
      ? groups.busyConsumers(group)
      : [{ ...consumer, name: groups.nameOf(group, consumer.number) }];
  const names = new Map(owners.map(({ number, name }) => [number, name]));
  const hold = () => {
    tree.seekAt(items.from);
    return context.keyspace.streamedReads.holdTree(tree, items.count);
  };
  const wanted = { idAt: items.idAt, filter, count, names, nowMs };
  sendLong(new PendingReply(hold(), hold(), wanted), reply);
  context.keyspace.budget.visited(group.consumers * consumerSteps + items.count / 2);
}

/**
 * XPENDING streams its reply if it has to check more entries than this. The number must be the same
 * in all releases, because it affects the replicated state: TGCACHE ONCE stores replies for
 * retries, but not streamed ones.
 */
const checkedAtOnce = () => Math.ceil(agreedLimits.streamedPieceKeys / pieceEntries) * pieceEntries;

/** The names of consumers by their numbers. */
type Names = ReadonlyMap<number, Uint8Array>;

function writePending(pending: ShownPending, names: Names, nowMs: number, reply: ReplySink): void {
  reply.array(4);
  reply.text(pending.id);
  const isReleased = pending.consumer === noConsumer;
  if (isReleased) reply.text('');
  else replyName(reply, names.get(pending.consumer)!);
  reply.integer(isReleased ? -1 : Math.max(0, nowMs - pending.deliveredMs));
  reply.integer(pending.deliveries);
}

interface WantedPending {
  /** Position of the ID in each item. */
  readonly idAt: number;
  readonly filter: PendingFilter;
  /** Maximum number of entries. */
  readonly count: number;
  readonly names: Names;
  readonly nowMs: number;
}

/** Skipping this number of entries takes as long as writing one. */
const skippedPerWritten = 16;

/** Streams XPENDING's reply. */
class PendingReply extends SteppedReply {
  constructor(
    held: HeldTree,
    counted: HeldTree,
    private readonly wanted: WantedPending,
  ) {
    super(held, counted);
  }

  protected *write(): Generator<undefined> {
    const { held, counted } = this;
    const { idAt, count, names, nowMs } = this.wanted;
    let left = 0;
    yield* this.visit(counted!, () => ++left < count);
    this.reply!.array(left);
    if (left === 0) return;
    yield* this.visit(held, () => {
      writePending(showPending(held.bytes, held.start + idAt), names, nowMs, this.reply!);
      return --left > 0;
    });
  }

  /** Calls `run` at each wanted entry until it returns false. */
  private *visit(held: HeldTree, run: () => boolean): Generator<undefined> {
    const { idAt, filter } = this.wanted;
    const isWanted = (bytes: Uint8Array, start: number) => isSelected(bytes, start + idAt, filter);
    for (let work = 0; held.exists(); ) {
      const { left } = held;
      const isFound = held.findInLeaf(isWanted);
      work += (left - held.left) / skippedPerWritten + (isFound ? 1 : 0);
      if (isFound && !run()) return;
      if (isFound) held.next();
      if (work < agreedLimits.streamedPieceKeys) continue;
      work = 0;
      yield;
    }
  }
}

// XINFO

function infoStream(context: ReadContext, args: Args, reply: ReplySink): void {
  const stream = existingStream(context, args, reply);
  if (stream === null) return;
  const count = fullCountIn(args);
  if (typeof count === 'string') return reply.error(count);
  const { groups, firstId } = stream;
  const blocks = stream.blocks(0n, ID_MAX).count;
  const ofProducers = producerFacts(context, stream);
  reply.map((count === null ? 10 : 9) + ofProducers.length);
  reply.text('length');
  reply.integer(stream.count);
  reply.text('radix-tree-keys');
  reply.integer(blocks);
  reply.text('radix-tree-nodes');
  reply.integer(blocks + 1);
  const ids = { 'last-generated-id': stream.lastId, 'max-deleted-entry-id': stream.deletedId };
  for (const [name, id] of Object.entries(ids)) {
    reply.text(name);
    reply.text(textOfId(id));
  }
  reply.text('entries-added');
  reply.integer(BigInt.asIntN(64, stream.added));
  reply.text('recorded-first-entry-id');
  reply.text(textOfId(firstId));
  for (const [name, number] of ofProducers) {
    reply.text(name);
    reply.integer(number);
  }
  if (count !== null) return replyFull(context, stream, count, reply);
  reply.text('groups');
  reply.integer(groups.count);
  for (const [name, id] of [
    ['first-entry', firstId],
    ['last-entry', stream.newestId],
  ] as const) {
    reply.text(name);
    if (id === 0n) reply.nil();
    else replyPicked(context.keyspace, stream, stream.pick([id]), reply);
  }
}

/** Returns the IDMP fields. Some clients reject unknown fields, so other streams omit them. */
function producerFacts(context: ReadContext, { producers }: StreamItems) {
  const { settings } = producers;
  if (settings === null) return [];
  // Use `clockMs`, because the log's time stands still while nobody writes.
  const unixMs = Math.floor(context.clockMs + context.keyspace.wallAheadMs);
  const counts = producers.countsFrom(oldestUnexpiredId(settings, unixMs));
  return Object.entries({
    'idmp-duration': settings.seconds,
    'idmp-maxsize': settings.messagesMax,
    'pids-tracked': counts.producers,
    'iids-tracked': counts.messages,
    'iids-added': settings.added,
    'iids-duplicates': settings.duplicates,
  });
}

/** Returns FULL's entry limit, null if FULL wasn't given, or an error text. */
function fullCountIn(args: Args): number | string | null {
  if (args.count === 3) return null;
  const isFull =
    args.is(3, 'FULL') && (args.count === 4 || (args.count === 6 && args.is(4, 'COUNT')));
  if (!isFull) {
    return (
      `ERR unknown subcommand or wrong number of arguments for '${args.printed(1)}'. ` +
      'Try XINFO HELP.'
    );
  }
  const count = args.count === 4 ? fullEntries : integerAt(args, 5);
  if (count === null) return notAnInteger;
  if (count === 0) return Number.POSITIVE_INFINITY;
  return count < 0 ? fullEntries : count;
}

/** Number of entries that XINFO STREAM FULL shows by default. */
const fullEntries = 10;

function replyFull(
  context: ReadContext,
  stream: StreamItems,
  countMax: number,
  reply: ReplySink,
): void {
  const { groups, firstId } = stream;
  const ahead = context.keyspace.wallAheadMs;
  const replyTime = (storedMs: number) =>
    reply.integer(storedMs === 0 ? -1 : Math.floor(storedMs + ahead));
  reply.text('entries');
  replyEntries(context.keyspace, stream, { first: 0n, last: ID_MAX, most: countMax }, reply);
  reply.text('groups');
  reply.array(groups.count);
  // Whatever COUNT says, the lists of pending entries have at most `entriesMax` elements in total.
  let left = entriesMax;
  const atMost = () => Math.min(countMax, left);
  for (const group of groups.all()) {
    const consumers = groups.consumers(group);
    const names = new Map(consumers.map(({ name, number }) => [number, name]));
    reply.map(group.isTimed ? 8 : 7);
    reply.text('name');
    replyName(reply, group.name);
    replyProgress(stream, firstId, group, reply);
    reply.text('pel-count');
    reply.integer(group.pending);
    if (group.isTimed) {
      reply.text('nacked-count');
      reply.integer(groups.releasedCount(group));
    }
    reply.text('pending');
    const pending = groups.pendingFrom(group, 0n, atMost());
    left -= pending.length;
    reply.array(pending.length);
    for (const { id, consumer, deliveredMs, deliveries } of pending) {
      reply.array(4);
      reply.text(textOfId(id));
      replyName(reply, names.get(consumer) ?? new Uint8Array(0));
      if (consumer === noConsumer) reply.integer(0);
      else replyTime(deliveredMs);
      reply.integer(deliveries);
    }
    reply.text('consumers');
    reply.array(consumers.length);
    for (const { name, number, seenMs, activeMs, pending: count } of consumers) {
      reply.map(5);
      reply.text('name');
      replyName(reply, name);
      reply.text('seen-time');
      replyTime(seenMs);
      reply.text('active-time');
      replyTime(activeMs);
      reply.text('pel-count');
      reply.integer(count);
      reply.text('pending');
      const ids = groups.idsOf(group, number, 0n, atMost());
      left -= ids.length;
      reply.array(ids.length);
      for (const id of ids) {
        const { deliveredMs, deliveries } = groups.findPending(group, id)!;
        reply.array(3);
        reply.text(textOfId(id));
        replyTime(deliveredMs);
        reply.integer(deliveries);
      }
    }
  }
}

/** Writes a group's position and lag, for XINFO GROUPS and XINFO STREAM FULL. */
function replyProgress(
  stream: StreamItems,
  firstId: StreamId,
  group: Group,
  reply: ReplySink,
): void {
  reply.text('last-delivered-id');
  reply.text(textOfId(group.lastId));
  for (const [name, number] of [
    ['entries-read', group.read],
    ['lag', lagOf(stream, firstId, group)],
  ] as const) {
    reply.text(name);
    if (number === null) reply.nil();
    else reply.integer(number);
  }
}

function existingStream(context: ReadContext, args: Args, reply: ReplySink): StreamItems | null {
  const stream = openStream(context, args, reply, 2);
  if (stream === null) reply.error('ERR no such key');
  return stream ?? null;
}

function infoGroups(context: ReadContext, args: Args, reply: ReplySink): void {
  const stream = existingStream(context, args, reply);
  if (stream === null) return;
  const { firstId } = stream;
  reply.array(stream.groups.count);
  for (const group of stream.groups.all()) {
    reply.map(6);
    reply.text('name');
    replyName(reply, group.name);
    reply.text('consumers');
    reply.integer(group.consumers);
    reply.text('pending');
    reply.integer(group.pending);
    replyProgress(stream, firstId, group, reply);
  }
}

function infoConsumers(context: ReadContext, args: Args, reply: ReplySink): void {
  const stream = existingStream(context, args, reply);
  if (stream === null) return;
  const group = stream.groups.find(args.view(3));
  if (group === null) {
    return reply.error(
      `NOGROUP No such consumer group '${args.printed(3)}' for key name '${args.printed(2)}'`,
    );
  }
  const consumers = stream.groups.consumers(group);
  reply.array(consumers.length);
  for (const { name, pending, seenMs, activeMs } of consumers) {
    reply.map(4);
    reply.text('name');
    replyName(reply, name);
    reply.text('pending');
    reply.integer(pending);
    reply.text('idle');
    reply.integer(idleMs(context, seenMs));
    reply.text('inactive');
    reply.integer(activeMs === 0 ? -1 : idleMs(context, activeMs));
  }
}

const infoKey: KeySpec = { first: 2, last: 2, step: 1 };

function info(
  opcode: number,
  name: string,
  arity: number,
  about: { readonly summary: string; readonly syntax: string; readonly complexity?: string },
  read: ReadSpec['read'],
): ReadSpec {
  const more = { ...described, keys: withKeyUses(infoKey, 'RO access'), ...about };
  return { ...readSpec(opcode, name, arity, more, read), container: 'xinfo' };
}

export const groupReads: readonly ReadSpec[] = [
  readSpec(
    384,
    'xpending',
    -3,
    {
      ...described,
      keys: withKeyUses(oneKey, 'RO access'),
      complexity: 'O(N) with N returned entries, or with N consumers.',
      summary:
        "Summarizes or lists a group's entries that were delivered but not yet acknowledged.",
      syntax: 'key group [[IDLE min-idle-time] start end count [consumer]]',
    },
    xpending,
  ),
  info(
    385,
    'stream',
    -3,
    { summary: 'Describes a stream.', syntax: 'key [FULL [COUNT count]]' },
    infoStream,
  ),
  info(
    386,
    'groups',
    3,
    { summary: "Describes a stream's consumer groups.", syntax: 'key' },
    infoGroups,
  ),
  info(
    387,
    'consumers',
    4,
    { summary: 'Describes the consumers of a group.', syntax: 'key group' },
    infoConsumers,
  ),
];
