/** The relay's calls to PostgreSQL. They work with every version of the installed SQL. */
import type {
  Batch,
  Claim,
  DatabaseCheck,
  Origin,
  Outbox,
  Progress,
  ReadRequest,
} from '../source/source.js';
import { type Connection, limitLockWaits, queryRow } from './connection.js';
import { originColumns } from './origin-sql.js';
import { literal, type SqlValue } from './sql-text.js';

export class PostgresOutbox implements Outbox {
  origin: Origin | null = null;

  constructor(
    private readonly connection: Connection,
    private readonly prefix: string,
    readonly check: DatabaseCheck,
  ) {}

  async read({ after, rowsMax, isForProof }: ReadRequest): Promise<Batch | null> {
    const args = [after?.receipt, after?.cursor, rowsMax, isForProof];
    const text = await this.call('read', args, isForProof);
    return text === null ? null : JSON.parse(text);
  }

  async claim({ receipt, ownReceipts, holder }: Claim): Promise<string> {
    return String(await this.call('claim', [receipt, ownReceipts, holder], true));
  }

  settle(before: string, { receipt, cursor }: Progress): ReturnType<Outbox['settle']> {
    return this.call('settle', [before, receipt, cursor], false) as ReturnType<Outbox['settle']>;
  }

  disconnect(): void {
    void this.connection.close();
  }

  private async call(name: string, args: SqlValue[], needsOrigin: boolean): Promise<string | null> {
    const columns = [`tgcache.${name}(${[this.prefix, ...args].map(literal)}) AS result`];
    if (needsOrigin) columns.push(originColumns(this.prefix));
    const { result, ...origin } = await this.connection.run(name, (client) =>
      queryRow<Origin & { result: string | null }>(client, `${limitLockWaits} SELECT ${columns}`),
    );
    if (needsOrigin) this.origin = origin;
    return result;
  }
}
