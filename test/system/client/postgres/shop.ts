/** A database with products, and near caches in front of it. All of it ends with its test. */

import type pg from 'pg';
import { afterAll, beforeAll, onTestFinished, vi } from 'vitest';
import {
  connect,
  type NearCache,
  type NearCacheOptions,
  nearCache,
  type PostgresSource,
  postgres,
} from '../../../../src/client/index.js';
import { waitFor } from '../../../harness/processes/clusters.js';
import { PostgresServer, poolAt } from '../../../harness/processes/shared/postgres.js';
import { needs } from '../../../harness/processes/tools.js';
import { type RealNode, startRealNode } from '../../../harness/scenario/real-node.js';
import type { Given } from '../../../harness/scenario/test-node.js';

export const prefix = 'shop:';
export const products = { prefix, keys: ['product:{id}'] };
export const update = (id: number) => `UPDATE products SET price = price + 1 WHERE id = ${id}`;
export const productsTable = `
  CREATE TABLE products (id integer UNIQUE, price integer DEFAULT 0, brand text);
  INSERT INTO products SELECT generate_series(1, 100)`;
let databases = 0;

/** Does what an application does at each start. */
export async function installAndWatch(
  source: Pick<PostgresSource, 'install' | 'watch'>,
): Promise<void> {
  await source.install();
  await source.watch('products', products);
}

/** Starts one server for all tests of a file. */
export function sharedServer(settings: readonly string[] = []): () => PostgresServer {
  let server: PostgresServer;
  beforeAll(async () => {
    needs('postgresql');
    server = await PostgresServer.create(['fsync=off', ...settings]);
  });
  afterAll(() => server?.remove());
  return () => server;
}

/** Returns a function that lists the process warnings of this test. They aren't printed. */
export function captureWarnings(): () => object[] {
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  onTestFinished(() => warn.mockRestore());
  return () => warn.mock.calls.map(([message, options]) => ({ message, ...options }));
}

/** Runs statements, and returns the warnings that PostgreSQL sends for them. */
export async function warningsOf(pool: pg.Pool, text: string): Promise<string[]> {
  const [client, warnings] = [await pool.connect(), [] as string[]];
  client.on('notice', ({ message }) => warnings.push(message!));
  await client.query(text).finally(() => client.release(true));
  return warnings;
}

export async function startNode(set: Given = {}): Promise<RealNode> {
  const node = await startRealNode(set);
  onTestFinished(() => node.stop());
  return node;
}

export class Shop {
  readonly pool: pg.Pool;
  readonly source: PostgresSource;

  private constructor(
    private readonly port: number,
    readonly database: string,
  ) {
    this.pool = this.newPool();
    this.source = postgres(this.pool);
  }

  /** The products 1 to 100 have the price 0, and their table is watched. */
  static async create(server: { readonly port: number }): Promise<Shop> {
    const shop = await Shop.createUnwatched(server);
    await installAndWatch(shop.source);
    return shop;
  }

  static async createUnwatched(server: { readonly port: number }): Promise<Shop> {
    const shop = await Shop.createEmpty(server);
    await shop.sql(productsTable);
    return shop;
  }

  static async createEmpty(
    { port }: { readonly port: number },
    template = 'template1',
  ): Promise<Shop> {
    const database = `shop${++databases}`;
    const admin = poolAt(port);
    await admin
      .query(`CREATE DATABASE ${database} TEMPLATE ${template}`)
      .finally(() => admin.end());
    return new Shop(port, database);
  }

  newPool(options: pg.PoolConfig = {}): pg.Pool {
    const pool = poolAt(this.port, { database: this.database, ...options });
    onTestFinished(() => pool.end());
    return pool;
  }

  /** Returns the first column of the result. */
  async sql(text: string, ...values: unknown[]): Promise<unknown[]> {
    const results = [await this.pool.query({ text, values, rowMode: 'array' })].flat();
    return results.at(-1)!.rows.map(([first]) => first);
  }

  /** Begins a transaction with these statements, and leaves it open. */
  async begin(text: string): Promise<pg.PoolClient> {
    const client = await this.pool.connect();
    onTestFinished(() => client.release(true));
    await client.query(`BEGIN; ${text}`);
    return client;
  }

  async cacheAt(
    { url }: { readonly url: string },
    options: NearCacheOptions<unknown> = {},
  ): Promise<NearCache<unknown>> {
    const client = await connect({ servers: [url] });
    const cache = nearCache(client, { prefix, ttl: '1h', source: this.source, ...options });
    onTestFinished(() => cache.close().finally(() => client.destroy()));
    return cache;
  }

  price(cache: NearCache<unknown>, id: number): Promise<unknown> {
    const load = async () => (await this.sql('SELECT price FROM products WHERE id = $1', id))[0];
    return cache.getOrLoad(`product:${id}`, load);
  }

  /** Waits until the products are near hits. */
  async warm(cache: NearCache<unknown>, ...ids: number[]): Promise<void> {
    await caughtUp(cache);
    await waitFor('near hits', async () => {
      await Promise.all(ids.map((id) => this.price(cache, id)));
      return ids.every((id) => cache.peek(`product:${id}`) !== undefined) || null;
    });
  }

  async drained(): Promise<void> {
    const rows = () => this.sql('SELECT 1 FROM tgcache.outbox LIMIT 1');
    await waitFor('an empty outbox', async () => (await rows()).length === 0 || null);
  }
}

/** Returns a function that does to the outbox what a pass does, and returns what it has read. */
export async function follow({ source }: Pick<Shop, 'source'>, own = prefix, rowsMax = 1000) {
  const outbox = source.openOutbox(own);
  onTestFinished(() => outbox.disconnect());
  const claim = () => outbox.claim({ receipt: own, ownReceipts: [own], holder: 'the test' });
  await claim();
  return async () => {
    const batch = await outbox.read({ after: null, rowsMax, isForProof: true });
    if (batch === null) return claim().then(() => 'went back');
    while ((await outbox.settle(own, batch)) === 'more');
    return batch.invalidations.map((each) => each.join(' ')).sort();
  };
}

/** Waits for a new proof, also if that takes longer than `maxLag`. */
export async function caughtUp(cache: NearCache<unknown>): Promise<void> {
  await waitFor('a proof', () => cache.caughtUp().then(() => true));
}

export async function lapse(cache: NearCache<unknown>, expected: RegExp): Promise<void> {
  await waitFor(`the cause ${expected}`, () => {
    const { cause } = cache.stats.source!;
    if (cause !== null && expected.test(cause)) return true;
    throw new Error(`the cause is ${cause}`);
  });
}
