/**
 * Wakes a lock's waiters when it may be their turn. The feed reports every change to a lock, so
 * they don't have to poll. If the feed is unavailable, for example because the user may not read
 * it, they poll at short intervals.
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

  /** Resolves the pending call to `next`, or the following call if none is pending. */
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
/** The polling interval without a feed. It is random, so that processes don't poll in step. */
const retryMs = { min: 20, range: 60 };
/** How long the feed stays open without any waiters, since more often follow soon. */
const unusedMsMax = 30_000;

export class LockChanges {
  /** The waiters for each lock's key, in order of arrival. */
  private readonly waiting = new Map<string, Set<Waiter>>();
  private reader: ShardFeeds | null = null;
  /** The shards whose feeds are working. */
  private readonly following = new Set<ShardId>();
  /** The timer that closes the feed after `unusedMsMax` without waiters. */
  private unused: Timer | undefined;

  constructor(
    private readonly driver: Driver,
    private readonly nodes: KnownNodes,
    private readonly keyspace: Keyspace,
  ) {}

  /** How long a waiter may sleep before it polls its lock. */
  get waitMs(): number {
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
    // Cancel the waiter's timer, which would keep the process alive.
    waiter.wake();
    // This waiter may have been the one that was woken for a free lock, so wake the next.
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
    // The waiters will get the closed client's error when they send their next command.
    if (!this.driver.isOpen) return this.close();
    if (!this.following.has(shard)) {
      this.following.add(shard);
      // Changes from before this feed started were never reported.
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

  /**
   * Wakes this process's oldest waiter for a lock. One is enough, because whoever finds the lock
   * free hands it to the first waiter in the cluster's queue, whichever process that is in.
   */
  private wakeFirst(key: string): void {
    const [first] = this.waiting.get(key) ?? [];
    first?.wake();
  }

  private wakeHolder(key: string, id: string): void {
    for (const each of this.waiting.get(key) ?? []) if (each.id === id) return each.wake();
  }
}
