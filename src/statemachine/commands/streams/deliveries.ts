/** XREADGROUP, which delivers entries to the consumers of a group. */

import { Level } from '../../../levels.js';
import type { Args } from '../../../resp/args.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import { ABSENT } from '../../keyspace/keyspace-view.js';
import {
  type Consumer,
  type Group,
  noConsumer,
  type Pending,
} from '../../keyspace/trees/stream-groups.js';
import { ID_MAX, type StreamId } from '../../keyspace/trees/stream-ids.js';
import { StreamItems } from '../../keyspace/trees/stream-items.js';
import {
  type ApplyContext,
  fewArguments,
  type KeySpec,
  type WaitingRead,
  type WriteSpec,
} from '../../specs/command-spec.js';
import { ofType } from '../../specs/key-access.js';
import { limitedWrite } from '../../specs/reply-limit.js';
import { withKeyUses, writeSpec } from '../../specs/spec-helpers.js';
import { type RepliedEntry, replyEntries, replyPicked } from './entry-replies.js';
import {
  changeGroup,
  entriesMax,
  entriesReadAfter,
  findOrAddConsumer,
  incrementDeliveries,
  logTimeMs,
  noGroup,
  pieceEntries,
} from './group-values.js';
import { levelOfOptions, type ReadOptions, readOptionsIn } from './read-options.js';
import { numberLineBytes, ReadQuota } from './read-quota.js';
import { idAt, invalidId } from './stream-id-arguments.js';
import { streamCode, wallMs } from './stream-values.js';

const meaningless = (id: string) =>
  `ERR The ${id} ID is meaningless in the context of XREADGROUP: you want to read the history of ` +
  `this consumer by specifying a proper ID, or use the > ID to get new messages. The ${id} ID ` +
  'would just return an empty result set.';

interface Wanted {
  readonly key: number;
  /** Redeliver the consumer's own pending entries after this ID, or new entries if it is null. */
  readonly after: StreamId | null;
}

/** Writes the entries that were delivered from one stream. */
type Delivered = (stream: StreamItems, reply: ReplySink) => void;

/** Returns the first of these entries that the reply has room for (ReadQuota.admit). */
type Limit = (
  ids: readonly StreamId[],
  extraBytes?: (id: StreamId, nth: number) => number,
) => readonly StreamId[];

function checkRead(args: Args, level: number): string | null {
  const options = readOptionsIn(args, 'xreadgroup', level);
  return typeof options === 'string' ? options : null;
}

/** Never blocks, even with BLOCK. Waiting is done by the server, and only outside transactions. */
function xreadgroup(context: ApplyContext, args: Args, reply: ReplySink): void {
  const options = readOptionsIn(args, 'xreadgroup') as ReadOptions;
  const { keysAt, keyCount, groupAt } = options;
  const all: Wanted[] = [];
  for (let key = keysAt; key < keysAt + keyCount; key++) {
    const wanted = wantedOf(context, args, key, options, reply);
    if (wanted === null) return;
    all.push(wanted);
  }
  const served: { key: number; write: Delivered }[] = [];
  const quota = ReadQuota.of(options);
  for (const { key, after } of all) {
    if (quota?.isSpent) break;
    const change = (stream: StreamItems, group: Group) => {
      const limit: Limit = (found, extraBytes) => {
        const ids = within(context.answerBytes, stream, found);
        if (quota === null) return ids;
        return ids.slice(0, quota.admit(stream, args.length(key), ids, extraBytes));
      };
      const events: string[] = [];
      const consumer = findOrAddConsumer(context, stream, group, args.view(groupAt + 1), events);
      const deliverNext = options.claimMs === null ? deliver : claimAndDeliver;
      const write =
        after === null
          ? deliverNext(context, stream, group, consumer, options, limit)
          : repeat(context, stream, group, consumer, after, options, limit);
      if (write !== null) served.push({ key, write });
      stream.groups.saveConsumer(group, consumer);
      return events;
    };
    changeGroup(context, args, reply, change, undefined, key, groupAt);
  }
  if (quota !== null) context.keyspace.budget.visited(quota.steps);
  if (served.length === 0) return reply.nilArray();
  reply.nestedMap(served.length);
  for (const { key, write } of served) {
    reply.nested();
    reply.bulk(args.bytes, args.start(key), args.end(key));
    const stream = context.keyspace.collection(StreamItems);
    context.keyspace.openTree(context.peek(args, key), stream);
    write(stream, reply);
  }
}

/** Returns null after an error reply. */
function wantedOf(
  context: ApplyContext,
  args: Args,
  key: number,
  { groupAt, keyCount }: ReadOptions,
  reply: ReplySink,
): Wanted | null {
  const record = ofType(streamCode, context, context.find(args, key), reply);
  if (record === null) return null;
  const stream = context.keyspace.collection(StreamItems);
  if (record !== ABSENT) context.keyspace.openTree(record, stream);
  const hasGroup = record !== ABSENT && stream.groups.find(args.view(groupAt)) !== null;
  const at = key + keyCount;
  const after = args.is(at, '>') ? ID_MAX : idAt(args, at);
  if (!hasGroup) reply.error(`${noGroup(args, key, groupAt)} in XREADGROUP with GROUP option`);
  else if (args.is(at, '$') || args.is(at, '+')) reply.error(meaningless(args.text(at)));
  else if (after === null) reply.error(invalidId);
  else return { key, after: after === ID_MAX ? null : after };
  return null;
}

/** Returns the longest prefix of `ids` whose entries fit in `bytesMax`, but at least one entry. */
function within(bytesMax: number, stream: StreamItems, ids: readonly StreamId[]) {
  if (stream.tree.charge <= bytesMax) return ids;
  let bytes = 0;
  const end = stream.pick(ids).findIndex((entry) => {
    bytes += entry.bytes;
    return bytes > bytesMax;
  });
  return end < 0 ? ids : ids.slice(0, Math.max(1, end));
}

/** Delivers new entries. Returns null if there are none. */
function deliver(
  context: ApplyContext,
  stream: StreamItems,
  group: Group,
  consumer: Consumer,
  { most, noAck }: ReadOptions,
  limit: Limit,
): Delivered | null {
  const found = stream.ids(group.lastId + 1n, Math.min(most, entriesMax));
  if (found.length === 0) return null;
  const ids = limit(found);
  if (ids.length === 0) return (_opened, reply) => reply.array(0);
  assignNew(context, stream, group, consumer, ids, noAck);
  const range = { first: ids[0]!, last: ids.at(-1)! };
  return (opened, reply) => replyEntries(context.keyspace, opened, range, reply);
}

/** Delivers idle entries of any consumer, and then new ones. Returns null if there are none. */
function claimAndDeliver(
  context: ApplyContext,
  stream: StreamItems,
  group: Group,
  consumer: Consumer,
  { most, noAck, claimMs }: ReadOptions,
  limit: Limit,
): Delivered | null {
  const { groups } = stream;
  const [nowMs, wanted] = [logTimeMs(context), Math.min(most, entriesMax)];
  const idle = idleEntries(stream, group, nowMs - claimMs!, wanted);
  const all = [...idle, ...stream.ids(group.lastId + 1n, wanted - idle.length)];
  if (all.length === 0) return null;
  // Redis treats an entry released by XNACK as delivered at Unix time 0.
  const idleMsOf = (held: Pending) =>
    held.consumer === noConsumer ? wallMs(context) : nowMs - held.deliveredMs;
  const ids = limit(all, (id, nth) => {
    if (nth >= idle.length) return 2 * numberLineBytes(0);
    const held = groups.findPending(group, id)!;
    return numberLineBytes(idleMsOf(held)) + numberLineBytes(held.deliveries);
  });
  const entries = stream.pick(ids).map((entry, nth): RepliedEntry => {
    if (nth >= idle.length) return { ...entry, numbers: [0, 0n] };
    const held = groups.findPending(group, entry.id)!;
    const deliveries = incrementDeliveries(context, held.deliveries);
    groups.assign(group, { id: entry.id, deliveredMs: nowMs, deliveries }, held, consumer);
    consumer.activeMs = nowMs;
    return { ...entry, numbers: [idleMsOf(held), held.deliveries] };
  });
  const fresh = ids.slice(idle.length);
  if (fresh.length > 0) assignNew(context, stream, group, consumer, fresh, noAck);
  return (opened, reply) => {
    reply.array(entries.length);
    replyPicked(context.keyspace, opened, entries, reply);
  };
}

/** Returns up to `countMax` idle entries. Deleted ones stay pending, but leave the time index. */
function idleEntries(
  stream: StreamItems,
  group: Group,
  untilMs: number,
  countMax: number,
): StreamId[] {
  const { groups } = stream;
  groups.sortByTime(group);
  // If deleted entries leave us with too few, try again and read extra IDs: as many as we
  // have skipped so far, but at least a batch of `pieceEntries`.
  for (let [skipped, more] = [0, 0]; ; more = Math.max(skipped, pieceEntries)) {
    const found = stream.pick(groups.idleIds(group, untilMs, countMax + more));
    const deleted = found.filter(({ block }) => block < 0);
    for (const { id } of deleted) groups.removeTime(group, groups.findPending(group, id)!);
    skipped += deleted.length;
    const ids = found.flatMap(({ id, block }) => (block < 0 ? [] : [id])).slice(0, countMax);
    if (deleted.length === 0 || ids.length === countMax || skipped >= entriesMax) return ids;
  }
}

function assignNew(
  context: ApplyContext,
  stream: StreamItems,
  group: Group,
  consumer: Consumer,
  ids: readonly StreamId[],
  noAck: boolean,
): void {
  const { groups, firstId } = stream;
  // After XGROUP SETID, a "new" entry may still be pending from an earlier delivery.
  const mayBePending = groups.pendingFrom(group, ids[0]!, 1).length > 0;
  const deliveredMs = logTimeMs(context);
  for (const id of ids) {
    group.read = entriesReadAfter(context, stream, firstId, group, id);
    group.lastId = id;
    if (noAck) continue;
    const pending = mayBePending ? groups.findPending(group, id) : null;
    groups.assign(group, { id, deliveredMs, deliveries: 1n }, pending, consumer);
  }
  if (!noAck) consumer.activeMs = deliveredMs;
}

/** Delivers the consumer's own pending entries again. */
function repeat(
  context: ApplyContext,
  stream: StreamItems,
  group: Group,
  consumer: Consumer,
  last: StreamId,
  { most }: ReadOptions,
  limit: Limit,
): Delivered {
  const { groups } = stream;
  const ids = groups.idsOf(group, consumer.number, last + 1n, Math.min(most, entriesMax));
  const picked = stream.pick(limit(ids));
  for (const { id, block } of picked) {
    if (block < 0) continue;
    const pending = groups.findPending(group, id)!;
    const deliveries = incrementDeliveries(context, pending.deliveries);
    groups.assign(group, { id, deliveredMs: logTimeMs(context), deliveries }, pending, consumer);
  }
  return (opened, reply) => {
    reply.array(picked.length);
    replyPicked(context.keyspace, opened, picked, reply);
  };
}

/**
 * Tells the server when a blocked XREADGROUP should run: when the group has new or idle entries, or
 * immediately if the consumer has to be created.
 */
const reads: WaitingRead = {
  timeoutMs(args) {
    const options = readOptionsIn(args, 'xreadgroup');
    return typeof options === 'string' ? null : options.blockMs;
  },
  groupIn(args) {
    return args.text((readOptionsIn(args, 'xreadgroup') as ReadOptions).groupAt);
  },
  claimMsIn: (args) => (readOptionsIn(args, 'xreadgroup') as ReadOptions).claimMs,
  unread(keyspace, record, name, countMax, idleSinceMs) {
    const stream = keyspace.collection(StreamItems);
    keyspace.openTree(record, stream);
    const group = stream.groups.find(name);
    if (group === null) return null;
    const fresh = stream.lastId > group.lastId ? stream.ids(group.lastId + 1n, countMax).length : 0;
    if (idleSinceMs === null || group.pending === 0) return fresh;
    // If the group has no time index yet, report one entry so that the command runs and builds it.
    const idle = group.isTimed ? stream.groups.idleIds(group, idleSinceMs, countMax).length : 1;
    return Math.min(countMax, fresh + idle);
  },
  /** Running the command creates a new consumer, or resets the `idle` time in XINFO CONSUMERS. */
  actsAtOnce(keyspace, args, database, seenMs) {
    const { keysAt, keyCount, groupAt } = readOptionsIn(args, 'xreadgroup') as ReadOptions;
    const stream = keyspace.collection(StreamItems);
    for (let key = keysAt; key < keysAt + keyCount; key++) {
      const record = keyspace.find(args.bytes, args.start(key), args.end(key), database);
      if (record === ABSENT || keyspace.typeOf(record) !== streamCode) return true;
      keyspace.openTree(record, stream);
      const group = stream.groups.find(args.view(groupAt));
      // An ID other than `>` returns pending entries, and a missing group returns an error.
      if (!args.is(key + keyCount, '>') || group === null) return true;
      const consumer = stream.groups.findConsumer(group, args.view(groupAt + 1));
      if (consumer === null || consumer.seenMs < seenMs) return true;
    }
    return false;
  },
};

const keysOfGroupRead: KeySpec = {
  first: 4,
  last: -1,
  step: 1,
  behind: 'STREAMS',
  skipped: { option: 'GROUP', names: 2 },
};

const xreadgroupSpec: WriteSpec = {
  ...writeSpec(
    390,
    'xreadgroup',
    -7,
    {
      group: 'stream',
      level: Level.streams,
      acl: ['blocking'],
      flags: ['blocking', 'movablekeys'],
      keys: withKeyUses(keysOfGroupRead, 'RO access'),
      since: '5.0.0',
      complexity: 'O(N) with N returned entries.',
      summary:
        'Delivers entries to a consumer in a group, and can block (timeout in milliseconds).',
      syntax:
        'GROUP group consumer [COUNT count] [MAXCOUNT maxcount] [MAXSIZE maxsize] ' +
        '[BLOCK milliseconds] [CLAIM min-idle-time] [NOACK] STREAMS key [key ...] id [id ...]',
      levelOf: (args) => levelOfOptions(args, 'xreadgroup'),
      isQuick: (args) => {
        const options = readOptionsIn(args, 'xreadgroup');
        if (typeof options === 'string') return true;
        return options.claimMs === null && options.most * options.keyCount <= fewArguments;
      },
    },
    checkRead,
    limitedWrite('streamedPieceBytes', xreadgroup),
  ),
  waiting: { type: streamCode, timeoutAt: -1, undoneBy: () => null, reads },
};

export const deliveries: readonly WriteSpec[] = [xreadgroupSpec];
