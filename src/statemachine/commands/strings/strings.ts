/** Commands that read and change strings: GET, MGET, APPEND, GETRANGE, SETRANGE, GETDEL, GETEX. */
import { agreedLimits } from '../../../agreed-limits.js';
import type { Args } from '../../../resp/args.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import { parseInt64 } from '../../bytes/numbers.js';
import { ABSENT } from '../../keyspace/keyspace-view.js';
import type { ApplyContext, KeyspaceSpec, ReadContext } from '../../specs/command-spec.js';
import { elementBytes } from '../../specs/held-reply.js';
import { invalidateAbsent, ofType, removeKey } from '../../specs/key-access.js';
import { replyLimited } from '../../specs/reply-limit.js';
import {
  allKeys,
  noCheck,
  notAnInteger,
  oneKey,
  readSpec,
  stringBytesMax,
  syntaxError,
  withKeyUses,
  writeSpec,
} from '../../specs/spec-helpers.js';
import { checkExpire, dueOf, expireAt, persistKey } from '../../values/expire-time.js';
import { replyRange } from '../../values/streamed-replies.js';
import { stringOptions } from './string-options.js';
import {
  extended,
  findString,
  isString,
  peekString,
  replyString,
  stringBytes,
  stringCode,
  tooLong,
} from './string-values.js';

function get(context: ReadContext, args: Args, reply: ReplySink): void {
  const record = ofType(stringCode, context, context.findFresh(args, 1), reply);
  if (record !== null) replyString(context.keyspace, record, reply);
}

function mget(context: ReadContext, args: Args, reply: ReplySink): void {
  replyStrings(context, args, 1, reply, (sink) => sink.array(args.count - 1));
}

/**
 * Replies with the value of each key from argument `first` on, or nil if it is not a string.
 * `begin` writes what comes before the values.
 */
export function replyStrings(
  context: ReadContext,
  args: Args,
  first: number,
  reply: ReplySink,
  begin: (reply: ReplySink) => void,
): void {
  const { keyspace } = context;
  if (!keyspace.budget.isCommandAlone) {
    // In a script or a transaction, a limit may stop the command at any value. So look up each key
    // only when its turn comes, and the keys after that point don't count as used for eviction.
    begin(reply);
    for (let at = first; at < args.count; at++) {
      replyString(keyspace, stringRecord(context, args, at), reply);
    }
    return;
  }
  // A streamed value isn't copied, so it only counts as `streamedValueBytesMin` toward the estimate
  // of the reply's memory.
  const records = new Array<number>(args.count - first);
  // To cover what `begin` writes, each argument before the keys counts as one streamed value.
  let bytes = first * agreedLimits.streamedValueBytesMin;
  for (let at = 0; at < records.length; at++) {
    const record = stringRecord(context, args, first + at);
    records[at] = record;
    const length = record === ABSENT ? 0 : keyspace.valueLength(record);
    bytes += Math.min(elementBytes + length, agreedLimits.streamedValueBytesMin);
  }
  // Values beyond `streamableCount` would be copied even if the client has no memory left. So
  // assume the largest possible size, which makes replyLimited() buffer a large reply.
  if (records.length > (reply.streamableCount ?? 0))
    bytes = args.count * agreedLimits.streamedValueBytesMin;
  replyLimited(keyspace, bytes, reply, (sink) => {
    begin(sink);
    for (let at = 0; at < records.length; at++) replyString(keyspace, records[at]!, sink);
  });
}

function stringRecord(context: ReadContext, args: Args, index: number): number {
  const record = context.findFresh(args, index);
  return isString(context, record) ? record : ABSENT;
}

function strlen(context: ReadContext, args: Args, reply: ReplySink): void {
  const record = findString(context, args, 1, reply);
  if (record === null) return;
  reply.integer(record === ABSENT ? 0 : context.keyspace.valueLength(record));
}

/** GETRANGE: negative positions count from the end, and the range is cut to the value. */
function getRange(context: ReadContext, args: Args, reply: ReplySink): void {
  const from = parseInt64(args.bytes, args.start(2), args.end(2));
  const to = parseInt64(args.bytes, args.start(3), args.end(3));
  if (from === null || to === null) return reply.error(notAnInteger);
  const record = findString(context, args, 1, reply);
  if (record === null) return;
  const length = record === ABSENT ? 0 : context.keyspace.valueLength(record);
  let start = Number(from);
  let end = Number(to);
  if (start < 0 && end < 0 && start > end) return reply.text('');
  start = Math.max(0, start < 0 ? length + start : start);
  end = Math.min(length - 1, Math.max(0, end < 0 ? length + end : end));
  if (length === 0 || start > end) return reply.text('');
  replyRange(context.keyspace, record, start, end + 1, reply);
}

function append(context: ApplyContext, args: Args, reply: ReplySink): void {
  const { keyspace } = context;
  const record = peekString(context, args, 1, reply);
  if (record === null) return;
  const added = args.length(2);
  if (record === ABSENT) {
    context.putArgument(args, 1, 2, 0);
    context.notify('$', 'append', args, 1);
    return reply.integer(added);
  }
  const length = keyspace.valueLength(record);
  if (length + added > stringBytesMax) return reply.error(tooLong);
  extended(context, args, 1, record, length, length + added);
  keyspace.valueBuffer(record).set(args.view(2), keyspace.valueStart(record) + length);
  context.notify('$', 'append', args, 1);
  reply.integer(length + added);
}

function checkSetRange(args: Args): string | null {
  const offset = parseInt64(args.bytes, args.start(2), args.end(2));
  if (offset === null) return notAnInteger;
  return offset < 0 ? 'ERR offset is out of range' : null;
}

/** Returns the value's minimum length after SETRANGE. */
function rangeEnd(args: Args): number {
  return Number(parseInt64(args.bytes, args.start(2), args.end(2))) + args.length(3);
}

function setRange(context: ApplyContext, args: Args, reply: ReplySink): void {
  const { keyspace } = context;
  const found = peekString(context, args, 1, reply);
  if (found === null) return;
  const length = found === ABSENT ? 0 : keyspace.valueLength(found);
  if (args.length(3) === 0) return reply.integer(length);
  const end = rangeEnd(args);
  if (end > stringBytesMax) return reply.error(tooLong);
  const record = extended(context, args, 1, found, end - args.length(3), end);
  const from = keyspace.valueStart(record) + end - args.length(3);
  keyspace.valueBuffer(record).set(args.view(3), from);
  context.notify('$', 'setrange', args, 1);
  reply.integer(keyspace.valueLength(record));
}

function getDel(context: ApplyContext, args: Args, reply: ReplySink): void {
  const record = peekString(context, args, 1, reply);
  if (record === null) return;
  replyString(context.keyspace, record, reply);
  if (record !== ABSENT) return removeKey(context, args, 1, record);
  context.missed(args, 1);
  invalidateAbsent(context, args, 1);
}

function checkGetEx(args: Args): string | null {
  return stringOptions(args, 2, 'getex') === null ? syntaxError : null;
}

/** As in Redis, the time is only checked if the key exists. */
function getEx(context: ApplyContext, args: Args, reply: ReplySink): void {
  const record = findString(context, args, 1, reply);
  if (record === null) return;
  const { unit, expireAt: timeAt, persist } = stringOptions(args, 2, 'getex')!;
  const error = unit === null ? null : checkExpire(args, timeAt, unit, 'getex', 'positive');
  if (record === ABSENT) {
    if (unit !== null && error === null && dueOf(context, args, timeAt, unit) <= context.nowMs) {
      invalidateAbsent(context, args, 1);
    }
    return reply.nil();
  }
  if (error !== null) return reply.error(error);
  const { keyspace } = context;
  replyString(keyspace, record, reply);
  if (persist && keyspace.dueMs(record) !== 0) persistKey(context, args, record);
  if (unit !== null) expireAt(context, args, record, dueOf(context, args, timeAt, unit));
}

export const stringCommands: readonly KeyspaceSpec[] = [
  readSpec(10, 'get', 2, { summary: 'Reads a string.' }, get),
  readSpec(
    11,
    'mget',
    -2,
    {
      keys: allKeys,
      complexity: 'O(N)',
      summary: 'Reads several strings.',
      syntax: 'key [key ...]',
    },
    mget,
  ),
  readSpec(
    12,
    'strlen',
    2,
    { keys: withKeyUses(oneKey, 'RO'), since: '2.2.0', summary: 'Counts the bytes in a string.' },
    strlen,
  ),
  readSpec(
    13,
    'getrange',
    4,
    {
      flags: [],
      since: '2.4.0',
      complexity: 'O(N)',
      summary: 'Reads the part of a string between two byte offsets.',
      syntax: 'key start end',
    },
    getRange,
  ),
  readSpec(
    14,
    'substr',
    4,
    {
      flags: [],
      complexity: 'O(N)',
      summary: 'Reads the part of a string between two byte offsets.',
      syntax: 'key start end',
    },
    getRange,
  ),
  writeSpec(
    15,
    'append',
    3,
    {
      keys: withKeyUses(oneKey, 'RW insert'),
      flags: ['denyoom', 'fast'],
      since: '2.0.0',
      summary: 'Appends to a string.',
      resultBytes: (context, args) => stringBytes(context, args, 1) + args.length(2),
      syntax: 'key value',
    },
    noCheck,
    append,
  ),
  writeSpec(
    16,
    'setrange',
    4,
    {
      keys: withKeyUses(oneKey, 'RW update'),
      flags: ['denyoom'],
      since: '2.2.0',
      summary: 'Overwrites part of a string, starting at a byte offset.',
      resultBytes: (context, args) =>
        args.length(3) === 0 ? 0 : Math.max(stringBytes(context, args, 1), rangeEnd(args)),
      syntax: 'key offset value',
    },
    checkSetRange,
    setRange,
  ),
  writeSpec(
    17,
    'getdel',
    2,
    {
      keys: withKeyUses(oneKey, 'RW access delete'),
      since: '6.2.0',
      summary: 'Reads a string, and then deletes it.',
    },
    noCheck,
    getDel,
  ),
  writeSpec(
    18,
    'getex',
    -2,
    {
      since: '6.2.0',
      summary: 'Reads a string, and optionally sets or removes its TTL.',
      syntax:
        'key [EX seconds | PX milliseconds | EXAT unix-time-seconds | ' +
        'PXAT unix-time-milliseconds | PERSIST]',
    },
    checkGetEx,
    getEx,
  ),
];
