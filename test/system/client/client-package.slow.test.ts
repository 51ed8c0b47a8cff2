/** tgcache-client in an empty project, with the code of the manual and the packages it names. */
import { readdirSync, readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import { startLocal } from 'tgcache/testing';
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import * as library from '../../../src/client/index.js';
import { blocksOf, TypedPage } from '../../docs/typed-page.js';
import { compiled } from '../../harness/processes/shared/compiled.js';
import { ClientProject } from './client-project.js';
import { complaintsAbout, loaded } from './installed.js';

const project = new ClientProject();
let cluster: Awaited<ReturnType<typeof startLocal>>;
let installedAlone: string[];

beforeAll(async () => {
  cluster = await startLocal({ nodes: 1 });
  const file = await project.pack();
  console.log(`tgcache-client: ${Math.round(statSync(file).size / 1024)} KiB packed`);
  await project.install(file);
  installedAlone = readdirSync(path.join(project.dir, 'node_modules'));
  await project.install('redis@6', '@types/node@20');
});
beforeEach(() => cluster.flush());
afterAll(async () => {
  project.remove();
  await cluster.stop();
});

const codeOf = (page: string) => blocksOf(TypedPage.read(`docs/develop/${page}.md`).text, 'js');
const withRequire = (code: string) =>
  `(async () => {${code.replace(/^import (.*) from (.*);$/gm, 'const $1 = require($2);')}})();`;

/** Returns the shop module from the caching guide, with `calls` before it shuts down. */
function guide(calls: string): string {
  const [, ...blocks] = codeOf('caching');
  return [...blocks.slice(0, -1), calls, blocks.at(-1)]
    .join('\n')
    .replace('redis://127.0.0.1:7001', cluster.url);
}

const shopping = `
const rows = new Map();
const all = async () => [...rows.values()];
const db = {
  findProduct: async (id) => rows.get(id),
  updatePrice: async (id, price) => rows.set(id, { id, price }),
  insertProduct: async (row) => rows.set(row.id, row),
  findProducts: all, listProducts: all, buildReport: all, findBestsellers: all,
};
await Promise.all([getProductIfAny(7), listProducts(1)]);
await addProduct({ id: 7, price: 400 });
const before = await getProduct(7);
await setPrice(7, 350);
const lists = await Promise.all([getProducts([7]), listProducts(1), getReport(), getBestsellers()]);
const [counted] = await client.multi().incr('n').exec();
console.log(before.price, ...lists.map((list) => [...list.values()][0].price), counted);`;
const shopped = '400 350 350 350 350 1';

it('brings no other package and no script, and has all exports', async () => {
  expect(installedAlone.filter((name) => !name.startsWith('.'))).toEqual(['tgcache-client']);
  const manifest = path.join(project.dir, 'node_modules/tgcache-client/package.json');
  expect(JSON.parse(readFileSync(manifest, 'utf8'))).not.toHaveProperty('scripts');
  const names = Object.keys(library).filter((name) => !/^(default|__esModule|module\.)/.test(name));
  for (const way of ['import', 'require'] as const) {
    expect((await loaded(project.dir, way, 'tgcache-client')).names).toEqual(names.sort());
  }
});

it.each([
  ['the caching guide', new URL('../../../docs/develop/caching.md', import.meta.url)],
  ["the package's README", path.join(project.dir, 'node_modules/tgcache-client', 'README.md')],
])('the first program in %s prints the documented output on every run', async (_, file) => {
  const page = readFileSync(file, 'utf8');
  const program = blocksOf(page, 'js')[0]!.replace('redis://127.0.0.1:7001', cluster.url);
  const output = blocksOf(page, 'text')[0]!.trim();
  expect(await project.runScript('demo.mjs', program)).toBe(output);
  expect(await project.runScript('demo.mjs', program)).toBe(output);
});

it('runs the guide to caching with import', async () => {
  expect(await project.runScript('guide.mjs', guide(shopping))).toBe(shopped);
});

it('compiles the guide with strict types', async () => {
  const types: Record<string, string> = { ids: 'number[]', product: 'Row' };
  const typed = guide('const price: number | undefined = (await getProduct(7))?.price;').replace(
    /(?<=function \w+\()[^)]+/g,
    (names) => names.replace(/\w+/g, (name) => `${name}: ${types[name] ?? 'number'}`),
  );
  const imports = /^import .*$/gm;
  const program = `${typed.match(imports)!.join('\n')}
interface Row { id: number; price: number }
type Query = 'findProducts' | 'listProducts' | 'buildReport' | 'findBestsellers';
type Write = 'updatePrice' | 'insertProduct';
declare const db: Record<Query | Write, (...args: unknown[]) => Promise<Row[]>> & {
  findProduct(id: number): Promise<Row | undefined>;
};
export async function main() {${typed.replace(imports, '')}}`;
  const strictest = { module: 'nodenext', moduleResolution: 'nodenext', strictest: true };
  expect(await complaintsAbout(project.dir, program, strictest)).toBe('');
});

it('shares clients and errors with the package tgcache in one process', async () => {
  const code = `
import small from 'tgcache-client';
import whole from ${JSON.stringify(compiled('src/client/index.js'))};
for (const [one, other] of [[small, whole], [whole, small]]) {
  const client = await one.connect({ servers: ['${cluster.url}'] });
  const cache = other.nearCache(client, { prefix: 'p:' });
  const value = await cache.update('n', (old = 0) => old + 1);
  await cache.close();
  console.log(value, await cache.get('n').catch((error) => error instanceof one.TgcacheError));
  await client.close();
}`;
  expect(await project.runScript('both.cjs', withRequire(code))).toBe('1 true\n2 true');
});

it('makes no traces while it is idle, and its stats become metrics', async () => {
  const packages = ['api@1', 'sdk-trace-node@2', 'sdk-metrics@2', 'instrumentation-redis@0.71'];
  await project.install(...packages.map((name) => `@opentelemetry/${name}`));
  const [tracing, metrics] = codeOf('frameworks').slice(-2);
  const code = `
import api from '@opentelemetry/api';
import sdk from '@opentelemetry/sdk-trace-node';
import { MeterProvider, MetricReader } from '@opentelemetry/sdk-metrics';
const spans = new sdk.InMemorySpanExporter();
new sdk.NodeTracerProvider({ spanProcessors: [new sdk.SimpleSpanProcessor(spans)] }).register();
const reader = new (class extends MetricReader {})();
api.metrics.setGlobalMeterProvider(new MeterProvider({ readers: [reader] }));
${tracing}
import { connect, nearCache } from 'tgcache-client';
const client = await connect({ servers: ['${cluster.url}'] });
const cache = await api.trace.getTracer('test').startActiveSpan('request', async () => {
  const cache = nearCache(client, { prefix: 'p:' });
  await cache.get('k');
  return cache;
});
${metrics}
const pause = () => new Promise((resolve) => setTimeout(resolve, 50));
const count = async () => /xread:calls=(\\d+)/.exec(await client.info('commandstats'))?.[1] ?? 0;
for (const before = await count(); (await count()) - before < 5; ) await pause();
const has = (name) => spans.getFinishedSpans().some((span) => span.name.includes(name));
const [{ metrics: found }] = (await reader.collect()).resourceMetrics.scopeMetrics;
const misses = found.find(({ descriptor }) => descriptor.name === 'cache.misses');
console.log(has('TGCACHE'), has('XREAD'), misses.dataPoints[0].value);
await cache.close();
await client.close();`;
  expect(await project.runScript('traced.cjs', withRequire(code))).toBe('true false 1');
  const without = withRequire(code.replace('requireParentSpan: true', ''));
  expect(await project.runScript('traced.cjs', without)).toBe('true true 1');
});

it.each(['5.8', '5.12', '6.3', '6.4'])(
  'runs the guide with require and redis %s',
  async (version) => {
    await project.install(`redis@${version}`);
    expect(await project.runScript('guide.cjs', withRequire(guide(shopping)))).toBe(shopped);
  },
);
