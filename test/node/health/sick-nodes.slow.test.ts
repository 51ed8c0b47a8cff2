/** A node whose disk hangs or is slow, or whose process pauses, beside a healthy majority. */

import { describe, expect, it } from 'vitest';
import {
  leadershipHistorySetting,
  parseLeadershipHistory,
} from '../../../src/group/leadership-history.js';
import { stuckError } from '../../../src/group/refusals.js';
import { DiskWatch } from '../../../src/node/health/disk-watch.js';
import {
  now,
  pass,
  scenario,
  startCluster,
  startNode,
  until,
} from '../../harness/scenario/index.js';
import type { ScenarioNode } from '../../harness/scenario/scenario-node.js';
import { keepPausing } from '../../harness/sim/liveness/ailments.js';
import { sicken, writeFor } from './sicken.js';

async function three(set: Record<string, string> = {}) {
  const cluster = await startCluster({ set });
  const [n1, n2, n3] = cluster.nodes as [ScenarioNode, ScenarioNode, ScenarioNode];
  return { cluster, n1, n2, n3 };
}

const termOf = (node: ScenarioNode) => node.sim.core!.term;
const readiness = async (node: ScenarioNode) => (await node.http('GET', '/readyz')).status;
const reasonAt = ({ machine }: ScenarioNode) =>
  parseLeadershipHistory(machine.clusterSetting(leadershipHistorySetting))[0]!.why;
const failure = (reply: Promise<unknown>) => reply.then(String, String);

describe('a leader', () => {
  it('whose disk hangs hands over within 3 s, and follows when it works again', async () => {
    const { n1, n2 } = await three();
    const heal = sicken(n1, 'hung-disk');
    const fromMs = now();
    const own = failure(n1.command('SET', 'own', 1));
    for (let count = 1; count <= 10; count++) expect(await n2.command('INCR', 'n')).toBe(count);
    expect(now() - fromMs).toBeLessThan(3000);
    expect(await own).toContain('UNCERTAIN');
    await pass(1000);
    expect(reasonAt(n2)).toEqual({ kind: 'handed-over', node: 'n1', ailment: 'hung-disk' });
    expect(await readiness(n1)).toBe(503);
    heal();
    await pass(1000);
    expect([await readiness(n1), await n1.command('GET', 'n')]).toEqual([200, '10']);
  });

  for (const ailment of ['slow-disk', 'pauses'] as const) {
    it(`with ${ailment} hands over without an error, and its zone waits for it`, async () => {
      const { cluster, n1, n2 } = await three({ 'leader-zone': 'a' });
      await n1.stop();
      n1.given = { ...n1.given, zone: 'a' };
      await n1.start();
      await pass(15_000);
      expect(cluster.leader.id).toBe('n1');
      const heal = sicken(n1, ailment);
      await writeFor(n2, 15_000);
      expect(reasonAt(n2)).toEqual({ kind: 'handed-over', node: 'n1', ailment });
      const term = termOf(n2);
      await writeFor(n2, 50_000);
      expect(termOf(n2)).toBe(term);
      heal();
      await writeFor(n2, 40_000);
      expect(cluster.leader.id).toBe('n1');
    });

    it(`stays if all nodes have ${ailment}, and if only one follower is healthy`, {
      tags: 'release',
    }, async () => {
      const { cluster, n1 } = await three();
      const term = termOf(n1);
      const heals = cluster.nodes.map((node) => sicken(node, ailment));
      await writeFor(n1, 30_000);
      heals[2]!();
      await writeFor(n1, 30_000);
      expect(termOf(n1)).toBe(term);
    });
  }

  it('stays through one long write if all disks are slow', { tags: 'release' }, async () => {
    const { cluster, n1 } = await three();
    for (const node of cluster.nodes) sicken(node, 'slow-disk');
    await writeFor(n1, 10_000);
    n1.disk.delayMinMs = 6000;
    expect(await n1.command('SET', 'a', 1)).toBe('OK');
    expect(n1.group.isLeader).toBe(true);
  });

  it('stays if the others lack processor time too, although their pauses are shorter', {
    tags: 'release',
  }, async () => {
    const { cluster, n1 } = await three();
    for (const { sim } of cluster.nodes)
      keepPausing(sim, scenario().scheduler, sim === n1.sim ? 250 : 90, 300);
    await writeFor(n1, 30_000);
    expect(n1.group.isLeader).toBe(true);
  });

  it('whose disk hangs hands over in time although it is busy', async () => {
    const { n1 } = await three();
    sicken(n1, 'hung-disk');
    void failure(n1.command('SET', 'a', 1));
    for (const endMs = now() + 3500; now() < endMs; await pass(62)) n1.sim.works(60);
    expect(n1.group.isLeader).toBe(false);
  });

  it('stays if its own work makes it slow', { tags: 'release' }, async () => {
    const { n1, n2 } = await three();
    for (let round = 0; round < 40; round++) {
      n1.sim.works(600);
      await writeFor(n2, 800);
    }
    expect(n1.group.isLeader).toBe(true);
  });

  it('changes less and less often if each node is slow in that role', {
    tags: 'release',
  }, async () => {
    const { cluster, n1 } = await three();
    const terms: number[] = [];
    for (let second = 0; second <= 600; second++) {
      for (const { disk, group } of cluster.nodes) disk.delayMinMs = group.isLeader ? 100 : 0;
      await n1.command('INCR', 'n');
      await pass(1000);
      if (second % 200 === 0) terms.push(termOf(n1));
    }
    expect(terms[1]! - terms[0]!).toBeGreaterThan(3);
    expect(terms[3]! - terms[2]!).toBeLessThanOrEqual(3);
  });
});

describe('a follower with a slow disk', () => {
  it('leaves the election to a healthy one', async () => {
    const { n1, n2, n3 } = await three();
    sicken(n2, 'slow-disk');
    await writeFor(n1, 12_000);
    await pass(2000);
    n1.crash();
    await until(() => n2.group.isLeader || n3.group.isLeader);
    expect(n3.group.isLeader).toBe(true);
  });

  it('is elected if no other node can be', { tags: 'release' }, async () => {
    const { cluster, n1, n2, n3 } = await three();
    sicken(n2, 'slow-disk');
    await writeFor(n1, 12_000);
    cluster.cut(n1, n3);
    await n1.command('SET', 'last', 'kept');
    n1.crash();
    await until(() => n2.group.isLeader);
    expect(await n2.command('GET', 'last')).toBe('kept');
  });
});

describe('a follower whose disk hangs', () => {
  it('is not ready, sends its clients away, and answers PING', async () => {
    const { n1, n2, n3 } = await three();
    const client = await n2.connect();
    const worker = failure((await n2.connect()).call('BLPOP', 'jobs', 0));
    await pass(100);
    sicken(n2, 'hung-disk');
    await n1.command('RPUSH', 'jobs', 'j1');
    expect(await failure(client.call('SET', 'a', 1))).toContain('UNCERTAIN');
    expect(await Promise.all([n1, n2, n3].map(readiness))).toEqual([200, 503, 200]);
    expect(await client.call('PING')).toBe('PONG');
    expect(await failure(client.call('GET', 'a'))).toContain(stuckError);
    expect(await worker).toContain('closed');
    expect(await n3.command('BLPOP', 'jobs', 5)).toEqual(['jobs', 'j1']);
    expect(await failure(client.call('PING'))).toContain('closed');
    expect(String(await n1.command('CLUSTER', 'SLOTS'))).not.toContain(`,${n2.port},`);
    expect(await failure(n1.command('TGCACHE', 'TRANSFER-LEADER', 'n2'))).toContain(
      "to n2: its disk can't keep up",
    );
  });

  it('lets an operator in, but a revoked password reaches no key', async () => {
    const { n1, n2 } = await three();
    await n1.command('ACL', 'SETUSER', 'ops', 'on', '>old', '~*', '+@all');
    await n1.command('SET', 'secret', 'kept');
    await pass(100);
    sicken(n2, 'hung-disk');
    await n1.command('ACL', 'SETUSER', 'ops', 'resetpass', '>new');
    for (const command of [
      ['GET', 'secret'],
      ['DEL', 'secret'],
      ['KEYS', '*'],
    ] as const) {
      const client = await n2.connect();
      expect(await client.call('AUTH', 'ops', 'old')).toBe('OK');
      expect(await client.call('INFO', 'raft')).toContain('node_id:n2');
      expect(await failure(client.call(...command))).toMatch(/TRYAGAIN|CLUSTERDOWN/);
    }
    expect(await n1.command('GET', 'secret')).toBe('kept');
  });
});

it('logins in a minority get local reads, but see no commands of other clients', async () => {
  const set = { 'read-consistency': 'local', 'max-staleness-ms': '60000' };
  const cluster = await startCluster({ nodes: 4, set: { ...set, 'slowlog-log-slower-than': '0' } });
  const n1 = cluster.leader;
  const node = cluster.node('n2');
  await n1.command('ACL', 'SETUSER', 'ops', 'on', '>pass', '~*', '+@all');
  await node.command('SET', 'secret', 'kept');
  const lost = cluster.nodes.slice(2);
  for (const other of lost) sicken(other, 'hung-disk');
  // This write stalls the log while the follower still knows its leader.
  void failure((await n1.connect()).call('SET', 'a', 1));
  await until(() => node.group.status.isStalled);
  const [early, late] = [await node.connect(), await node.connect()];
  await early.call('AUTH', 'ops', 'pass');
  for (const other of lost) cluster.isolate(other);
  await until(() => node.group.leader() === null);
  await late.call('AUTH', 'ops', 'pass');
  await pass(1000);
  for (const client of [late, early]) {
    expect(await client.call('GET', 'secret')).toBe('kept');
    await expect(client.call('SLOWLOG', 'GET')).rejects.toThrow('CLUSTERDOWN');
    await expect(client.call('MONITOR')).rejects.toThrow('CLUSTERDOWN');
  }
  const headers = { authorization: `Basic ${btoa('ops:pass')}` };
  const get = (path: string) => node.http('GET', `/v1/${path}`, { headers });
  const log = await get('log');
  expect([log.status, String(log.body).includes('secret')]).toEqual([200, false]);
  for (const path of ['slow-commands', 'key-history/secret', 'busiest-keys', 'eviction', 'queues'])
    expect((await get(path)).status, path).toBe(503);
});

it('a stuck node closes its subscribers, and keeps the other idle clients', async () => {
  const { n1, n2 } = await three();
  const [subscriber, idle] = [await n2.connect(), await n2.connect()];
  await subscriber.call('SUBSCRIBE', 'news');
  sicken(n2, 'hung-disk');
  await n1.command('SET', 'a', 1);
  await pass(3800);
  expect(subscriber.closed).toBe(false);
  await pass(700);
  expect(await idle.call('CLIENT', 'LIST', 'TYPE', 'pubsub')).toBe('');
});

it('clients of a follower ride out a stall of 3.8 s', async () => {
  const { n2 } = await three();
  const [subscriber, early, late] = [await n2.connect(), await n2.connect(), await n2.connect()];
  await subscriber.call('SUBSCRIBE', 'news');
  const heal = sicken(n2, 'hung-disk');
  const first = early.call('INCR', 'n');
  await pass(2200);
  expect(n2.group.status.writes).toBe('hung-disk');
  const second = late.call('INCR', 'n');
  await pass(1600);
  heal();
  expect([await first, await second]).toEqual([1, 2]);
  await pass(2000);
  expect(subscriber.closed).toBe(false);
});

it('other writes that make progress delay a hand-over, by at most 8 s', async () => {
  const { n1 } = await three();
  sicken(n1, 'hung-disk');
  void failure(n1.command('SET', 'a', 1));
  const fromMs = now();
  for (; n1.group.isLeader && now() - fromMs < 20_000; await pass(200))
    n1.sim.parts!.health.disk.progressed();
  expect(Math.floor((now() - fromMs) / 1000)).toBe(10);
});

it('a large write gets the time that a slow disk needs for it', () => {
  const disk = new DiskWatch(8000);
  const begun = disk.begin(100e6);
  disk.tick(3000);
  expect(disk.hungMs).toBe(500);
  disk.begin(100);
  disk.end(begun, true, 100e6);
  disk.tick(3000);
  expect(disk.hungMs).toBe(3000);
});

it('a hung disk is no part of a majority, also before its node knows of it', async () => {
  const { n1, n2, n3 } = await three();
  const remove = (id: string) => failure(n1.command('TGCACHE', 'MEMBER', 'REMOVE', id));
  sicken(n2, 'hung-disk');
  expect(await remove('n3')).toMatch(/TRYAGAIN too few .*n2|n2 has a hung disk/);
  await pass(1000);
  for (const id of ['n1', 'n3']) expect(await remove(id)).toMatch(/ERR .*n2 has a hung disk/);
  expect(await n1.command('SENTINEL', 'CKQUORUM', 'tgcache')).toContain('OK 2 usable');
  expect(await remove('n2')).toContain('OK');
  expect(await n3.command('SET', 'a', 1)).toBe('OK');
});

it('all nodes stay ready while all disks hang for 20 s, and operators get in', async () => {
  const { cluster, n1 } = await three();
  await n1.command('ACL', 'SETUSER', 'ops', 'on', '>pass', '+@all');
  await pass(100);
  const heals = cluster.nodes.map((node) => sicken(node, 'hung-disk'));
  const write = (await n1.connect()).call('SET', 'a', 1);
  await pass(100);
  expect(await (await n1.connect()).call('AUTH', 'ops', 'pass')).toBe('OK');
  expect((await n1.http('GET', '/metrics')).status).toBe(200);
  await pass(18_000);
  expect(await Promise.all(cluster.nodes.map(readiness))).toEqual([200, 200, 200]);
  for (const heal of heals) heal();
  expect([await write, n1.group.isLeader]).toEqual(['OK', true]);
});

it('closed connections leave space while a disk hangs, and a long hang is not ready', async () => {
  const node = await startNode({ maxclients: '10' });
  sicken(node, 'hung-disk');
  for (let count = 0; count < 10; count++) {
    const client = await node.connect();
    void failure(client.call('INCR', 'n'));
    await pass(10);
    client.close();
  }
  await pass(2500);
  expect(await (await node.connect()).call('PING')).toBe('PONG');
  await pass(28_000);
  expect(await readiness(node)).toBe(503);
});
