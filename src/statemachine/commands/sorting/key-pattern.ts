/**
 * Resolves the patterns of SORT's BY and GET options. The element replaces the first `*`, so for
 * the element 7, `weight_*` reads the key `weight_7`, and `object_*->name` reads the field `name`
 * of the hash `object_7`. `#` is the element itself.
 */
import { Args } from '../../../resp/args.js';
import { ByteRange, copyBytes } from '../../bytes/byte-ranges.js';
import { ABSENT } from '../../keyspace/keyspace-view.js';
import { KEY_BYTES_MAX } from '../../keyspace/records/record-table.js';
import { HashItems } from '../../keyspace/trees/hash-items.js';
import type { ReadContext } from '../../specs/command-spec.js';
import { hashCode } from '../hashes/hash-values.js';
import { stringCode } from '../strings/string-values.js';

/** The byte values of the special characters. `number` is the number sign, `#`. */
const [star, number, minus, greater] = [...'*#->'].map((char) => char.charCodeAt(0)) as [
  number,
  number,
  number,
  number,
];

/** Returns the position of the first `*`, or -1. As in Redis, a zero byte ends the search. */
function wildcardIn(pattern: Uint8Array): number {
  const at = pattern.indexOf(star);
  const zero = pattern.indexOf(0);
  return zero >= 0 && zero < at ? -1 : at;
}

/** Returns true if the pattern has a `*`, and so refers to other keys. */
export function hasWildcard(pattern: Uint8Array): boolean {
  return wildcardIn(pattern) >= 0;
}

/** Returns the position of the `->` before the name of a field, or the end of the pattern. */
function arrowIn(pattern: Uint8Array, from: number): number {
  for (let at = from; at + 2 < pattern.length && pattern[at] !== 0; at++) {
    if (pattern[at] === minus && pattern[at + 1] === greater && pattern[at + 2] !== 0) return at;
  }
  return pattern.length;
}

export class KeyPattern {
  private readonly wildcard: number;
  private readonly keyEnd: number;
  private readonly isElement: boolean;
  /** Holds the key to look up, because context.find() takes its key as an argument. */
  private readonly key = new Args(1);
  private readonly found = new ByteRange();

  constructor(private readonly pattern: Uint8Array) {
    this.wildcard = wildcardIn(pattern);
    this.keyEnd = arrowIn(pattern, this.wildcard + 1);
    this.isElement = pattern[0] === number && (pattern.length === 1 || pattern[1] === 0);
  }

  /**
   * Returns the value that the pattern refers to for an element, or null if there is none. The
   * result is valid until the next call.
   */
  lookUp(context: ReadContext, element: Readonly<ByteRange>): Readonly<ByteRange> | null {
    if (this.isElement) return element;
    if (this.wildcard < 0) return null;
    const { keyspace } = context;
    const record = this.findKey(context, element);
    if (record === ABSENT) return null;
    const type = keyspace.typeOf(record);
    if (this.keyEnd === this.pattern.length) {
      if (type !== stringCode) return null;
      const from = keyspace.valueStart(record);
      return this.found.set(
        keyspace.valueBuffer(record),
        from,
        from + keyspace.valueLength(record),
      );
    }
    if (type !== hashCode) return null;
    const hashes = keyspace.collection(HashItems);
    keyspace.openTree(record, hashes);
    if (!hashes.find(this.pattern, this.keyEnd + 2, this.pattern.length)) return null;
    hashes.readValue();
    const { nodes } = hashes.tree;
    return this.found.set(nodes.bytes, nodes.start, nodes.end);
  }

  private findKey(context: ReadContext, { bytes, start, end }: Readonly<ByteRange>): number {
    const { pattern, wildcard, keyEnd, key } = this;
    const length = keyEnd - 1 + end - start;
    if (length > KEY_BYTES_MAX) return ABSENT;
    if (key.bytes.length < length) key.reset(new Uint8Array(2 * length));
    copyBytes(key.bytes, 0, pattern, 0, wildcard);
    copyBytes(key.bytes, wildcard, bytes, start, end);
    copyBytes(key.bytes, wildcard + end - start, pattern, wildcard + 1, keyEnd);
    key.count = 0;
    key.push(0, length);
    return context.find(key, 0);
  }
}
