/** Disks that fill up stop writes, and not the cluster. */
import { describe, expect, it } from 'vitest';
import { KiB, MiB } from '../../../src/limits.js';
import { nodeLimits } from '../../../src/node/limits.js';
import {
  now,
  pass,
  startCluster,
  startNode,
  until,
  waitFor,
} from '../../harness/scenario/index.js';
import type { ScenarioNode } from '../../harness/scenario/scenario-node.js';
import { beginMove, endOfMove, rangeOfKey, startShards } from '../../harness/scenario/shards.js';
import { fillUp, freeUp, leaveFree } from './full-disks.js';

const outOfSpace = 'OOM the cluster is out of disk space; the command was not executed';
const tryAgain = outOfSpace.replace('OOM', 'TRYAGAIN');
const onceError = 'TRYAGAIN the cluster is out of disk space for this command; it was not executed';
const page = 'x'.repeat(200 * KiB);

async function three(set: Record<string, string> = {}) {
  const cluster = await startCluster({ set });
  const [n1, n2, n3] = cluster.nodes as [ScenarioNode, ScenarioNode, ScenarioNode];
  return { cluster, n1, n2, n3 };
}

/** Returns the reply, or the error's text. */
const ask = (node: ScenarioNode, ...words: (string | number)[]) =>
  node.command(...words).then(
    (reply) => (reply instanceof Error ? reply.message : reply),
    (error: Error) => error.message,
  );

/** Writes new keys, several at a time, until one is refused for good. Returns how many exist. */
async function writeUntilRefused(node: ScenarioNode): Promise<number> {
  for (let round = 0; round < 100; round++) {
    const writes = Array.from({ length: 10 }, (_, at) => ask(node, 'SET', `${round}:${at}`, page));
    if ((await Promise.all(writes)).includes(outOfSpace)) return Number(await ask(node, 'DBSIZE'));
  }
  throw new Error('no write was refused');
}

const areRunning = (nodes: readonly ScenarioNode[]) => nodes.every(({ isRunning }) => isRunning);
const untilWritten = (node: ScenarioNode) =>
  waitFor('a write', async () => (await ask(node, 'SET', 'new', page)) === 'OK' || null);

describe('three disks that clients fill up', () => {
  async function filled() {
    const nodes = await three();
    await leaveFree(nodes.cluster.nodes, 80 * MiB);
    const keys = await writeUntilRefused(nodes.n2);
    await pass(1000);
    return { ...nodes, keys };
  }

  it('keep serving reads through restarts, and take writes again after a flush', async () => {
    const { cluster, n1, n2, keys } = await filled();
    expect(keys * page.length).toBeGreaterThan(44 * MiB);
    for (const node of cluster.nodes) {
      expect(await ask(node, 'SET', 'more', page)).toBe(outOfSpace);
      expect(await ask(node, 'STRLEN', '0:0')).toBe(page.length);
      expect(node.server.diagnosis.problems()).toMatchObject([{ check: 'full-disk' }]);
    }
    expect(await ask(n2, 'DEL', '0:1')).toBe(1);
    expect(await ask(n1, 'SAVE')).toMatch(/^ERR/);
    for (const node of cluster.nodes) node.crash();
    for (const node of cluster.nodes) void node.start();
    await cluster.ready();
    expect(await ask(n2, 'DBSIZE')).toBe(keys - 1);
    expect(await ask(n2, 'SET', 'more', page)).toBe(outOfSpace);

    expect(await ask(n2, 'FLUSHALL')).toBe('OK');
    await untilWritten(n2);
    await pass(5000);
    for (const { disk } of cluster.nodes) expect(disk.memory.freeBytes).toBeGreaterThan(79 * MiB);
    expect(areRunning(cluster.nodes)).toBe(true);
  });

  it('are freed by a flush after snapshots have failed for lack of space', async () => {
    const { cluster, n2 } = await filled();
    for (const node of cluster.nodes) expect(await ask(node, 'SAVE')).toMatch(/^ERR/);
    expect(await ask(n2, 'FLUSHALL')).toBe('OK');
    await pass(5000);
    for (const { disk } of cluster.nodes) expect(disk.memory.freeBytes).toBeGreaterThan(79 * MiB);
  });

  it('take writes again once maxmemory is lower, and then never fill up', async () => {
    const { cluster, n3 } = await filled();
    expect(
      await ask(n3, 'CONFIG', 'SET', 'maxmemory-policy', 'allkeys-tlru', 'maxmemory', '10mb'),
    ).toBe('OK');
    await untilWritten(n3);
    await pass(1000);
    for (let at = 0; at < 500; at++) expect(await ask(n3, 'SET', `k${at}`, page)).toBe('OK');
    expect(areRunning(cluster.nodes)).toBe(true);
  });
});

describe('while a majority of the disks is full', () => {
  it('whatever may add data is refused on each node, and everything else works', async () => {
    const { cluster, n1, n2, n3 } = await three();
    await n1.command('MSET', 'a', 1, 'b', 2, 'c', 3);
    await n1.command('RPUSH', 'jobs', 'j1');
    await fillUp([n2, n3]);
    for (const node of cluster.nodes) {
      expect(await ask(node, 'INCR', 'a')).toBe(outOfSpace);
      expect(await ask(node, 'EVAL', "redis.call('SET', 'a', 9)", 0)).toBe(outOfSpace);
      expect(await ask(node, 'SCRIPT', 'LOAD', 'return 1')).toBe(outOfSpace);
      expect(await ask(node, 'EVAL_RO', "return redis.call('GET', 'a')", 0)).toBe('1');
      const client = await node.connect();
      for (const words of [['MULTI'], ['DEL', 'a'], ['EVAL', 'return 1', '0']]) {
        await client.reply(...words);
      }
      expect(String(await client.reply('EXEC'))).toContain('EXECABORT');
    }
    expect(await ask(n2, 'DEL', 'b')).toBe(1);
    expect(await ask(n2, 'BLPOP', 'jobs', 1)).toEqual(['jobs', 'j1']);
    expect(await ask(n3, 'PEXPIRE', 'c', 100)).toBe(1);
    expect(await ask(n3, 'ACL', 'SETUSER', 'bob', 'off')).toBe('OK');
    await pass(1500);
    expect(n1.machine.keyspace.size).toBe(1);
    expect(await ask(n1, 'GET', 'a')).toBe('1');

    await freeUp([n2]);
    for (const node of cluster.nodes) expect(await ask(node, 'INCR', 'a')).toBeTypeOf('number');
  });

  it('scripts with allow-oom or no-writes still run, however they are sent', async () => {
    const { cluster, n1 } = await three();
    const library = `#!lua name=lib
      local function one() return 1 end
      redis.register_function{function_name='frees', callback=one, flags={'allow-oom'}}
      redis.register_function('adds', one)`;
    await n1.command('FUNCTION', 'LOAD', library);
    const plain = String(await n1.command('SCRIPT', 'LOAD', 'return 1'));
    await fillUp(cluster.nodes);
    for (const node of cluster.nodes) {
      for (const flag of ['allow-oom', 'no-writes']) {
        const script = `#!lua flags=${flag}\nreturn 1`;
        expect(await ask(node, 'EVAL', script, 0)).toBe(1);
        const sha = String(await ask(node, 'SCRIPT', 'LOAD', script));
        const client = await node.connect();
        for (const words of [['MULTI'], ['DEL', 'a'], ['EVALSHA', sha, '0']]) {
          await client.reply(...words);
        }
        expect(await client.reply('EXEC')).toEqual([0, 1]);
      }
      expect(await ask(node, 'FCALL', 'frees', 0)).toBe(1);
      expect(await ask(node, 'EVALSHA', '0'.repeat(40), 0)).toMatch(/^NOSCRIPT/);
      expect(await ask(node, 'FCALL', 'adds', 0)).toBe(outOfSpace);
      expect(await ask(node, 'EVALSHA', plain, 0)).toBe(outOfSpace);
      expect(await ask(node, 'EVAL', '#!lua\nreturn 1', 0)).toBe(outOfSpace);
      expect(await ask(node, 'FUNCTION', 'LOAD', 'REPLACE', library)).toBe(outOfSpace);
    }
  });

  it('INFO reports failing writes', async () => {
    const { cluster, n2 } = await three();
    await fillUp(cluster.nodes);
    expect(await ask(n2, 'INFO', 'persistence')).toContain('aof_last_write_status:err');
    await freeUp(cluster.nodes);
    expect(await ask(n2, 'INFO', 'persistence')).toContain('aof_last_write_status:ok');
  });

  it('followers refuse the same blocking commands as the leader', async () => {
    const { cluster } = await withKeysThatDontFitTwice(async (leader) => {
      await leader.command('RPUSH', 'jobs', 'j1');
    });
    for (const node of cluster.nodes) {
      expect(await ask(node, 'BLMOVE', 'jobs', 'active', 'LEFT', 'LEFT', 1)).toBe(outOfSpace);
    }
    await leaveFree(cluster.nodes, 11 * MiB);
    for (const node of cluster.nodes) expect(await ask(node, 'BLPOP', 'jobs', 1)).toBe(outOfSpace);
  });

  it('a new leader refuses writes too, and a node that is down is no help', async () => {
    const { cluster, n1, n2, n3 } = await three();
    await n1.command('SET', 'a', 1);
    await fillUp([n2]);
    expect(await ask(n1, 'INCR', 'a')).toBe(2);
    n1.crash();
    await cluster.ready();
    for (const node of [n2, n3]) expect(await ask(node, 'INCR', 'a')).toBe(outOfSpace);
    expect(await ask(n3, 'GET', 'a')).toBe('2');
    await n1.start();
    await cluster.ready();
    expect(await ask(n3, 'INCR', 'a')).toBe(3);
  });

  it("the leader refuses the batches of a follower that doesn't know", async () => {
    const { n1, n2, n3 } = await three();
    await n1.command('SET', 'a', 1);
    n2.parts.writes.spaceAdmission.write = () => null;
    await fillUp([n1, n3]);
    expect(await ask(n2, 'INCR', 'a')).toBe(tryAgain);
    expect(await ask(n2, 'DEL', 'a')).toBe(1);
  });

  it('a retried TGCACHE ONCE gets its stored reply, and any other gets TRYAGAIN', async () => {
    const { cluster, n1 } = await three();
    const session = String(await n1.command('TGCACHE', 'SESSION'));
    const once = (node: ScenarioNode, number: number) =>
      ask(node, 'TGCACHE', 'ONCE', session, number, 'INCR', 'n');
    expect(await once(n1, 1)).toBe(1);
    await fillUp(cluster.nodes);
    for (const node of cluster.nodes) {
      expect([await once(node, 1), await once(node, 2)]).toEqual([1, onceError]);
    }
    await freeUp(cluster.nodes);
    expect(await once(n1, 2)).toBe(2);
  });

  it('reads log no touches', async () => {
    const { cluster, n1, n2 } = await three({ maxkeys: '100', 'maxmemory-policy': 'allkeys-tlru' });
    for (let at = 0; at < 120; at++) await n1.command('SET', `k${at}`, at);
    const loggedByReads = async () => {
      const { lastLogIndex } = n1.sim.core!;
      for (let at = 0; at < 120; at++) await n2.command('GET', `k${at}`);
      await pass(3000);
      return n1.sim.core!.lastLogIndex - lastLogIndex;
    };
    expect(await loggedByReads()).toBeGreaterThan(0);
    await fillUp(cluster.nodes);
    expect(await loggedByReads()).toBe(0);
  });

  it('keys that expire one after another log an entry per second, and none is read', async () => {
    const { cluster, n1, n2 } = await three();
    for (let at = 0; at < 300; at++) await n1.command('SET', `k${at}`, at, 'PX', 5000 + 20 * at);
    await fillUp(cluster.nodes);
    const { lastLogIndex } = n1.sim.core!;
    await until(() => n1.machine.keyspace.size < 100);
    expect(n1.sim.core!.lastLogIndex - lastLogIndex).toBeLessThan(10);
    await n1.command('PEXPIRE', 'k299', 50);
    await pass(100);
    expect(await ask(n2, 'GET', 'k299')).toBeNull();
  });

  it('deletions stop before the disks are exhausted, and a flush still works', async () => {
    const { cluster, n2 } = await withKeysThatDontFitTwice();
    const key = 'k'.repeat(500 * KiB);
    let deletions = 0;
    for (;;) {
      const reply = await ask(n2, 'DEL', key);
      if (reply === outOfSpace) break;
      expect(reply).toBe(0);
      expect(++deletions).toBeLessThan(100);
      // Let the nodes measure their disks, or they refuse writes that are merely unaccounted for.
      await pass(500);
    }
    expect(deletions * key.length).toBeGreaterThan(12 * MiB);
    expect(await ask(n2, 'STRLEN', 'kept:0')).toBe(page.length);
    expect(await ask(n2, 'FLUSHALL')).toBe('OK');
    await untilWritten(n2);
    expect(areRunning(cluster.nodes)).toBe(true);
  });

  it('reads work while keys expire, even if no space is left for deletions', async () => {
    const { cluster, n1 } = await withKeysThatDontFitTwice(async (leader) => {
      for (let at = 0; at < 500; at++) await leader.command('SET', at, at, 'PX', 6000 + 15 * at);
    });
    await leaveFree(cluster.nodes, 11 * MiB);
    await until(() => n1.machine.keyspace.size < 650);
    const [fromMs, { lastLogIndex }] = [now(), n1.sim.core!];
    for (let round = 0; round < 2; round++) {
      for (const node of cluster.nodes) {
        await pass(100);
        expect(await ask(node, 'STRLEN', 'kept:0')).toBe(page.length);
      }
    }
    expect(now() - fromMs).toBeLessThan(7000);
    expect(n1.sim.core!.lastLogIndex - lastLogIndex).toBeLessThanOrEqual(8);
  });

  async function withKeysThatDontFitTwice(addMore?: (leader: ScenarioNode) => Promise<void>) {
    const nodes = await three();
    for (let at = 0; at < 150; at++) await nodes.n1.command('SET', `kept:${at}`, page);
    await addMore?.(nodes.n1);
    await fillUp(nodes.cluster.nodes);
    return nodes;
  }
});

it.each(['n1', 'n2'])('one full disk, that of %s, does not stop writes', async (id) => {
  const { cluster, n3 } = await three();
  const full = cluster.node(id);
  await leaveFree([full], 2 * MiB);
  for (let at = 0; at < 30; at++) {
    expect(await ask(n3, 'SET', `k${at}`, page)).toMatch(/^(OK|UNCERTAIN)/);
  }
  expect(full.failure?.code).toBe('STORAGE_FAILED');
  expect(await ask(n3, 'SET', 'last', page)).toBe('OK');
});

it("a value that doesn't fit is refused, and smaller ones are stored", async () => {
  const node = await startNode();
  await leaveFree([node], nodeLimits.reservedDiskBytesMin + 9.5 * MiB);
  expect(await ask(node, 'SET', 'k', 'x'.repeat(5 * MiB))).toBe(outOfSpace);
  expect(await ask(node, 'SET', 'k', 'x'.repeat(4 * MiB))).toBe('OK');
});

it('a tiny disk with little data takes writes and snapshots', async () => {
  const node = await startNode();
  await leaveFree([node], 8 * MiB);
  for (let at = 0; at < 100; at++) expect(await ask(node, 'SET', `k${at}`, at)).toBe('OK');
  expect(await ask(node, 'SAVE')).toBe('OK');
});

it('a disk with 500 MB free and little data takes any number of writes', async () => {
  const node = await startNode();
  await leaveFree([node], 500_000_000);
  const value = 'x'.repeat(2 * MiB);
  for (let at = 0; at < 400; at++) expect(await ask(node, 'SET', `k${at % 5}`, value)).toBe('OK');
  expect(node.server.diagnosis.problems()).toEqual([]);
});

it('a full shard refuses its own writes and a migration, while the others go on', async () => {
  const [a, b] = await startShards(2, { isSpread: true });
  const [inA, inB] = ['b', 'a'];
  await a.leader.command('SET', inA, 1);
  await fillUp(b.nodes);
  expect(await ask(b.leader, 'INCR', inB)).toBe(outOfSpace);
  await beginMove(a, b, rangeOfKey(inA));
  await pass(5000);
  expect(await ask(a.leader, 'INCR', inA)).toBe(2);
  await freeUp(b.nodes);
  await endOfMove(a);
  const replies = [await ask(a.leader, 'GET', inA), await ask(b.leader, 'GET', inA)];
  expect(replies).toContain('2');
  expect(areRunning([...a.nodes, ...b.nodes])).toBe(true);
});

it('a disk too small for maxmemory gets a notice and a warning, but no finding', async () => {
  const node = await startNode({ maxmemory: '100mb' });
  const warnings = () => node.log.filter(({ fields }) => fields.check === 'small-disk');
  await node.stop();
  node.disk.memory.capacityBytes = 327 * MiB;
  await node.start();
  await until(() => warnings().length > 0);
  await pass(30_000);
  expect(warnings()).toHaveLength(1);
  expect(node.server.diagnosis.notices()).toMatchObject([{ check: 'small-disk' }]);
  expect(node.server.diagnosis.problems()).toEqual([]);
  await node.command('CONFIG', 'SET', 'maxmemory', '99mb');
  expect(node.server.diagnosis.notices()).not.toContainEqual(
    expect.objectContaining({ check: 'small-disk' }),
  );
});
