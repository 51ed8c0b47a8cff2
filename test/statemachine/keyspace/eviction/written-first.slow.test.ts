/** Eviction keeps data that is written first and never loaded again, such as sessions. */
import { describe, expect, it } from 'vitest';
import { OwnReplay } from '../../../../bench/hits/own-replay.js';
import { runWrittenFirst, writtenFirst } from '../../../../bench/hits/written-first.js';
import { agreedLimits } from '../../../../src/agreed-limits.js';
import { newestLevel } from '../../../../src/levels.js';
import { Keyspace, type KeyspaceLimits } from '../../../../src/statemachine/keyspace/keyspace.js';
import { argsOf } from '../../words.js';
import { find, has, put, random } from '../keyspace-helpers.js';

const FAR = 10 ** 9;

function limited(limits: Partial<KeyspaceLimits>): Keyspace {
  const keyspace = new Keyspace();
  keyspace.level = newestLevel();
  keyspace.configure({ maxmemory: 0, maxkeys: 0, policy: 'allkeys-tlru', ...limits });
  return keyspace;
}

const names = (prefix: string, count: number) =>
  Array.from({ length: count }, (_, at) => `${prefix}${at}`);
const lost = (keyspace: Keyspace, keys: readonly string[]) =>
  keys.filter((key) => !has(keyspace, key));
function write(keyspace: Keyspace, keys: readonly string[]): void {
  for (const key of keys) put(keyspace, key, 'v', FAR);
}
function use(keyspace: Keyspace, keys: readonly string[], times = 1): void {
  for (const slot of keys.map((key) => find(keyspace, key))) {
    for (let time = 0; time < times && slot >= 0; time++) keyspace.uses.touch(slot);
  }
}

describe.each(['allkeys-tlru', 'volatile-tlru', 'allkeys-lru', 'volatile-lru'] as const)(
  '%s',
  (policy) => {
    it('keeps a new key for 1 % of the memory, whatever its size and the use of others', () => {
      const maxmemory = 100_000;
      const keyspace = limited({ maxmemory, policy });
      const next = random(3);
      const loop = names('k', 700);
      let young: { key: string; writtenAt: number }[] = [];
      for (let at = 0, written = 0; at < 4000; at++) {
        const key = loop[at % loop.length]!;
        if (has(keyspace, key)) continue;
        const bytes = next(300) === 0 ? 20_000 : next(200);
        written += keyspace.charge(put(keyspace, key, new Uint8Array(bytes), FAR));
        young = [...young, { key, writtenAt: written }].filter(
          ({ writtenAt }) => written - writtenAt < maxmemory / 100,
        );
        const safe = young.map((each) => each.key);
        expect(lost(keyspace, safe)).toEqual([]);
        expect(keyspace.usedBytes).toBeLessThanOrEqual(maxmemory);
        if (at % 200 === 0)
          use(
            keyspace,
            loop.filter((each) => !safe.includes(each)),
            3,
          );
      }
      expect(keyspace.stats.evicted).toBeGreaterThan(500);
    });

    it('keeps a new key while all others are used, also the other new ones', () => {
      const keyspace = limited({ maxkeys: 1000, policy });
      const old = names('old', 1000);
      write(keyspace, [...old, 'new']);
      for (const key of names('later', 8)) {
        use(keyspace, old);
        write(keyspace, [key]);
      }
      expect(has(keyspace, 'new')).toBe(true);
    });

    it('does not begin with a key that has just lost its protection', () => {
      const keyspace = limited({ maxkeys: 1000, policy });
      keyspace.protections.protectPrefixes('new');
      for (const key of names('old', 999))
        keyspace.uses.setUses(put(keyspace, key, 'v', FAR), 0, true);
      write(keyspace, ['new']);
      keyspace.protections.protectPrefixes('');
      keyspace.advance(1);
      expect(keyspace.protectedKeys).toBe(0);
      write(keyspace, names('later', 8));
      expect(has(keyspace, 'new')).toBe(true);
    });

    it('evicts a new key if nothing else can go', () => {
      const keyspace = limited({ maxmemory: 100_000, policy });
      put(keyspace, 'large', new Uint8Array(99_900), FAR);
      write(keyspace, ['small']);
      expect(lost(keyspace, ['large', 'small'])).toEqual(['large']);
    });

    it('keeps a long row of keys in use', () => {
      const keyspace = limited({ maxkeys: 2000, policy });
      const sessions = names('session', 3 * agreedLimits.evictionStepsMax);
      write(keyspace, sessions);
      for (let round = 0; round < 30; round++) {
        use(keyspace, sessions);
        write(keyspace, names(`page${round}:`, 100));
      }
      expect(lost(keyspace, sessions)).toEqual([]);
    });
  },
);

it('after a change to LRU, uses count for the keys that TLRU had on probation', () => {
  const keyspace = limited({ maxkeys: 1000 });
  write(keyspace, names('old', 1000));
  keyspace.configure({ maxmemory: 0, maxkeys: 1000, policy: 'allkeys-lru' });
  use(keyspace, ['old0']);
  write(keyspace, ['new']);
  expect(lost(keyspace, names('old', 1000))).toEqual(['old1']);
});

it('an eviction without steps left takes an unused key of the other queue', () => {
  const sessions = names('session', 2 * agreedLimits.savedEvictionStepsMax);
  const keyspace = limited({ maxkeys: sessions.length + 1000 });
  for (const key of sessions) keyspace.uses.setUses(put(keyspace, key), 3, true);
  write(keyspace, names('page', 1000));
  expect(keyspace.limits.evictionPreview.nextToLeave?.record).toBe(find(keyspace, 'page0'));
  write(keyspace, names('more', 20));
  expect(lost(keyspace, [...sessions, ...names('page', 1000)])).toEqual(names('page', 20));
});

it.each([10, 11])(
  'keys without a TTL from level %i are no part of a volatile capacity',
  (level) => {
    const keyspace = limited({ maxmemory: 1_000_000, policy: 'volatile-tlru' });
    keyspace.level = level;
    for (const key of names('fixed', 19)) put(keyspace, key, new Uint8Array(50_000));
    keyspace.level = newestLevel();
    keyspace.levelRaised(level);
    keyspace.advance(1);
    write(keyspace, ['session']);
    for (let round = 0; round < 100; round++) {
      use(keyspace, ['session']);
      write(keyspace, names(`page${round}:`, 30));
    }
    expect(has(keyspace, 'session')).toBe(true);
    expect(keyspace.limits.evictionPreview.probationShare).toBeCloseTo(0.005, 3);

    keyspace.resizeValue(find(keyspace, 'fixed0'), 10);
    keyspace.remove(find(keyspace, 'fixed1'));
    keyspace.setDue(find(keyspace, 'fixed2'), FAR);
    keyspace.configure({ maxmemory: 1_000_000, maxkeys: 0, policy: 'allkeys-tlru' });
    keyspace.advance(2);
    expect(keyspace.limits.evictionPreview.probationShare).toBe(0.1);
  },
);

describe('the share of probation', () => {
  function full() {
    const keyspace = limited({ maxkeys: 1600 });
    const old = names('old', 2000);
    write(keyspace, old);
    let rounds = 0;
    const hashOf = (key: string) => keyspace.uses.hashOf(argsOf(key), 0, 0);
    return {
      keyspace,
      hashOf,
      evicted: lost(keyspace, old),
      miss(keys: readonly string[]) {
        for (const key of keys) keyspace.uses.misses!.missed(hashOf(key));
      },
      shareAfter(writes = 100) {
        write(keyspace, names(`new${rounds++}:`, writes));
        return keyspace.limits.evictionPreview.probationShare;
      },
    };
  }

  it('grows with lost keys up to 70 %, and loses a point in each turnover', () => {
    const { evicted, miss, shareAfter } = full();
    miss(evicted.slice(0, 22));
    expect(shareAfter()).toBeCloseTo(0.3, 2);
    expect(shareAfter(1600)).toBeCloseTo(0.29, 2);
    miss(evicted);
    expect(shareAfter()).toBe(0.7);
  });

  it('displaces dead keys, but not keys in use', () => {
    const { keyspace, evicted, miss, shareAfter } = full();
    const [dead, sessions] = [names('dead', 600), names('session', 800)];
    for (const key of [...dead, ...sessions]) keyspace.uses.setUses(put(keyspace, key), 3, true);
    miss(evicted);
    for (let round = 0; round < 20; round++) {
      use(keyspace, sessions);
      expect(shareAfter(200)).toBe(0.7);
    }
    expect(lost(keyspace, [...dead, ...sessions])).toEqual(dead);
  });

  it('counts a key once, and no key that never existed', () => {
    const { evicted, miss, shareAfter } = full();
    miss(Array(100).fill(evicted[0]));
    miss(names('never', 1000));
    expect(shareAfter()).toBe(0.1);
  });

  it('takes its growth back when slow loads arrive, but no more than that', () => {
    const { keyspace, evicted, miss, shareAfter } = full();
    miss(evicted.slice(0, 42));
    expect(shareAfter()).toBeCloseTo(0.5, 2);
    const slow = evicted.slice(100, 160);
    miss(slow);
    expect(shareAfter()).toBe(0.7);
    write(keyspace, slow);
    expect(shareAfter()).toBeCloseTo(0.5, 1);
  });

  it('allows for fills that are refused, and for a few loads that fail', () => {
    const { keyspace, hashOf, evicted, miss, shareAfter } = full();
    miss(evicted);
    for (const key of evicted.slice(10)) keyspace.uses.misses!.fillRefused(hashOf(key));
    miss(evicted);
    expect(shareAfter()).toBe(0.1);
  });
});

it('a part of a loop stays, and so do the useful keys beside it', () => {
  const keyspace = limited({ maxkeys: 1000 });
  const [useful, loop] = [names('useful', 100), names('loop', 3000)];
  write(keyspace, useful);
  for (let round = 0; round < 40; round++) {
    for (const [at, key] of loop.entries()) {
      if (at % 300 === 0) use(keyspace, useful);
      if (has(keyspace, key)) use(keyspace, [key]);
      else write(keyspace, [key]);
    }
  }
  expect(lost(keyspace, useful)).toEqual([]);
  expect(
    loop.filter((key) => has(keyspace, key) && keyspace.uses.isProven(find(keyspace, key))).length,
  ).toBeGreaterThan(400);
});

it.each([
  ...writtenFirst.slice(0, 6).map((workload) => ['allkeys-tlru', workload.name, workload] as const),
  ...writtenFirst.slice(6).map((workload) => ['allkeys-lru', workload.name, workload] as const),
])('%s finds %s', (policy, _name, workload) => {
  const { data } = runWrittenFirst(
    workload,
    (trace, capacity) => new OwnReplay(trace, { capacity, policy, requestsPerSecond: 1000 }),
    { keys: 2000, turnovers: 5 },
  );
  expect(data).toBeGreaterThan(0.97);
});
