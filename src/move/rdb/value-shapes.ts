/**
 * Describes the layout of each RDB value type (kind). An RDB file doesn't record a value's length,
 * so the reader has to walk through the value's parts to find its end.
 */
import { stringBytesMax, valkeyKinds } from '../../statemachine/api/payloads.js';

const entryIdBytes = 16;
const timeBytes = 8;

/**
 * One part of a value's layout:
 *
 * - `string` is an RDB string, `length` a length-encoded number, and `text` a double as text.
 * - `module` is a module value's fields, and `elements` an array's elements.
 * - `values` is a hash template's ID, followed by a string for each of the template's fields.
 * - `bitmap` is a Roaring bitmap's length in bytes, followed by a string.
 * - A number is that many raw bytes.
 * - A nested list is a count followed by that many repetitions of the list. For example, a sorted
 *   set is `[['string', 8]]`: a count, and then a member and an 8-byte score for each entry.
 */
export type Part =
  | ('string' | 'length' | 'text' | 'module' | 'elements' | 'values' | 'bitmap' | number)
  | readonly Part[];
export type Shape = readonly Part[];

/** Values whose members are packed into one string. */
const packed: Shape = ['string'];
const strings: Shape = [['string']];

/** Returns the layout of a stream in versions 1 to 5 of its format, each of which added fields. */
function streamShape(version: number): Shape {
  const from = (least: number, ...parts: Shape): Shape => (version >= least ? parts : []);
  // A consumer has a name, one or two times, and the IDs of its pending entries.
  const consumer: Shape = ['string', (version >= 3 ? 2 : 1) * timeBytes, [entryIdBytes]];
  // A pending entry has an ID and a delivery time, followed by its delivery count.
  const pending: Shape = [entryIdBytes + timeBytes, 'length'];
  const entriesRead = from(2, 'length');
  const group: Shape = [
    'string',
    'length',
    'length',
    ...entriesRead,
    pending,
    consumer,
    ...from(5, [16]),
  ];
  const counters = from(2, 'length', 'length', 'length', 'length', 'length');
  // A producer (`XADD ... IDMP`) has a name, and a list of message names with their entry IDs.
  const producer: Shape = ['string', ['string', 'length', 'length']];
  const producers = from(4, 'length', 'length', producer, 'length', 'length');
  return [['string', 'string'], 'length', 'length', 'length', ...counters, group, ...producers];
}

/** The keys are the `RDB_TYPE_*` constants in Redis's rdb.h. */
const shapes: ReadonlyMap<number, Shape> = new Map<number, Shape>([
  ...[0, 9, 10, 11, 12, 13, 16, 17, 20, 23].map((kind) => [kind, packed] as const),
  ...[1, 2, 14].map((kind) => [kind, strings] as const),
  [3, [['string', 'text']]],
  [4, [['string', 'string']]],
  [5, [['string', 8]]],
  [7, ['length', 'module']],
  [15, streamShape(1)],
  [18, [['length', 'string']]],
  [19, streamShape(2)],
  [21, streamShape(3)],
  [22, [['length', 'string', 'string']]],
  [24, [8, ['length', 'string', 'string']]],
  [25, [8, 'string']],
  [26, streamShape(4)],
  [27, streamShape(5)],
  [28, ['elements']],
  [30, packed],
  [32, ['values']],
  [33, ['bitmap']],
  [34, [8, 'string']],
  [35, [8, ['length', 'string']]],
  [36, ['length']],
  [valkeyKinds + 22, [['string', 'string', 8]]],
]);

/**
 * Returns the layout for an RDB type code, or null if the type is unknown. For Valkey's own types,
 * the caller must already have added `valkeyKinds` to the code.
 */
export function shapeOf(kind: number): Shape | null {
  return shapes.get(kind) ?? null;
}

/** Explains why a bitmap of this length can't become a string, or returns null if it can. */
export function whyBitmapIsLeftOut(length: number): string | null {
  if (length <= stringBytesMax) return null;
  return `is a bitmap of ${length} bytes, but a string has at most ${stringBytesMax}`;
}

/** Describes a value type that tgcache doesn't support, for error messages. */
export function nameOfKind(kind: number): string {
  if (kind === 28) return 'an array';
  if (kind === 36) return 'a rate limiter';
  return kind === 7 ? 'a module value' : `a value of type ${kind}`;
}
