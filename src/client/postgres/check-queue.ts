/**
 * Runs the database checks (see database-check.ts) of all caches that share a pool. They run one at
 * a time, on one connection outside the pool. Borrowing even an idle connection from the pool could
 * make the application's next query run in a different session.
 */
import { TgcacheError } from '../errors.js';
import type { Finding } from '../source/source.js';
import { bounded, timedOut } from '../waiting.js';
import { type Connection, explain, type Queryable } from './connection.js';

/** One cache's check, which sends its queries to `target`. */
export type Check = (target: Queryable) => Promise<Finding>;

/** How long a check may take when it has to fall back on the application's pool. */
const poolWaitMsMax = 30_000;

export class CheckQueue {
  /** The checks that are running or waiting. Each cache has at most one. */
  private readonly pending = new Set<Check>();
  private last: Promise<unknown> = Promise.resolve();

  constructor(
    private readonly pool: Queryable & { readonly totalCount: number },
    private readonly connection: Connection,
  ) {}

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
    const { connection, pool } = this;
    if (!this.pending.has(check)) throw new TgcacheError('CLOSED', 'the cache was closed');
    try {
      return await connection.run('check', check);
    } catch (error) {
      await connection.close();
      // If the server refused the check, try again through the pool. The pool may have used up the
      // connection limit, or its connections may have switched to a role with more permissions.
      // Only errors that PostgreSQL itself has sent have a `severity`.
      const isRefusal = 'severity' in Object((error as Error).cause);
      if (!isRefusal || pool.totalCount === 0) throw error;
      const finding = await bounded(check(pool).catch(explain), { ms: poolWaitMsMax });
      if (finding === timedOut) throw error;
      return finding;
    }
  }
}
