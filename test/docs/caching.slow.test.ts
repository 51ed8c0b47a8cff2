/** Runs the code of docs/develop/caching.md as two processes of a shop, and checks what it says. */
import { readFileSync } from 'node:fs';
import { beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import * as library from '../../src/client/index.js';
import { hostApplications } from '../harness/scenario/applications.js';
import { pass, startNode, until } from '../harness/scenario/index.js';
import { blocksOf } from './typed-page.js';

const page = readFileSync(new URL('../../docs/develop/caching.md', import.meta.url), 'utf8');
const lamp = { id: 7, price: 400 };
const cheaperLamp = { id: 7, price: 350 };
const chair = { id: 8, price: 900 };
type Product = typeof lamp;

interface Shop {
  readonly cache: library.NearCache<unknown>;
  readonly pages: library.NearCache<unknown>;
  getProduct(id: number): Promise<unknown>;
  getSavedProduct(id: number): Promise<unknown>;
  getProductIfAny(id: number): Promise<unknown>;
  getProducts(ids: number[]): Promise<Map<string, unknown>>;
  listProducts(page: number): Promise<unknown>;
  getReport(): Promise<unknown>;
  getBestsellers(): Promise<unknown>;
  setPrice(id: number, price: number): Promise<void>;
  addProduct(product: Product): Promise<void>;
  shutDown(): Promise<void>;
}

function createDatabase() {
  const rows = new Map([[lamp.id, lamp]]);
  const all = async () => [...rows.values()];
  return {
    findProduct: vi.fn(async (id: number) => rows.get(id)),
    findProducts: vi.fn(async (ids: number[]) => ids.flatMap((id) => rows.get(id) ?? [])),
    listProducts: vi.fn(all),
    findBestsellers: vi.fn(all),
    buildReport: vi.fn(() => pass(500).then(all)),
    updatePrice: async (id: number, price: number) => rows.set(id, { id, price }),
    insertProduct: async (product: Product) => rows.set(product.id, product),
  };
}

async function startShops() {
  const node = await startNode();
  const db = createDatabase();
  const warn = vi.fn();
  // The first block is a program of its own, which client-package.slow.test.ts runs.
  const [, ...blocks] = blocksOf(page, 'js');
  const source = `${blocks.slice(0, -1).join('')} async function shutDown() { ${blocks.at(-1)} }`
    .replace(/import (.*) from 'tgcache-client'/, 'const $1 = library')
    .replace('redis://127.0.0.1:7001', node.url);
  const names = source.match(/(?<=function )\w+/g)!.join();
  const body = `return (async () => { ${source}; return { cache, pages, ${names} }; })()`;
  const start = async () => {
    const shop: Shop = await new Function('library', 'db', 'console', body)(library, db, { warn });
    onTestFinished(shop.shutDown);
    await until(() => shop.cache.stats.connected && shop.pages.stats.connected);
    return shop;
  };
  return { node, db, warn, one: await start(), other: await start() };
}

beforeEach(hostApplications);

it('caches a query for all processes, until it is invalidated', async () => {
  const { node, db, one, other } = await startShops();
  expect(await one.getProduct(7)).toEqual(lamp);
  await pass(100);
  expect(await other.getProduct(7)).toEqual(lamp);
  expect(db.findProduct).toHaveBeenCalledTimes(1);
  await one.setPrice(7, 350);
  expect(await one.getProduct(7)).toEqual(cheaperLamp);
  await pass(1000);
  expect(await other.getProduct(7)).toEqual(cheaperLamp);
  await db.updatePrice(7, 400);
  await node.command('DEL', 'shop:product:7');
  await pass(1000);
  expect(await other.getProduct(7)).toEqual(lamp);
});

it('does not store the old row of a slow reader', async () => {
  const { db, one, other } = await startShops();
  db.findProduct.mockImplementationOnce(() => other.setPrice(7, 350).then(() => lamp));
  expect(await one.getProduct(7)).toEqual(lamp);
  await pass(1000);
  expect(await one.getProduct(7)).toEqual(cheaperLamp);
});

it('caches lists and missing rows, until a product is added', async () => {
  const { db, one, other } = await startShops();
  const read = async () => [await one.listProducts(1), await one.getProductIfAny(8)];
  await read();
  await pass(1000);
  expect(await read()).toEqual([[lamp], undefined]);
  expect(db.listProducts).toHaveBeenCalledTimes(1);
  expect(db.findProduct).toHaveBeenCalledTimes(1);
  await other.addProduct(chair);
  await pass(1000);
  expect(await read()).toEqual([[lamp, chair], chair]);
});

it('loads all missing rows with one query', async () => {
  const { db, one } = await startShops();
  await one.addProduct(chair);
  await one.getProduct(7);
  expect([...(await one.getProducts([7, 8, 9])).values()]).toEqual([lamp, chair]);
  expect(db.findProducts.mock.calls).toEqual([[[8, 9]]]);
});

it('runs one query in a stampede', async () => {
  const { db, one, other } = await startShops();
  const reports = await Promise.all([one, other, one, other].map((shop) => shop.getReport()));
  expect(reports).toEqual([[lamp], [lamp], [lamp], [lamp]]);
  expect(db.buildReport).toHaveBeenCalledTimes(1);
});

it('serves an expired value while it is loaded, but no invalidated one', async () => {
  const { db, one } = await startShops();
  await one.getBestsellers();
  await db.insertProduct(chair);
  await pass(2000);
  expect(await one.getBestsellers()).toEqual([lamp]);
  db.findBestsellers.mockResolvedValue([chair]);
  await pass(2000);
  await one.getBestsellers();
  await pass(200);
  db.findBestsellers.mockRejectedValue(new Error('the database is down'));
  await pass(2000);
  expect(await one.getBestsellers()).toEqual([chair]);
  await one.cache.delete('bestsellers');
  await expect(one.getBestsellers()).rejects.toThrow('the database is down');
});

it('invalidates the lists of a product that was added during an outage', async () => {
  const { node, one, other } = await startShops();
  await one.listProducts(1);
  await pass(1000);
  node.crash();
  await expect(one.addProduct(chair)).rejects.toThrow();
  await node.start();
  await pass(3000);
  expect(await other.listProducts(1)).toEqual([lamp, chair]);
});

it('keeps answering in an outage, and invalidates after it', async () => {
  const { node, warn, one, other } = await startShops();
  await one.getProduct(7);
  await one.pages.getOrLoad('start', async () => 'old');
  await pass(1000);
  node.crash();
  await expect(one.setPrice(7, 350)).rejects.toThrow();
  expect(await one.getProduct(7)).toEqual(cheaperLamp);
  expect(await one.pages.getOrLoad('start', async () => 'new')).toBe('old');
  expect(warn).toHaveBeenCalled();
  expect(await other.getSavedProduct(7)).toEqual(cheaperLamp);
  await node.start();
  await pass(3000);
  expect(await other.getProduct(7)).toEqual(cheaperLamp);
  await one.setPrice(7, 400);
  expect(await other.getSavedProduct(7)).toEqual(lamp);
});
