import { expect, it } from 'vitest';
import { startCluster, until } from '../../harness/scenario/index.js';
import { sicken } from '../../node/health/sicken.js';
import { listen } from '../http/events.js';

it('a stuck node ends its streams of changes, and begins none until it has caught up', async () => {
  const cluster = await startCluster();
  const node = cluster.node('n2');
  const source = await listen(node, '/v1/changes');
  const resumed = `/v1/changes?after=${node.group.appliedIndex}`;
  const heal = sicken(node, 'hung-disk');
  await cluster.leader.command('SET', 'a', 1);
  await until(() => node.group.health.own.isStuck);
  await until(() => source.isOver);
  for (const path of ['/v1/changes', resumed])
    expect((await node.http('GET', path)).status).toBe(503);
  await expect(node.command('XREAD', 'STREAMS', 'tgcache:changes:', 0)).rejects.toThrow(
    'TRYAGAIN the disk',
  );
  heal();
  await until(() => !node.group.health.own.isStuck);
  const { events } = await listen(node, resumed);
  await until(() => JSON.stringify(events).includes('"key":"a"'));
});
