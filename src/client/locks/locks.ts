/**
 * The public API of `locks`: work that only one process may do at a time. A lock expires, so that a
 * process that has crashed does not block the others, and is renewed while its process runs. A
 * process that was paused may still believe that it holds the lock. So each holder gets a fencing
 * token that is higher than those of all holders before it, and the protected resource can refuse
 * tokens that are lower than the highest it has seen.
 */

import { randomUUID } from 'node:crypto';
import { elapsedMs } from '../clock.js';
import { CommandSender } from '../command-sender.js';
import type { Driver, Reply } from '../driver/driver.js';
import { driverOf, type RedisClient } from '../driver/driver-of.js';
import { KnownNodes } from '../driver/known-nodes.js';
import { type Duration, milliseconds } from '../duration.js';
import { TgcacheError } from '../errors.js';
import { Keyspace } from '../keyspace.js';
import { parseReadPosition } from '../log-position.js';
import { refuseUnknown } from '../option-checks.js';
import { orAborted, orAfter } from '../waiting.js';
import { Lock } from './lock.js';
import { LockChanges, Waiter } from './lock-changes.js';
import { LockLine } from './lock-line.js';

/** Options of `locks()`. */
export interface LocksOptions {
  /**
   * The text that is put before the name of each lock to form its key. The default is `'lock:'`.
   */
  readonly prefix?: string;
  /**
   * The time after which a lock expires if its process has crashed, is paused or has lost the
   * cluster. Otherwise it is renewed until it is released. The default is `'10s'`.
   */
  readonly ttl?: Duration;
}

/** Options of `acquire` and `run`. */
export interface AcquireOptions {
  /**
   * How long to wait while another process holds the lock. With 0 there is one attempt. By default
   * there is no limit.
   */
  readonly wait?: Duration;
  /** Ends the wait when it is aborted. By default there is no signal. */
  readonly signal?: AbortSignal;
}

const locksOptions: ReadonlySet<string> = new Set([
  'prefix',
  'ttl',
] satisfies (keyof LocksOptions)[]);
const acquireOptions: ReadonlySet<string> = new Set([
  'wait',
  'signal',
] satisfies (keyof AcquireOptions)[]);

/** The longest time in ms in which `close` lets those that wait leave the line. */
const closeMsMax = 1000;

/**
 * The lower bits of a token are a log index, which fits also after a restore. The higher ones count
 * moves between shards, because the log of the new shard may be shorter.
 */
const indexBits = 49n;

/** Creates locks in the cluster. Create it with `locks()`. */
export class Locks implements AsyncDisposable {
  private readonly sender: CommandSender;
  private readonly keyspace: Keyspace;
  private readonly changes: LockChanges;
  private readonly ttlMs: number;
  /** The places in line of all calls that wait. */
  private readonly waiting = new Set<LockLine>();
  private isClosed = false;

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
   * Takes a lock. While another process holds it, this one waits behind those that came before. The
   * lock is renewed until it is released. Rejects with the code `LOCKED` when the time `wait` is
   * over.
   */
  async acquire(name: string, options: AcquireOptions = {}): Promise<Lock> {
    refuseUnknown(options, acquireOptions, 'acquire');
    const { wait, signal = null } = options;
    const endMs = performance.now() + waitMsOf(wait);
    signal?.throwIfAborted();
    const waiter = new Waiter(this.keyspace.fullKey(name), randomUUID());
    const line = new LockLine(this.keyspace, name, waiter.id, this.ttlMs);
    let lock: Lock | null = null;
    try {
      lock = await this.take(name, line, waiter.id, false);
      if (lock === null && performance.now() < endMs) {
        lock = await this.wait(name, line, waiter, endMs, signal);
      }
    } finally {
      // If the cluster does not answer, the place in line expires.
      if (lock === null) line.giveUp().catch(() => {});
    }
    if (lock !== null) return lock;
    throw new TgcacheError('LOCKED', `another process holds the lock ${name}`);
  }

  /**
   * Takes a lock, runs `work` and releases the lock. Resolves with the result of `work`, which gets
   * the lock with its `token` and `signal`.
   */
  async run<R>(
    name: string,
    work: (lock: Lock) => Promise<R> | R,
    options: AcquireOptions = {},
  ): Promise<R> {
    const lock = await this.acquire(name, options);
    try {
      return await work(lock);
    } finally {
      // If the cluster does not answer, the lock expires. The work is done all the same.
      await lock.release().catch(() => {});
    }
  }

  /**
   * Closes the connections, and ends the calls that wait with the code `CLOSED`. Locks that are
   * held are not released. The client stays open.
   */
  async close(): Promise<void> {
    this.isClosed = true;
    const left = Promise.allSettled([...this.waiting].map((line) => line.giveUp()));
    this.changes.close();
    await orAfter(left, closeMsMax, null);
    this.sender.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Waits in line for the lock. Returns null when the time is over. */
  private async wait(
    name: string,
    line: LockLine,
    waiter: Waiter,
    endMs: number,
    signal: AbortSignal | null,
  ): Promise<Lock | null> {
    this.waiting.add(line);
    this.changes.add(waiter);
    try {
      for (;;) {
        const lock = await this.take(name, line, waiter.id, true);
        if (lock !== null) return lock;
        let isTurn = false;
        do {
          const leftMs = endMs - performance.now();
          if (leftMs <= 0) return null;
          const ms = Math.min(this.changes.patienceMs, leftMs, Math.max(0, line.dueInMs));
          isTurn = await orAborted(waiter.next(ms), signal);
          // Without a report, a read is cheaper than another attempt.
          isTurn ||= [null, waiter.id].includes((await this.read(name)).holder);
        } while (!isTurn && line.dueInMs > 0);
      }
    } finally {
      this.changes.remove(waiter);
      this.waiting.delete(line);
    }
  }

  /** Takes the lock if it is the turn of this process. With `waits` it is in line otherwise. */
  private async take(
    name: string,
    line: LockLine,
    id: string,
    waits: boolean,
  ): Promise<Lock | null> {
    if (this.isClosed) throw new TgcacheError('CLOSED', 'the lock manager was closed');
    const sentAtMs = elapsedMs();
    if (!(await line.take(waits))) return null;
    // The lock may have expired since. If not, its position is higher than those of all holders
    // before, as the log position of the cluster only grows.
    const { holder, token } = await this.read(name);
    if (holder !== id || this.isClosed) return null;
    return new Lock(name, token, sentAtMs, this.ttlMs, line);
  }

  private async read(
    name: string,
  ): Promise<{ readonly holder: string | null; readonly token: bigint }> {
    const key = this.keyspace.fullKey(name);
    // A cluster that is no longer a shard returns its epoch only if the key is named twice.
    const reply = await this.keyspace.read(['TGCACHE', 'GET', key, key]);
    const [text, holder] = reply as readonly Reply[];
    const { position, epoch } = parseReadPosition(String(text));
    const token = (BigInt(epoch - 1) << indexBits) + BigInt(position.index);
    return { holder: holder === null ? null : String(holder), token };
  }
}

function waitMsOf(wait: Duration | undefined): number {
  if (wait === undefined) return Number.POSITIVE_INFINITY;
  return wait === 0 ? 0 : milliseconds(wait, 'wait');
}

/**
 * Creates a manager of locks for work that only one process may do at a time. `client` is a client
 * of `connect()`, node-redis or ioredis, and stays usable.
 */
export function locks(client: RedisClient, options: LocksOptions = {}): Locks {
  return new Locks(driverOf(client), options);
}
