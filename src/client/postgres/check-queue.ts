/**
 * Runs the database checks of all caches on one pool, one at a time. Together they need at most one
 * connection outside the pool, and none while the pool can spare an idle one.
 */
import { TgcacheError } from '../errors.js';
import type { Finding } from '../source/source.js';
import { bounded, timedOut } from '../waiting.js';
import { Borrower, type LendingPool } from './borrowing.js';
import { type Connection, explain, limitLockWaits, type Queryable } from './connection.js';

/** `lockLimit` is the statement that limits how long the check may wait for a lock. */
export type Check = (target: Queryable, lockLimit: string) => Promise<Finding>;

/** The application may be waiting for a connection that we have borrowed. */
const borrowedLockLimit = "SET LOCAL lock_timeout = '50ms';";
const poolWaitMsMax = 30_000;

export class CheckQueue {
  /** The checks that are running or waiting. Each cache has at most one. */
  private readonly pending = new Set<Check>();
  private last: Promise<unknown> = Promise.resolve();
  private readonly borrower: Borrower;

  constructor(
    private readonly pool: LendingPool,
    private readonly connection: Connection,
  ) {
    this.borrower = new Borrower(pool);
  }

  run(check: Check): Promise<Finding> {
    this.pending.add(check);
    const finding = this.last.then(() => this.send(check)).finally(() => this.remove(check));
    this.last = Promise.allSettled([finding]);
    return finding;
  }

  /** Cancels a check that hasn't started, and closes our connection if no other check needs it. */
  async remove(check: Check): Promise<void> {
    this.pending.delete(check);
    if (this.pending.size === 0) await this.connection.close();
  }

  private async send(check: Check): Promise<Finding> {
    const { borrower, connection, pool } = this;
    this.throwIfRemoved(check);
    const borrowed = await borrower.run((client) => check(client, borrowedLockLimit));
    if (borrowed !== null) return borrowed;
    this.throwIfRemoved(check);
    try {
      return await connection.run('check', (client) => check(client, limitLockWaits));
    } catch (error) {
      await connection.close();
      // The pool may have used up the connection limit, or its connections may have set a role.
      const isRefusal = 'severity' in Object((error as Error).cause);
      if (!isRefusal || pool.totalCount === 0) throw error;
      const queued = check(pool, limitLockWaits).catch(explain);
      const finding = await bounded(queued, { ms: poolWaitMsMax });
      if (finding === timedOut) throw error;
      return finding;
    }
  }

  private throwIfRemoved(check: Check): void {
    if (!this.pending.has(check)) throw new TgcacheError('CLOSED', 'the cache was closed');
  }
}
