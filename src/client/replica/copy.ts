/**
 * The keys and values of a replica. Most values are never read, so each is kept as bytes until its
 * first read. The bytes are in a string with one byte per character, which takes the least memory
 * in V8.
 */
import type { Codec } from '../codecs.js';
import { TgcacheError } from '../errors.js';
import { frozen } from '../frozen.js';
import { parseStored } from '../tagged.js';

/** Approximate memory in bytes that an entry takes in addition to its key and value. */
const entryBytes = 100;

/** An entry that has been read, and so has its decoded value as well as its bytes. */
interface Read {
  readonly raw: string;
  readonly value: unknown;
}

export class Copy<T> {
  private readonly byKey = new Map<string, string | Read>();
  bytes = 0;

  constructor(private readonly codec: Codec<T>) {}

  get size(): number {
    return this.byKey.size;
  }

  has(key: string): boolean {
    return this.byKey.has(key);
  }

  get(key: string): T | undefined {
    const held = this.byKey.get(key);
    if (held === undefined) return undefined;
    if (typeof held !== 'string') return held.value as T;
    const value = this.decode(key, held);
    this.byKey.set(key, { raw: held, value });
    return value;
  }

  raw(key: string): string | undefined {
    const held = this.byKey.get(key);
    return typeof held === 'object' ? held.raw : held;
  }

  set(key: string, raw: string): void {
    const before = this.raw(key);
    if (before !== undefined) this.bytes -= this.chargeOf(key, before);
    this.byKey.set(key, raw);
    this.bytes += this.chargeOf(key, raw);
  }

  delete(key: string): void {
    const raw = this.raw(key);
    if (raw === undefined) return;
    this.byKey.delete(key);
    this.bytes -= this.chargeOf(key, raw);
  }

  clear(): void {
    this.byKey.clear();
    this.bytes = 0;
  }

  keys(): MapIterator<string> {
    return this.byKey.keys();
  }

  /** Decodes stored bytes, ignoring any tags. */
  decode(key: string, raw: string): T {
    try {
      return frozen(this.codec.decode(parseStored(Buffer.from(raw, 'latin1')).value));
    } catch (cause) {
      const text = `${key} has a value that the codec cannot read: ${String(cause)}`;
      throw new TgcacheError('UNREADABLE', text, cause);
    }
  }

  /** Returns an entry's size. A compressed value counts in full, as its first read inflates it. */
  private chargeOf(key: string, raw: string): number {
    const decoded = this.codec.decodedSize?.(parseStored(Buffer.from(raw, 'latin1')).value) ?? 0;
    return key.length + Math.max(raw.length, decoded) + entryBytes;
  }
}
