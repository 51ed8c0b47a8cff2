/** The smallest voter decides how much data a cluster takes. */
import { describe, expect, it } from 'vitest';
import { newestLevel, oldestPeer } from '../../../src/levels.js';
import { MiB } from '../../../src/limits.js';
import { autoMaxmemory } from '../../../src/node/memory/plan.js';
import {
  type Cluster,
  encode,
  pass,
  placeCluster,
  type ScenarioNode,
  startCluster,
  startNode,
  until,
} from '../../harness/scenario/index.js';

const small = { 'memory-limit': '256mb' };
const full = /^OOM .*the data fills .*memory-limit.*delete keys/;
const tooLarge = /OOM .*a command or value of at most \d+ bytes/;
const auto = (limit: number) => autoMaxmemory({ limitBytes: limit * MiB, ioProcesses: 0 });

async function info(node: ScenarioNode, field: string): Promise<string> {
  return new RegExp(`\n${field}:(.*)\r`).exec(String(await node.command('INFO', 'memory')))![1]!;
}

const maxmemoryOf = async (node: ScenarioNode) =>
  Number(((await node.command('CONFIG', 'GET', 'maxmemory')) as string[])[1]);

/** Writes values of a MB with short commands. */
async function fill(node: ScenarioNode, count: number): Promise<void> {
  for (let at = 0; at < count; at++) await node.command('SETRANGE', `k${at}`, 1e6, 'v');
}

async function restart(cluster: Cluster, change: (node: ScenarioNode) => void = () => {}) {
  for (const node of cluster.nodes) node.crash();
  cluster.nodes.forEach(change);
  await Promise.all(cluster.nodes.map((node) => node.start()));
  await cluster.ready();
  await pass(1000);
}

/** Removes settings that the first leader of an old release didn't log yet. */
async function forget(node: ScenarioNode, ...names: string[]): Promise<void> {
  await node.server.sharedSettings.changeSettings(names.map((name) => [name, '']));
}

describe('without maxmemory', () => {
  it('refuses writes at the smallest voter, and loses no key', { tags: 'release' }, async () => {
    const cluster = await startCluster({ set: (id) => (id === 'n3' ? small : {}) });
    await expect(fill(cluster.node('n2'), 30)).rejects.toThrow(full);
    const used = await info(cluster.leader, 'memory_capacity_used');
    await cluster.node('n2').command('SAVE');
    await restart(cluster);
    for (const node of cluster.nodes) {
      expect(await node.command('DBSIZE')).toBe(24);
      expect(await info(node, 'memory_capacity_used')).toBe(used);
      await expect(node.command('SET', 'a', 1)).rejects.toThrow(full);
    }
    expect(await info(cluster.node('n3'), 'memory_warning')).toContain('writes fail with OOM');
    await cluster.leader.command('DEL', 'k0');
    expect(await cluster.leader.command('SET', 'a', 1)).toBe('OK');
    await cluster.equalDigest();
  });

  it('uses the detected limit from the first write on, also after a flush', async () => {
    const cluster = placeCluster({ nodes: 1 });
    const node = cluster.node('n1');
    node.sim.memoryBytes = 256 * MiB;
    await node.start();
    await cluster.ready();
    await node.command('FLUSHALL');
    await expect(fill(node, 30)).rejects.toThrow(full);
    await node.command('CONFIG', 'SET', 'memory-limit', '300mb');
    await pass(500);
    await fill(node, 30);
  });

  it('refuses short writes in flight that together take too much', async () => {
    const node = await startNode(small);
    const client = await node.connect();
    client.send(Array.from({ length: 200 }, (_, at) => encode('SETRANGE', at, 1e6, 'v')).join(''));
    await pass(1000);
    expect(client.received).toContain('-OOM');
    expect(node.machine.keyspace.usedBytes).toBeLessThan(50 * MiB);
  });

  it('refuses a value above memory_value_max, and far above it before it has arrived', async () => {
    const node = await startNode(small);
    const most = Number(await info(node, 'memory_value_max'));
    await expect(node.command('SETRANGE', 'a', most, 'v')).rejects.toThrow(tooLarge);
    expect(await node.command('SETRANGE', 'a', most - 1, 'v')).toBe(most);
    expect(await node.command('SETBIT', 'a', 0, 1)).toBe(0);
    const client = await node.connect();
    client.send(`${encode('SET', 'b', 1)}*3\r\n$3\r\nSET\r\n$1\r\nb\r\n$${2 * most}\r\nv`);
    expect((await client.rest()).split('\r\n')).toEqual([
      '+OK',
      expect.stringMatching(tooLarge),
      '',
    ]);
    const http = await node.connect({ port: node.httpPort });
    http.send(`PUT /v1/keys/b HTTP/1.1\r\nhost: localhost\r\ncontent-length: ${2 * most}\r\n\r\nv`);
    await http.until(() => http.received.includes('\r\n'));
    expect(http.received).toMatch(/^HTTP.1.1 507/);
  });

  it('keeps the connection of a value that is somewhat too large', {
    tags: 'release',
  }, async () => {
    const client = await (await startNode(small)).connect();
    await expect(client.call('SET', 'a', 'v'.repeat(20 * MiB))).rejects.toThrow(tooLarge);
    expect(await client.call('DBSIZE')).toBe(0);
  });

  it('repeats the answer to a write that has left no space for itself', {
    tags: 'release',
  }, async () => {
    const node = await startNode(small);
    const once = ['TGCACHE', 'ONCE', String(await node.command('TGCACHE', 'SESSION'))];
    const value = 'v'.repeat(Number(await info(node, 'memory_value_max')) - 1000);
    expect(await node.command(...once, 1, 'RPUSH', 'a', value)).toBe(1);
    expect(await node.command(...once, 1, 'RPUSH', 'a', value)).toBe(1);
    await expect(node.command(...once, 2, 'RPUSH', 'a', value)).rejects.toThrow(tooLarge);
  });

  it('undoes a command that builds too large a value from others', {
    tags: 'release',
  }, async () => {
    // That limit would refuse the command before it has built the value.
    const node = await startNode({ ...small, 'command-memory-limit': '0' });
    for (let from = 0; from < 100_000; from += 5000) {
      const members = Array.from({ length: 5000 }, (_, at) => String(from + at).padStart(180, '0'));
      await node.command('SADD', 'set', ...members);
    }
    await expect(node.command('ZUNIONSTORE', 'z', 1, 'set')).rejects.toThrow(tooLarge);
    expect(await node.command('KEYS', '*')).toEqual(['set']);
  });
});

describe('with memory-reserve small', () => {
  const tight = { 'memory-limit': '512mb', maxmemory: 'auto' };
  const limitsOf = async (node: ScenarioNode) => {
    const fields = ['maxmemory', 'memory_capacity', 'memory_command_max'];
    return Promise.all(
      fields.map(async (name) => Math.floor(Number(await info(node, name)) / MiB)),
    );
  };

  it('grows only once all voters have it, but lowers the limits with the first', async () => {
    const cluster = await startCluster({ set: tight });
    const seen = [await limitsOf(cluster.leader)];
    for (const node of cluster.nodes) {
      await node.command('CONFIG', 'SET', 'memory-reserve', 'small');
      await pass(1000);
      seen.push(await limitsOf(cluster.leader));
    }
    expect(seen).toEqual([
      [124, 140, 55],
      [124, 140, 16],
      [124, 140, 16],
      [256, 288, 16],
    ]);
    expect(Number(await info(cluster.leader, 'memory_value_max'))).toBe((288 + 42) * (MiB / 6));
    for (const node of cluster.nodes) expect(await info(node, 'memory_warning')).toBe('');
  });

  it('shrinks to what a voter without it can hold, and that voter suggests it', async () => {
    const cluster = await startCluster({ set: { ...tight, 'memory-reserve': 'small' } });
    const node = cluster.node('n3');
    await node.command('CONFIG', 'SET', 'memory-reserve', 'normal');
    await pass(1000);
    expect(await limitsOf(cluster.leader)).toEqual([256, 140, 16]);
    expect(await info(node, 'memory_warning')).toMatch(
      /space for 124 MiB: the cache stays smaller.* memory-reserve small, .* space for 256 MiB$/,
    );
  });
});

it('refuses a higher maxmemory that would evict keys, until the limit is higher', {
  tags: 'release',
}, async () => {
  const node = await startNode({ ...small, maxmemory: '28mb' });
  await fill(node, 26);
  const raise = () => node.command('CONFIG', 'SET', 'maxmemory', '29mb');
  await expect(raise()).rejects.toThrow(/memory-limit of 256 MiB, so the cache would shrink/);
  expect(await maxmemoryOf(node)).toBe(28 * MiB);
  await node.command('CONFIG', 'SET', 'memory-limit', '258mb');
  expect(await raise()).toBe('OK');
  await pass(500);
  expect(await node.command('DBSIZE')).toBe(26);
});

describe('maxmemory auto', () => {
  const set = { maxmemory: 'auto', 'memory-limit': '1gb', 'maxmemory-policy': 'allkeys-tlru' };

  it('rises when all voters have more, until a size is set', async () => {
    const cluster = await startCluster({ set });
    const raise = async (limit: string) => {
      const sizes: number[] = [];
      for (const node of cluster.nodes) {
        await node.command('CONFIG', 'SET', 'memory-limit', limit);
        await pass(500);
        sizes.push(await maxmemoryOf(node));
      }
      return sizes;
    };
    expect(await raise('2gb')).toEqual([1024, 1024, 2048].map(auto));
    await cluster.node('n2').command('CONFIG', 'SET', 'maxmemory', auto(2048));
    expect(await raise('4gb')).toEqual([2048, 2048, 2048].map(auto));
  });

  it('warns of a small voter that has joined, until it is set again', async () => {
    const cluster = await startCluster({ nodes: 1, set });
    const { leader } = cluster;
    const joiner = cluster.place({ ...cluster.joining(), ...small });
    await joiner.start();
    await until(() => leader.machine.keyspace.capacity.memoryBytesMax < 26 * MiB);
    await fill(leader, 30);
    await pass(500);
    expect(await leader.command('DBSIZE')).toBe(23);
    expect(await maxmemoryOf(leader)).toBe(auto(1024));
    const warning = await info(joiner, 'memory_warning');
    expect(warning).toMatch(/does not fit in n2's memory-limit .*the cache stays smaller/);
    expect(JSON.stringify(joiner.log).split(warning)).toHaveLength(2);
    expect(String((await leader.http('GET', '/v1/cluster/nodes')).body)).toContain(warning);
    await joiner.command('CONFIG', 'SET', 'maxmemory', 'auto');
    expect(await maxmemoryOf(leader)).toBe(auto(256));
    expect(await info(joiner, 'memory_warning')).toBe('');
  });

  it('does not rise while the smallest voter is away', async () => {
    const cluster = await startCluster({ set: (id) => ({ ...set, ...(id === 'n3' && small) }) });
    const before = await info(cluster.leader, 'memory_capacity');
    for (const node of cluster.nodes) node.crash();
    await Promise.all(cluster.nodes.slice(0, 2).map((node) => node.start()));
    const leader = await cluster.ready();
    await pass(1000);
    expect(await maxmemoryOf(leader)).toBe(auto(256));
    expect(await info(leader, 'memory_capacity')).toBe(before);
  });
});

it('an upgraded cluster only warns of a detected limit, and obeys one that is set', async () => {
  const cluster = await startCluster({ nodes: 1, level: 7 });
  const node = cluster.leader;
  await forget(node, 'memory-detected', 'memory-hard-limits');
  await fill(node, 30);
  await restart(cluster, ({ sim }) =>
    Object.assign(sim, { level: newestLevel(), memoryBytes: 256 * MiB }),
  );
  await node.command('TGCACHE', 'RAISE-LEVEL');
  await pass(500);
  expect(await node.command('SET', 'a', 1)).toBe('OK');
  expect(JSON.stringify(node.log)).toContain('the node may run out of memory');
  await node.command('CONFIG', 'SET', 'memory-limit', '256mb');
  await pass(500);
  await expect(node.command('SET', 'b', 1)).rejects.toThrow(full);
  expect(await node.command('DBSIZE')).toBe(31);
});

describe('the limits of one command', () => {
  const script = "return #('x'):rep(3e7)";
  const refused = /^OOM the script needs more memory than command-memory-limit/;

  it('follow the smallest heap of a voter, and can be raised', async () => {
    const cluster = await startCluster();
    expect(await cluster.leader.command('EVAL', script, 0)).toBe(3e7);
    cluster.node('n3').sim.heapBytes = 128 * MiB;
    await restart(cluster);
    for (const node of cluster.nodes) {
      expect(Number(await info(node, 'memory_command_max'))).toBe(24 * MiB);
      await expect(node.command('EVAL', script, 0)).rejects.toThrow(refused);
    }
    await cluster.node('n2').command('CONFIG', 'SET', 'command-memory-limit', '40mb');
    expect(await cluster.leader.command('EVAL', script, 0)).toBe(3e7);
    await cluster.equalDigest();
  });

  it('hold in an upgraded cluster that never had them', async () => {
    const cluster = await startCluster({ nodes: 1, level: 8, set: () => small });
    const node = cluster.leader;
    await forget(node, 'command-memory-limit', 'command-work-limit');
    await restart(cluster, ({ sim }) =>
      Object.assign(sim, { level: newestLevel(), heapBytes: 128 * MiB }),
    );
    expect(node.group.level).toBe(oldestPeer.level);
    await pass(2000);
    await expect(node.command('EVAL', script, 0)).rejects.toThrow(refused);
  });
});

it.each([
  [8, 1024, /a parent cgroup allows only 512 MiB/],
  [9, 512, /^$/],
])(
  'a cluster that began at level %i below a parent cgroup plans with %i MiB',
  async (level, limit, warning) => {
    const cluster = placeCluster({ nodes: 1, level, set: () => ({ maxmemory: 'auto' }) });
    const node = cluster.node('n1');
    Object.assign(node.sim, { memoryBytes: 1024 * MiB, parentMemoryBytes: 512 * MiB });
    await node.start();
    await cluster.ready();
    await pass(500);
    if (level < 9) await forget(node, 'memory-hard-limits');
    await pass(500);
    const capacity = await info(node, 'memory_capacity');
    await restart(cluster, ({ sim }) => Object.assign(sim, { level: newestLevel() }));
    await node.command('TGCACHE', 'RAISE-LEVEL');
    await pass(500);
    expect(await maxmemoryOf(node)).toBe(auto(limit));
    expect(await info(node, 'memory_capacity')).toBe(capacity);
    expect(await info(node, 'memory_warning')).toMatch(warning);
    await node.command('CONFIG', 'SET', 'maxmemory', 'auto');
    expect(await maxmemoryOf(node)).toBe(auto(512));
    expect(await info(node, 'memory_warning')).toBe('');
  },
);
