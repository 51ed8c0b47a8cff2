/** The deadline of a relayed prefix at whole nodes. The tests play the relay's part. */
import { expect, it } from 'vitest';
import { agreedLimits } from '../../src/agreed-limits.js';
import { pass, type ScenarioNode, startCluster, startNode } from '../harness/scenario/index.js';
import { moveSlots, rangeOfKey, restart, startShards } from '../harness/scenario/shards.js';
import { ask, logIn } from '../harness/scenario/users.js';
import { backupOf } from '../harness/sim/backups.js';
import { fill, prove, recordOf, renew, report } from './relay-commands.js';

async function startProven(set = {}): Promise<ScenarioNode> {
  const node = await startNode(set);
  await node.command('SET', 'p:k', 'row');
  await prove(node);
  return node;
}

it('value reads miss past the deadline, and find the same values after a renewal', async () => {
  const node = await startProven();
  const client = await node.connect();
  const status = async (method: string, headers = {}) =>
    (await node.http(method, '/v1/keys/p:k', { headers })).status;
  const read = async () => {
    const exec = async (...last: string[]) => {
      for (const words of [['MULTI'], ['GET', 'p:k'], last]) await client.call(...words);
      return ((await client.call('EXEC')) as unknown[])[0];
    };
    const script = "return redis.call('GET', KEYS[1])";
    return {
      values: [
        await client.call('GET', 'p:k'),
        ...((await client.call('MGET', 'p:k')) as unknown[]),
        ((await client.call('TGCACHE', 'GET', 'p:k')) as unknown[])[1],
        await exec('EXISTS', 'other'),
        await exec('SET', 'other', 'logged'),
        await client.call('EVAL', script, 1, 'p:k'),
        await client.call('EVAL_RO', script, 1, 'p:k'),
      ],
      http: [
        await status('GET'),
        await status('HEAD'),
        await status('GET', { 'if-none-match': '*' }),
      ],
    };
  };
  const hits = { values: Array(7).fill('row'), http: [200, 200, 304] };
  expect(await read()).toEqual(hits);
  await pass(1000);
  expect(await read()).toEqual({ values: Array(7).fill(null), http: [404, 404, 404] });
  await prove(node);
  expect(await read()).toEqual(hits);
});

it('other commands, prefixes and databases, and library keys are not affected', async () => {
  const node = await startProven();
  await node.command('MSET', 'p', 'a', 'q:k', 'b', 'p:\0tag:t', 'c');
  await node.command('COPY', 'p:k', 'p:k', 'DB', 1);
  await pass(1100);
  expect(await node.command('MGET', 'p', 'q:k', 'p:\0tag:t', 'p:k')).toEqual(['a', 'b', 'c', null]);
  expect(await node.command('INFO', 'stats')).toContain('keyspace_misses:1\r');
  expect(await node.command('KEYS', 'p:k')).toEqual(['p:k']);
  expect(await node.command('GETDEL', 'p:k')).toBe('row');
  const client = await node.connect();
  await client.call('SELECT', 1);
  expect(await client.call('GET', 'p:k')).toBe('row');
});

it('a guarded fill replaces a hidden value, unless the key is invalidated first', async () => {
  const node = await startProven();
  await pass(1100);
  const miss = async () => ((await node.command('TGCACHE', 'GET', 'p:k')) as string[])[0]!;
  expect(await node.command('SET', 'p:k', 'new', 'IFUNCHANGED', await miss())).toBe('OK');
  expect(await node.command('GET', 'p:k')).toBeNull();
  const position = await miss();
  await prove(node);
  expect(await node.command('GET', 'p:k')).toBe('new');
  await node.command('DEL', 'p:k');
  expect(await node.command('SET', 'p:k', 'old', 'IFUNCHANGED', position)).toBeNull();
});

it.each(['linearizable', 'lease', 'lease-all'])(
  'with %s reads, an idle cluster hides the prefix in time on every node',
  async (consistency) => {
    const cluster = await startCluster({ set: { 'read-consistency': consistency } });
    await cluster.leader.command('SET', 'p:k', 'row');
    await prove(cluster.leader);
    const readAll = () => Promise.all(cluster.nodes.map((node) => node.command('GET', 'p:k')));
    await pass(900);
    expect(await readAll()).toEqual(['row', 'row', 'row']);
    await pass(130);
    expect(await readAll()).toEqual([null, null, null]);
    await cluster.equalDigest();
  },
);

it("a follower's lease doesn't outlast the deadline when it is cut off", async () => {
  const cluster = await startCluster({ set: { 'read-consistency': 'lease-all' } });
  const follower = cluster.node('n2');
  await cluster.leader.command('SET', 'p:k', 'row');
  await prove(cluster.leader, 100);
  await pass(50);
  for (const _ of [1, 2, 3]) expect(await follower.command('GET', 'p:k')).toBe('row');
  await pass(30);
  expect(follower.server.report.leases().isHeld).toBe(true);
  cluster.isolate(follower);
  await pass(25);
  expect(follower.server.report.leases().isHeld).toBe(true);
  const read = follower.command('GET', 'p:k');
  await pass(50);
  cluster.heal();
  expect(await read).toBeNull();
});

it('a deadline that passes during a failover applies to the first read after it', async () => {
  const cluster = await startCluster();
  await cluster.leader.command('SET', 'p:k', 'row');
  await prove(cluster.leader, 100);
  cluster.leader.crash();
  await pass(130);
  await cluster.ready();
  expect(await cluster.leader.command('GET', 'p:k')).toBeNull();
});

it('a renewal counts from the start of its pass, and needs its proof in the record', async () => {
  const node = await startProven();
  await pass(2000);
  const stamp = await report(node);
  await pass(300);
  expect(await renew(node, stamp, { ageMs: 500 })).toBe(1);
  expect(await node.command('GET', 'p:k')).toBe('row');
  await pass(230);
  expect(await node.command('GET', 'p:k')).toBeNull();
  expect(await renew(node, String(Number(stamp) + 60_000))).toBe(0);
  expect(await renew(node, `${await report(node)}@another@1`)).toBe(0);
  await node.command('SET', recordOf('p:'), '{"proofs":"other "}');
  expect(await renew(node, await report(node))).toBe(0);
  expect(await node.command('GET', 'p:k')).toBeNull();
});

it('a relay with a shorter lag shortens the deadline, but an older proof does not', async () => {
  const node = await startProven();
  await prove(node, 3_600_000);
  await pass(1000);
  await prove(node);
  expect(await renew(node, await report(node), { ageMs: 500 })).toBe(1);
  await pass(900);
  expect(await node.command('GET', 'p:k')).toBe('row');
  await pass(130);
  expect(await node.command('GET', 'p:k')).toBeNull();
});

it('the deadline survives FLUSHALL and a snapshot, and passes at a restore', async () => {
  const cluster = await startCluster({ nodes: 1 });
  const node = cluster.leader;
  await prove(node);
  await node.command('FLUSHALL');
  await fill(node);
  await pass(1100);
  expect(await node.command('GET', 'p:k')).toBeNull();
  await prove(node, 60_000);
  const stamp = await report(node);
  await pass(10);
  const backup = backupOf(node.sim);
  expect(backup.keyspace.relayed.all).toEqual(node.machine.keyspace.relayed.all);
  await restart(cluster, backup);
  expect(await node.command('GET', 'p:k')).toBeNull();
  await report(node);
  expect(await renew(node, stamp, { lagMs: 60_000 })).toBe(0);
  await prove(node);
  expect(await node.command('GET', 'p:k')).toBe('row');
});

it('SWAPDB hides the keys that it brings under the prefix', async () => {
  const node = await startProven();
  await node.command('SWAPDB', 2, 3);
  expect(await node.command('GET', 'p:k')).toBe('row');
  await node.command('MOVE', 'p:k', 1);
  await node.command('SWAPDB', 0, 1);
  expect(await node.command('MGET', 'p:k')).toEqual([null]);
  expect(await node.command('EXISTS', 'p:k')).toBe(1);
});

it('migrating slots bring their deadline, and the earlier one wins', async () => {
  const [a, b] = await startShards(2, { nodes: 1 });
  const prefix = '{p}:';
  await a.leader.command('SET', '{p}:k', 'row');
  await prove(a.leader, 10_000, prefix);
  await moveSlots(a, b, rangeOfKey('unrelated'));
  expect(b.leader.machine.keyspace.relayed.all).toEqual([]);
  await moveSlots(a, b, rangeOfKey(prefix));
  expect(await b.leader.command('GET', '{p}:k')).toBe('row');
  await pass(10_000);
  expect(await b.leader.command('GET', '{p}:k')).toBeNull();
  expect([a, b].map(({ leader }) => leader.server.diagnosis.problems().length)).toEqual([0, 1]);

  await prove(b.leader, 60_000, prefix);
  await moveSlots(b, a, rangeOfKey(prefix));
  expect(await a.leader.command('GET', '{p}:k')).toBeNull();
  expect(await renew(a.leader, await report(a.leader, prefix), { ageMs: 5000, prefix })).toBe(0);
  await prove(a.leader, 1000, prefix);
  expect(await a.leader.command('GET', '{p}:k')).toBe('row');
});

it('keys are reloadable in the relayed database, until the prefix is retired', async () => {
  const node = await startNode({ maxkeys: '100', 'maxmemory-policy': 'reloadable-tlru' });
  await node.command('SET', 'p:k', 'row');
  await node.command('COPY', 'p:k', 'p:k', 'DB', 1);
  const countStaying = () => pass(100).then(() => node.machine.keyspace.unevictable.keys);
  expect(await countStaying()).toBe(2);
  await report(node);
  expect(await countStaying()).toBe(1);
  await node.command('SWAPDB', 0, 2);
  expect(await countStaying()).toBe(2);
  await node.command('SWAPDB', 0, 2);
  expect(await countStaying()).toBe(1);
  await node.command('TGCACHE', 'RELAY-RETIRE', 'p:', 'END');
  expect(await countStaying()).toBe(2);
});

it('a finding and a metric report a passed deadline, with the cause', async () => {
  const node = await startProven();
  const causes = () => node.server.diagnosis.problems().map(({ cause }) => cause);
  const metric = async () =>
    /^tgcache_relay_overdue.*/m.exec((await node.http('GET', '/metrics')).body.toString())?.[0];
  expect([causes(), await metric()]).toEqual([[], 'tgcache_relay_overdue{db="0",prefix="p:"} 0']);
  await pass(3000);
  expect(await metric()).toMatch(/ 1$/);
  const reads = "Reads under 'p:' in database 0 have missed for 2 s";
  expect(causes()).toEqual([`${reads}: no relay is running, or it cannot reach the cluster.`]);
  await report(node, 'p:', 'PostgreSQL is\ndown');
  expect(causes()).toEqual([`${reads}: PostgreSQL is down.`]);
});

it('the commands need permission to write the whole prefix', async () => {
  const node = await startNode();
  const send = async (pattern: string) => {
    const client = await logIn(node, `user${pattern.length}`, pattern, '+@read', '+@write');
    const lines = ['RELAY-RETIRE p: END', `RELAY-REPORT ${recordOf('p:')} p: cause`];
    return ask(client, ...lines.map((words) => `TGCACHE ${words}`));
  };
  for (const reply of await send('~p:?source:')) expect(reply).toContain('NOPERM');
  expect(await send('~p:*')).toEqual([':0', expect.stringMatching(/^\d+$/)]);
});

it('refuses empty, protected, nested or too many prefixes, and bad arguments', async () => {
  const node = await startNode({ 'keep-prefixes': 'jobs:' });
  const outcome = (call: Promise<unknown>) => call.then(String, String);
  await report(node);
  for (const [prefix, text] of [
    ['', '1 to 256 bytes'],
    ['x'.repeat(257), '1 to 256 bytes'],
    ['job', "'jobs:' in keep-prefixes"],
    ['jobs:mail:', "'jobs:' in keep-prefixes"],
    ['p', 'another relayed prefix'],
    ['p:a:', 'another relayed prefix'],
  ])
    expect(await outcome(report(node, prefix))).toContain(text);
  for (const [line, text] of [
    ['RELAY-REPORT p:k p: cause', 'not a relay record'],
    [`RELAY-RENEW ${recordOf('p:')} p: proof soon 0 1`, 'syntax'],
    [`RELAY-RENEW ${recordOf('p:')} p: proof 1 -1 1`, 'not an integer'],
    ['RELAY-RETIRE p: NOW', 'syntax'],
    ['RELAY-RETIRE p: END', 'still running'],
  ])
    expect(await outcome(node.command('TGCACHE', ...line!.split(' ')))).toContain(text);
  for (let nth = 1; nth < agreedLimits.relayedPrefixesMax; nth++) await report(node, `${nth}:`);
  expect(await outcome(report(node, 'more:'))).toContain('at most 100');
  expect(await report(node)).toMatch(/^\d+$/);
});
