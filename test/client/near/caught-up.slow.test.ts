/** `caughtUp()` of a near cache: a process reads what another one has just written. */
import { beforeEach, expect, it } from 'vitest';
import { hostApplications } from '../../harness/scenario/applications.js';
import { now, pass, startNode } from '../../harness/scenario/index.js';
import { startShards } from '../../harness/scenario/shards.js';
import { cacheAt, outcomeOf } from '../application.js';

beforeEach(hostApplications);

it.each([1, 2])('shows each write, and keeps other hits; shards: %i', async (count) => {
  const node =
    count === 1
      ? await startNode()
      : (await startShards(2, { nodes: 1, isSpread: true }))[0].leader;
  const [writer, reader] = [await cacheAt(node), await cacheAt(node, { maxStaleness: '10s' })];
  await reader.getOrLoad('other', () => 'row');
  for (const key of 'abcdef') {
    await reader.getOrLoad(key, () => 'old');
    await writer.delete(key);
    const beganMs = now();
    await Promise.all([reader.caughtUp(), reader.caughtUp()]);
    expect(now() - beganMs).toBeLessThan(10);
    expect([reader.peek(key), reader.peek('other')]).toEqual([undefined, 'row']);
  }
  expect(reader.stats.invalidations).toBeGreaterThanOrEqual(6);
});

it.each([true, false])('a running load is shared unless it was invalidated: %s', async (isOld) => {
  const node = await startNode();
  const cache = await cacheAt(node);
  const first = cache.getOrLoad('k', () => pass(300).then(() => 'first'));
  await pass(50);
  if (isOld) await node.command('DEL', 'p:k');
  await cache.caughtUp();
  expect(await cache.getOrLoad('k', () => 'second')).toBe(isOld ? 'second' : 'first');
  await first;
});

it('fails in an outage, at once when that is known, and after close()', async () => {
  const node = await startNode();
  const cache = await cacheAt(node);
  node.pause();
  for (const limitMs of [2000, 1]) {
    const beganMs = now();
    expect(await outcomeOf(cache.caughtUp())).toBe('UNREACHABLE');
    expect(now() - beganMs).toBeLessThan(limitMs);
  }
  node.resume();
  await pass(2000);
  await cache.caughtUp();
  const last = outcomeOf(cache.caughtUp());
  await cache.close();
  expect(await last).toBe('CLOSED');
});
