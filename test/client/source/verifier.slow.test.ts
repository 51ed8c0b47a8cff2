/** A process accepts only proofs about its own database and the templates that it asked for. */
import { beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { Proofs } from '../../../src/client/source/proofs.js';
import { ModelOutbox } from '../../harness/caching/outbox.js';
import { hostApplications } from '../../harness/scenario/applications.js';
import { now, pass, startNode, until } from '../../harness/scenario/index.js';
import { cacheAt } from '../application.js';
import { Fleet, lapsed, proven } from './fleet.js';

beforeEach(() => void hostApplications());

async function start() {
  const node = await startNode();
  const fleet = new Fleet(node);
  const { outbox } = fleet;
  outbox.watch('id', 'slug');
  const first = await fleet.add();
  const add = () => fleet.add({ source: outbox.source(undefined, ['slug']) });
  return { node, fleet, outbox, first, add };
}

it('values never cross between two databases that share a prefix', async () => {
  const { node, fleet, outbox, first } = await start();
  const copy = Object.assign(new ModelOutbox(), { database: 'staging' });
  const staging = await cacheAt(node, { source: copy.source() });
  await fleet.read(first, 'k');
  expect(await staging.getOrLoad('k', () => 'staged')).toBe('staged');
  expect(staging.stats.source!.cause).toContain(
    'the relay and this process use different databases',
  );
  outbox.isDown = true;
  await proven(staging);
  outbox.isDown = false;
  // The last proof about production has not lapsed yet.
  expect(first.stats.source!.proven).toBe(true);
  expect(await staging.getOrLoad('k', () => 'staged')).toBe('staged');
  expect([await fleet.read(first, 'k'), await fleet.read(first, 'j')]).toEqual([0, 0]);
  expect(await staging.get('j')).toBeUndefined();
  await lapsed(first);
  await staging.close();
  await proven(first);
  expect(await fleet.read(first, 'k')).toBe(0);
});

it("a proof without an origin isn't accepted", async () => {
  const { fleet, first } = await start();
  const prototype = Proofs.prototype as unknown as { takeOrigin(): void };
  const spy = vi.spyOn(prototype, 'takeOrigin').mockImplementation(() => {});
  onTestFinished(() => spy.mockRestore());
  await fleet.read(first, 'k');
  await lapsed(first);
  expect(first.stats.source!.cause).toContain('upgrade the library');
  expect(await first.get('k')).toBeUndefined();
});

it('a process notices when its own address moves to another server', async () => {
  const { fleet } = await start();
  const own = new ModelOutbox();
  const cache = await fleet.add({ source: own.source() });
  own.isDown = true;
  await pass(70_000);
  expect(cache.stats.source!.proven).toBe(true);
  Object.assign(own, { isDown: false, database: 'promoted' });
  await until(() => !cache.stats.source!.proven, 66_000);
});

it('keeps its proof through a failover and while other watches keep changing', async () => {
  const { fleet, outbox, add } = await start();
  const cache = await add();
  const lapses: unknown[] = [];
  cache.on('unproven', (error) => lapses.push(error));
  Object.assign(outbox, { database: 'promoted', stored: null });
  fleet.onStep = (step) => step === 'after claim' && outbox.watch('slug');
  await pass(7000);
  expect(lapses).toEqual([]);
});

it('missing templates end the proof', async () => {
  const { fleet, outbox, first, add } = await start();
  const cache = await add();
  outbox.watch('id');
  await pass(2000);
  await fleet.read(cache, 'k');
  fleet.rows.set('k', 1);
  await pass(3001);
  expect(cache.stats.source!.cause).toContain('this process asked for slug');
  expect([await fleet.read(cache, 'k'), first.stats.source!.proven]).toEqual([1, true]);
  outbox.watch('id', 'slug');
  await until(() => cache.stats.source!.proven, 2000);
  expect(await fleet.read(cache, 'k')).toBe(1);
});

it('a pass from before a repair is no proof', async () => {
  const { node, fleet, outbox, first } = await start();
  outbox.watch('id');
  await first.caughtUp();
  await fleet.read(first, 'k');
  fleet.rows.set('k', 1);
  let isRepaired = false;
  const source = outbox.source(() => until(() => isRepaired), ['slug']);
  const cache = await cacheAt(node, { source });
  await pass(2000);
  outbox.watch('id', 'slug');
  isRepaired = true;
  await proven(cache);
  expect(await fleet.read(cache, 'k')).toBe(1);
});

it('an idle process checks once a minute', async () => {
  const { fleet, outbox } = await start();
  let checks = 0;
  const count = (step: string) => pass(1).then(() => step === 'before check' && checks++);
  await fleet.add({ source: outbox.source(count, ['slug']) });
  checks = 0;
  await pass(62_000);
  expect(checks).toBe(1);
  outbox.watch('id');
  await pass(30_000);
  expect(checks).toBeLessThan(10);
});

it('a fleet spreads its checks, and keeps its proofs meanwhile', async () => {
  const { fleet, outbox } = await start();
  const [times, lapses]: [number[], unknown[]] = [[], []];
  const record = (step: string) => pass(1).then(() => step === 'before check' && times.push(now()));
  const add = () => fleet.add({ source: outbox.source(record, ['slug']), maxLag: '2s' });
  const caches = await Promise.all(Array.from({ length: 10 }, add));
  for (const cache of caches) cache.on('unproven', (error) => lapses.push(error));
  const spreadOver = async (ms: number) => {
    times.length = 0;
    await pass(ms);
    expect(times).toHaveLength(caches.length);
    return Math.max(...times) - Math.min(...times);
  };
  outbox.watch('id', 'slug', 'name');
  const afterChangeMs = await spreadOver(1000);
  expect(afterChangeMs).toBeGreaterThan(50);
  expect(afterChangeMs).toBeLessThanOrEqual(200);
  expect(await spreadOver(61_000)).toBeGreaterThan(10_000);
  expect(lapses).toEqual([]);
});

it('caughtUp keeps succeeding while checks are delayed', async () => {
  const { outbox, add } = await start();
  const cache = await add();
  const timer = setInterval(() => outbox.watch('id', 'slug'), 200);
  setTimeout(() => clearInterval(timer), 8000);
  const calls: Promise<unknown>[] = [];
  for (let nth = 0; nth < 160; nth++) {
    calls.push(cache.caughtUp().catch((error) => error));
    await pass(50);
  }
  expect(new Set(await Promise.all(calls))).toEqual(new Set([undefined]));
});
