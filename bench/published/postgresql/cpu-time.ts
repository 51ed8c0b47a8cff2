/**
 * `npm run bench -- postgresql-cpu`: the CPU time that PostgreSQL spends on triggers and proofs.
 * It reads each backend's own CPU time, so it needs Linux.
 */

import { readFileSync } from 'node:fs';
import path from 'node:path';
import type pg from 'pg';
import { postgres } from '../../../src/client/index.js';
import { PostgresServer, poolAt } from '../../../test/harness/processes/shared/postgres.js';
import { median } from '../../lib/load/load-result.js';
import { pairedRatio, ratioText } from '../../lib/results/ratio.js';

interface Options {
  readonly watches: number;
  /** A built checkout of another release. */
  readonly baseline?: string;
}

const rounds = 21;
const rows = 2000;
const prefix = 'shop:';
const columns = `id integer PRIMARY KEY, ${Array.from('abcdefghi', (name) => `${name} integer`)}`;
const writes = {
  'one statement': 'UPDATE things SET a = 1',
  'a transaction per row': `DO $$ BEGIN FOR n IN 1 .. ${rows} LOOP
    UPDATE things SET a = 1 WHERE id = n; COMMIT; END LOOP; END $$`,
};

export async function benchCpuTime({ watches, baseline }: Options): Promise<void> {
  const libraries = [{ postgres }];
  if (baseline) libraries.push(await import(path.resolve(baseline, 'dist/src/client/index.js')));
  const server = await PostgresServer.create(['fsync=off', 'autovacuum=off']);
  const sides = libraries.map((library, nth) => {
    const database = `release${nth}`;
    const pool = poolAt(server.port, { database, max: 1, idleTimeoutMillis: 0 });
    return { database, pool, source: library.postgres(pool) };
  });
  try {
    for (const { database, pool, source } of sides) {
      await server.run('createdb', ...server.flags, database);
      await pool.query(`CREATE TABLE things (${columns});
        INSERT INTO things SELECT generate_series(1, ${rows})`);
      await source.install();
    }
    for (const [name, tags] of Object.entries({ 'a key': [], 'a key and a tag': ['all'] })) {
      for (const { source } of sides)
        await source.watch('things', { prefix, keys: ['{id}'], tags });
      await measureWrites(
        name,
        sides.map(({ pool }) => pool),
      );
    }
    await measureProofs(sides[0]!.pool, watches);
  } finally {
    await Promise.all(sides.map(({ pool }) => pool.end()));
    await server.remove();
  }
}

async function measureMs(pid: number, work: () => Promise<unknown>): Promise<number> {
  const readMs = () => Number.parseInt(readFileSync(`/proc/${pid}/schedstat`, 'utf8'), 10) / 1e6;
  const startMs = readMs();
  await work();
  return readMs() - startMs;
}

/** Prints the CPU time that the triggers add to the same write without them. */
async function measureWrites(watch: string, pools: readonly pg.Pool[]): Promise<void> {
  for (const [name, text] of Object.entries(writes)) {
    const run = async (pool: pg.Pool, triggers: string) => {
      await pool.query(`ALTER TABLE things ${triggers} TRIGGER ALL; TRUNCATE tgcache.outbox`);
      await pool.query('VACUUM FULL things');
      const { pid } = (await pool.query('SELECT pg_backend_pid() AS pid')).rows[0];
      return (1000 * (await measureMs(pid, () => pool.query(text)))) / rows;
    };
    const [own, other]: [number[], number[]] = [[], []];
    for (let round = 0; round < rounds; round++) {
      for (const [nth, pool] of pools.entries()) {
        (nth === 0 ? own : other).push((await run(pool, 'ENABLE')) - (await run(pool, 'DISABLE')));
      }
    }
    const ratio =
      other.length > 0 ? `; to the baseline: ${ratioText(pairedRatio(own, other))}` : '';
    console.log(`${watch}, ${name}: ${median(own).toFixed(1)} µs per row${ratio}`);
  }
}

async function measureProofs(pool: pg.Pool, watches: number): Promise<void> {
  const source = postgres(pool);
  await source.unwatch('things', { prefix });
  for (let nth = 0; nth < watches; nth++) {
    const schema = `tenant${Math.floor(nth / 10)}`;
    const table = `${schema}.things${nth % 10}`;
    await pool.query(`CREATE SCHEMA IF NOT EXISTS ${schema}; CREATE TABLE ${table} (${columns})`);
    await source.watch(table, { prefix, keys: [`${nth}:{id}`] });
  }
  const outbox = source.openOutbox(prefix);
  const claim = () => outbox.claim({ receipt: 'r', ownReceipts: ['r'], holder: 'the benchmark' });
  const prove = async () =>
    outbox.settle('r', (await outbox.read({ after: null, rowsMax: 1000, isForProof: true }))!);
  await claim();
  const relay = await pool.query(`SELECT pid FROM pg_stat_activity
    WHERE datname = current_database() AND pid <> pg_backend_pid()`);
  for (const [name, work] of Object.entries({ 'a proof': prove, 'a full inspection': claim })) {
    const times: number[] = [];
    while (times.length < rounds) times.push(await measureMs(relay.rows[0].pid, work));
    console.log(`${name} with ${watches} watches: ${median(times).toFixed(1)} ms`);
  }
  outbox.disconnect();
}
