/**
 * The public API of `locks`: work that only one process may do at a time. A lock expires, so that a
 * process that has crashed does not block the others, and is renewed while its process runs. A
 * process that was paused may still believe that it holds the lock. So each holder gets a fencing
 * token that is higher than those of all holders before it, and the protected resource can refuse
 * tokens that are lower than the highest it has seen.
 */

import { randomUUID } from 'node:crypto';
import { elapsedMs, monotonicMs } from '../clock.js';
import { CommandSender } from '../command-sender.js';
import type { IdentityListener } from '../connect/identity.js';
import type { Driver, Reply } from '../driver/driver.js';
import { driverOf, type KeyPrefixOptions, type RedisClient } from '../driver/driver-of.js';
import { KnownNodes } from '../driver/known-nodes.js';
import { type Duration, milliseconds } from '../duration.js';
import { TgcacheError } from '../errors.js';
import { Keyspace } from '../keyspace.js';
import { parseReadPosition } from '../log-position.js';
import { refuseUnknown } from '../option-checks.js';
import { slotOf } from '../shards/hash-slots.js';
import { setTimeout, type Timer } from '../timers.js';
import { bounded, timedOut } from '../waiting.js';
import { Lock } from './lock.js';
import { LockChanges, Waiter } from './lock-changes.js';
import { LockLine } from './lock-line.js';

/** Options for `locks()`. */
export interface LocksOptions extends KeyPrefixOptions {
  /** The prefix added to a lock's name to form its key. Defaults to `'lock:'`. */
  readonly prefix?: string;
  /**
   * How long a lock lasts if its process crashes, is paused or loses contact with the cluster. A
   * healthy process keeps renewing the lock until it releases it. Defaults to `'10s'`.
   */
  readonly ttl?: Duration;
}

/** Options for `acquire()` and `run()`. */
export interface AcquireOptions {
  /**
   * How long to wait if another process holds the lock. Use 0 to try only once. Defaults to no
   * limit.
   */
  readonly wait?: Duration;
  /** A signal that cancels the wait. Defaults to none. */
  readonly signal?: AbortSignal;
}

const locksOptions: ReadonlySet<string> = new Set([
  'prefix',
  'useClientPrefix',
  'ttl',
] satisfies (keyof LocksOptions)[]);
const acquireOptions: ReadonlySet<string> = new Set([
  'wait',
  'signal',
] satisfies (keyof AcquireOptions)[]);

/** How long `close` waits for waiters to leave the line. */
const closeMsMax = 1000;

const contactEveryMs = 2000;

/** How long after `wait` has elapsed the reply to the last attempt is still accepted. */
const lastAnswerMs = 1000;

/**
 * The number of low bits in a token that hold a log index. It takes this many because a cluster
 * that is restored from a backup starts its log at about 100 times the Unix time in ms. The high
 * bits count the slot's migrations, because the new shard's log may be shorter.
 */
const indexBits = 49n;

/** A manager for distributed locks. Create it with `locks()`. */
export class Locks implements AsyncDisposable {
  private readonly sender: CommandSender;
  private readonly keyspace: Keyspace;
  private readonly changes: LockChanges;
  private readonly ttlMs: number;
  /** The calls that wait, each with a promise that resolves when it has left the line. */
  private readonly waiting = new Map<AbortController, Promise<unknown>>();
  /** The locks that still need the connections, each with its shard and name. */
  private readonly held = new Map<LockLine, readonly [string | undefined, string]>();
  /** The timer for keepContact(), or null if no read is scheduled or in progress. */
  private contact: Timer | null = null;
  private closedBy: Error | null = null;

  constructor(driver: Driver, options: LocksOptions) {
    refuseUnknown(options, locksOptions, 'locks');
    const { prefix = 'lock:', ttl = '10s' } = options;
    this.ttlMs = milliseconds(ttl, 'ttl');
    const nodes = new KnownNodes(driver);
    this.sender = new CommandSender(driver, nodes);
    this.keyspace = new Keyspace(this.sender, driver.keyPrefix + prefix);
    this.changes = new LockChanges(driver, nodes, this.keyspace);
    void nodes.learn({ send: this.keyspace.read });
  }

  /**
   * Acquires a lock and keeps renewing it until it is released. If another process holds the lock,
   * callers wait in order of arrival. Rejects with `LOCKED` once `wait` has elapsed.
   */
  async acquire(name: string, options: AcquireOptions = {}): Promise<Lock> {
    refuseUnknown(options, acquireOptions, 'acquire');
    const { wait, signal = null } = options;
    const waitMs = waitMsOf(wait);
    signal?.throwIfAborted();
    if (this.closedBy !== null) throw this.closedBy;
    const waiter = new Waiter(this.keyspace.fullKey(name), randomUUID());
    const line = new LockLine(this.keyspace, name, waiter.id, this.ttlMs);
    const call = new AbortController();
    const taken = this.takeInTurn(name, line, waiter, monotonicMs() + waitMs, call.signal);
    const wanted = bounded(bounded(taken, { signal: call.signal }), { signal });
    const attempt = this.whileWanted(name, wanted, waitMs);
    const left = attempt
      .catch(async (reason: unknown) => {
        call.abort(reason);
        // A command that is in flight may still take the lock.
        const lock = await taken.catch(() => null);
        await (lock === null ? line.giveUp() : lock.release());
      })
      // If the cluster does not answer, the lock or the position in line expires.
      .catch(() => {})
      .finally(() => this.waiting.delete(call));
    this.waiting.set(call, left);
    return attempt;
  }

  /**
   * Acquires a lock, runs `work`, releases the lock and resolves to the result. `work` receives the
   * lock so that it can use its `token` and `signal`.
   */
  async run<R>(
    name: string,
    work: (lock: Lock) => Promise<R> | R,
    options: AcquireOptions = {},
  ): Promise<R> {
    const lock = await this.acquire(name, options);
    try {
      options.signal?.throwIfAborted();
      return await work(lock);
    } finally {
      // If the cluster does not answer, the lock expires. The work is done all the same.
      await lock.release().catch(() => {});
    }
  }

  /**
   * Rejects waiting calls with `CLOSED`. Locks that are already held keep being renewed, and the
   * manager's connections close when the last one is released. The client stays open.
   */
  async close(): Promise<void> {
    this.closedBy = new TgcacheError('CLOSED', 'the lock manager was closed');
    for (const call of this.waiting.keys()) call.abort(this.closedBy);
    this.changes.close();
    await bounded(Promise.all(this.waiting.values()), { ms: closeMsMax });
    this.waiting.clear();
    this.closeUnused();
  }

  /** Calls `close()`, for explicit resource management. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /**
   * Enforces `wait` even if the cluster hangs. With `wait: 0`, only the command timeout applies.
   */
  private async whileWanted(
    name: string,
    taken: Promise<Lock | null>,
    waitMs: number,
  ): Promise<Lock> {
    const isLimited = waitMs > 0 && Number.isFinite(waitMs);
    const lock = await (isLimited ? bounded(taken, { ms: waitMs + lastAnswerMs }) : taken);
    if (lock === null) throw new TgcacheError('LOCKED', `another process holds the lock ${name}`);
    if (lock !== timedOut) return lock;
    throw new TgcacheError('TIMEOUT', `timed out while acquiring the lock ${name}`);
  }

  private async takeInTurn(
    name: string,
    line: LockLine,
    waiter: Waiter,
    endMs: number,
    signal: AbortSignal,
  ): Promise<Lock | null> {
    const lock = await this.take(name, line, waiter.id, false);
    if (lock !== null || monotonicMs() >= endMs) return lock;
    return this.wait(name, line, waiter, endMs, signal);
  }

  /** Waits in line for the lock. Returns null when the time is over. */
  private async wait(
    name: string,
    line: LockLine,
    waiter: Waiter,
    endMs: number,
    signal: AbortSignal,
  ): Promise<Lock | null> {
    signal.throwIfAborted();
    this.changes.add(waiter);
    try {
      for (;;) {
        signal.throwIfAborted();
        const lock = await this.take(name, line, waiter.id, true);
        if (lock !== null) return lock;
        let isTurn = false;
        do {
          const leftMs = endMs - monotonicMs();
          if (leftMs <= 0) return null;
          const ms = Math.min(this.changes.waitMs, leftMs, Math.max(0, line.dueInMs));
          isTurn = await bounded(waiter.next(ms), { signal });
          // If the feed didn't wake this waiter, poll with a read, which is cheaper than another
          // attempt.
          isTurn ||= [null, waiter.id].includes((await this.read(name)).holder);
        } while (!isTurn && line.dueInMs > 0);
      }
    } finally {
      this.changes.remove(waiter);
    }
  }

  private async take(
    name: string,
    line: LockLine,
    id: string,
    waits: boolean,
  ): Promise<Lock | null> {
    const sentAtMs = elapsedMs();
    if (!(await line.take(waits))) return null;
    // Read the lock to get a token. It may have expired already. If it hasn't, this read's log
    // position is higher than any earlier holder's, because positions only grow.
    const { holder, token, shard } = await this.read(name);
    if (holder !== id) return null;
    let unwatch = () => {};
    const end = () => {
      unwatch();
      this.held.delete(line);
      if (this.waiting.size === 0) this.closeUnused();
    };
    const commands = {
      renew: () => line.renew(),
      release: () => line.release().finally(end),
      watch: (listener: IdentityListener) => {
        unwatch = this.watchShardOf(name, shard, listener);
      },
    };
    const lock = new Lock(name, token, sentAtMs, this.ttlMs, commands);
    if (lock.signal.aborted) return lock;
    this.held.set(line, [shard, name]);
    this.keepContact();
    lock.signal.addEventListener('abort', end);
    return lock;
  }

  /**
   * Reads one held lock of each shard regularly. An idle connection does not show that its cluster
   * was replaced, and the next renewal may be far away.
   */
  private keepContact(): void {
    if (this.held.size === 0) return;
    this.contact ??= setTimeout(async () => {
      const names = new Map(this.held.values()).values();
      // If the cluster does not answer, the locks are held until they expire.
      await Promise.allSettled(Array.from(names, (name) => this.read(name)));
      this.contact = null;
      this.keepContact();
    }, contactEveryMs).unref();
  }

  /**
   * Tells the listener about changes to the cluster's identity, such as another cluster taking over
   * its addresses, but ignores the replacement of shards that don't have this lock. Returns a
   * function that removes the listener.
   */
  private watchShardOf(
    name: string,
    takenAt: string | undefined,
    listener: IdentityListener,
  ): () => void {
    const { identity, directory, fullKey } = this.keyspace;
    const filtered: IdentityListener = {
      ...listener,
      replaced: (shard) => {
        // `takenAt` is the shard on which the lock was acquired, if the cluster had shards then.
        const lockShard = takenAt ?? directory.ownerOf(slotOf(fullKey(name))) ?? shard;
        if (shard === undefined || shard === lockShard) listener.replaced(shard);
      },
    };
    identity.listeners.add(filtered);
    return () => identity.listeners.delete(filtered);
  }

  private closeUnused(): void {
    if (this.closedBy !== null && this.held.size === 0) this.sender.close();
  }

  private async read(name: string): Promise<{
    readonly holder: string | null;
    readonly token: bigint;
    readonly shard: string | undefined;
  }> {
    const key = this.keyspace.fullKey(name);
    // The reply starts with the read's log position. Passing the key twice asks the node to add the
    // slot's epoch even if the cluster has no other shards. It may have had some before, and tokens
    // must not go back.
    const reply = await this.keyspace.read(['TGCACHE', 'GET', key, key]);
    const [text, holder] = reply as readonly Reply[];
    const { position, epoch } = parseReadPosition(String(text));
    // A slot that has never moved adds nothing to the token.
    const token = (BigInt(epoch - 1) << indexBits) + BigInt(position.index);
    return { holder: holder === null ? null : String(holder), token, shard: position.shard };
  }
}

function waitMsOf(wait: Duration | undefined): number {
  if (wait === undefined) return Number.POSITIVE_INFINITY;
  return wait === 0 ? 0 : milliseconds(wait, 'wait');
}

/**
 * Creates a lock manager, for work that only one process may do at a time. `client` can come from
 * `connect()`, node-redis or ioredis, and you can keep using it for other commands.
 */
export function locks(client: RedisClient, options: LocksOptions = {}): Locks {
  return new Locks(driverOf(client, options), options);
}
