import { createHash } from 'node:crypto';
import type { Redis } from 'ioredis';
import { beforeEach, describe, expect, it } from 'vitest';
import { parseSyntax } from '../../../src/server/commands/command-syntax.js';
import {
  type Cluster,
  pass,
  type ScenarioNode,
  startCluster,
  until,
} from '../../harness/scenario/index.js';
import { cutOff, restartLoading } from '../../harness/scenario/situations.js';

let cluster: Cluster;
let node: ScenarioNode;
let redis: Redis;

async function start(nodes: number): Promise<void> {
  cluster = await startCluster({ nodes });
  node = cluster.leader;
  redis = node.ioredis();
}

/** Kills a node, and waits until n1 has noticed it. */
async function lose(id: string): Promise<void> {
  cluster.node(id).crash();
  await until(() => node.group.nodes().some((each) => each.id === id && !each.connected));
}

const term = () => node.sim.core!.term;
const sha1 = (id: string) => createHash('sha1').update(id).digest('hex');

describe('CLUSTER', () => {
  beforeEach(() => start(3));

  it('answers commands that move slots and masters as a node of Redis Cluster', async () => {
    expect(await redis.call('ASKING')).toBe('OK');
    const refusal = 'ERR REPLICAOF not allowed in cluster mode.';
    await expect(redis.call('REPLICAOF', 'NO', 'ONE')).rejects.toThrow(refusal);
    await expect(redis.call('SLAVEOF', 'host', '6379')).rejects.toThrow(refusal);
  });

  it('shows one shard with the leader as master', async () => {
    expect(await redis.cluster('SLOTS')).toEqual([
      [
        0,
        16_383,
        ['127.0.0.1', 7001, sha1('n1'), []],
        ['127.0.0.1', 7002, sha1('n2'), []],
        ['127.0.0.1', 7003, sha1('n3'), []],
      ],
    ]);
    const nodes = String(await redis.cluster('NODES'));
    expect(nodes.split('\n')[0]).toBe(
      `${sha1('n1')} 127.0.0.1:7001@17001 myself,master - 0 0 ${term()} connected 0-16383`,
    );
    expect(nodes.split('\n')[1]).toBe(
      `${sha1('n2')} 127.0.0.1:7002@17002 slave ${sha1('n1')} 0 0 ${term()} connected`,
    );
    expect(await redis.cluster('KEYSLOT', 'foo{bar}')).toBe(5061);
    expect(await redis.cluster('KEYSLOT', '{}foo')).toBe(9500);
    expect(await redis.cluster('MYID')).toBe(sha1('n1'));
    expect(await redis.cluster('SAVECONFIG')).toBe('OK');
  });

  it('keeps the last master, marked as failed, until another node leads', async () => {
    await cluster.changeLeader();
    await cutOff(cluster, node);
    const nodes = String(await redis.cluster('NODES')).split('\n');
    expect(nodes[0]).toMatch(/ myself,slave /);
    expect(nodes[1]).toMatch(` master,fail - 0 0 ${term()} connected 0-16383`);
    const [shard] = (await redis.cluster('SHARDS')) as [[string, number[], string, string[][]]];
    expect(shard[1]).toEqual([0, 16_383]);
    const roles = shard[3].map((node) => [node[1], node[7], node[9]]);
    expect(roles[0]).toEqual([sha1('n2'), 'master', 'fail']);
    expect(roles[1]).toEqual([sha1('n1'), 'replica', 'online']);
    const slots = (await redis.cluster('SLOTS'))[0]!;
    expect(slots[2]).toEqual(['127.0.0.1', 7002, sha1('n2'), []]);
    expect(await redis.cluster('INFO')).toContain('cluster_state:fail');
    cluster.heal();
    await cluster.changeLeader(node);
    expect(String(await redis.cluster('NODES'))).toMatch(/ myself,master - .* 0-16383\n/);
  });

  it('shows masters without slots where nobody ever led: clients ask another node', async () => {
    // The client must be connected before the crash, or it would print the refusal.
    await redis.ping();
    // A node does not remember a leader from before its start.
    for (const each of cluster.nodes) each.crash();
    await node.start();
    await until(() => !node.parts.state.loading);
    redis = node.ioredis();
    const nodes = String(await redis.cluster('NODES'))
      .trim()
      .split('\n');
    const unreachable = `master,fail? - 0 0 ${term()} disconnected`;
    expect(nodes.map((line) => line.split(' ').slice(2).join(' '))).toEqual([
      `myself,master - 0 0 ${term()} connected`,
      unreachable,
      unreachable,
    ]);
    await expect(redis.cluster('SLOTS')).rejects.toThrow(/^CLUSTERDOWN /);
  });

  it('shows each node it reaches as master of a share, with cluster-masters all', async () => {
    const shares = async () => {
      const nodes = String(await redis.cluster('NODES'))
        .trim()
        .split('\n');
      return nodes.map((node) => /(master\S*) .*connected ?(.*)$/.exec(node)!.slice(1).join(' '));
    };
    const set = ['cluster-masters', 'all'] as const;
    await expect(redis.config('SET', ...set)).rejects.toThrow(/needs follower-writes forward$/);
    expect(await redis.config('GET', 'cluster-masters')).toEqual(['cluster-masters', 'leader']);
    await redis.config('SET', ...set, 'follower-writes', 'forward');
    expect(await shares()).toEqual(['master 0-5460', 'master 5461-10921', 'master 10922-16383']);
    expect(await redis.cluster('SLOTS')).toEqual([
      [0, 5460, ['127.0.0.1', 7001, sha1('n1'), []]],
      [5461, 10_921, ['127.0.0.1', 7002, sha1('n2'), []]],
      [10_922, 16_383, ['127.0.0.1', 7003, sha1('n3'), []]],
    ]);
    await lose('n2');
    expect(await shares()).toEqual(['master 0-8191', 'master,fail? ', 'master 8192-16383']);
    expect(await redis.cluster('SLOTS')).toHaveLength(2);
    // This node itself is disconnected, so the map of the others does not change.
    await lose('n3');
    expect(await redis.cluster('SLOTS')).toHaveLength(3);
  });

  it('lists the keys of a slot', async () => {
    await redis.set('foo', '1');
    await redis.set('bar', '1');
    expect(await redis.cluster('GETKEYSINSLOT', 12_182, 10)).toEqual(['foo']);
  });
});

describe('CONFIG', () => {
  it('gets by pattern and sets what this node owns', async () => {
    await start(1);
    expect(await redis.config('SET', 'maxclients', '77', 'timeout', '5')).toBe('OK');
    expect(await redis.config('GET', 'maxcl*', 'timeout')).toEqual([
      'maxclients',
      '77',
      'timeout',
      '5',
    ]);
    expect(node.server.live.maxclients).toBe(77);
    expect(await redis.config('GET', 'save')).toEqual(['save', '']);
    expect(await redis.config('GET', 'appendonly')).toEqual(['appendonly', 'yes']);
  });

  it('changes nothing when one value is bad', async () => {
    await start(1);
    await expect(redis.config('SET', 'timeout', '9', 'maxclients', 'many')).rejects.toThrow(
      "CONFIG SET failed (possibly related to argument 'maxclients')",
    );
    expect(await redis.config('GET', 'timeout')).toEqual(['timeout', '0']);
  });

  it('sends shared settings through the group', async () => {
    await start(2);
    expect(await redis.config('SET', 'maxmemory', '1000000')).toBe('OK');
    expect(node.machine.clusterSetting('maxmemory')).toBe('1000000');
    expect(await redis.config('GET', 'maxmemory')).toEqual(['maxmemory', '1000000']);
    await cutOff(cluster, node);
    await expect(redis.config('SET', 'maxmemory', '5')).rejects.toThrow(/^CLUSTERDOWN /);
    expect(await redis.config('GET', 'maxmemory')).toEqual(['maxmemory', '1000000']);
  });
});

describe('others', () => {
  it('INFO has all sections', async () => {
    await start(1);
    const info = await redis.info();
    for (const line of [
      'loading:0',
      'role:master',
      'redis_mode:cluster',
      'node_id:n1',
      `term:${term()}`,
    ]) {
      expect(info).toContain(`\r\n${line}\r\n`);
    }
    expect(await redis.info('replication')).toMatch(/^# Replication\r\nrole:master/);
    await restartLoading(node);
    expect(await node.command('INFO', 'persistence')).toContain('loading:1');
  });

  it('PING fails while the node loads its data, so that proxies choose another one', async () => {
    await start(1);
    expect(await redis.ping()).toBe('PONG');
    await restartLoading(node);
    await expect(node.command('PING')).rejects.toThrow(
      'LOADING tgcache is loading the dataset in memory',
    );
  });

  it('TGCACHE APPLIED and DEBUG DIGEST', async () => {
    await start(1);
    await redis.set('a', '1');
    const digest = await redis.call('DEBUG', 'DIGEST');
    expect(digest).toMatch(/^[0-9a-f]{40}$/);
    expect(await redis.call('TGCACHE', 'APPLIED')).toEqual([node.group.appliedIndex, digest]);
    await redis.set('a', '2');
    expect(await redis.call('DEBUG', 'DIGEST')).not.toBe(digest);
  });

  it('SENTINEL finds the master', async () => {
    await start(3);
    expect(await redis.call('SENTINEL', 'get-master-addr-by-name', 'tgcache')).toEqual([
      '127.0.0.1',
      '7001',
    ]);
    expect(await redis.call('SENTINEL', 'get-master-addr-by-name', 'other')).toBeNull();
    expect(await redis.call('SENTINEL', 'replicas', 'tgcache')).toHaveLength(2);
  });

  it('SENTINEL CKQUORUM tells whether a majority can be reached', async () => {
    await start(3);
    const check = () => redis.call('SENTINEL', 'ckquorum', 'tgcache');
    await lose('n2');
    expect(await check()).toBe(
      'OK 2 usable Sentinels. Quorum and failover authorization can be reached',
    );
    await lose('n3');
    await expect(check()).rejects.toThrow(/^NOQUORUM 1 usable Sentinels\. Not enough available/);
  });

  it('ROLE, WAIT, TIME, CLIENT LIST', async () => {
    await start(3);
    await pass(100);
    const index = node.group.appliedIndex;
    expect(await redis.role()).toEqual([
      'master',
      index,
      [
        ['127.0.0.1', '7002', `${index}`],
        ['127.0.0.1', '7003', `${index}`],
      ],
    ]);
    expect(await redis.wait(2, 100)).toBe(2);
    expect(await redis.time()).toHaveLength(2);
    expect(await redis.client('LIST')).toMatch(
      /^id=\d+ addr=127\.0\.0\.1:\d+ .* cmd=client\|list /,
    );
  });

  it('SHUTDOWN closes and tells', async () => {
    await start(1);
    const client = await node.connect();
    client.send('SHUTDOWN NOSAVE\r\n');
    expect(await client.rest()).toBe('');
    await until(() => !node.isRunning);
  });

  it('AUTH guards everything else', async () => {
    await start(1);
    redis.disconnect();
    await node.command('CONFIG', 'SET', 'requirepass', 'pw');
    const client = await node.connect();
    const noAuth = '-NOAUTH Authentication required.\r\n';
    expect(await client.ask('GET a\r\nPING\r\n', noAuth.length * 2)).toBe(noAuth + noAuth);
    client.send('AUTH nope\r\n');
    await client.until(() => client.received.endsWith('\r\n'));
    expect(client.received).toMatch(/^-WRONGPASS /);
    client.received = '';
    expect(await client.ask('AUTH pw\r\nGET a\r\n', 10)).toBe('+OK\r\n$-1\r\n');
    client.close();
  });
});

describe('the syntax line', () => {
  it('becomes the arguments of COMMAND DOCS', () => {
    expect(parseSyntax('key value [NX | XX] [EX seconds | KEEPTTL] [member ...]')).toEqual([
      { name: 'key', type: 'key' },
      { name: 'value', type: 'string' },
      {
        name: 'nx',
        type: 'oneof',
        optional: true,
        arguments: [
          { name: 'nx', type: 'pure-token', token: 'NX' },
          { name: 'xx', type: 'pure-token', token: 'XX' },
        ],
      },
      {
        name: 'seconds',
        type: 'oneof',
        optional: true,
        arguments: [
          { name: 'seconds', type: 'integer', token: 'EX' },
          { name: 'keepttl', type: 'pure-token', token: 'KEEPTTL' },
        ],
      },
      { name: 'member', type: 'string', optional: true, multiple: true },
    ]);
    expect(parseSyntax('key value [key value ...]')).toEqual([
      {
        name: 'data',
        type: 'block',
        multiple: true,
        arguments: [
          { name: 'key', type: 'key' },
          { name: 'value', type: 'string' },
        ],
      },
    ]);
    expect(parseSyntax('key [key ...]')).toEqual([{ name: 'key', type: 'key', multiple: true }]);
    expect(parseSyntax('FIELDS numfields field [field ...]')).toEqual([
      {
        name: 'fields',
        type: 'block',
        token: 'FIELDS',
        arguments: [
          { name: 'numfields', type: 'integer' },
          { name: 'field', type: 'string', multiple: true },
        ],
      },
    ]);
  });
});
