/** The password of the default user, where each node is started with another one. */
import { expect, it } from 'vitest';
import { type ScenarioNode, startCluster } from '../harness/scenario/index.js';

it('a password of ACL SETUSER replaces requirepass on all nodes for good', async () => {
  const cluster = await startCluster({ set: { requirepass: 'old' } });
  const accepted = async (node: ScenarioNode) => {
    const client = await node.connect();
    const answers = [await client.reply('AUTH', 'old'), await client.reply('AUTH', 'new')];
    return answers.map((answer) => answer === 'OK');
  };
  for (const node of cluster.nodes) expect(await accepted(node)).toEqual([true, false]);
  const admin = await cluster.leader.connect();
  await admin.call('AUTH', 'old');
  expect(await admin.call('ACL', 'SETUSER', 'default', 'resetpass', '>new')).toBe('OK');
  for (const node of cluster.nodes) expect(await accepted(node)).toEqual([false, true]);
  const restarted = cluster.node('n2');
  await restarted.stop();
  await restarted.start();
  // While the node loads its data it knows only the old password, but that login does not last.
  const early = await restarted.connect();
  const replies = await early
    .pipeline([
      ['AUTH', 'old'],
      ['SET', 'k', 'v'],
    ])
    .catch(() => null);
  await cluster.ready();
  expect(replies?.[1]).not.toBe('OK');
  await expect(early.call('GET', 'k')).rejects.toThrow(/^NOAUTH|was closed/);
  expect(cluster.leader.machine.keyspace.size).toBe(0);
  expect(await accepted(restarted)).toEqual([false, true]);
});
