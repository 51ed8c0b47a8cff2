/**
 * The library's own connection to PostgreSQL. It is outside the application's pool, where its
 * queries would queue behind loaders. Each query is one transaction that leaves no state in the
 * session, as PgBouncer requires.
 */
import { elapsedMs } from '../clock.js';
import { bounded, timedOut } from '../waiting.js';

/** A pool or a client. `pg` returns a list of results if the text has several statements. */
export interface Queryable {
  query(text: string): Promise<{ rows: unknown[] } | { rows: unknown[] }[]>;
}

/** The members of `pg.Client` that we use. */
export interface PostgresClient extends Queryable {
  connect(): Promise<unknown>;
  end(): Promise<unknown>;
  on(event: 'error', listener: () => void): unknown;
  unref?(): void;
  readonly connection?: { readonly stream?: { destroy(): void } };
}

/**
 * Runs statements in one READ COMMITTED transaction, and returns the last statement's first row. A
 * stricter isolation level would hide what was committed while we waited for a lock, and
 * serializable reads of the outbox would abort the application's transactions.
 */
export function queryRow<Row>(target: Queryable, text: string): Promise<Row> {
  return rowOf(target, `SET TRANSACTION ISOLATION LEVEL READ COMMITTED; ${text}`);
}

/** An SQL condition that is false inside a transaction that an earlier query began. */
const isOwnTransaction = 'statement_timestamp() = transaction_timestamp()';

/**
 * Like `queryRow`, but for one statement on the application's pool. It only prepends SET
 * TRANSACTION if the isolation level has to be lowered, because applications wrap `pool.query` with
 * code that doesn't expect a list of results.
 */
export async function queryPoolRow<Row>(pool: Queryable, statement: string): Promise<Row> {
  // If the application has a transaction open on this connection, leave its level alone.
  const canLowerLevel = await rowOf<object | undefined>(
    pool,
    `SELECT 1 WHERE current_setting('transaction_isolation') <> 'read committed'
      AND ${isOwnTransaction}`,
  );
  return canLowerLevel ? queryRow(pool, statement) : rowOf(pool, statement);
}

/** Returns the first row of the last statement. */
export async function rowOf<Row>(target: Queryable, text: string): Promise<Row> {
  return [await target.query(text)].flat().at(-1)!.rows[0] as Row;
}

/** Without this, the server would keep waiting for a lock after we have given up on the query. */
export const limitLockWaits = "SET LOCAL lock_timeout = '2s';";

/** A query's timeout doubles each time it is reached, so that slow work still finishes. */
const timeoutMs = { min: 2000, max: 64_000 };
/** A connection is replaced at this age, in case its address now leads to another server. */
const connectionMsMax = 60_000;

const notInstalled = 'call install() on the source, or run its SQL in a migration';
const adviceByCode: ReadonlyMap<unknown, string> = new Map([
  ['3F000', notInstalled],
  ['42883', notInstalled],
  ['42P01', notInstalled],
  ['42501', "have the outbox's owner run SELECT tgcache.allow('ROLE')"],
]);

interface Session {
  readonly client: PostgresClient;
  readonly opened: Promise<unknown>;
  readonly openedAtMs: number;
}

export class Connection {
  private session: Session | null = null;
  private readonly timeoutsMs = new Map<string, number>();

  /** `user` identifies the caller in error messages. */
  constructor(
    private readonly newClient: () => PostgresClient,
    private readonly user: string,
  ) {}

  /** Runs queries with a timeout, which is shared by all calls with the same `name`. */
  async run<Result>(name: string, work: (client: Queryable) => Promise<Result>): Promise<Result> {
    const limitMs = this.timeoutsMs.get(name) ?? timeoutMs.min;
    const { client, opened } = this.open();
    const startMs = elapsedMs();
    const answer = await bounded(opened.then(() => work(client)).catch(explain), { ms: limitMs });
    if (answer === timedOut) {
      this.timeoutsMs.set(name, Math.min(2 * limitMs, timeoutMs.max));
      void this.close();
      throw new Error(`PostgreSQL does not answer ${this.user} in time`);
    }
    if (elapsedMs() - startMs < timeoutMs.min / 2) this.timeoutsMs.delete(name);
    return answer;
  }

  /** Closes the connection. The next call opens a new one. */
  async close(): Promise<void> {
    if (this.session === null) return;
    const { client } = this.session;
    this.session = null;
    // An unresponsive server would never confirm the shutdown, so destroy the socket too.
    const destroy = () => client.connection?.stream?.destroy();
    await bounded(client.end(), { ms: timeoutMs.min }).then(destroy, destroy);
  }

  private open(): Session {
    const openedAtMs = elapsedMs();
    if (openedAtMs - (this.session?.openedAtMs ?? 0) > connectionMsMax) void this.close();
    if (this.session !== null) return this.session;
    const client = this.newClient();
    // The error can be ignored here. A running query rejects with it too, and if the server stays
    // down, the next query reports that.
    client.on('error', () => this.session?.client === client && this.close());
    this.session = { client, opened: client.connect(), openedAtMs };
    client.unref?.();
    return this.session;
  }
}

/** Rethrows an error from `pg`, with advice on how to fix it if its SQLSTATE code has any. */
export function explain(cause: Error & { readonly code?: string }): never {
  // If a host name has several addresses, a failure to connect has a code but no message.
  const parts = ['PostgreSQL', cause.message || cause.code, adviceByCode.get(cause.code)];
  throw new Error(parts.filter((part) => part !== undefined).join(': '), { cause });
}
