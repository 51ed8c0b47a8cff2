/**
 * Replicas in random trouble. What one shows was true within its `stalenessMs`, and at once after
 * `caughtUp`; who follows its changes knows the same as it does. A seed that fails can be run
 * again.
 */
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { Replica } from '../../../src/client/replica/replica.js';
import { byTier } from '../../harness/tiers/by-tier.js';
import { RandomTrouble } from '../random-trouble.js';
import { takeTheClock } from '../scripted-cluster.js';

const steps = 80;

beforeEach(takeTheClock);
afterEach(() => {
  vi.useRealTimers();
});

async function findings(seed: number): Promise<string[]> {
  const trouble = new RandomTrouble(seed);
  for (let at = 0; at < 5; at++) trouble.cluster.put(`n:${at}`, at);
  const copy = new Replica<number>(trouble.cluster.driver, { prefix: 'n:' });
  const wrong: string[] = [];
  const waiting: Promise<unknown>[] = [];
  let followed: Map<string, number> | null = null;
  copy.ready.then(() => {
    followed = new Map(copy);
  });
  copy.on('change', ({ key, value, old }) => {
    if (followed?.get(key) !== old) wrong.push(`${key} was ${followed?.get(key)}, not ${old}`);
    if (value === undefined) followed?.delete(key);
    else followed?.set(key, value);
  });
  const judge = (by: string, key: string, sinceMs: number) => {
    const value = copy.get(key) ?? null;
    if (trouble.wasTrue(key, value, sinceMs)) return;
    wrong.push(`${by}: ${key} is ${value} at ${performance.now()} ms`);
  };
  const catchUp = async (key: string) => {
    const askedAtMs = performance.now();
    await copy.caughtUp();
    judge('caughtUp', key, askedAtMs);
  };
  const set = async (key: string, value: number) => {
    const askedAtMs = performance.now();
    await copy.set(key, value);
    judge('set', key, askedAtMs);
  };
  for (let step = 0; step < steps && wrong.length === 0; step++) {
    await trouble.step((key, value) => [
      () => waiting.push(catchUp(key)),
      () => waiting.push(set(key, value)),
      () => waiting.push(copy.delete(key)),
    ]);
    if (followed === null) continue;
    for (const key of trouble.keys) judge('get', key, performance.now() - copy.stalenessMs);
    expect([...copy].sort(), `seed ${seed}`).toEqual([...(followed as Map<string, number>)].sort());
  }
  await trouble.end();
  await Promise.all(waiting);
  const all = [...trouble.cluster.data].map(([key, value]) => [key.slice(2), Number(value)]);
  expect([...copy].sort(), `seed ${seed}`).toEqual(all.sort());
  await copy.close();
  await vi.advanceTimersByTimeAsync(1000);
  return wrong;
}

it('contain only states that existed, with any faults', async () => {
  for (let seed = 1; seed <= byTier({ usual: 15, full: 3000 }); seed++) {
    expect(await findings(seed), `seed ${seed}`).toEqual([]);
  }
});
