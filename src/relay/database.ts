/** What the relay commands ask PostgreSQL, beyond what the library's relay does. */
import pg from 'pg';
import { CommandError } from '../admin/command-error.js';
import { explain } from '../client/postgres/connection.js';
import { installedVersion } from '../client/postgres/install-sql.js';
import { originColumns } from '../client/postgres/origin-sql.js';
import { type PostgresSource, postgres } from '../client/postgres/postgres.js';
import { schemaVersion } from '../client/postgres/sql-text.js';
import type { Origin } from '../client/source/source.js';
import { bounded } from '../client/waiting.js';
import { formatHostPort } from '../net/host-port.js';
import { lacksTls, readDatabaseUrl, refusesTls } from './database-url.js';
import type { Identity, PairedDatabase } from './pairing.js';

const queryMsMax = 10_000;
const closeMsMax = 1000;

const permissionDenied = '42501';
const installAdvice =
  'to install, a role needs CREATE on the database, or an empty schema tgcache that it owns';

export class Database implements PairedDatabase {
  readonly source: PostgresSource;

  private constructor(
    private readonly pool: pg.Pool,
    private readonly address: string,
  ) {
    this.source = postgres(pool);
  }

  /** Makes a first connection, which settles whether the later ones use TLS. */
  static async connect(url: string): Promise<Database> {
    const { preferred, fallback } = readDatabaseUrl(url, process.env);
    return Database.connectWith(preferred)
      .catch((error: Error) => {
        if (fallback === null || !refusesTls(error)) throw error;
        // As in libpq, both reasons are shown, because either may be the one to fix.
        return Database.connectWith(fallback).catch((second: Error) => {
          if (!lacksTls(error)) second.message = `${error.message}, and ${second.message}`;
          throw second;
        });
      })
      .catch(explain);
  }

  private static async connectWith(config: pg.ClientConfig): Promise<Database> {
    const pool = new pg.Pool({ ...config, max: 1, fallback_application_name: 'tgcache relay' });
    // The pool replaces an idle connection that fails, and the relay reports a lasting outage.
    pool.on('error', () => {});
    const client = await pool.connect();
    const { host, port } = client;
    client.release();
    return new Database(
      pool,
      formatHostPort({ host: host.startsWith('/') ? host : host.toLowerCase(), port }),
    );
  }

  async install(): Promise<void> {
    await this.source.install().catch((cause: Error & { code?: string }) => {
      if (cause.code !== permissionDenied) explain(cause);
      throw new CommandError(`PostgreSQL: ${cause.message}: ${installAdvice}`, 1, { cause });
    });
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

  async identify(prefix: string): Promise<Identity> {
    type Row = Origin & Pick<Identity, 'id' | 'name' | 'isStandby'>;
    const query = (system: string) =>
      this.ask<Row>(`SELECT concat(${system}, '/', d.oid) AS id, datname AS name,
        pg_is_in_recovery() AS "isStandby", ${originColumns(prefix)}
      FROM pg_database d WHERE datname = current_database()`);
    const [row] = await query('(SELECT system_identifier FROM pg_control_system())')
      // A provider may have revoked that function. The oid and the address then have to do.
      .catch((error) => (error.code === permissionDenied ? query('0') : Promise.reject(error)))
      .catch(explain);
    const { id, name, isStandby, ...origin } = row!;
    return { id, name, address: this.address, isStandby, origin };
  }

  async findHolder(prefix: string): Promise<string | null> {
    const text = 'SELECT holder FROM tgcache.prefixes WHERE prefix = $1';
    return (await this.rows<{ holder: string }>(text, prefix))[0]?.holder ?? null;
  }

  /** Returns a warning for each way in which the watches may not do what the operator expects. */
  async checkWatches(prefix: string, { isManual }: { isManual: boolean }): Promise<string[]> {
    const watches = await this.rows<{ name: string; tags: number }>(
      `SELECT format('%I.%I', schema_name, table_name) AS name,
        jsonb_array_length(tgcache.templates_of(code) -> 'tags') AS tags
      FROM tgcache.watches WHERE tgcache.concerns('clear', prefix, $1) ORDER BY 1`,
      prefix,
    );
    if (watches.length === 0 && !isManual) {
      return [
        `no table is watched for '${prefix}': call tgcache.watch for each cached table, or pass ` +
          '--manual-invalidation if your application calls tgcache_invalidate itself',
      ];
    }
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

  private rows<Row extends object>(text: string, ...values: string[]): Promise<Row[]> {
    return this.ask<Row>(text, values).catch(explain);
  }

  /** The pool replaces the connection after any error, including this timeout. */
  private async ask<Row extends object>(text: string, values: string[] = []): Promise<Row[]> {
    const query = { text, values, query_timeout: queryMsMax };
    return (await this.pool.query<Row>(query)).rows;
  }
}
