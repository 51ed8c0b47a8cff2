/** Implements XCLAIM and XAUTOCLAIM, which transfer pending entries to another consumer. */

import { Level } from '../../../levels.js';
import type { Args } from '../../../resp/args.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import { parseInt64 } from '../../bytes/numbers.js';
import type { Consumer, Group, Pending } from '../../keyspace/trees/stream-groups.js';
import { type StreamId, textOfId } from '../../keyspace/trees/stream-ids.js';
import type { PickedEntry, StreamItems } from '../../keyspace/trees/stream-items.js';
import type { ApplyContext, WriteSpec } from '../../specs/command-spec.js';
import {
  integerAt,
  oneKey,
  syntaxError,
  withKeyUses,
  writeSpec,
} from '../../specs/spec-helpers.js';
import { replyPicked } from './entry-replies.js';
import {
  changeGroup,
  entriesMax,
  findOrAddConsumer,
  incrementDeliveries,
  isIdle,
  logTimeMs,
  pieceEntries,
} from './group-values.js';
import { idAt, intervalStart, invalidId } from './stream-id-arguments.js';
import { wallMs } from './stream-values.js';

const described = {
  group: 'stream',
  level: Level.streams,
  keys: withKeyUses(oneKey, 'RW update'),
} as const;

interface ClaimOptions {
  readonly minIdleMs: number;
  readonly ids: readonly StreamId[];
  readonly idleMs: number | null;
  /** Unix time of the delivery. */
  readonly timeMs: number | null;
  readonly deliveries: bigint | null;
  readonly isForced: boolean;
  readonly onlyIds: boolean;
  /** Raises the last delivered ID of the group to at least this one. */
  readonly lastId: StreamId;
}

function claimOptionsIn(args: Args): ClaimOptions | string {
  const minIdleMs = integerAt(args, 4);
  if (minIdleMs === null) return 'ERR Invalid min-idle-time argument for XCLAIM';
  const ids: StreamId[] = [];
  let at = 5;
  for (; at < args.count; at++) {
    const id = idAt(args, at);
    if (id === null) break;
    ids.push(id);
  }
  const found = {
    idleMs: null as number | null,
    timeMs: null as number | null,
    deliveries: null as bigint | null,
    lastId: 0n,
    isForced: false,
    onlyIds: false,
  };
  for (; at < args.count; at++) {
    const hasValue = at + 1 < args.count;
    const word = ['IDLE', 'TIME', 'RETRYCOUNT'].find((each) => hasValue && args.is(at, each));
    if (args.is(at, 'FORCE')) found.isForced = true;
    else if (args.is(at, 'JUSTID')) found.onlyIds = true;
    else if (hasValue && args.is(at, 'LASTID')) {
      const lastId = idAt(args, ++at);
      if (lastId === null) return invalidId;
      found.lastId = lastId;
    } else if (word !== undefined) {
      const value = parseInt64(args.bytes, args.start(++at), args.end(at));
      if (value === null) return `ERR Invalid ${word} option argument for XCLAIM`;
      if (word === 'RETRYCOUNT') found.deliveries = value < 0 ? null : BigInt(value);
      // IDLE and TIME override each other, so the last one wins.
      else {
        found.idleMs = word === 'IDLE' ? Number(value) : null;
        found.timeMs = word === 'TIME' ? Number(value) : null;
      }
    } else return `ERR Unrecognized XCLAIM option '${args.printed(at)}'`;
  }
  return { ...found, minIdleMs: Math.max(0, minIdleMs), ids };
}

function checkClaim(args: Args): string | null {
  const options = claimOptionsIn(args);
  return typeof options === 'string' ? options : null;
}

/** Returns the delivery time that IDLE or TIME specifies, converted to the log's clock. */
function deliveredMsOf(context: ApplyContext, { idleMs, timeMs }: ClaimOptions): number {
  const nowMs = logTimeMs(context);
  const given = timeMs === null ? nowMs - (idleMs ?? 0) : timeMs - (wallMs(context) - nowMs);
  return given < 0 || given > nowMs ? nowMs : given;
}

function xclaim(context: ApplyContext, args: Args, reply: ReplySink): void {
  const options = claimOptionsIn(args) as ClaimOptions;
  const { minIdleMs, isForced, onlyIds } = options;
  const nowMs = logTimeMs(context);
  changeGroup(context, args, reply, (stream, group) => {
    const { groups } = stream;
    const events: string[] = [];
    const consumer = findOrAddConsumer(context, stream, group, args.view(3), events);
    if (options.lastId > group.lastId) group.lastId = options.lastId;
    const claimed = stream.pick(options.ids).filter(({ id, block }) => {
      const pending = groups.findPending(group, id);
      if (block < 0) {
        if (pending !== null) groups.removePending(group, pending, consumer);
        return false;
      }
      if (pending === null && !isForced) return false;
      if (pending !== null && !isIdle(pending, nowMs, minIdleMs)) return false;
      const before = pending?.deliveries ?? 1n;
      const deliveries =
        options.deliveries ?? (onlyIds ? before : incrementDeliveries(context, before));
      const delivery = { id, deliveredMs: deliveredMsOf(context, options), deliveries };
      groups.assign(group, delivery, pending, consumer);
      consumer.activeMs = nowMs;
      return true;
    });
    groups.saveConsumer(group, consumer);
    replyClaimed(context, stream, claimed, onlyIds, reply);
    return events;
  });
}

function replyClaimed(
  { keyspace }: ApplyContext,
  stream: StreamItems,
  claimed: readonly PickedEntry[],
  onlyIds: boolean,
  reply: ReplySink,
): void {
  reply.array(claimed.length);
  if (onlyIds) for (const { id } of claimed) reply.text(textOfId(id));
  else replyPicked(keyspace, stream, claimed, reply);
}

// XAUTOCLAIM

/** The default for COUNT. */
const claimedMax = 100;
/** Number of pending entries that are checked for each one that is wanted. */
const checksPerEntry = 10;
/** The largest COUNT that Redis accepts, which is LONG_MAX / sizeof(streamID). */
const countMax = Math.floor(2 ** 63 / 16);

interface AutoClaimOptions {
  readonly minIdleMs: number;
  readonly first: StreamId;
  readonly count: number;
  readonly onlyIds: boolean;
}

function autoClaimOptionsIn(args: Args): AutoClaimOptions | string {
  const minIdleMs = integerAt(args, 4);
  if (minIdleMs === null) return 'ERR Invalid min-idle-time argument for XAUTOCLAIM';
  const first = intervalStart(args, 5);
  if (typeof first === 'string') return first;
  let [count, onlyIds] = [claimedMax, false];
  for (let at = 6; at < args.count; at++) {
    if (args.is(at, 'COUNT') && at + 1 < args.count) {
      const value = integerAt(args, ++at);
      if (value === null || value < 1 || value > countMax) return 'ERR COUNT must be > 0';
      count = value;
    } else if (args.is(at, 'JUSTID')) onlyIds = true;
    else return syntaxError;
  }
  return { minIdleMs: Math.max(0, minIdleMs), first, count, onlyIds };
}

function checkAutoClaim(args: Args): string | null {
  const options = autoClaimOptionsIn(args);
  return typeof options === 'string' ? options : null;
}

function xautoclaim(context: ApplyContext, args: Args, reply: ReplySink): void {
  const options = autoClaimOptionsIn(args) as AutoClaimOptions;
  changeGroup(context, args, reply, (stream, group) => {
    const events: string[] = [];
    const consumer = findOrAddConsumer(context, stream, group, args.view(3), events);
    const { next, claimed, deleted } = takeOver(context, stream, group, consumer, options);
    stream.groups.saveConsumer(group, consumer);
    reply.array(3);
    reply.text(textOfId(next));
    replyClaimed(context, stream, claimed, options.onlyIds, reply);
    reply.array(deleted.length);
    for (const id of deleted) reply.text(textOfId(id));
    return events;
  });
}

interface TakenOver {
  /** The cursor for the next call, or 0 at the end. */
  readonly next: StreamId;
  readonly claimed: readonly PickedEntry[];
  /** Pending IDs whose entries were deleted. They are removed from the pending list. */
  readonly deleted: readonly StreamId[];
}

function takeOver(
  context: ApplyContext,
  stream: StreamItems,
  group: Group,
  consumer: Consumer,
  { minIdleMs, first, count, onlyIds }: AutoClaimOptions,
): TakenOver {
  const { groups } = stream;
  const nowMs = logTimeMs(context);
  const claimed: PickedEntry[] = [];
  const deleted: StreamId[] = [];
  const take = (pending: Pending, entry: PickedEntry): void => {
    const { id } = pending;
    if (entry.block < 0) {
      groups.removePending(group, pending, consumer);
      deleted.push(id);
    } else if (isIdle(pending, nowMs, minIdleMs)) {
      const deliveries = onlyIds
        ? pending.deliveries
        : incrementDeliveries(context, pending.deliveries);
      const delivery = { id, deliveredMs: nowMs, deliveries };
      groups.assign(group, delivery, pending, consumer);
      consumer.activeMs = nowMs;
      claimed.push(entry);
    }
  };
  let checksLeft = Math.min(count * checksPerEntry, entriesMax);
  for (let from = first; ; ) {
    const found = groups.pendingFrom(group, from, pieceEntries);
    const entries = stream.pick(found.map(({ id }) => id));
    for (const [at, pending] of found.entries()) {
      const isDone = checksLeft-- === 0 || claimed.length + deleted.length === count;
      if (isDone) return { next: pending.id, claimed, deleted };
      take(pending, entries[at]!);
    }
    if (found.length < pieceEntries) return { next: 0n, claimed, deleted };
    from = found.at(-1)!.id + 1n;
  }
}

export const claims: readonly WriteSpec[] = [
  writeSpec(
    398,
    'xclaim',
    -6,
    {
      ...described,
      since: '5.0.0',
      complexity: 'O(N log M) with N IDs and M pending entries.',
      summary: 'Claims pending entries by ID, if they have been idle for enough milliseconds.',
      syntax:
        'key group consumer min-idle-time id [id ...] [IDLE ms] [TIME unix-time-milliseconds] ' +
        '[RETRYCOUNT count] [FORCE] [JUSTID] [LASTID lastid]',
    },
    checkClaim,
    xclaim,
  ),
  writeSpec(
    399,
    'xautoclaim',
    -6,
    {
      ...described,
      keys: withKeyUses(oneKey, 'RW delete'),
      since: '6.2.0',
      complexity: 'O(N) with N checked entries.',
      summary:
        'Scans for pending entries that have been idle for enough milliseconds, and claims them.',
      syntax: 'key group consumer min-idle-time start [COUNT count] [JUSTID]',
    },
    checkAutoClaim,
    xautoclaim,
  ),
];
