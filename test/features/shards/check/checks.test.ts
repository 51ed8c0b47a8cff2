/** What `shard check` finds in a running cluster. */
import { expect, it } from 'vitest';
import { CheckTally } from '../../../../src/admin/shards/check-report.js';
import { shardLimits } from '../../../../src/features/shards/limits.js';
import { pass, startCluster, startNode } from '../../../harness/scenario/index.js';
import type { ScenarioNode } from '../../../harness/scenario/scenario-node.js';

async function beginCheck(node: ScenarioNode) {
  const tally = new CheckTally();
  const renew = async (...words: string[]) => {
    tally.add(JSON.parse(String(await node.command('TGCACHE', 'SHARD-CHECK', 'one', ...words))));
    return tally.report();
  };
  await renew();
  return { renew, end: () => renew('END') };
}

async function program(node: ScenarioNode, library: string) {
  const client = await node.connect();
  await client.call('CLIENT', 'SETINFO', 'LIB-NAME', library);
  return async (...lines: (string | string[])[]) => {
    for (const line of lines) {
      await client.call(...(typeof line === 'string' ? line.split(' ') : line));
    }
  };
}

it('lists what shards would refuse at any node, and nothing that they would run', async () => {
  const cluster = await startCluster();
  const [n1, n2, n3] = cluster.nodes as [ScenarioNode, ScenarioNode, ScenarioNode];
  await (await program(n3, 'good'))('CLUSTER SLOTS');
  const [good, bad] = [await program(n1, 'good'), await program(n2, 'bad')];
  await good(
    'ACL SETUSER app on nopass ~* +get',
    'ACL SETUSER mapped on nopass ~* +get +cluster|slots',
    'ACL SETUSER metrics on nopass +info',
    'FT.CREATE loose PREFIX 1 doc: SCHEMA a TAG',
    'FT.CREATE docs PREFIX 1 {docs}: SCHEMA a TAG',
    'MGET before check',
  );
  const check = await beginCheck(n3);
  const copy = "return redis.call('SET', ARGV[1], 'secret')";
  await good('MSET {u}a 1 {u}b 2', 'WATCH x', 'UNWATCH', 'MULTI', 'INCR {u}a', 'PING', 'EXEC');
  await good(['EVAL', copy, '1', '{u}a', '{u}b'], 'SORT {u}l BY {u}w*');
  await bad('MSET a secret b secret', 'MSET c 1 d 2', 'SWAPDB 1 2', 'SORT l BY w*', 'DBSIZE');
  await bad('MULTI', 'SET a secret', 'INCR n', 'EXEC', 'WATCH a', 'MULTI', 'GET b', 'EXEC');
  await bad('MULTI', 'GET b', 'EXEC XX a');
  await bad(['EVAL', copy, '1', 'a', 'b'], ['EVAL_RO', "return redis.call('GET', 'z')", '0']);
  const report = await check.end();

  const rows = report.findings.map(({ kind, what, client, count, example }) =>
    [kind, what.replace(/^\w{40}$/, 'SHA'), client.split('lib=')[1], count, example].join('|'),
  );
  expect(rows.sort()).toEqual([
    'client||bad|9|',
    'command|MSET|bad|2|MSET a b',
    'index|loose||1|',
    'one-shard|DBSIZE|bad|1|',
    expect.stringMatching(/^refused\|SORT\|bad\|1\|BY option of SORT denied/),
    'refused|SWAPDB|bad|1|SWAPDB is not allowed in cluster mode',
    'script|SHA|bad|1|SET b, with KEYS a',
    'script|SHA||1|GET z, with no KEYS',
    'transaction|EXEC, GET|bad|1|EXEC XX a; GET b',
    'transaction|SET, INCR|bad|1|SET a; INCR n',
    'transaction|WATCH, GET|bad|1|WATCH a; GET b',
    'user|app||1|',
  ]);
  expect(report).toMatchObject({ missedNodes: [], isCut: false });
  expect(report.clusterClients).toEqual([expect.stringMatching(/ user=default lib=good$/)]);
  expect(cluster.nodes.filter(({ server }) => server.monitors.any)).toEqual([]);

  const second = await beginCheck(n1);
  await bad('MGET a b');
  await second.renew();
  n2.crash();
  await n2.start();
  await cluster.ready();
  const { missedNodes, findings } = await second.end();
  expect(missedNodes).toEqual(['n2']);
  expect(findings.map(({ example }) => example)).toContain('MGET a b');
});

it('reports settings, says when it has too many findings, and ends without its caller', {
  tags: 'release',
}, async () => {
  const node = await startNode({ 'cluster-enabled': 'no' });
  const check = await beginCheck(node);
  const client = await node.connect();
  const many = Array.from({ length: shardLimits.checkFindingsMax + 1 }, (_, nth) => [
    client.call('CLIENT', 'SETINFO', 'LIB-NAME', nth),
    client.call('DBSIZE'),
  ]);
  await Promise.all(many.flat());
  const { findings, isCut } = await check.renew();
  expect(isCut).toBe(true);
  expect(findings.find(({ kind }) => kind === 'setting')!.example).toContain('cluster-enabled no');
  await pass(shardLimits.checkLeaseMs + 1000);
  expect(node.server.monitors.any).toBe(false);

  await client.call('CONFIG', 'SET', 'cluster-enabled', 'yes');
  await client.call('TGCACHE', 'SHARD', 'ENABLE', 'a');
  await expect(client.call('TGCACHE', 'SHARD-CHECK', 'two')).rejects.toThrow('a shard already');
  await client.call('ACL', 'SETUSER', 'some', 'on', 'nopass', '~a*', '+@all');
  await client.call('AUTH', 'some', 'any');
  await expect(client.call('TGCACHE', 'SHARD-CHECK', 'two')).rejects.toThrow('NOPERM');
});

it('reports linked keys in both clusters', { tags: 'release' }, async () => {
  const [home, copy] = [await startCluster({ nodes: 1 }), await startCluster({ nodes: 1 })];
  const words = ['eu', `127.0.0.1:${home.leader.port}`, 'AS', 'us', 'PREFIX', 'eu:'];
  await copy.leader.command('TGCACHE', 'LINK', 'ADD', ...words);
  await pass(3000);
  for (const { leader } of [home, copy]) {
    const { findings } = await (await beginCheck(leader)).end();
    expect(findings).toContainEqual(expect.objectContaining({ kind: 'link', what: 'eu:*' }));
  }
});
