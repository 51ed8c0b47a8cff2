/**
 * What a near cache promises about the age of what it gives, one test for each thing that may go
 * wrong between it and the cluster. The clock is the test's.
 */

import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { NearCache } from '../../../src/client/near/near-cache.js';
import type { NearCacheOptions } from '../../../src/client/near/options.js';
import { Replica } from '../../../src/client/replica/replica.js';
import { plant } from '../../harness/processes/shared/near-cache-faults.js';
import { ScriptedCluster, takeTheClock } from '../scripted-cluster.js';

const promiseMs = 1000;
let cluster: ScriptedCluster;
let caches: NearCache<unknown>[];

beforeEach(() => {
  takeTheClock();
  cluster = new ScriptedCluster();
  caches = [];
});

afterEach(async () => {
  for (const cache of caches) await cache.close();
  // What a node waits for on its side.
  await pass(promiseMs);
  const left = vi.getTimerCount();
  vi.useRealTimers();
  expect(left, 'timers that are left').toBe(0);
  const connections = [cluster.home, ...cluster.nodes].map((node) => node.connections.size);
  expect(connections, 'connections that are left').toEqual([0, 0, 0]);
});

const pass = (ms: number) => vi.advanceTimersByTimeAsync(ms);

async function connected(options: NearCacheOptions<unknown> = {}): Promise<NearCache<unknown>> {
  const cache = new NearCache<unknown>(cluster.driver, { prefix: 'n:', ...options });
  caches.push(cache);
  await pass(promiseMs / 2);
  expect(cache.stats.connected).toBe(true);
  return cache;
}

/** Commands that were sent to read values. */
const reads = () => cluster.commands.filter(([, word]) => word === 'GET').length;

describe('a cached value', () => {
  it('is returned without a request as long as the key does not change', async () => {
    const cache = await connected();
    cluster.put('n:a', 1);
    expect(await cache.get('a')).toBe(1);
    await pass(60_000);
    expect(await cache.get('a')).toBe(1);
    expect(cache.peek('a')).toBe(1);
    expect(reads()).toBe(1);
    expect(cache.stats.stalenessMs).toBeLessThan(promiseMs);
  });

  it('is removed when the key changes, expires, is evicted or flushed', async () => {
    const cache = await connected();
    const changes = [
      () => cluster.put('n:a', 2),
      () => cluster.remove('n:a', 'expired'),
      () => cluster.remove('n:a', 'evicted'),
      () => cluster.flush(),
    ];
    for (const change of changes) {
      cluster.put('n:a', 1);
      await pass(100);
      expect(await cache.get('a')).toBe(1);
      change();
      await pass(100);
      expect(cache.peek('a')).toBe(undefined);
      expect(await cache.get('a')).toBe(cluster.data.has('n:a') ? 2 : undefined);
    }
  });

  it('may be that the key does not exist, until it is created', async () => {
    const cache = await connected();
    expect(await cache.get('a')).toBe(undefined);
    expect(await cache.get('a')).toBe(undefined);
    expect(reads()).toBe(1);
    cluster.put('n:a', null);
    await pass(100);
    expect(await cache.get('a')).toBe(null);
  });
});

describe('a connection that hangs without closing', () => {
  it('is replaced by one to another node before cached values are too old', async () => {
    const cache = await connected();
    cluster.put('n:a', 1);
    await cache.get('a');
    cluster.home.holdAnswers();
    for (let ms = 0; ms < 5000; ms += 50) {
      await pass(50);
      expect(cache.peek('a')).toBe(1);
    }
    expect(cluster.nodes.some((node) => node.connections.size > 0)).toBe(true);
    expect(reads()).toBe(1);
  });

  it('returns no stale value if no other node answers either', async () => {
    const cache = await connected();
    cluster.put('n:a', 1);
    await cache.get('a');
    await pass(100);
    for (const node of [cluster.home, ...cluster.nodes]) node.holdAnswers();
    cluster.put('n:a', 2);
    await pass(promiseMs);
    expect(cache.stats.connected).toBe(false);
    expect(cache.peek('a')).toBe(undefined);
    expect(await cache.get('a')).toBe(2);
  });

  /** What was asked before a change is answered late, then everything stands still. */
  async function answeredLate(cache: NearCache<unknown>): Promise<void> {
    cluster.put('n:a', 1);
    await cache.get('a');
    await pass(100);
    for (const node of [cluster.home, ...cluster.nodes]) node.holdAnswers();
    await pass(promiseMs * 0.4);
    for (const node of [cluster.home, ...cluster.nodes]) node.pause();
    cluster.put('n:a', 2);
    cluster.home.giveAnswers();
    await pass(promiseMs * 0.9);
  }

  it('does not count answers that arrive late', async () => {
    const cache = await connected();
    await answeredLate(cache);
    expect(cache.peek('a')).toBe(undefined);
    expect(await cache.get('a')).toBe(2);
  });

  it('would return stale values if the time of the answer counted', async () => {
    const cache = await connected();
    plant('late-proof', cache);
    await answeredLate(cache);
    expect(cache.peek('a')).toBe(1);
  });
});

describe('a process that was paused', () => {
  it('returns no stale value when it resumes, before any timer runs', async () => {
    const cache = await connected();
    cluster.put('n:a', 1);
    await cache.get('a');
    const before = performance.now();
    vi.spyOn(performance, 'now').mockImplementation(() => before + 10_000);
    cluster.put('n:a', 2);
    expect(cache.peek('a')).toBe(undefined);
    expect(await cache.get('a')).toBe(2);
    vi.mocked(performance.now).mockRestore();
  });
});

describe('an answer that crosses a change', () => {
  it('is returned to the caller, but not cached', async () => {
    const cache = await connected();
    cluster.put('n:a', 1);
    await pass(100);
    cluster.clientNode.holdAnswers();
    const asked = cache.get('a');
    await pass(0);
    cluster.put('n:a', 2);
    await pass(100);
    cluster.clientNode.giveAnswers();
    expect(await asked).toBe(1);
    expect(cache.peek('a')).toBe(undefined);
    expect(await cache.get('a')).toBe(2);
  });

  it('is cached if it already includes the change that is reported late', async () => {
    const cache = await connected();
    cluster.home.holdAnswers();
    cluster.put('n:a', 1);
    await pass(50);
    expect(await cache.get('a')).toBe(1);
    cluster.home.giveAnswers();
    await pass(50);
    expect(cache.peek('a')).toBe(1);
  });
});

describe('after a write of its own', () => {
  it('a process reads it, also if an older read is in progress', async () => {
    const cache = await connected();
    cluster.put('n:a', 1);
    await pass(100);
    // The feed is silent: only the cache itself knows of the write.
    for (const node of [cluster.home, ...cluster.nodes]) node.holdAnswers();
    cluster.clientNode.holdAnswers();
    const asked = cache.get('a');
    await pass(0);
    const written = cache.set('a', 2);
    await pass(0);
    cluster.clientNode.giveAnswers();
    await written;
    await asked;
    expect(await cache.get('a')).toBe(2);
    await cache.delete('a');
    expect(await cache.get('a')).toBe(undefined);
  });
});

describe('a value written by this process', () => {
  it('is cached at once, until another client changes the key', async () => {
    const cache = await connected();
    for (const value of [1, 2, 3]) {
      await cache.set('a', value);
      expect(cache.peek('a')).toBe(value);
    }
    await pass(60_000);
    expect(cache.peek('a')).toBe(3);
    expect(reads()).toBe(0);
    cluster.put('n:a', 4);
    await pass(100);
    expect(await cache.get('a')).toBe(4);
  });

  /** Somebody else writes at each moment of a write of our own, while the feed is late or not. */
  const moments = ['before it', 'while its answer is on the way', 'behind it'] as const;
  const feeds = ['at once', 'late'] as const;
  const cases = moments.flatMap((moment) => feeds.map((told) => [moment, told] as const));
  it.each(cases)('never hides a write of another client %s, reported %s', async (moment, told) => {
    const cache = await connected();
    // The first write also asks for a session.
    await cache.set('b', 1);
    if (told === 'late') for (const node of [cluster.home, ...cluster.nodes]) node.holdAnswers();
    if (moment === 'before it') cluster.put('n:a', 'other');
    cluster.clientNode.holdAnswers();
    const written = cache.set('a', 'own');
    await pass(10);
    if (moment === 'while its answer is on the way') cluster.put('n:a', 'other');
    cluster.clientNode.giveAnswers();
    await written;
    if (moment === 'behind it') cluster.put('n:a', 'other');
    if (told === 'late') {
      await pass(100);
      for (const node of [cluster.home, ...cluster.nodes]) node.giveAnswers();
    }
    await pass(promiseMs);
    const now = JSON.parse(String(cluster.data.get('n:a')));
    expect(now).toBe(moment === 'before it' ? 'own' : 'other');
    expect(await cache.get('a')).toBe(now);
    await pass(promiseMs * 5);
    expect(await cache.get('a')).toBe(now);
  });

  it('is not cached if two of them are written at once', async () => {
    const cache = await connected();
    await Promise.all([cache.set('a', 1), cache.set('a', 2)]);
    await pass(promiseMs * 2);
    expect(await cache.get('a')).toBe(JSON.parse(String(cluster.data.get('n:a'))));
  });
});

describe('a break of the feed', () => {
  it('does not clear the cache, because unchanged values are still correct', async () => {
    const cache = await connected();
    cluster.put('n:a', 1);
    cluster.put('n:b', 1);
    await cache.getMany(['a', 'b']);
    await pass(100);
    cluster.home.pause();
    cluster.home.cut();
    cluster.put('n:b', 2);
    await pass(200);
    expect(cache.peek('a')).toBe(1);
    expect(cache.peek('b')).toBe(undefined);
    expect(reads()).toBe(1);
  });

  it('clears the cache if the cluster no longer knows what changed', async () => {
    const cache = await connected();
    cluster.put('n:a', 1);
    await cache.get('a');
    await pass(100);
    for (const node of [cluster.home, ...cluster.nodes]) node.pause();
    cluster.home.cut();
    cluster.put('n:a', 2);
    cluster.forgetChanges();
    await pass(5000);
    for (const node of [cluster.home, ...cluster.nodes]) node.resume();
    await pass(5000);
    expect(cache.stats.connected).toBe(true);
    expect(cache.peek('a')).toBe(undefined);
    expect(await cache.get('a')).toBe(2);
  });
});

it('caches no answer from before the position at which the feed restarted', async () => {
  const cache = await connected();
  cluster.put('n:a', 1);
  cluster.clientNode.holdAnswers();
  const asked = cache.get('a');
  await pass(10);
  cluster.home.pause();
  cluster.home.cut();
  cluster.put('n:a', 2);
  cluster.forgetChanges();
  await pass(promiseMs / 2);
  cluster.clientNode.giveAnswers();
  expect(await asked).toBe(1);
  await pass(promiseMs * 2);
  expect(cache.stats.connected).toBe(true);
  expect(await cache.get('a')).toBe(2);
});

describe('whenDisconnected', () => {
  async function lost(options: NearCacheOptions<unknown>): Promise<NearCache<unknown>> {
    const cache = await connected(options);
    cluster.put('n:a', 1);
    await cache.get('a');
    for (const node of [cluster.home, ...cluster.nodes]) node.pause();
    await pass(promiseMs * 2);
    return cache;
  }

  it('fail: rejects reads', async () => {
    const cache = await lost({ whenDisconnected: 'fail' });
    await expect(cache.get('a')).rejects.toThrow('the cluster is unreachable');
  });

  it('staleFor: returns and counts cached values up to that age', async () => {
    const cache = await lost({ whenDisconnected: { staleFor: '10s' } });
    cluster.put('n:a', 2);
    expect(await cache.get('a')).toBe(1);
    expect(cache.stats.stale).toBe(1);
    await pass(10_000);
    expect(await cache.get('a')).toBe(2);
  });

  it('reports when the connection is lost and restored', async () => {
    const told: string[] = [];
    const cache = await connected();
    cache.on('connected', () => told.push('connected'));
    cache.on('disconnected', () => told.push('disconnected'));
    for (const node of [cluster.home, ...cluster.nodes]) node.pause();
    await pass(promiseMs * 2);
    for (const node of [cluster.home, ...cluster.nodes]) node.resume();
    await pass(promiseMs * 5);
    expect(told).toEqual(['disconnected', 'connected']);
  });
});

it('reports its hit ratio, and the delay of changes', async () => {
  const cache = await connected();
  cluster.put('n:a', 1);
  await cache.get('a');
  await cache.get('a');
  await pass(10_000);
  const told = cluster.commands
    .filter(([, word]) => word === 'NEAR')
    .at(-1)!
    .join(' ');
  expect(told).toMatch(/KIND CACHE PREFIX n: KEYS 1 BYTES \d+ READS 2 HITS 1$/);
});

describe('the client of the application', () => {
  it('may hang: unanswered commands are sent once on another connection', async () => {
    const cache = await connected();
    cluster.put('n:a', 1);
    cluster.clientNode.holdAnswers();
    const value = cache.get('a');
    const added = cache.update('b', (old) => Number(old ?? 0) + 1);
    await pass(promiseMs * 6);
    expect(await value).toBe(1);
    expect(await added).toBe(1);
    cluster.clientNode.giveAnswers();
    await pass(promiseMs);
    expect(await cache.get('b')).toBe(1);
    expect(cluster.data.get('n:b')?.toString()).toBe('1');
  });
});

describe('without a cluster', () => {
  it('getOrLoad calls the loader, and only the first one waits before', async () => {
    const cache = await connected();
    for (const node of [cluster.home, cluster.clientNode, ...cluster.nodes]) node.pause();
    const first = cache.getOrLoad('a', () => 1);
    await pass(promiseMs * 3);
    expect(await first).toBe(1);
    expect(await cache.getOrLoad('b', () => 2)).toBe(2);
    for (const node of [cluster.home, cluster.clientNode, ...cluster.nodes]) node.resume();
    await pass(promiseMs * 3);
    expect(cache.stats).toMatchObject({ connected: true, loads: 2 });
    cluster.put('n:c', 3);
    expect(await cache.getOrLoad('c', () => 4)).toBe(3);
  });
});

it('reports a replica as an application that answers all reads itself', async () => {
  cluster.put('n:a', 1);
  const copy = new Replica(cluster.driver, { prefix: 'n:' });
  await pass(promiseMs);
  copy.get('a');
  await pass(10_000);
  const told = cluster.commands.filter(([, word]) => word === 'NEAR').at(-1)!;
  expect(told.join(' ')).toMatch(/KIND REPLICA PREFIX n: KEYS 1 BYTES \d+ READS 1 HITS 1$/);
  await copy.close();
});
