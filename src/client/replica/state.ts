/**
 * Builds a replica's state from the feed. Up to its first mark, the feed sends the existing keys in
 * chunks, interleaved with changes. After that, each change is applied once and in log order,
 * whichever request returned it. If the feed has to start over, the old state stays visible until
 * the new one is complete, and the differences are emitted as changes.
 */
import type { Codec } from '../codecs.js';
import { TgcacheError } from '../errors.js';
import type { FeedEntry } from '../feed-entries.js';
import { isLibraryKey, tagOf } from '../library-keys.js';
import { isAfter, type LogPosition, logStart } from '../log-position.js';
import { Copy } from './copy.js';
import { TaggedKeys } from './tagged-keys.js';

/**
 * A change to a key in a replica. Values are decoded on access. If the codec can't decode one, it
 * is `undefined` and the replica emits `error`.
 */
export interface ReplicaChange<T> {
  /** The key without the prefix. */
  readonly key: string;
  /** The new value, or `undefined` if the key no longer exists. */
  readonly value: T | undefined;
  /** The value before the change, or `undefined` if the key did not exist. */
  readonly old: T | undefined;
  /** What caused the change: a write, a deletion, expiry or eviction. */
  readonly reason: 'set' | 'delete' | 'expire' | 'evict';
  /** The index of the log entry that made the change. */
  readonly index: bigint;
}

type Reason = ReplicaChange<unknown>['reason'];

const reasons: ReadonlyMap<string, Reason> = new Map([
  ['expired', 'expire'],
  ['evicted', 'evict'],
]);

export interface StateParts<T> {
  readonly codec: Codec<T>;
  /** The length in bytes of the prefix of each received key. */
  readonly prefixBytes: number;
  /** Maximum size of keys and values in bytes. */
  readonly bytesMax: number;
  /** Called for each change, but not while the first state is received. */
  readonly changed: (change: ReplicaChange<T>) => void;
  /** Called when the codec cannot read a value of a change. */
  readonly unreadable: (error: Error) => void;
  /** Called when the replica is too large. It can no longer be read then. */
  readonly failed: (error: Error) => void;
}

/** Maximum number of keys. A Map holds at most 2^24. */
const keysMax = 16_000_000;

interface Waiting {
  readonly generation: number;
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

export class ReplicaState<T> {
  private readonly copy: Copy<T>;
  /**
   * True if the state is complete: it has all keys of one point in time and all changes after it.
   */
  isWhole = false;
  /** How many times the feed has started. It identifies the state. */
  generation = 1;
  /** True after the state was complete for the first time. */
  wasWhole = false;
  private failure: Error | null = null;
  private waiting: Waiting[] = [];
  /** The ID after which the feed continues. */
  id = '0';
  private position: LogPosition = logStart;
  private readonly tagged = new TaggedKeys();
  /**
   * The keys of the old state that the new one has not contained so far. When the new state is
   * complete, they are deleted.
   */
  private readonly unseen = new Set<string>();

  get size(): number {
    return this.copy.size;
  }

  get index(): bigint {
    return BigInt(this.position.index);
  }

  /** Approximate size of keys and values in bytes. */
  get bytes(): number {
    return this.copy.bytes;
  }

  constructor(private readonly parts: StateParts<T>) {
    this.copy = new Copy(parts.codec);
  }

  /** Resolves when the state of the given generation, or a later one, is complete. */
  untilWhole(generation = this.generation): Promise<void> {
    if (this.failure !== null) return Promise.reject(this.failure);
    if (this.isWhole && this.generation >= generation) return Promise.resolve();
    return new Promise((resolve, reject) => this.waiting.push({ generation, resolve, reject }));
  }

  /** Stops the replica. Later reads throw `error`. */
  fail(error: Error): void {
    this.failure = error;
    this.isWhole = false;
    this.copy.clear();
    this.tagged.clear();
    for (const { reject } of this.waiting.splice(0)) reject(error);
  }

  /**
   * The keys and values for reads. Throws if they are not complete yet or the replica has stopped.
   */
  get shown(): Copy<T> {
    if (this.failure !== null) throw this.failure;
    if (!this.wasWhole) {
      throw new TgcacheError(
        'NOT_READY',
        'the replica has not finished loading: await its `ready` promise first',
      );
    }
    return this.copy;
  }

  restart(): void {
    this.generation++;
    this.isWhole = false;
    this.id = '0';
    // Forget the tags, because the new state won't mention a tag that was deleted in the meantime.
    this.tagged.clear();
    for (const key of this.copy.keys()) this.unseen.add(key);
  }

  take(received: readonly FeedEntry[]): void {
    for (const each of received) {
      // The feed and a catch-up may both have requested this entry.
      if (this.isWhole && !isAfter(each.position, this.position)) continue;
      if (this.failure !== null) return;
      this.position = each.position;
      this.id = each.id;
      if (each.event === 'mark') this.complete();
      else if (each.key !== null) this.takeKey(each, each.key);
      else if (each.event !== 'place') this.takeFlush();
    }
  }

  private takeKey({ event, value }: FeedEntry, bytes: Buffer): void {
    const key = bytes.toString('utf8', this.parts.prefixBytes);
    // The key is not valid UTF-8, so no caller can ask for it.
    if (
      key.includes('\ufffd') &&
      !bytes.subarray(this.parts.prefixBytes).equals(Buffer.from(key))
    ) {
      return;
    }
    if (isLibraryKey(key)) return this.takeOwn(key, value);
    this.unseen.delete(key);
    if (value === null) return this.remove(key, reasons.get(event) ?? 'delete');
    this.tagged.set(key, value);
    // While the state is received, the tags of a value may arrive after it.
    if (this.isWhole && !this.tagged.hasValidTags(key)) return this.remove(key, 'delete');
    this.put(key, value.toString('latin1'));
  }

  /** Handles a change to one of the library's own keys. Only tag versions matter here. */
  private takeOwn(key: string, value: Buffer | null): void {
    const tag = tagOf(key);
    if (tag === null) return;
    const keys = this.tagged.setVersion(tag, value === null ? null : value.toString());
    if (this.isWhole) this.removeWithout(keys);
  }

  private takeFlush(): void {
    for (const key of [...this.copy.keys()]) this.remove(key, 'delete');
    this.unseen.clear();
    this.tagged.clear();
  }

  private complete(): void {
    if (this.isWhole) return;
    for (const key of this.unseen) this.remove(key, 'delete');
    this.unseen.clear();
    this.removeWithout(this.tagged.all());
    this.isWhole = true;
    this.wasWhole = true;
    const isDue = (each: Waiting) => each.generation <= this.generation;
    for (const { resolve } of this.waiting.filter(isDue)) resolve();
    this.waiting = this.waiting.filter((each) => !isDue(each));
  }

  /** Removes those keys whose tags are no longer valid. */
  private removeWithout(keys: readonly string[]): void {
    for (const key of keys) if (!this.tagged.hasValidTags(key)) this.remove(key, 'delete');
  }

  private put(key: string, raw: string): void {
    const old = this.copy.raw(key);
    // This is part of a new state, but the value is unchanged.
    if (old === raw && !this.isWhole) return;
    this.copy.set(key, raw);
    if (this.wasWhole) this.parts.changed(this.changeOf(key, 'set', old, raw));
    this.checkSize();
  }

  private checkSize(): void {
    const { bytes, size } = this.copy;
    const { bytesMax } = this.parts;
    if (bytes <= bytesMax && size <= keysMax) return;
    const error = new TgcacheError(
      'TOO_LARGE',
      `the replica has stopped: ${size} keys take ${bytes} bytes, and maxBytes is ${bytesMax}`,
    );
    this.fail(error);
    this.parts.failed(error);
  }

  private remove(key: string, reason: Reason): void {
    this.tagged.delete(key);
    const old = this.copy.raw(key);
    if (old === undefined) return;
    this.copy.delete(key);
    if (this.wasWhole) this.parts.changed(this.changeOf(key, reason, old, undefined));
  }

  private changeOf(
    key: string,
    reason: Reason,
    old: string | undefined,
    now: string | undefined,
  ): ReplicaChange<T> {
    const decode = (raw: string | undefined) => {
      try {
        return raw === undefined ? undefined : this.copy.decode(key, raw);
      } catch (error) {
        this.parts.unreadable(error as Error);
        return undefined;
      }
    };
    return {
      key,
      reason,
      index: BigInt(this.position.index),
      get value() {
        return decode(now);
      },
      get old() {
        return decode(old);
      },
    };
  }
}
