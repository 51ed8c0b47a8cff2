/** Parses stream IDs in arguments. An ID is `time-sequence`, such as 1700000000000-0. */
import type { Args } from '../../../resp/args.js';
import { HALF_BITS, HALF_MAX, ID_MAX, type StreamId } from '../../keyspace/trees/stream-ids.js';

export const invalidId = 'ERR Invalid stream ID specified as stream command argument';
const invalidStart = 'ERR invalid start ID for the interval';
const invalidEnd = 'ERR invalid end ID for the interval';

/** As in Redis, a longer argument is never a valid ID. */
const idCharsMax = 127;
const idForm = /^(\d+)(?:-(\d+))?$/;

/** Returns the ID in a text, or null. `missing` is the sequence number if the text has none. */
export function parseId(text: string, missing = 0n): StreamId | null {
  const found = text.length > idCharsMax ? null : idForm.exec(text);
  if (found === null) return null;
  const time = BigInt(found[1]!);
  const sequence = found[2] === undefined ? missing : BigInt(found[2]);
  return time > HALF_MAX || sequence > HALF_MAX ? null : (time << HALF_BITS) | sequence;
}

export function idAt(args: Args, index: number, missing = 0n): StreamId | null {
  return parseId(args.text(index, idCharsMax + 1), missing);
}

/**
 * The ID argument of XADD: explicit (`5-1`), partial with an automatic sequence number (`5-*`), or
 * fully automatic (`*`), in which case `id` is null.
 */
export interface NewId {
  readonly id: StreamId | null;
  readonly isPartial: boolean;
}

/** Returns null if the argument isn't a valid ID for XADD. */
export function newIdAt(args: Args, index: number): NewId | null {
  if (args.is(index, '*')) return { id: null, isPartial: false };
  const text = args.text(index, idCharsMax + 1);
  const isPartial = text.endsWith('-*');
  const id = parseId(isPartial ? text.slice(0, -2) : text);
  return id === null || (isPartial && text.indexOf('-') < text.length - 2)
    ? null
    : { id, isPartial };
}

/** Returns the IDs in the arguments from `from` on, or null if one is invalid. */
export function idsFrom(args: Args, from: number, end = args.count): StreamId[] | null {
  const ids: StreamId[] = [];
  for (let index = from; index < end; index++) {
    const id = idAt(args, index);
    if (id === null) return null;
    ids.push(id);
  }
  return ids;
}

/**
 * Returns an interval's first ID, or an error text. `-` and `+` are the lowest and highest IDs, and
 * a leading `(` makes the bound exclusive.
 */
export function intervalStart(args: Args, index: number): StreamId | string {
  const limit = limitOf(args.text(index, idCharsMax + 2), 0n);
  if (typeof limit === 'string') return limit;
  if (!limit.isOpen) return limit.id;
  return limit.id === ID_MAX ? invalidStart : limit.id + 1n;
}

/** Returns the last ID of an interval, or an error text. */
export function intervalEnd(args: Args, index: number): StreamId | string {
  const limit = limitOf(args.text(index, idCharsMax + 2), HALF_MAX);
  if (typeof limit === 'string') return limit;
  if (!limit.isOpen) return limit.id;
  return limit.id === 0n ? invalidEnd : limit.id - 1n;
}

interface Limit {
  readonly id: StreamId;
  readonly isOpen: boolean;
}

function limitOf(text: string, missing: bigint): Limit | string {
  if (text === '-') return { id: 0n, isOpen: false };
  if (text === '+') return { id: ID_MAX, isOpen: false };
  const isOpen = text.length > 1 && text.startsWith('(');
  const id = parseId(isOpen ? text.slice(1) : text, missing);
  return id === null ? invalidId : { id, isOpen };
}
