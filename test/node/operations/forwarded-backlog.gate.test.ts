/** A leader that applies entries more slowly than its followers doesn't pile up their writes. */
import { expect, it } from 'vitest';
import { MiB } from '../../../src/limits.js';
import { backlogBytesMax } from '../../../src/node/memory/plan.js';
import { pass, startCluster } from '../../harness/scenario/index.js';

/** Starts a cluster whose leader applies nothing until `resume` is called, as during a snapshot. */
async function stalled() {
  const cluster = await startCluster({ set: { 'memory-limit': '512mb' } });
  const { parts } = cluster.leader;
  let isHeld = true;
  Object.defineProperty(parts.snapshotter, 'holdsEntries', { get: () => isHeld });
  const resume = () => {
    isHeld = false;
  };
  const [busy, quiet] = await Promise.all(cluster.followers.map((node) => node.connect()));
  const bytesMax = backlogBytesMax(parts.memory.shares, 2);
  return { queue: parts.queue, busy: busy!, quiet: quiet!, bytesMax, resume };
}

it.each([2, 17])("a follower's values of %i MiB wait at the limit, and then go on", async (mib) => {
  const { queue, busy, quiet, bytesMax, resume } = await stalled();
  const value = 'v'.repeat(mib * MiB);
  const count = Math.ceil(bytesMax / value.length) + 2;
  const writes = (async () => {
    for (let at = 0; at < count; at++) await busy.call('SET', 'k', value);
  })();
  await pass(1000);
  expect(queue.receivedBytes).toBeGreaterThanOrEqual(bytesMax);
  expect(queue.receivedBytes).toBeLessThan(bytesMax + value.length + MiB);
  const other = quiet.call('SET', 'other', '1');
  resume();
  await writes;
  expect([await other, await quiet.call('STRLEN', 'k')]).toEqual(['OK', value.length]);
});

it("a write that waits too long is refused, but another follower's isn't", async () => {
  const { busy, quiet, bytesMax, resume } = await stalled();
  expect(await busy.call('SET', 'k', 'v'.repeat(bytesMax))).toBe('OK');
  expect(String(await busy.reply('INCR', 'n'))).toContain('TRYAGAIN the leader is overloaded');
  expect(await quiet.call('INCR', 'n')).toBe(1);
  resume();
  expect(await busy.call('INCR', 'n')).toBe(2);
});
