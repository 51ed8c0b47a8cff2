/**
 * Writes keys that a link copies from another cluster. What arrives is the state of a key after its
 * change, so it does not matter if it arrives twice. Each change consists of three arguments:
 *
 * - its form: a letter, the number of the database, and the time at which the key expires, in Unix
 *   ms, or 0. Marks may follow (Mark), and later releases may add further words;
 * - the key;
 * - the value: a string, a payload of DUMP, nothing for a deleted key, or packed words.
 *
 * For a large value only the changed members are sent, as commands in the packed words. They are
 * applied only if the key exists, because the other members may have been evicted here.
 */

import { firstLevel, Level } from '../../../levels.js';
import type { Args } from '../../../resp/args.js';
import { nullSink } from '../../../resp/reply-sink.js';
import { ByteRange } from '../../bytes/byte-ranges.js';
import { specByName } from '../../commands/client-commands.js';
import { typeOfDump, valueTypes } from '../../commands/value-types.js';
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
  /** Clients have waited for the key, so the copy is never evicted either. */
  kept: 'kept',
  /** The deadline is imposed (keyspace/records/deadline.ts). */
  imposed: 'imposed',
} as const;

/** The commands that a large value is changed with. */
export const memberCommands: ReadonlySet<string> = new Set(
  valueTypes.flatMap((type) => type.memberCommands?.names ?? []),
);

export function formText(form: string, database: number, dueMs: number, marks = ''): string {
  return `${form} ${database} ${dueMs}${marks}`;
}

/**
 * Applies the change in the arguments from `at` on. Returns false if the key must be sent as a
 * whole.
 */
export function applyCopied(context: ApplyContext, args: Args, at: number): boolean {
  const [form, database, dueMs, ...words] = args.text(at).split(' ');
  // The link has checked this before it wrote the batch into the log.
  const number = Number(database);
  if (!(number >= 0 && number < DATABASES_MAX)) return true;
  context.database = number;
  const { keyspace, nowMs } = context;
  const marks = context.level < Level.protectedCopies ? [] : words;
  const due = deadlineOf(context, Number(dueMs), marks);
  const key = at + 1;
  if (form === Form.members) {
    if (!applyMembers(context, args, key, due)) return false;
  } else if (form === Form.gone || (due !== 0 && due <= nowMs)) removeCopy(context, args, key);
  else if (form === Form.string) putCopy(context, args, key, args.view(at + 2), 0, due);
  else restoreCopy(context, args, key, due);
  if (marks.includes(Mark.kept)) {
    const slot = keyspace.find(args.bytes, args.start(key), args.end(key), number);
    if (slot !== ABSENT) keyspace.protectKey(slot);
  }
  return true;
}

/** Returns the level that all members need for the change in the arguments from `at` on. */
export function levelOfCopied(args: Args, at: number): number {
  const form = args.text(at, 1);
  if (form === Form.dump) return typeOfDump(args.view(at + 2))?.level ?? firstLevel;
  let level = firstLevel;
  for (const [name] of form === Form.members ? unpackWords(args, at + 1) : []) {
    level = Math.max(level, specByName(name)?.level ?? firstLevel);
  }
  return level;
}

function deadlineOf({ keyspace }: ApplyContext, wallMs: number, marks: readonly string[]): number {
  if (wallMs === 0) return 0;
  const exact = deadlineAtWall(keyspace, wallMs);
  // A fraction of a millisecond in the message must not be taken for a mark.
  const due = Number.isInteger(exact) ? exact : byWall(Math.ceil(exact));
  return marks.includes(Mark.imposed) ? imposed(due) : due;
}

function removeCopy(context: ApplyContext, args: Args, key: number): void {
  // Clusters that copy from here may still have a key that was evicted, and peek() tells them.
  removeOrInvalidate(context, args, key, context.peek(args, key));
}

function restoreCopy(context: ApplyContext, args: Args, key: number, due: number): void {
  const payload = args.view(key + 1);
  const type = typeOfDump(payload, context.level);
  const reader = openDump(payload, stringBytesMax, context.level);
  const isKnown = type !== null && type.level <= context.level;
  const value = isKnown ? type.restore(reader, context.keyspace) : null;
  // All members may have expired on the way.
  if (type === null || value === null) removeCopy(context, args, key);
  else putCopy(context, args, key, value, type.code, due);
}

/** Stores the value with exactly its deadline: `default-ttl` and `max-ttl` do not apply. */
function putCopy(
  context: ApplyContext,
  args: Args,
  key: number,
  value: Uint8Array,
  type: number,
  due: number,
): void {
  const name = new ByteRange(args.bytes, args.start(key), args.end(key));
  context.keyspace.put(name, new ByteRange(value), due, context.database, type);
  context.notify(isTree(type) ? 'g' : '$', isTree(type) ? 'restore' : 'set', args, key);
}

function applyMembers(context: ApplyContext, args: Args, key: number, due: number): boolean {
  const { keyspace, database } = context;
  const [start, end] = [args.start(key), args.end(key)];
  const slot = keyspace.find(args.bytes, start, end, database);
  if (slot === ABSENT || !isTree(keyspace.typeOf(slot))) return false;
  for (const [name, command] of unpackWords(args, key)) {
    const spec = memberCommands.has(name) ? specByName(name) : null;
    if (spec?.kind !== 'write' || command.count < -spec.arity) return false;
    if (neededLevel(spec, command) > context.level) return false;
    if (spec.check(command, context.level) !== null) return false;
    spec.apply(context, command, nullSink);
  }
  const held = keyspace.find(args.bytes, start, end, database);
  if (held === ABSENT) return true;
  const known = keyspace.deadline(held);
  const isOtherKind = context.level >= Level.protectedCopies && isImposed(due) !== isImposed(known);
  if (Math.ceil(due) !== Math.ceil(known) || isOtherKind) {
    keyspace.setDue(held, due);
    context.notify('g', due === 0 ? 'persist' : 'expire', args, key);
  }
  return true;
}
