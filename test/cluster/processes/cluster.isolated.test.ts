/** Three real processes: stock clients work with them, and signals lose no acknowledged write. */

import { Cluster, Redis } from 'ioredis';
import { createClient, createCluster } from 'redis';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { TestCluster, waitFor } from '../../harness/processes/clusters.js';
import { missing, Writers } from '../../harness/processes/writers.js';

let cluster: TestCluster;
let leader: string;
let follower: string;

beforeAll(async () => {
  // The nodes restart from a snapshot and the log after it.
  cluster = await TestCluster.start({ set: ['snapshot-threshold-bytes=64kb'] });
});
beforeEach(async () => {
  leader = await cluster.ready();
  follower = cluster.ids.find((id) => id !== leader)!;
});
afterAll(() => cluster?.destroy());

describe.each([2, 3] as const)('ioredis, RESP%i', (protocol) => {
  it('runs commands at the leader', async () => {
    const client = new Redis({ port: cluster.port(leader), host: '127.0.0.1', protocol });
    try {
      const key = `io${protocol}`;
      expect(await client.set(key, 'value', 'EX', 10_000)).toBe('OK');
      expect(await client.get(key)).toBe('value');
      expect(await client.ttl(key)).toBeGreaterThan(9000);
      const results = await client.pipeline().incr(`${key}:n`).incr(`${key}:n`).get(key).exec();
      expect(results).toEqual([
        [null, 1],
        [null, 2],
        [null, 'value'],
      ]);
      const transaction = await client.multi().set(`${key}:t`, '1').incr(`${key}:t`).exec();
      expect(transaction).toEqual([
        [null, 'OK'],
        [null, 2],
      ]);
      expect(await client.getBuffer(key)).toEqual(Buffer.from('value'));
      expect(await client.get('none')).toBeNull();
    } finally {
      client.disconnect();
    }
  });

  it('runs commands at a follower, also writes', async () => {
    // Beside a Cluster with the same name it would be taken for one.
    const asItself = { disableClientInfo: true, host: '127.0.0.1', protocol };
    const client = new Redis({ port: cluster.port(follower), ...asItself });
    try {
      expect(await client.set('a', '1')).toBe('OK');
      expect(await cluster.command(leader, 'GET', 'a')).toBe('1');
    } finally {
      client.disconnect();
    }
  });

  it('Cluster finds the leader from any node; scaleReads reads at followers', async () => {
    const startAt = [{ host: '127.0.0.1', port: cluster.port(follower) }];
    const client = new Cluster(startAt, { scaleReads: 'slave', redisOptions: { protocol } });
    try {
      const keys = Array.from({ length: 20 }, (_, at) => `cluster${protocol}:${at}`);
      for (const key of keys) expect(await client.set(key, key)).toBe('OK');
      for (const key of keys) expect(await client.get(key)).toBe(key);
      expect(client.nodes('master').map((node) => node.options.port)).toEqual([
        cluster.port(await cluster.leader()),
      ]);
      expect(client.nodes('slave')).toHaveLength(2);
    } finally {
      client.disconnect();
    }
  });
});

describe.each([2, 3] as const)('node-redis, RESP%i', (RESP) => {
  it('createClient, at the leader', async () => {
    const client = createClient({ url: `redis://127.0.0.1:${cluster.port(leader)}`, RESP });
    await client.connect();
    try {
      const key = `nr${RESP}`;
      expect(await client.set(key, 'value', { EX: 10_000 })).toBe('OK');
      expect(await client.get(key)).toBe('value');
      const replies = await Promise.all([
        client.incr(`${key}:n`),
        client.incr(`${key}:n`),
        client.get(key),
      ]);
      expect(replies).toEqual([1, 2, 'value']);
      expect(await client.multi().set(`${key}:t`, '1').incr(`${key}:t`).exec()).toEqual(['OK', 2]);
      expect(await client.mGet([key, 'none'])).toEqual(['value', null]);
      const found = new Set<string>();
      for await (const keys of client.scanIterator({ MATCH: `${key}*` })) {
        for (const each of keys) found.add(each);
      }
      expect([...found].sort()).toEqual([key, `${key}:n`, `${key}:t`]);
    } finally {
      client.destroy();
    }
  });

  it('createCluster with replicas, from a follower', async () => {
    const rootNodes = [{ url: `redis://127.0.0.1:${cluster.port(follower)}` }];
    const client = createCluster({ rootNodes, useReplicas: true, RESP });
    await client.connect();
    try {
      for (let at = 0; at < 20; at++) {
        const key = `nrc${RESP}:${at}`;
        expect(await client.set(key, key)).toBe('OK');
        expect(await client.get(key)).toBe(key);
      }
    } finally {
      client.destroy();
    }
  });
});

describe('no acknowledged write is lost', () => {
  /** Lets clients write before, during and after a fault, and then looks for their writes. */
  async function writeThrough(fault: () => Promise<void>): Promise<void> {
    await cluster.command(leader, 'FLUSHALL');
    const writers = new Writers(cluster, 8);
    const load = () => {
      const before = writers.acknowledged.size;
      return waitFor('more writes', () => writers.acknowledged.size > before + 100 || null);
    };
    await load();
    await fault();
    await load();
    await writers.stop();
    await cluster.ready();
    expect(await missing(cluster, writers.acknowledged)).toEqual([]);
    expect(await cluster.equalDigest()).toMatch(/\S/);
  }

  it('after kill -9 of the leader', () =>
    writeThrough(async () => {
      await cluster.kill(leader);
      expect(await cluster.leader()).not.toBe(leader);
      cluster.restart(leader);
    }));

  it('after SIGTERM, with which the leader exits with 0', { tags: 'release' }, () =>
    writeThrough(async () => {
      expect(await cluster.terminate(leader)).toBe(0);
      expect(await cluster.leader()).not.toBe(leader);
      cluster.restart(leader);
    }),
  );

  it('after kill -9 of all nodes, which start again from their disks', async () => {
    const long = 'x'.repeat(100_000);
    await writeThrough(async () => {
      await cluster.command(leader, 'SET', 'long', long);
      await waitFor('a snapshot at each node', async () => {
        const infos = await Promise.all(cluster.ids.map((id) => cluster.raft(id)));
        return infos.every((info) => Number(info.get('snapshot_index')) > 0) || null;
      });
      await cluster.killAll();
      for (const id of cluster.ids) cluster.restart(id);
    });
    expect(await cluster.command(await cluster.leader(), 'GET', 'long')).toBe(long);
  });
});
