/** Programs that take the cluster for one server: `cluster-enabled no`, and keyspace events. */
import { describe, expect, it } from 'vitest';
import { KnownNodes } from '../../src/client/driver/known-nodes.js';
import { type Cluster, pass, type ScenarioNode, startCluster } from '../harness/scenario/index.js';

const disabled = 'ERR This instance has cluster support disabled';

describe('cluster-enabled no', () => {
  async function standalone(): Promise<Cluster> {
    const cluster = await startCluster({ set: { 'follower-writes': 'redirect' } });
    await cluster.followers[0]!.command('CONFIG', 'SET', 'cluster-enabled', 'no');
    await pass(200);
    return cluster;
  }

  async function expectPlainMaster(node: ScenarioNode): Promise<void> {
    const client = await node.connect();
    const info = String(await client.call('INFO')).split('\r\n');
    const fields = ['redis_mode:standalone', 'cluster_enabled:0', 'role:master'];
    expect(info).toEqual(expect.arrayContaining([...fields, 'connected_slaves:0']));
    expect(info.filter((line) => /^(slave\d|master_host)/.test(line))).toEqual([]);
    expect(String(await client.call('HELLO', 2))).toContain('mode,standalone,role,master');
    expect(await client.call('ROLE')).toEqual(['master', expect.any(Number), []]);
    for (const words of [['INFO'], ['SLOTS'], ['SHARDS'], ['NODES'], ['KEYSLOT', 'k']]) {
      await expect(client.call('CLUSTER', ...words)).rejects.toThrow(disabled);
    }
    expect(await client.call('CONFIG', 'GET', 'cluster-enabled')).toEqual([
      'cluster-enabled',
      'no',
    ]);
  }

  it('shows each node as a plain master, also after a restart, until it is undone', async () => {
    const cluster = await standalone();
    const old = cluster.leader;
    old.crash();
    await old.start();
    await cluster.ready();
    for (const node of cluster.nodes) await expectPlainMaster(node);

    await cluster.leader.command('CONFIG', 'SET', 'cluster-enabled', 'yes');
    await pass(200);
    for (const node of cluster.nodes) {
      expect(await node.command('CLUSTER', 'INFO')).toContain('cluster_state:ok');
    }
    await expect(cluster.followers[0]!.command('SET', 'k', 'v')).rejects.toThrow('MOVED');
  });

  it('comes from the flags of a new cluster', async () => {
    const cluster = await startCluster({ nodes: 1, set: { 'cluster-enabled': 'no' } });
    await expectPlainMaster(cluster.leader);
  });

  it('never answers MOVED, also after READONLY and in transactions', async () => {
    const client = await (await standalone()).followers[0]!.connect();
    for (const words of [['READONLY'], ['SELECT', 2], ['WATCH', 'k'], ['MULTI']] as const) {
      expect(await client.call(...words)).toBe('OK');
    }
    await client.call('RPUSH', 'k', 'v');
    expect(await client.call('EXEC')).toEqual([1]);
    expect(await client.call('BLPOP', 'k', 0)).toEqual(['k', 'v']);
  });

  it('lets Sentinel clients, the library, the tools and the console find the nodes', async () => {
    const cluster = await standalone();
    const node = cluster.followers[0]!;
    const master = await node.command('SENTINEL', 'GET-MASTER-ADDR-BY-NAME', 'tgcache');
    expect(master).toEqual(['127.0.0.1', String(cluster.leader.port)]);
    expect(await node.command('SENTINEL', 'REPLICAS', 'tgcache')).toHaveLength(2);

    for (const first of [['READONLY'], ['TGCACHE', 'FORWARD']] as const) {
      const client = await node.connect();
      await client.call(...first);
      expect(await client.call('CLUSTER', 'INFO')).toContain('cluster_known_nodes:3');
    }
    const known = new KnownNodes({ addresses: () => [] });
    await known.learn({ send: ([name, word]) => node.command(String(name), String(word)) });
    const ports = cluster.nodes.map(({ port }) => port);
    expect(known.addresses.map(({ port }) => port)).toEqual(expect.arrayContaining(ports));
    const answer = await node.http('GET', '/v1/cluster/nodes');
    expect(JSON.parse(String(answer.body)).nodes).toHaveLength(3);
  });

  it('gives TGCACHE SLOTS to exactly those users that may run CLUSTER SLOTS', async () => {
    const node = (await startCluster({ nodes: 1 })).leader;
    const dryRun = async (...rules: string[]) => {
      await node.command('ACL', 'SETUSER', 'u', 'reset', ...rules);
      return node.command('ACL', 'DRYRUN', 'u', 'TGCACHE', 'SLOTS');
    };
    expect(await dryRun('+cluster|slots')).toBe('OK');
    expect(await dryRun('+cluster')).toBe('OK');
    expect(await dryRun('+@all', '-cluster')).toMatch(/no permissions/);
  });
});

describe('notify-keyspace-events', () => {
  const name = 'notify-keyspace-events';
  const valuesIn = ({ nodes }: Cluster) =>
    Promise.all(
      nodes.map(async (node) => ((await node.command('CONFIG', 'GET', name)) as string[])[1]),
    );
  const onlyFirst = { set: (id: string) => (id === 'n1' ? { [name]: 'Ex' } : {}) };

  it('reaches subscribers of all nodes after one CONFIG SET, and outlives restarts', async () => {
    const cluster = await startCluster();
    await cluster.followers[0]!.command('CONFIG', 'SET', name, 'KEA');
    for (const node of cluster.nodes) node.crash();
    for (const node of cluster.nodes) await node.start();
    await cluster.ready();

    const seen: string[] = [];
    for (const node of cluster.nodes) {
      const subscriber = node.ioredis();
      subscriber.on('pmessage', (_pattern, _channel, event) => seen.push(`${node.id} ${event}`));
      await subscriber.psubscribe('__keyspace*:route');
    }
    await cluster.leader.command('SET', 'route', 'x');
    await pass(200);
    expect(seen.sort()).toEqual(['n1 set', 'n2 set', 'n3 set']);
  });

  it('comes from the flags of each node until then; an empty value overrides them', async () => {
    const cluster = await startCluster(onlyFirst);
    expect(await valuesIn(cluster)).toEqual(['xE', '', '']);
    await cluster.node('n2').command('CONFIG', 'SET', name, '');
    cluster.node('n1').crash();
    await cluster.node('n1').start();
    await cluster.ready();
    expect(await valuesIn(cluster)).toEqual(['', '', '']);
  });

  it('ends with one value when clients of several nodes set it at once', async () => {
    const cluster = await startCluster();
    const values = ['gK', 'lE', 'hK'];
    await Promise.all(
      cluster.nodes.map((node, at) => node.command('CONFIG', 'SET', name, values[at]!)),
    );
    await pass(200);
    const found = new Set(await valuesIn(cluster));
    expect(found.size).toBe(1);
    expect(values).toContain([...found][0]);
  });

  it('changes one node inside MULTI, and none without a leader', async () => {
    const cluster = await startCluster();
    const client = await cluster.node('n2').connect();
    await client.call('MULTI');
    await client.call('CONFIG', 'SET', name, 'gK');
    expect(await client.call('EXEC')).toEqual(['OK']);
    await pass(200);
    expect(await valuesIn(cluster)).toEqual(['', 'gK', '']);

    for (const id of ['n1', 'n3']) cluster.node(id).crash();
    await pass(5000);
    await expect(client.call('CONFIG', 'SET', name, 'lE')).rejects.toThrow('CLUSTERDOWN');
    expect(await client.call('CONFIG', 'GET', name)).toEqual([name, 'gK']);
  });
});
