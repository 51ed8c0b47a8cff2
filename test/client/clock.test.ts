/** The library counts the time for which its machine was suspended. */
import { connect, nearCache, replica } from 'tgcache';
import { expect, it, onTestFinished, vi } from 'vitest';
import { elapsedMs } from '../../src/client/clock.js';
import { hostApplications } from '../harness/scenario/applications.js';
import { pass, startNode } from '../harness/scenario/index.js';

it('a near cache and a replica know their age after a suspend', async () => {
  const node = await startNode();
  hostApplications();
  const client = await connect({ servers: [node.url] });
  const [cache, copy] = [nearCache(client), replica(client)];
  await copy.ready;
  await pass(100);
  await cache.set('k', 'v');
  await pass(100);
  expect([await cache.get('k'), cache.peek('k')]).toEqual(['v', 'v']);

  const wallMs = Date.now;
  Date.now = () => wallMs() + 1010;
  expect(cache.peek('k')).toBeUndefined();
  expect(copy.stalenessMs).toBeGreaterThan(1000);
  await pass(1000);
  expect(cache.peek('k')).toBe('v');
  await Promise.all([cache.close(), copy.close()]);
  client.destroy();
});

it('a pause between the readings of the two clocks counts once', () => {
  const machine = { ms: 0, pauseMs: 0, now: () => machine.ms };
  const wall = vi.spyOn(Date, 'now').mockImplementation(() => {
    machine.ms += machine.pauseMs;
    return machine.ms;
  });
  onTestFinished(() => wall.mockRestore());
  const startMs = elapsedMs(machine);
  machine.pauseMs = 500;
  elapsedMs(machine);
  machine.pauseMs = 0;
  expect(elapsedMs(machine) - startMs).toBeCloseTo(500, 0);
});
