/**
 * Where the values in RDB files end. A file does not say how long a value is, but each kind of
 * value consists of the same parts.
 */
import { valkeyKinds } from '../../statemachine/api/payloads.js';

/**
 * A part of a value: a string, a number that is encoded like a length, a double as text, the fields
 * of a value of a module, the elements of an array, or this number of bytes. A list of parts stands
 * for a count, followed by that many times these parts.
 */
export type Part =
  | ('string' | 'length' | 'text' | 'module' | 'elements' | number)
  | readonly Part[];
export type Shape = readonly Part[];

/** Values whose members are packed into one string. */
const packed: Shape = ['string'];
const strings: Shape = [['string']];

/** The format has grown with the features of streams in Redis, up to version 5. */
function streamShape(version: number): Shape {
  const from = (least: number, ...parts: Shape): Shape => (version >= least ? parts : []);
  const consumer: Shape = ['string', version >= 3 ? 16 : 8, [16]];
  const pending: Shape = [24, 'length'];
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
  const producer: Shape = ['string', ['string', 'length', 'length']];
  const producers = from(4, 'length', 'length', producer, 'length', 'length');
  return [['string', 'string'], 'length', 'length', 'length', ...counters, group, ...producers];
}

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
  [valkeyKinds + 22, [['string', 'string', 8]]],
]);

/** Returns the parts of a value of this kind (kindOf), or null if they are not known. */
export function shapeOf(kind: number): Shape | null {
  return shapes.get(kind) ?? null;
}

/** What the kinds are called that no type of values can restore. */
export function nameOfKind(kind: number): string {
  if (kind === 28) return 'an array';
  return kind === 7 ? 'a module value' : `a value of type ${kind}`;
}
