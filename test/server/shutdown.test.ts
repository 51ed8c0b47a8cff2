/** Which connections a stopping node waits for. All times are virtual. */
import { expect, it } from 'vitest';
import { serverLimits } from '../../src/server/limits.js';
import { now, pass, startCluster, startNode, until } from '../harness/scenario/index.js';
import { blockedAt } from '../harness/scenario/situations.js';

const withGrace = { 'shutdown-grace-ms': '2000' };

it('stops promptly by default, so that a script can start it again right away', async () => {
  const node = await startNode();
  await (await node.connect()).call('PING');
  const begun = now();
  await node.stop();
  expect(now() - begun).toBeLessThan(300);
});

it.each(['n1', 'n2'])('%s closes its port, lets a page finish, and then exits', async (id) => {
  const node = (await startCluster({ set: withGrace })).node(id);
  const page = await node.connect();
  const stopped = node.stop();
  for (let step = 1; step <= 4; step++) {
    await pass(300);
    expect(await page.call('INCR', 'n')).toBe(step);
  }
  await expect(node.connect()).rejects.toThrow('ECONNREFUSED');
  page.close();
  const closedAt = now();
  await stopped;
  expect(now() - closedAt).toBeLessThan(200);
});

it.each([0, 5000])('closes a recent connection after a grace period of %i ms', async (ms) => {
  const node = await startNode({ 'shutdown-grace-ms': String(ms) });
  await (await node.connect()).call('PING');
  const begun = now();
  await node.stop();
  expect(now() - begun).toBeGreaterThanOrEqual(ms);
  expect(now() - begun).toBeLessThan(ms + 300);
});

it("doesn't wait for old connections, subscribers or tgcache's own clients", async () => {
  const node = await startNode(withGrace);
  await node.connect();
  await pass(serverLimits.shortLivedMsMax + 10);
  await (await node.connect()).call('SUBSCRIBE', 'news');
  await (await node.connect()).call('TGCACHE', 'FORWARD');
  const begun = now();
  await node.stop();
  expect(now() - begun).toBeLessThan(300);
});

it('releases workers immediately, even if they block during the grace period', async () => {
  const node = await startNode(withGrace);
  const [page, early, late] = [await node.connect(), await node.connect(), await node.connect()];
  early.send('BLPOP jobs 0\r\n');
  await until(() => blockedAt(node).length === 1);
  const stopped = node.stop();
  await pass(200);
  expect(early.closed).toBe(true);
  late.send('BLPOP jobs 0\r\n');
  await pass(200);
  expect(late.closed).toBe(true);
  expect(await page.call('PING')).toBe('PONG');
  await stopped;
});
