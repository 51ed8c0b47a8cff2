/** A leader that applies entries more slowly than its followers doesn't pile up their writes. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { EntryMemory } from '../../../src/codec/entry-memory.js';
import { MiB } from '../../../src/limits.js';
import { backlogBytesMax } from '../../../src/node/memory/plan.js';
import { budgetLimits } from '../../../src/server/clients/memory/limits.js';
import { now, pass, startCluster } from '../../harness/scenario/index.js';

/** Starts a cluster whose leader applies nothing until `resume` is called, as during a snapshot. */
async function stalled() {
  const cluster = await startCluster({ set: { 'memory-limit': '512mb' } });
  const { parts } = cluster.leader;
  let isHeld = true;
  parts.snapshotter!.mustDelayEntry = () => isHeld;
  const resume = () => {
    isHeld = false;
  };
  const [busy, quiet] = await Promise.all(cluster.followers.map((node) => node.connect()));
  const bytesMax = backlogBytesMax(parts.memory.shares, 2);
  return { cluster, queue: parts.queue, busy: busy!, quiet: quiet!, bytesMax, resume };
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

/** Sends a second large write after a first one that the leader hasn't applied. */
async function sendSecond({ busy, bytesMax }: Awaited<ReturnType<typeof stalled>>) {
  const value = 'v'.repeat(Math.max(bytesMax, 5 * MiB));
  expect(await busy.call('SET', 'a', value)).toBe('OK');
  return { reply: busy.reply('SET', 'b', value) };
}

it("a follower doesn't read a large write until the leader has applied the last one", async () => {
  const setup = await stalled();
  const { reply } = await sendSecond(setup);
  const { stats } = setup.cluster.followers[0]!.server;
  const readBefore = stats.inputBytes;
  await pass(10_000);
  expect(stats.inputBytes - readBefore).toBeLessThan(MiB);
  setup.resume();
  const resumedMs = now();
  expect(await reply).toBe('OK');
  expect(now() - resumedMs).toBeLessThan(1000);
});

it('that wait ends if the leader stays behind', async () => {
  const { reply } = await sendSecond(await stalled());
  await pass(budgetLimits.leaderWaitMsMax);
  expect(String(await reply)).toContain('TRYAGAIN');
});

it('that wait ends with a new leader, even if the old one hangs', async () => {
  const setup = await stalled();
  const { reply } = await sendSecond(setup);
  await pass(100);
  setup.cluster.leader.pause();
  const pausedMs = now();
  expect(await reply).toBe('OK');
  expect(now() - pausedMs).toBeLessThan(5000);
});

it('that wait ends when the leader is stopped', async () => {
  const setup = await stalled();
  const { reply } = await sendSecond(setup);
  await pass(100);
  const signalledMs = now();
  const stopped = setup.cluster.leader.stop();
  expect(await reply).toBe('OK');
  expect(now() - signalledMs).toBeLessThan(budgetLimits.leaderWaitMsMax / 2);
  await stopped;
});

it("that wait doesn't delay the follower's shutdown, and the write isn't executed", async () => {
  const setup = await stalled();
  const { reply } = await sendSecond(setup);
  const outcome = reply.catch(() => 'closed');
  await pass(100);
  const signalledMs = now();
  await setup.cluster.followers[0]!.stop();
  expect(now() - signalledMs).toBeLessThan(budgetLimits.leaderWaitMsMax / 2);
  expect(await outcome).toBe('closed');
  setup.resume();
  expect(await setup.quiet.call('EXISTS', 'a', 'b')).toBe(1);
});

it.each([2, 20])('the leader logs a forwarded value of %i MiB without copying it', async (mib) => {
  const cluster = await startCluster();
  const widen = vi.spyOn(EntryMemory.prototype, 'widen');
  onTestFinished(() => widen.mockRestore());
  expect(await cluster.followers[0]!.command('SET', 'k', 'v'.repeat(mib * MiB))).toBe('OK');
  expect(widen.mock.results.map(({ value }) => value?.length > mib * MiB)).toEqual([true]);
});

it("large replies over HTTP don't wait for the leader's backlog", async () => {
  const { cluster, busy, bytesMax } = await stalled();
  await busy.call('SET', 'read', 'v'.repeat(2 * MiB));
  await busy.call('SET', 'a', 'v'.repeat(Math.max(bytesMax, 5 * MiB)));
  const askedMs = now();
  expect((await cluster.followers[0]!.http('GET', '/get/read')).status).toBe(200);
  expect(now() - askedMs).toBeLessThan(100);
});
