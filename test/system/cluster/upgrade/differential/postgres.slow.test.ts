/** PostgreSQL programs behave alike with the previous release's library and the current one. */
import type pg from 'pg';
import { describe, expect, it, onTestFinished } from 'vitest';
import * as current from '../../../../../src/client/index.js';
import { waitFor } from '../../../../harness/processes/clusters.js';
import { prefix, Shop, sharedServer, startNode } from '../../../client/postgres/shop.js';
import { loadReleasedLibrary } from '../releases.js';
import type { Library } from './application.js';
import { withoutReviewed } from './reviewed.js';

interface Stage {
  readonly library: Library;
  readonly shop: Shop;
  /**
   * Starts a cache, and resolves with true if it gets a proof, or false if its check crashes.
   * `meanwhile` runs during its first check.
   */
  prove(pool: current.PostgresPool, meanwhile?: () => Promise<void>): Promise<boolean>;
}

const openTwo = (pool: pg.Pool) => Promise.all([1, 2].map(() => pool.query('SELECT 1')));

const programs: Readonly<Record<string, (stage: Stage) => Promise<unknown>>> = {
  async 'an advisory lock is released'({ shop, prove }) {
    await openTwo(shop.pool);
    await shop.sql('SELECT pg_advisory_lock(1)');
    let isReleased: unknown;
    await prove(shop.pool, async () => {
      [isReleased] = await shop.sql('SELECT pg_advisory_unlock(1)');
    });
    return isReleased;
  },
  async 'a wrapped connect leaks nothing'({ shop: { pool }, prove }) {
    await openTwo(pool);
    const connect = pool.connect.bind(pool);
    const leaked: pg.PoolClient[] = [];
    onTestFinished(() => {
      for (const client of leaked) client.release();
    });
    const connectForTenant = async () => {
      leaked.push(await connect());
      throw new Error('there is no tenant outside a request');
    };
    // The pool's own `query` passes a callback.
    Object.assign(pool, { connect: (done?: never) => (done ? connect(done) : connectForTenant()) });
    await prove(pool);
    return leaked.length === 0;
  },
  'a thin wrapper gets a proof'({ shop: { pool }, prove }) {
    const { Client, options } = pool as pg.Pool & { Client: unknown };
    const wrapper = { Client, options, totalCount: 1, query: (text: string) => pool.query(text) };
    return prove(wrapper);
  },
  async 'a revoked grant stays revoked'({ library, shop }) {
    await shop.sql('REVOKE EXECUTE ON FUNCTION tgcache_clear FROM PUBLIC');
    await library.postgres(shop.pool).install();
    const isRevoked = "NOT has_function_privilege('public', 'tgcache_clear(text)', 'EXECUTE')";
    return (await shop.sql(`SELECT ${isRevoked}`))[0];
  },
};

const server = sharedServer();
const libraries = { previous: loadReleasedLibrary<Library>(), current };
const observed = new Map<string, unknown>();

async function prove(library: Library, ...[pool, meanwhile]: Parameters<Stage['prove']>) {
  const client = await library.connect({ servers: [(await startNode()).url] });
  const cache = library.nearCache(client, { prefix, ttl: '1h', source: library.postgres(pool) });
  onTestFinished(() => cache.close().finally(() => client.destroy()));
  await new Promise((resolve) => process.nextTick(resolve));
  await meanwhile?.();
  const hasCrashed = () => /is not a function/.test(cache.stats.source!.cause ?? '');
  await waitFor('a verdict', () => cache.stats.source!.proven || hasCrashed() || null);
  return cache.stats.source!.proven;
}

function findUnexplained(): string[] {
  const differences = Object.keys(programs).flatMap((program) => {
    const [before, after] = Object.keys(libraries).map((name) =>
      observed.get(`${name} ${program}`),
    );
    return before === after ? [] : `PostgreSQL: ${program} ${before} => ${after}`;
  });
  return withoutReviewed(differences);
}

describe.each(Object.entries(libraries))('with the %s library', (name, library) => {
  it.each(Object.entries(programs))('the program finishes: %s', async (title, program) => {
    const shop = await Shop.createEmpty(server());
    await libraries.previous.postgres(shop.pool).install();
    const outcome = await program({ library, shop, prove: (...args) => prove(library, ...args) });
    observed.set(`${name} ${title}`, outcome);
  });
});

it('every difference from the last release has been reviewed', () => {
  expect(findUnexplained()).toEqual([]);
});
