/** What the relay commands ask PostgreSQL, beyond what the library's relay does. */
import pg from 'pg';
import { CommandError } from '../admin/command-error.js';
import { explain } from '../client/postgres/connection.js';
import { installedVersion } from '../client/postgres/install-sql.js';
import { postgres } from '../client/postgres/postgres.js';
import { schemaVersion } from '../client/postgres/sql-text.js';
import type { InvalidationSource, Outbox } from '../client/source/source.js';
import { bounded } from '../client/waiting.js';

const connectMsMax = 10_000;
const closeMsMax = 1000;

/** Ends a claim's `holder`, which is how PostgreSQL remembers that the prefix may be cleared. */
const consentFor = (database: number) => ` (relay run, database ${database})`;

export class Database {
  private readonly pool: pg.Pool;

  constructor(url: string) {
    const options = { connectionString: url, max: 1, connectionTimeoutMillis: connectMsMax };
    // The pool replaces an idle connection that fails, and the relay reports a lasting outage.
    this.pool = new pg.Pool({ ...options, fallback_application_name: 'tgcache relay' });
    this.pool.on('error', () => {});
  }

  async install(): Promise<void> {
    await postgres(this.pool).install().catch(explain);
    await this.checkInstalled();
  }

  async checkInstalled(): Promise<void> {
    const [row] = await this.rows<{ version: number }>(`SELECT ${installedVersion} AS version`);
    if (row!.version >= schemaVersion) return;
    throw new CommandError(
      row!.version === 0
        ? "the database has no outbox yet: run 'tgcache-node relay install'"
        : "the outbox is outdated: run 'tgcache-node relay install' as its owner",
    );
  }

  /** Returns the source for relays in this database number of the cluster. */
  sourceFor(database: number): InvalidationSource {
    return {
      openOutbox: (prefix): Outbox => {
        const outbox = postgres(this.pool).openOutbox(prefix);
        return {
          get origin() {
            return outbox.origin;
          },
          check: outbox.check,
          read: (request) => outbox.read(request),
          claim: (claim) => outbox.claim({ ...claim, holder: claim.holder + consentFor(database) }),
          settle: (before, progress) => outbox.settle(before, progress),
          disconnect: () => outbox.disconnect(),
        };
      },
    };
  }

  /**
   * Tells where a relay has claimed and cleared the prefix before. It is `somewhere` unless the
   * last claim came from `relay run` with this database number.
   */
  async findClaim(prefix: string, database: number): Promise<'here' | 'somewhere' | 'never'> {
    const text = 'SELECT holder FROM tgcache.prefixes WHERE prefix = $1';
    const [row] = await this.rows<{ holder: string }>(text, prefix);
    if (row === undefined) return 'never';
    return row.holder.includes(consentFor(database)) ? 'here' : 'somewhere';
  }

  /** Returns a warning for each way in which the watches may not do what the operator expects. */
  async checkWatches(prefix: string): Promise<string[]> {
    const watches = await this.rows<{ name: string; tags: number }>(
      `SELECT format('%I.%I', schema_name, table_name) AS name,
        jsonb_array_length(tgcache.templates_of(code) -> 'tags') AS tags
      FROM tgcache.watches WHERE tgcache.concerns('clear', prefix, $1) ORDER BY 1`,
      prefix,
    );
    if (watches.length === 0)
      return [`no table is watched for '${prefix}' yet: call tgcache.watch for each cached table`];
    return watches.flatMap(({ name, tags }) =>
      tags > 0
        ? `the watch on ${name} for '${prefix}' has tags, which only invalidate values that the ` +
          "Node.js library has stored: give it key templates for other programs' values"
        : [],
    );
  }

  async close(): Promise<void> {
    await bounded(this.pool.end(), { ms: closeMsMax });
  }

  private async rows<Row extends object>(text: string, ...values: string[]): Promise<Row[]> {
    return (await this.pool.query<Row>(text, values).catch(explain)).rows;
  }
}
