/** PostgreSQL and PgBouncer on ports and in directories of their own, for benches and tests. */

import { execFile } from 'node:child_process';
import { chmodSync, existsSync, readdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import pg from 'pg';
import { freePort } from './free-port.js';
import { Runner } from './runner.js';
import { waitFor } from './wait-for.js';

const debian = '/usr/lib/postgresql';

/** Returns the path of a program in the folder PG_BIN, or of Debian's newest version. */
export function postgresProgram(name: string): string {
  const versions = existsSync(debian) ? readdirSync(debian).map(Number) : [];
  return path.join(process.env.PG_BIN ?? `${debian}/${Math.max(0, ...versions)}/bin`, name);
}
export const pgbouncer = '/usr/sbin/pgbouncer';

/** Both servers refuse to run as root. */
const [starter, ...starterArgs]: [string, ...string[]] =
  process.getuid?.() === 0
    ? ['setpriv', '--reuid=nobody', '--regid=nogroup', '--clear-groups']
    : ['env'];

function newRunner(program: string, args: readonly string[]): Runner {
  const runner = new Runner(() => [starter, ...starterArgs, program, ...args]);
  chmodSync(runner.dir, 0o1777);
  return runner;
}

export function poolAt(port: number, options: pg.PoolConfig = {}): pg.Pool {
  const place = { host: '127.0.0.1', port, user: 'postgres', database: 'postgres', ssl: false };
  // Idle connections fail when their server is stopped, and the pool replaces them.
  return new pg.Pool({ ...place, ...options }).on('error', () => {});
}

async function untilServing(port: number): Promise<void> {
  const pool = poolAt(port);
  await waitFor(`PostgreSQL at port ${port}`, () => pool.query('SELECT 1'), 60_000).finally(() =>
    pool.end(),
  );
}

export class PostgresServer {
  private readonly runner: Runner;

  private constructor(
    readonly port: number,
    settings: readonly string[],
  ) {
    const place = ['-D', 'data', '-h', '127.0.0.1', '-p', String(port), '-k', ''];
    const flags = settings.flatMap((each) => ['-c', each]);
    this.runner = newRunner(postgresProgram('postgres'), [...place, ...flags]);
  }

  static async create(settings: readonly string[] = ['fsync=off']): Promise<PostgresServer> {
    const server = new PostgresServer(await freePort(), settings);
    await server.run(
      'initdb',
      '-NA',
      'trust',
      '-U',
      'postgres',
      '-E',
      'UTF8',
      '--no-locale',
      'data',
    );
    await server.start();
    return server;
  }

  /** The flags with which the tools of PostgreSQL reach this server. */
  get flags(): string[] {
    return ['-h', '127.0.0.1', '-p', String(this.port), '-U', 'postgres'];
  }

  /** Returns a standby with the present data. It gets no later changes. */
  async standby(port = this.port): Promise<PostgresServer> {
    const copy = new PostgresServer(port, ['fsync=off']);
    await copy.run('pg_basebackup', ...this.flags, '-N', '-c', 'fast', '-D', 'data');
    writeFileSync(path.join(copy.runner.dir, 'data/standby.signal'), '');
    return copy;
  }

  /** Runs a program of PostgreSQL in the directory of the server, and returns its output. */
  async run(name: string, ...args: string[]): Promise<string> {
    const words = [...starterArgs, postgresProgram(name), ...args];
    const options = { cwd: this.runner.dir, env: { ...process.env, PGDATABASE: 'postgres' } };
    return (await promisify(execFile)(starter, words, options)).stdout;
  }

  async start(): Promise<void> {
    this.runner.start();
    await untilServing(this.port);
  }

  /** Ends all its processes without a checkpoint. */
  async crash(): Promise<void> {
    this.runner.signal('SIGQUIT');
    await this.runner.terminate();
  }

  async remove(): Promise<void> {
    await this.crash();
    await this.runner.remove();
  }
}

/** Starts PgBouncer in transaction mode. It resets the session after each transaction. */
export async function startBouncer(
  server: PostgresServer,
): Promise<{ readonly port: number; remove(): Promise<void> }> {
  const port = await freePort();
  const runner = newRunner(pgbouncer, ['pgbouncer.ini']);
  const settings = `[databases]
* = host=127.0.0.1 port=${server.port} user=postgres
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = ${port}
unix_socket_dir =
auth_type = any
pool_mode = transaction
default_pool_size = 2
server_round_robin = 1
server_reset_query_always = 1
`;
  writeFileSync(path.join(runner.dir, 'pgbouncer.ini'), settings);
  runner.start();
  await untilServing(port);
  return { port, remove: () => runner.remove() };
}
