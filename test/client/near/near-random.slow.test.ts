/**
 * Near caches in random trouble. Whatever one gives was true within the time that it promises, and
 * is no older than its own writes. A seed that fails is told and can be run again.
 */
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { NearCache } from '../../../src/client/near/near-cache.js';
import { type Fault, plant } from '../../harness/processes/shared/near-cache-faults.js';
import { byTier } from '../../harness/tiers/by-tier.js';
import { RandomTrouble } from '../random-trouble.js';
import { takeTheClock } from '../scripted-cluster.js';

const promiseMs = 1000;
const steps = 80;

beforeEach(takeTheClock);
afterEach(() => {
  vi.useRealTimers();
});

class Run {
  private readonly trouble: RandomTrouble;
  private readonly cache: NearCache<number>;
  /** For each key, the position in the history of the newest change that this process made. */
  private readonly floors = new Map<string, number>();
  private readonly wrong: string[] = [];
  private readonly waiting: Promise<unknown>[] = [];

  constructor(seed: number, fault: Fault | null = null) {
    this.trouble = new RandomTrouble(seed);
    this.cache = new NearCache<number>(this.trouble.cluster.driver, { prefix: 'n:' });
    if (fault !== null) plant(fault, this.cache);
  }

  async findings(): Promise<string[]> {
    const { trouble, cache } = this;
    for (let step = 0; step < steps && this.wrong.length === 0; step++) {
      await trouble.step((key, value) => [
        () => this.write(key, value, () => cache.set(key, value)),
        () => this.write(key, value, () => cache.set(key, value)),
        () => this.write(key, null, () => cache.delete(key)),
        () => this.get(key),
        () => this.get(key),
      ]);
      for (const key of trouble.keys) {
        const value = cache.peek(key);
        if (value !== undefined) this.judge('peek', key, value, this.floors.get(key));
      }
    }
    await trouble.end();
    await Promise.all(this.waiting);
    for (const key of trouble.keys) {
      const [value, now] = [(await cache.get(key)) ?? null, trouble.now(key)];
      if (value !== now) this.wrong.push(`${key} is ${now}, not ${value}`);
    }
    await cache.close();
    await vi.advanceTimersByTimeAsync(promiseMs);
    return this.wrong;
  }

  /** Once it is done the cache knows at least of what it did. */
  private write(key: string, value: number | null, write: () => Promise<unknown>): void {
    const { history } = this.trouble.cluster;
    const before = history.length;
    const text = value === null ? null : String(value);
    const done = write().then(() => {
      const made = history.findIndex(
        (each, at) => at >= before && each.key === `n:${key}` && each.value === text,
      );
      this.floors.set(key, Math.max(made, this.floors.get(key) ?? -1));
    });
    this.waiting.push(done);
  }

  private get(key: string): void {
    const [askedAtMs, floor] = [performance.now(), this.floors.get(key)];
    const given = this.cache.get(key).then((value) => {
      this.judge('get', key, value ?? null, floor, askedAtMs);
    });
    this.waiting.push(given);
  }

  private judge(
    by: string,
    key: string,
    value: number | null,
    floor: number | undefined,
    askedAtMs = performance.now(),
  ): void {
    if (this.trouble.wasTrue(key, value, askedAtMs - promiseMs, floor)) return;
    this.wrong.push(`${by} ${key} gave ${value} at ${askedAtMs} ms`);
  }
}

it('return no value older than promised, with any faults', async () => {
  for (let seed = 1; seed <= byTier({ usual: 15, full: 3000 }); seed++) {
    expect(await new Run(seed).findings(), `seed ${seed}`).toEqual([]);
  }
});

it('are detected if they miss some changes', async () => {
  for (let seed = 1; seed <= 100; seed++) {
    if ((await new Run(seed, 'deaf').findings()).length > 0) return;
  }
  expect.unreachable('the fault was not found');
});
