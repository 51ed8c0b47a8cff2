/** The commands that read the entries of streams. */

import { agreedLimits } from '../../../agreed-limits.js';
import { Level } from '../../../levels.js';
import type { Args } from '../../../resp/args.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import { ABSENT, type StreamedView } from '../../keyspace/keyspace-view.js';
import type { StreamId } from '../../keyspace/trees/stream-ids.js';
import { StreamItems } from '../../keyspace/trees/stream-items.js';
import type { KeySpec, ReadContext, ReadSpec } from '../../specs/command-spec.js';
import { wrongType } from '../../specs/key-access.js';
import { levelOfRead } from '../../specs/newer-options.js';
import { replyLimited } from '../../specs/reply-limit.js';
import {
  integerAt,
  notAnInteger,
  oneKey,
  readSpec,
  syntaxError,
  withKeyUses,
} from '../../specs/spec-helpers.js';
import { after, type EntryRange, replyEntries } from './entry-replies.js';
import { isFeed, levelOfOptions, type ReadOptions, readOptionsIn } from './read-options.js';
import { idsFrom, ReadQuota } from './read-quota.js';
import { idAt, intervalEnd, intervalStart, invalidId } from './stream-id-arguments.js';
import { openStream, streamCode } from './stream-values.js';

const described = { group: 'stream', level: Level.streams, since: '5.0.0' } as const;

function xlen(context: ReadContext, args: Args, reply: ReplySink): void {
  const stream = openStream(context, args, reply);
  if (stream !== undefined) reply.integer(stream?.count ?? 0);
}

// XRANGE, XREVRANGE

function xrange(isReversed: boolean): ReadSpec['read'] {
  return (context, args, reply) => {
    const range = rangeIn(args, isReversed);
    if (typeof range === 'string') return reply.error(range);
    const stream = openStream(context, args, reply);
    if (stream === undefined) return;
    if (stream === null) reply.array(0);
    else if (range.most === 0) reply.nilArray();
    else replyEntries(context.keyspace, stream, range, reply);
  };
}

function rangeIn(args: Args, isReversed: boolean): EntryRange | string {
  const first = intervalStart(args, isReversed ? 3 : 2);
  if (typeof first === 'string') return first;
  const last = intervalEnd(args, isReversed ? 2 : 3);
  if (typeof last === 'string') return last;
  let most = Number.POSITIVE_INFINITY;
  for (let at = 4; at < args.count; at += 2) {
    if (!args.is(at, 'COUNT') || at + 1 >= args.count) return syntaxError;
    const count = integerAt(args, at + 1);
    if (count === null) return notAnInteger;
    most = Math.max(0, count);
  }
  return { first, last, most, isReversed };
}

// XREAD

const keysOfRead: KeySpec = { first: 1, last: -1, step: 1, behind: 'STREAMS' };

/** Never blocks, even with BLOCK. Waiting is done by the server, and only outside transactions. */
function xread(context: ReadContext, args: Args, reply: ReplySink): void {
  const options = readOptionsIn(args, 'xread', levelOfRead(context));
  if (typeof options === 'string') return reply.error(options);
  const { keysAt, keyCount } = options;
  for (let key = keysAt; key < keysAt + keyCount; key++) {
    // A feed isn't a key, so the state machine can't read it.
    if (isFeed(args, key)) return reply.error(noFeeds);
  }
  const { keyspace } = context;
  const ids = startOfRead(keyspace, (key) => context.find(args, key), args, options);
  if (typeof ids === 'string') return reply.error(ids);
  const recordOf = (key: number) => context.peek(args, key);
  if (!replyNews(keyspace, recordOf, args, options, ids, reply)) reply.nilArray();
}

const noFeeds =
  'ERR scripts cannot read changes to keys: tgcache:changes: and tgcache:changed-keys: are no ' +
  'streams of entries';

/** Returns the record of the key in this argument, or ABSENT. */
export type RecordOf = (key: number) => number;

/**
 * Returns the IDs after which entries are wanted, or an error text. `$` stands for the last ID of
 * the stream, and `+` for the one before its newest entry.
 */
export function startOfRead(
  keyspace: StreamedView,
  recordOf: RecordOf,
  args: Args,
  { keysAt, keyCount }: ReadOptions,
): StreamId[] | string {
  const stream = keyspace.collection(StreamItems);
  const ids: StreamId[] = [];
  for (let key = keysAt; key < keysAt + keyCount; key++) {
    const record = recordOf(key);
    if (record !== ABSENT && keyspace.typeOf(record) !== streamCode) return wrongType;
    const at = key + keyCount;
    const isNew = args.is(at, '$');
    if (isNew || args.is(at, '+')) {
      if (record === ABSENT) ids.push(0n);
      else {
        keyspace.openTree(record, stream);
        const { lastId, newestId } = stream;
        ids.push(isNew || newestId === 0n ? lastId : newestId - 1n);
      }
      continue;
    }
    const id = args.is(at, '>') ? onlyForGroups : (idAt(args, at) ?? invalidId);
    if (typeof id === 'string') return id;
    ids.push(id);
  }
  return ids;
}

/** Replies with the entries after these IDs. Returns false, without a reply, if there are none. */
export function replyNews(
  keyspace: StreamedView,
  recordOf: RecordOf,
  args: Args,
  options: ReadOptions,
  ids: readonly StreamId[],
  reply: ReplySink,
): boolean {
  const stream = keyspace.collection(StreamItems);
  const isOpen = (key: number) => {
    const record = recordOf(key);
    if (record === ABSENT || keyspace.typeOf(record) !== streamCode) return false;
    keyspace.openTree(record, stream);
    return true;
  };
  const quota = ReadQuota.of(options);
  const served: { key: number; id: StreamId; most: number }[] = [];
  for (let nth = 0; nth < ids.length && !quota?.isSpent; nth++) {
    const key = options.keysAt + nth;
    const id = ids[nth]!;
    if (!isOpen(key) || stream.lastId <= id || stream.newestId <= id) continue;
    const most =
      quota?.admit(stream, args.length(key), idsFrom(stream, id + 1n, options.most)) ??
      options.most;
    served.push({ key, id, most });
  }
  if (quota !== null) keyspace.budget.visitedForReply(quota.steps);
  if (served.length === 0) return false;
  // Allow one piece per stream, since larger results are streamed.
  replyLimited(keyspace, served.length * agreedLimits.streamedPieceBytes, reply, (sink) => {
    sink.nestedMap(served.length);
    for (const { key, id, most } of served) {
      // Open this stream again, because the shared object has opened others since.
      isOpen(key);
      sink.nested();
      sink.bulk(args.bytes, args.start(key), args.end(key));
      const { first, last } = after(id);
      replyEntries(keyspace, stream, { first, last, most }, sink);
    }
  });
  return true;
}

const onlyForGroups =
  'ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> ' +
  'option.';

export const streamReads: readonly ReadSpec[] = [
  readSpec(
    380,
    'xlen',
    2,
    {
      ...described,
      keys: withKeyUses(oneKey, 'RO'),
      summary: "Counts a stream's entries.",
    },
    xlen,
  ),
  ...([false, true] as const).map((isReversed) =>
    readSpec(
      isReversed ? 382 : 381,
      isReversed ? 'xrevrange' : 'xrange',
      -4,
      {
        ...described,
        flags: [],
        complexity: 'O(N) with N returned entries.',
        summary: `Reads stream entries between two IDs, ${isReversed ? 'newest' : 'oldest'} first.`,
        syntax: `key ${isReversed ? 'end start' : 'start end'} [COUNT count]`,
      },
      xrange(isReversed),
    ),
  ),
  readSpec(
    383,
    'xread',
    -4,
    {
      ...described,
      acl: ['blocking'],
      flags: ['blocking', 'movablekeys'],
      keys: keysOfRead,
      complexity: 'O(N) with N returned entries.',
      summary: 'Reads stream entries after the given IDs, and can block (timeout in milliseconds).',
      syntax:
        '[COUNT count] [MAXCOUNT maxcount] [MAXSIZE maxsize] [BLOCK milliseconds] ' +
        'STREAMS key [key ...] id [id ...]',
      levelOf: (args) => levelOfOptions(args, 'xread'),
    },
    xread,
  ),
];
