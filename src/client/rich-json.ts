/**
 * JSON that also holds values that JSON does not support: Date, Map, Set, BigInt, undefined, bytes,
 * NaN, the infinities and -0. Such a value is written as `{"$": [kind, content]}`. An object of the
 * application with a member `$` is written in the same form, so the two cannot be confused.
 */
import { types } from 'node:util';

const mark = '$';

type Marked = { readonly [mark]: readonly [kind: string, content?: unknown] };

const oddNumbers: ReadonlyMap<string, number> = new Map([
  ['NaN', Number.NaN],
  ['Infinity', Number.POSITIVE_INFINITY],
  ['-Infinity', Number.NEGATIVE_INFINITY],
  ['-0', -0],
]);

export function richToText(value: unknown): string {
  return JSON.stringify(fold(value, []));
}

export function richFromText(text: string): unknown {
  return unfold(JSON.parse(text));
}

function marked(kind: string, ...content: unknown[]): Marked {
  return { [mark]: [kind, ...content] as unknown as Marked[typeof mark] };
}

/** Converts a value to plain JSON. `parents` has the objects that contain it, to detect cycles. */
function fold(value: unknown, parents: readonly object[]): unknown {
  switch (typeof value) {
    case 'undefined':
      return marked('undefined');
    case 'bigint':
      return marked('bigint', String(value));
    case 'number':
      return foldNumber(value);
    case 'object':
      return value === null ? null : foldObject(value, parents);
    case 'string':
    case 'boolean':
      return value;
    default:
      throw new TypeError(`cannot store a ${typeof value}`);
  }
}

function foldNumber(value: number): unknown {
  if (Object.is(value, -0)) return marked('number', '-0');
  return Number.isFinite(value) ? value : marked('number', String(value));
}

function foldObject(value: object, parents: readonly object[]): unknown {
  if (parents.includes(value)) throw new TypeError('cannot store an object that contains itself');
  const inside = [...parents, value];
  const foldEach = (items: Iterable<unknown>) => Array.from(items, (item) => fold(item, inside));
  if (Array.isArray(value)) return foldEach(value);
  // `instanceof` would miss the objects of another realm, as under Jest.
  if (types.isDate(value)) return marked('date', foldNumber(value.getTime()));
  if (types.isMap(value)) return marked('map', foldEach([...value].flat(1)));
  if (types.isSet(value)) return marked('set', foldEach(value));
  if (types.isUint8Array(value)) return marked('bytes', Buffer.from(value).toString('base64'));
  const prototype = Object.getPrototypeOf(value);
  if (prototype !== null && Object.getPrototypeOf(prototype) !== null) {
    throw new TypeError(`cannot store an instance of ${prototype.constructor?.name ?? 'a class'}`);
  }
  const folded = Object.fromEntries(
    Object.entries(value).map(([name, member]) => [name, fold(member, inside)]),
  );
  return mark in folded ? marked('object', folded) : folded;
}

function unfold(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map(unfold);
  return Object.hasOwn(value, mark) ? unfoldMarked(value as Marked) : unfoldMembers(value);
}

function unfoldMembers(value: object): object {
  // `fromEntries` creates a member named `__proto__`. An assignment would set the prototype.
  return Object.fromEntries(Object.entries(value).map(([name, each]) => [name, unfold(each)]));
}

function unfoldMarked({ [mark]: content }: Marked): unknown {
  const [kind, inner] = Array.isArray(content) ? content : [];
  switch (kind) {
    case 'undefined':
      return undefined;
    case 'bigint':
      return BigInt(inner as string);
    case 'number':
      if (oddNumbers.has(inner as string)) return oddNumbers.get(inner as string);
      break;
    case 'date':
      return new Date(unfold(inner) as number);
    case 'bytes':
      return Buffer.from(inner as string, 'base64');
    case 'set':
      return new Set((inner as unknown[]).map(unfold));
    case 'map':
      return new Map(pairs((inner as unknown[]).map(unfold)));
    case 'object':
      return unfoldMembers(inner as object);
  }
  throw new SyntaxError(`not written by this codec: ${JSON.stringify(content)}`);
}

function pairs(items: readonly unknown[]): [unknown, unknown][] {
  return Array.from({ length: items.length / 2 }, (_, at) => [items[2 * at], items[2 * at + 1]]);
}
