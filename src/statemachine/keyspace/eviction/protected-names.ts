/**
 * Decides which key names are protected from eviction: those under the `keep-prefixes` setting, and
 * those that clients have blocked on. The latter are part of the replicated state, and outlive
 * their keys, because an empty queue has no key. A name applies to all databases. Blocking doesn't
 * protect names that match the `evictable-queues` setting.
 *
 * It also knows the names that count as reloadable, because they match that setting, or are under
 * `evict-prefixes` or a relayed prefix.
 */
import { agreedLimits } from '../../../agreed-limits.js';
import { globMatchesRange } from '../../bytes/glob.js';
import { latin1Bytes, latin1Text } from '../../bytes/latin1.js';
import { decodePrefix, startsWith } from '../../bytes/prefixes.js';
import { hashBytes } from '../records/key-hash.js';
import { RelayDeadlines } from '../state/relay-deadlines.js';

const decodeList = (text: string): Uint8Array[] =>
  text === '' ? [] : text.split(' ').map(decodePrefix);

export class ProtectedNames {
  /** The value of `keep-prefixes`: percent-encoded prefixes, separated by spaces. */
  text = '';
  prefixes: readonly Uint8Array[] = [];
  /** The value of `evictable-queues`, in the same format. */
  private patternText = '';
  private patterns: readonly Uint8Array[] = [];
  /** The value of `evict-prefixes`, in the same format. */
  private evictText = '';
  private evictPrefixes: readonly Uint8Array[] = [];
  readonly relayed = new RelayDeadlines();
  /** The names that clients have waited for, with their hashes. The last one is the newest. */
  private readonly waitedFor = new Map<string, number>();
  /** Counts those names by hash, so that most other keys are ruled out without making a string. */
  private readonly hashes = new Map<number, number>();

  /** Number of prefixes and names. */
  get size(): number {
    return this.prefixes.length + this.waitedFor.size;
  }

  get waitedForCount(): number {
    return this.waitedFor.size;
  }

  /** True if clients of this cluster have waited for any key. */
  get hasWaitedFor(): boolean {
    return this.waitedFor.size > 0;
  }

  /** Returns true if `text` differs from the previous value of `keep-prefixes`. */
  usePrefixes(text: string): boolean {
    if (text === this.text) return false;
    this.text = text;
    this.prefixes = decodeList(text);
    return true;
  }

  hasPrefix(bytes: Uint8Array, start: number, end: number): boolean {
    return this.prefixes.some((prefix) => startsWith(bytes, start, end, prefix));
  }

  /** Returns true if `text` differs from the previous value of `evictable-queues`. */
  usePatterns(text: string): boolean {
    if (text === this.patternText) return false;
    this.patternText = text;
    this.patterns = decodeList(text);
    for (const [name, hash] of this.waitedFor) {
      if (this.isEvictableQueue(latin1Bytes(name), 0, name.length)) this.forget(name, hash);
    }
    return true;
  }

  get hasPatterns(): boolean {
    return this.patterns.length > 0;
  }

  /** Returns true if waiting for a key of this name doesn't protect it. */
  isEvictableQueue(bytes: Uint8Array, start: number, end: number): boolean {
    return this.patterns.some((pattern) => globMatchesRange(pattern, bytes, start, end));
  }

  /** Returns true if `text` differs from the previous value of `evict-prefixes`. */
  useEvictPrefixes(text: string): boolean {
    if (text === this.evictText) return false;
    this.evictText = text;
    this.evictPrefixes = decodeList(text);
    return true;
  }

  get hasReloadableNames(): boolean {
    return this.evictPrefixes.length > 0 || this.hasPatterns || this.relayed.all.length > 0;
  }

  /** Changes whenever the settings that make names reloadable do. */
  get reloadableText(): string {
    return `${this.evictText}\n${this.patternText}`;
  }

  isReloadable(bytes: Uint8Array, start: number, end: number, database: number): boolean {
    if (Number.isFinite(this.relayed.untilMsOf(bytes, start, end, database))) return true;
    for (const prefix of this.evictPrefixes) if (startsWith(bytes, start, end, prefix)) return true;
    return this.isEvictableQueue(bytes, start, end);
  }

  /** Like isWaitedFor(), for a name with one character per byte. */
  hasName(name: string): boolean {
    return this.waitedFor.has(name);
  }

  /** All names that clients have waited for, oldest first. */
  get allWaitedFor(): readonly string[] {
    return [...this.waitedFor.keys()];
  }

  /**
   * `hash` must come from hashBytes(), which only hashes the name. The hash by which the keyspace
   * finds a key won't do, because it also depends on the database.
   */
  isWaitedFor(
    bytes: Uint8Array,
    start: number,
    end: number,
    hash = hashBytes(bytes, start, end),
  ): boolean {
    if (!this.hashes.has(hash)) return false;
    return this.waitedFor.has(latin1Text(bytes.subarray(start, end)));
  }

  /**
   * Remembers a name as the newest one. If there are too many, the oldest is forgotten, although
   * its existing keys stay protected. A name that is too long isn't remembered, so only its
   * existing keys are protected. Returns false if the name was already known, or is an evictable
   * queue.
   */
  addWaitedFor(name: Uint8Array): boolean {
    if (this.isEvictableQueue(name, 0, name.length)) return false;
    if (name.length > agreedLimits.waitedNameBytesMax) return true;
    const text = latin1Text(name);
    const storedHash = this.waitedFor.get(text);
    const hash = storedHash ?? hashBytes(name, 0, name.length);
    this.waitedFor.delete(text);
    this.waitedFor.set(text, hash);
    if (storedHash !== undefined) return false;
    this.count(hash, 1);
    if (this.waitedFor.size > agreedLimits.waitedNamesMax) {
      const [oldest] = this.waitedFor;
      this.forget(...oldest!);
    }
    return true;
  }

  private forget(name: string, hash: number): void {
    this.waitedFor.delete(name);
    this.count(hash, -1);
  }

  private count(hash: number, more: number): void {
    const count = (this.hashes.get(hash) ?? 0) + more;
    if (count > 0) this.hashes.set(hash, count);
    else this.hashes.delete(hash);
  }
}
