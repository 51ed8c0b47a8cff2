/**
 * Implements the relay's `Outbox` (see ../source/source.ts) by calling the functions in
 * outbox-sql.ts.
 */
import type {
  Batch,
  Claim,
  DatabaseCheck,
  Origin,
  Outbox,
  Progress,
  ReadRequest,
} from '../source/source.js';
import { type Connection, limitLockWaits, type Queryable, queryRow } from './connection.js';
import { findLostWatches, type LostWatches } from './lost-watches-sql.js';
import { originColumns } from './origin-sql.js';
import { findRenamedTable } from './renamed-tables-sql.js';
import { literal, type SqlValue } from './sql-text.js';

/** The SQLSTATE of the errors that our own functions raise. */
const raisedByUs = 'P0001';

export class PostgresOutbox implements Outbox {
  origin: Origin | null = null;
  /**
   * True if the next proof must look for triggers whose row in `tgcache.watches` is missing (see
   * lost-watches-sql.ts). One clean result is enough, because losing a row later changes the
   * database's identity. That leads to a new `claim`, which looks again.
   */
  private mayHaveLostWatches = true;

  constructor(
    private readonly connection: Connection,
    private readonly prefix: string,
    readonly check: DatabaseCheck,
  ) {}

  async read({ after, rowsMax, isForProof }: ReadRequest): Promise<Batch | null> {
    const args = [after?.receipt, after?.cursor, rowsMax, isForProof];
    const { lost, text } = await this.connection.run('read', async (client) => {
      const lost = isForProof && this.mayHaveLostWatches ? await this.findLostTable(client) : null;
      return { lost, text: await this.call(client, 'read', args, isForProof) };
    });
    refuseLostTable(lost);
    return text === null ? null : JSON.parse(text);
  }

  async claim({ receipt, ownReceipts, holder }: Claim): Promise<string> {
    this.mayHaveLostWatches = true;
    const { cursor, lost } = await this.connection.run('claim', async (client) => ({
      cursor: String(
        await this.call(client, 'claim', [receipt, ownReceipts, holder], true).catch((error) =>
          this.explainRename(client, error),
        ),
      ),
      lost: await this.findLostTable(client),
    }));
    refuseLostTable(lost);
    return cursor;
  }

  settle(before: string, { receipt, cursor }: Progress): ReturnType<Outbox['settle']> {
    return this.connection.run('settle', (client) =>
      this.call(client, 'settle', [before, receipt, cursor], false),
    ) as ReturnType<Outbox['settle']>;
  }

  disconnect(): void {
    this.mayHaveLostWatches = true;
    void this.connection.close();
  }

  /** Rethrows the error of a claim, or a more helpful one if a watched table was renamed. */
  private async explainRename(client: Queryable, cause: { code?: string }): Promise<never> {
    if (cause.code !== raisedByUs) throw cause;
    const text = `${limitLockWaits} ${findRenamedTable(this.prefix)}`;
    const row = await queryRow<{ advice: string } | undefined>(client, text);
    throw row === undefined ? cause : new Error(row.advice, { cause });
  }

  /** Returns a table whose watch for this prefix has lost its row, or null. */
  private async findLostTable(client: Queryable): Promise<string | null> {
    const text = `${limitLockWaits} SET LOCAL jit = off; ${findLostWatches(this.prefix)}`;
    const { exists, example } = await queryRow<LostWatches>(client, text);
    // Restoring a dump creates the functions first and the triggers last, so no table may have the
    // trigger yet.
    this.mayHaveLostWatches = exists === 'true';
    return example;
  }

  private async call(
    client: Queryable,
    name: string,
    args: SqlValue[],
    needsOrigin: boolean,
  ): Promise<string | null> {
    const columns = [`tgcache.${name}(${[this.prefix, ...args].map(literal)}) AS result`];
    if (needsOrigin) columns.push(originColumns(this.prefix));
    const text = `${limitLockWaits} SELECT ${columns}`;
    const { result, ...origin } = await queryRow<Origin & { result: string | null }>(client, text);
    if (needsOrigin) this.origin = origin;
    return result;
  }
}

function refuseLostTable(table: string | null): void {
  if (table === null) return;
  throw new Error(
    `the table ${table} has triggers but no row in tgcache.watches, as after a schema-only ` +
      "load: run install() or postgresSql.install as the outbox's owner",
  );
}
