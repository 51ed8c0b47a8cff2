/**
 * The check that lets a process trust another process's relay (see ../source/README.md). It finds
 * out which database this process's pool leads to, and whether that database still has the triggers
 * that this process asked for with `watch()`.
 */
import type { DatabaseCheck, Finding } from '../source/source.js';
import type { Check, CheckQueue } from './check-queue.js';
import { limitLockWaits, queryRow } from './connection.js';
import { installedVersion } from './install-sql.js';
import { databaseColumn, missingColumn, originColumns } from './origin-sql.js';
import type { RequestedWatches } from './requested-watches.js';
import { schemaVersion } from './sql-text.js';

const outdatedSchema =
  'the PostgreSQL schema tgcache is outdated: run install() or postgresSql.install as the owner ' +
  'of the outbox';

interface Parts {
  readonly prefix: string;
  readonly queue: CheckQueue;
  readonly requested: RequestedWatches;
}

export class PostgresCheck implements DatabaseCheck {
  constructor(private readonly parts: Parts) {}

  get revision(): number {
    return this.parts.requested.countChanges(this.parts.prefix);
  }

  run(): Promise<Finding> {
    return this.parts.queue.run(this.ask);
  }

  close(): void {
    void this.parts.queue.remove(this.ask);
  }

  /** Queries the database. */
  private readonly ask: Check = async (target) => {
    const { prefix, requested } = this.parts;
    const { database, version } = await queryRow<{ database: string; version: string }>(
      target,
      `SELECT ${databaseColumn}, ${installedVersion}::text AS version`,
    );
    if (Number(version) > 0 && Number(version) < schemaVersion) throw new Error(outdatedSchema);
    // A process that has never called watch() may have no permission on our schema, and has no
    // triggers to check, so skip the second query.
    if (this.revision === 0) return { database, watches: '', missing: null };
    const missing = missingColumn(requested.list(prefix));
    // Make the query use indexes and skip JIT compilation.
    const settings = `${limitLockWaits} SET LOCAL jit = off; SET LOCAL enable_seqscan = off;`;
    return queryRow(target, `${settings} SELECT ${originColumns(prefix)}, ${missing}`);
  };
}
