/** Finds out which database a pool leads to, and whether it has the watches that we asked for. */
import type { DatabaseCheck, Finding } from '../source/source.js';
import { bounded, timedOut } from '../waiting.js';
import {
  type Connection,
  explain,
  limitLockWaits,
  type Queryable,
  queryRow,
} from './connection.js';
import { installedVersion } from './install-sql.js';
import { databaseColumn, missingColumn, originColumns } from './origin-sql.js';
import type { RequestedWatches } from './requested-watches.js';

interface Parts {
  readonly prefix: string;
  readonly connection: Connection;
  readonly pool: Queryable & { readonly totalCount: number };
  readonly requested: RequestedWatches;
  readonly onVersion: (version: number) => void;
}

const poolWaitMsMax = 30_000;

export class PostgresCheck implements DatabaseCheck {
  constructor(private readonly parts: Parts) {}

  get revision(): number {
    return this.parts.requested.countChanges(this.parts.prefix);
  }

  async run(): Promise<Finding> {
    const { connection, pool } = this.parts;
    try {
      return await connection.run('check', this.ask).finally(() => connection.close());
    } catch (error) {
      // The pool may have used up the connection limit, or its connections may have set a role.
      const isRefusal = 'severity' in Object((error as Error).cause);
      if (!isRefusal || pool.totalCount === 0) throw error;
      const finding = await bounded(this.ask(pool).catch(explain), { ms: poolWaitMsMax });
      if (finding === timedOut) throw error;
      return finding;
    }
  }

  close(): void {
    void this.parts.connection.close();
  }

  private readonly ask = async (target: Queryable): Promise<Finding> => {
    const { prefix, requested, onVersion } = this.parts;
    const { database, version } = await queryRow<{ database: string; version: string }>(
      target,
      `SELECT ${databaseColumn}, ${installedVersion}::text AS version`,
    );
    onVersion(Number(version));
    // A process that has never called watch may have no permission on our schema.
    if (this.revision === 0) return { database, watches: '', missing: null };
    const missing = missingColumn(requested.list(prefix), Number(version));
    const settings = `${limitLockWaits} SET LOCAL jit = off; SET LOCAL enable_seqscan = off;`;
    return queryRow(target, `${settings} SELECT ${originColumns(prefix)}, ${missing}`);
  };
}
