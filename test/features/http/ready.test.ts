/** What health checks and metrics say of a node that restarts or joins. */
import { expect, it } from 'vitest';
import { pass, startCluster, waitFor } from '../../harness/scenario/index.js';

it('counters never fall below what they were before a restart', async () => {
  const cluster = await startCluster();
  const node = cluster.node('n2');
  for (let at = 0; at < 5; at++) await node.command('SET', `short-${at}`, '1', 'PX', '1');
  const expired = async () => {
    const text = (await node.http('GET', '/metrics')).body.toString();
    const [, total] = /^tgcache_expired_keys_total (\d+)$/m.exec(text) ?? [];
    return total === undefined ? null : Number(total);
  };
  await pass(1000);
  expect(await expired()).toBe(5);
  node.crash();
  node.disk.delayMs = 50;
  await node.start();
  const seen = new Set<number | null>();
  await waitFor('n2 to be ready', async () => {
    seen.add(await expired());
    return (await node.http('GET', '/readyz')).status === 200 || null;
  });
  seen.add(await expired());
  expect([...seen]).toEqual([null, 5]);
});

it('a node that joins returns 503 until it has caught up', { tags: 'release' }, async () => {
  const cluster = await startCluster();
  const keys = 5000;
  const value = 'x'.repeat(500);
  for (let from = 0; from < keys; from += 1000) {
    const pairs = Array.from({ length: 1000 }, (_, at) => [`key-${from + at}`, value]);
    await cluster.leader.command('MSET', ...pairs.flat());
  }
  const node = cluster.place();
  await node.start();
  const seen = new Set<number>();
  await waitFor('n4 to be ready', async () => {
    const { status } = await node.http('GET', '/readyz');
    seen.add(status);
    return status === 200 || null;
  });
  expect([...seen]).toEqual([503, 200]);
  const held = (await node.http('GET', '/metrics')).body.toString();
  expect(held).toContain(`tgcache_keys{db="0"} ${keys}\n`);
  const role = await node.http('GET', '/readyz?role=leader&verbose');
  expect([role.status, role.body.toString()]).toEqual([503, expect.stringContaining('[-]leads')]);
});
