/**
 * Writes the keys that a link copies from another cluster. A change carries the key's resulting
 * state, so applying it twice is harmless. Each change has three arguments:
 *
 * - The form, which is a `Form` letter, the database number, and the expiry time in Unix ms or 0.
 *   `Mark` words may follow, and later releases may add other words. For example, `s 0 0 kept` is a
 *   protected string in database 0 that never expires.
 * - The key.
 * - The value, which is a string, a DUMP payload, empty for a deleted key, or packed commands.
 *
 * For a large collection, only the changed members are sent, as packed commands (packed-words.ts).
 * They are only applied if the key exists, because this cluster may have evicted it along with all
 * its other members.
 */

import { firstLevel, Level } from '../../../levels.js';
import type { Args } from '../../../resp/args.js';
import { nullSink } from '../../../resp/reply-sink.js';
import { ByteRange } from '../../bytes/byte-ranges.js';
import { specByName } from '../../commands/client-commands.js';
import { levelOfValue, typeOfDump, valueTypes } from '../../commands/value-types.js';
import { ABSENT } from '../../keyspace/keyspace-view.js';
import { DATABASES_MAX } from '../../keyspace/records/databases.js';
import { byWall, deadlineAtWall, imposed, isImposed } from '../../keyspace/records/deadline.js';
import { isTree } from '../../keyspace/trees/collection.js';
import { openDump } from '../../payloads/dump-format.js';
import { type ApplyContext, neededLevel } from '../../specs/command-spec.js';
import { removeOrInvalidate } from '../../specs/key-access.js';
import { stringBytesMax } from '../../specs/spec-helpers.js';
import { unpackWords } from './packed-words.js';

export const Form = { string: 's', dump: 'd', gone: 'x', members: 'm' } as const;

export const Mark = {
  /**
   * Clients have blocked on the key, which protects it from eviction, so the copy is protected too.
   */
  kept: 'kept',
  /**
   * The deadline came from `default-ttl` or `max-ttl`, not from a client
   * (keyspace/records/deadline.ts).
   */
  imposed: 'imposed',
  /** The string is marked as reloadable, so the copy is too. */
  reloadable: 'reloadable',
  /** The key is blessed. A copy that arrives without this mark loses its blessing. */
  blessed: 'blessed',
} as const;

/** The commands that may be used to update a large collection's members. */
export const memberCommands: ReadonlySet<string> = new Set(
  valueTypes.flatMap((type) => type.memberCommands?.names ?? []),
);

export function formText(form: string, database: number, dueMs: number, marks = ''): string {
  return `${form} ${database} ${dueMs}${marks}`;
}

/** Applies the change whose arguments start at `at`. Returns false if the whole value is needed. */
export function applyCopied(context: ApplyContext, args: Args, at: number): boolean {
  const [form, database, dueMs, ...words] = args.text(at).split(' ');
  // The link validated the database number before it logged the batch. If it is invalid anyway,
  // skip the change, because applying an entry must never throw.
  const number = Number(database);
  if (!(number >= 0 && number < DATABASES_MAX)) return true;
  context.database = number;
  const { nowMs } = context;
  const marks = context.level < Level.protectedCopies ? [] : words;
  const due = deadlineOf(context, Number(dueMs), marks);
  const key = at + 1;
  if (form === Form.members) {
    if (!applyMembers(context, args, key, due)) return false;
  } else if (form === Form.gone || (due !== 0 && due <= nowMs)) removeCopy(context, args, key);
  else if (form === Form.string) {
    const isReloadable = context.level >= Level.reloadableKeys && marks.includes(Mark.reloadable);
    putCopy(context, args, key, args.view(at + 2), 0, due, isReloadable);
  } else restoreCopy(context, args, key, due);
  protectCopy(context, args, key, marks);
  return true;
}

function protectCopy(context: ApplyContext, args: Args, key: number, marks: readonly string[]) {
  const { keyspace, database, level } = context;
  const isKept = marks.includes(Mark.kept);
  const isBlessed = level >= Level.blessedKeys && marks.includes(Mark.blessed);
  if (!isKept && !isBlessed && keyspace.stats.blessedKeys === 0) return;
  const record = keyspace.find(args.bytes, args.start(key), args.end(key), database);
  if (record === ABSENT) return;
  if (isKept) keyspace.protections.protectKey(record);
  if (keyspace.protections.setBlessed(record, isBlessed))
    context.notify('g', isBlessed ? 'bless' : 'unbless', args, key);
}

/** Returns the cluster level that is needed for the change whose arguments start at `at`. */
export function levelOfCopied(args: Args, at: number): number {
  const form = args.text(at, 1);
  if (form === Form.dump) return levelOfValue(args.view(at + 2));
  let level = firstLevel;
  for (const [name] of form === Form.members ? unpackWords(args, at + 1) : []) {
    level = Math.max(level, specByName(name)?.level ?? firstLevel);
  }
  return level;
}

function deadlineOf({ keyspace }: ApplyContext, wallMs: number, marks: readonly string[]): number {
  if (wallMs === 0) return 0;
  const exact = deadlineAtWall(keyspace, wallMs);
  // A deadline's fraction encodes its kind, so round up any fraction that came from the message.
  const due = Number.isInteger(exact) ? exact : byWall(Math.ceil(exact));
  return marks.includes(Mark.imposed) ? imposed(due) : due;
}

function removeCopy(context: ApplyContext, args: Args, key: number): void {
  // Clusters that copy from this one may still have the key, even if we have evicted it. If the key
  // is missing, peek() reports that to the links, which then delete it in those clusters.
  removeOrInvalidate(context, args, key, context.peek(args, key));
}

function restoreCopy(context: ApplyContext, args: Args, key: number, due: number): void {
  const payload = args.view(key + 1);
  const type = typeOfDump(payload, context.level);
  const reader = openDump(payload, stringBytesMax, context.level);
  const isKnown = type !== null && type.level <= context.level;
  const value = isKnown ? type.restore(reader, context.keyspace) : null;
  // The value may be empty by now, if all its members expired in transit.
  if (type === null || value === null) removeCopy(context, args, key);
  else putCopy(context, args, key, value, type.code, due);
}

/**
 * Stores the value with exactly the given deadline, ignoring `default-ttl` and `max-ttl`. `type` is
 * the code of the value's type, which is 0 for a string.
 */
function putCopy(
  context: ApplyContext,
  args: Args,
  key: number,
  value: Uint8Array,
  type: number,
  due: number,
  isReloadable = false,
): void {
  const name = new ByteRange(args.bytes, args.start(key), args.end(key));
  context.keyspace.put(name, new ByteRange(value), due, context.database, type, isReloadable);
  context.notify(isTree(type) ? 'g' : '$', isTree(type) ? 'restore' : 'set', args, key);
}

function applyMembers(context: ApplyContext, args: Args, key: number, due: number): boolean {
  const { keyspace, database } = context;
  const [start, end] = [args.start(key), args.end(key)];
  const record = keyspace.find(args.bytes, start, end, database);
  if (record === ABSENT || !isTree(keyspace.typeOf(record))) return false;
  for (const [name, command] of unpackWords(args, key)) {
    const spec = memberCommands.has(name) ? specByName(name) : null;
    if (spec?.kind !== 'write' || command.count < -spec.arity) return false;
    if (neededLevel(spec, command) > context.level) return false;
    if (spec.check(command, context.level) !== null) return false;
    spec.apply(context, command, nullSink);
  }
  const held = keyspace.find(args.bytes, start, end, database);
  if (held === ABSENT) return true;
  const currentDue = keyspace.deadline(held);
  const isOtherKind =
    context.level >= Level.protectedCopies && isImposed(due) !== isImposed(currentDue);
  if (Math.ceil(due) !== Math.ceil(currentDue) || isOtherKind) {
    keyspace.setDue(held, due);
    context.notify('g', due === 0 ? 'persist' : 'expire', args, key);
  }
  return true;
}
