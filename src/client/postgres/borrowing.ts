/** Borrows an idle connection from the application's pool, and leaves its session as it was. */
import { bounded, timedOut } from '../waiting.js';
import { isOwnTransaction, type Queryable } from './connection.js';

/** The members of a `PoolClient` from the `pg` package that we use. */
interface PooledClient extends Queryable {
  /** Older versions of `pg` don't have this method. `I` means that no transaction is open. */
  getTransactionStatus?(): string | null;
  on(event: 'error', listener: () => void): unknown;
  off(event: 'error', listener: () => void): unknown;
  release(shouldDestroy: boolean): void;
}

export interface LendingPool extends Queryable {
  readonly totalCount: number;
  readonly idleCount: number;
  readonly waitingCount: number;
  readonly options: { readonly max?: number };
  listenerCount(event: string): number;
  connect(): Promise<PooledClient>;
}

/** After this time, the caller stops waiting for a borrowed connection's answer. */
const answerMsMax = 2000;
/** After this time, a connection that hasn't answered is removed from the pool. */
const loanMsMax = 10_000;

export class Borrower {
  private isBorrowing = false;

  constructor(private readonly pool: LendingPool) {}

  /**
   * Returns null if no connection is idle, or if the idle one can't do the work. It may be dead,
   * for example, or the application may have set a role on it. The caller then has to use another
   * connection, which reports any error that wasn't specific to this one.
   */
  async run<Result>(work: (client: Queryable) => Promise<Result>): Promise<Result | null> {
    if (this.isBorrowing || !this.canBorrowUnnoticed()) return null;
    const result = await bounded(this.borrow(work), { ms: answerMsMax }).catch(() => null);
    return result === timedOut ? null : result;
  }

  private canBorrowUnnoticed(): boolean {
    const { pool } = this;
    // These hooks may expect to run during one of the application's requests.
    if (pool.listenerCount('acquire') + pool.listenerCount('release') > 0) return false;
    const spare = pool.idleCount - pool.waitingCount;
    // A program that sends one query at a time may rely on its only connection's session. If we
    // took that connection, the pool would open another one for the next query.
    return spare > (pool.totalCount < (pool.options.max ?? 0) ? 1 : 0);
  }

  private async borrow<Result>(
    work: (client: Queryable) => Promise<Result>,
  ): Promise<Result | null> {
    const client = await this.pool.connect();
    // The application has wrapped this method, and its wrapper may not expect a list of results.
    if (Object.hasOwn(client, 'query')) {
      client.release(false);
      return null;
    }
    this.isBorrowing = true;
    // The pool doesn't listen while a connection is lent. The running query gets the error too.
    const ignore = () => {};
    client.on('error', ignore);
    let isUsable = false;
    try {
      const attempt = isInTransaction(client)
        .then((isBusy) => (isBusy ? null : work(client)))
        // An empty query only fails if the connection is broken.
        .catch(() => client.query('').then(() => null));
      const result = await bounded(attempt, { ms: loanMsMax });
      isUsable = result !== timedOut;
      return result === timedOut ? null : result;
    } finally {
      this.isBorrowing = false;
      client.off('error', ignore);
      client.release(!isUsable);
    }
  }
}

/** Tests often send `BEGIN` to a pool with one connection, which is then idle in a transaction. */
async function isInTransaction(client: PooledClient): Promise<boolean> {
  const status = client.getTransactionStatus?.();
  if (status) return status !== 'I';
  const { rows } = [await client.query(`SELECT 1 WHERE ${isOwnTransaction}`)].flat()[0]!;
  return rows.length === 0;
}
