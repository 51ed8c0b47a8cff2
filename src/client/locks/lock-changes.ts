/**
 * Tells those who wait for a lock when it may be theirs. The cluster reports each change of a lock,
 * so nobody has to ask. Where that does not work, for example because the user may not read
 * changes, they ask at short intervals.
 */
import type { Driver } from '../driver/driver.js';
import type { KnownNodes } from '../driver/known-nodes.js';
import type { FeedEntry } from '../feed-entries.js';
import type { Keyspace } from '../keyspace.js';
import { ShardFeeds, type ShardId } from '../shards/shard-feeds.js';
import { clearTimeout, setTimeout, type Timer } from '../timers.js';

/** One call that waits for a lock. */
export class Waiter {
  private isDue = false;
  private resolve = () => {};

  constructor(
    /** The key of the lock. */
    readonly key: string,
    /** What the key contains when the lock belongs to this waiter. */
    readonly id: string,
  ) {}

  /** Ends the present call of `next`, or the following one. */
  wake(): void {
    this.isDue = true;
    this.resolve();
  }

  /**
   * Resolves with true when the lock may belong to this waiter, and with false after `ms` without
   * such a report.
   */
  async next(ms: number): Promise<boolean> {
    if (!this.isDue) {
      await new Promise<void>((resolve) => {
        const timer = setTimeout(resolve, ms);
        this.resolve = () => {
          clearTimeout(timer);
          resolve();
        };
      });
    }
    const { isDue } = this;
    this.isDue = false;
    return isDue;
  }
}

const times = { idleMs: 1000, silenceMs: 2000, restMs: 0 };
/** The pause between two questions without reports. It is random, so that processes do not meet. */
const retryMs = { min: 20, range: 60 };
/** Locks are often waited for again soon. After this time the connection is closed. */
const unusedMsMax = 30_000;

export class LockChanges {
  /** Those that wait, by the key of the lock, and in the order in which they began. */
  private readonly waiting = new Map<string, Set<Waiter>>();
  private reader: ShardFeeds | null = null;
  /** The shards of which each change is reported. */
  private readonly following = new Set<ShardId>();
  private unused: Timer | undefined;

  constructor(
    private readonly driver: Driver,
    private readonly nodes: KnownNodes,
    private readonly keyspace: Keyspace,
  ) {}

  /** How long a waiter may wait for a report before it looks at its lock. */
  get patienceMs(): number {
    const isFollowing = this.reader?.shards.every((shard) => this.following.has(shard));
    if (isFollowing) return Number.POSITIVE_INFINITY;
    return retryMs.min + Math.random() * retryMs.range;
  }

  add(waiter: Waiter): void {
    clearTimeout(this.unused);
    const others = this.waiting.get(waiter.key) ?? new Set();
    this.waiting.set(waiter.key, others.add(waiter));
    this.reader ??= this.follow();
  }

  remove(waiter: Waiter): void {
    const others = this.waiting.get(waiter.key);
    if (others?.delete(waiter) !== true) return;
    // Its timer would keep the process alive.
    waiter.wake();
    // It may have been the one that was told that the lock is free.
    if (others.size > 0) return this.wakeFirst(waiter.key);
    this.waiting.delete(waiter.key);
    if (this.waiting.size > 0) return;
    clearTimeout(this.unused);
    this.unused = setTimeout(() => this.close(), unusedMsMax).unref();
  }

  close(): void {
    clearTimeout(this.unused);
    this.reader?.close();
    this.reader = null;
    this.following.clear();
    this.wakeAll();
  }

  private follow(): ShardFeeds {
    const { driver, nodes } = this;
    const stream = Buffer.from(`tgcache:changes:${this.keyspace.prefix}`);
    const interrupted = (shard: ShardId) => {
      this.following.delete(shard);
      this.wakeAll();
    };
    const reader = new ShardFeeds(
      { driver, nodes, identity: this.keyspace.identity, stream, from: '$', ...times },
      this.keyspace.directory,
      {
        take: (received, _, shard) => this.take(received, shard),
        restart: interrupted,
        onError: (_, shard) => interrupted(shard),
        stats: () => null,
      },
    );
    reader.start();
    return reader;
  }

  private take(received: readonly FeedEntry[], shard: ShardId): void {
    // Those that wait notice it when they send their next command.
    if (!this.driver.isOpen) return this.close();
    if (!this.following.has(shard)) {
      this.following.add(shard);
      // Nobody has reported what changed before.
      this.wakeAll();
    }
    if (this.waiting.size === 0) return;
    for (const { event, key, value } of received) {
      if (event === 'mark') continue;
      if (key === null) this.wakeAll();
      else if (value === null) this.wakeFirst(key.toString());
      else this.wakeHolder(key.toString(), value.toString());
    }
  }

  private wakeAll(): void {
    for (const waiters of this.waiting.values()) for (const each of waiters) each.wake();
  }

  /** Wakes only one, as the first one that finds the lock free passes it on to the next in line. */
  private wakeFirst(key: string): void {
    const [first] = this.waiting.get(key) ?? [];
    first?.wake();
  }

  private wakeHolder(key: string, id: string): void {
    for (const each of this.waiting.get(key) ?? []) if (each.id === id) return each.wake();
  }
}
