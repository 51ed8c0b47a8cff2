/** Notices name a trap with its remedy, end with that remedy, and are no findings. */
import { expect, it } from 'vitest';
import { judgeStatus, summaryOf, withProblems } from '../../../cmd/status-verdict.js';
import type { NodeStatus } from '../../../src/admin/client/status.js';
import type { NoticeReport } from '../../../src/group/node-reports.js';
import { pass, startCluster, startNode } from '../../harness/scenario/index.js';
import type { ScenarioNode } from '../../harness/scenario/scenario-node.js';

async function noticesAt(node: ScenarioNode): Promise<NoticeReport[]> {
  await pass(300);
  const { notices, findings } = JSON.parse(
    String((await node.http('GET', '/v1/cluster/nodes')).body),
  );
  expect(findings).toEqual([]);
  return notices;
}

async function restart(node: ScenarioNode, set: Record<string, string>): Promise<void> {
  await node.stop();
  node.given = { ...node.given, ...set };
  await node.start();
  await pass(2500);
}

/** Sends the command that the only notice names. */
async function followRemedy(node: ScenarioNode, check: string): Promise<void> {
  const notices = await noticesAt(node);
  expect(notices).toMatchObject([{ check }]);
  const [command] = /CONFIG SET [^,.]*/.exec(notices[0]!.remedy)!;
  await node.command(...command.replaceAll("'", '').split(' '));
  expect(await noticesAt(node)).toEqual([]);
}

it('names a shared setting that is ignored, once for all nodes', async () => {
  const { leader, nodes } = await startCluster({
    set: {
      maxmemory: 'auto',
      'memory-limit': '1gb',
      'max-ttl': '1h',
      'notify-keyspace-events': 'KEA',
    },
  });
  expect(await noticesAt(leader)).toEqual([]);
  await pass(1500);
  for (const node of nodes.slice(1)) await restart(node, { 'keep-prefixes': 'lock:' });
  await leader.command('CONFIG', 'SET', 'keep-prefixes', '');
  nodes[1]!.log.length = 0;
  await restart(nodes[1]!, {});
  const cause = "The configured keep-prefixes 'lock:' is ignored: the cluster uses ''.";
  const notices = await noticesAt(leader);
  expect(notices).toMatchObject([{ nodes: ['n2', 'n3'], cause }]);
  expect(nodes[1]!.log.filter(({ text }) => text.includes(cause))).toHaveLength(1);
  expect((await nodes[1]!.info('notices')).get('notice0')).toContain(cause);
  const status = { node: 'n1', role: 'leader', refusal: null, notices } as unknown as NodeStatus;
  expect(withProblems('', [status])).toContain(`Notice for n2, n3: ${cause}`);
  expect(() => judgeStatus([summaryOf([status])], true)).not.toThrow();
  await followRemedy(leader, 'ignored-setting');
});

it('names a shard without shard-name, and a leftover restore-from', async () => {
  const node = await startNode();
  await node.command('TGCACHE', 'SHARD', 'ENABLE', 'a');
  await followRemedy(node, 'unnamed-shard');
  await restart(node, { 'shard-name': 'a', 'restore-from': 'old.backup' });
  expect(await noticesAt(node)).toMatchObject([{ check: 'leftover-restore', nodes: ['n1'] }]);
});
