/** Every node answers every read, as new as at the leader: stock clients, real processes. */
import { Cluster, Redis } from 'ioredis';
import { afterEach, describe, expect, it } from 'vitest';
import { full } from '../full.js';
import { TestCluster, waitFor } from '../system/harness.js';
import { PlainClient } from '../system/plain-client.js';

let cluster: TestCluster;
const clients: Cluster[] = [];
afterEach(async () => {
  for (const client of clients.splice(0)) client.disconnect();
  await cluster.destroy();
});

function connect(options = {}): Cluster {
  const client = new Cluster(
    cluster.addresses.map(({ host, port }) => ({ host, port })),
    options,
  );
  client.on('error', () => {});
  clients.push(client);
  return client;
}

/** Commands that read, as the nodes count them. */
async function readsAt(ids: readonly string[]): Promise<number> {
  const counts = await Promise.all(
    ids.map(async (id) => {
      const line = (await cluster.info(id, 'commandstats')).get('cmdstat_get') ?? 'calls=0,';
      return Number(/calls=(\d+)/.exec(line)![1]);
    }),
  );
  return counts.reduce((sum, count) => sum + count, 0);
}

/** Writes with one client and reads with the other, until followers served so many reads. */
async function oldReads(writer: Cluster, reader: Cluster, atFollowers: number): Promise<string[]> {
  const old: string[] = [];
  const followers = (await cluster.followers()).filter((id) => cluster.isRunning(id));
  const before = await readsAt(followers);
  let version = Number(await writer.incr('version'));
  await waitFor(
    'reads at followers',
    async () => {
      for (let round = 0; round < 50; round++) {
        version = Number(await writer.incr('version'));
        const seen = Number(await reader.get('version'));
        if (seen < version) old.push(`${seen} after ${version}`);
      }
      return (await readsAt(followers)) - before >= atFollowers || null;
    },
    40_000,
  );
  return old;
}

describe('reads at followers', () => {
  it.runIf(full)('are never stale, also during a failover', async () => {
    cluster = await TestCluster.start();
    const [reader, writer] = [connect({ scaleReads: 'all' }), connect()];
    await writer.set('version', 0);
    await reader.get('version');
    const killed = await cluster.leader();
    await cluster.kill(killed);
    await cluster.leader();
    expect(await oldReads(writer, reader, 40)).toEqual([]);
    cluster.restart(killed);
    await cluster.ready();
    expect(await oldReads(writer, reader, 40)).toEqual([]);
  });

  // Reads wait 1.5 s for the next leader. On a machine that gives the nodes no processor time, an
  // election may take longer.
  it('wait for the next leader and do not fail during a failover', { retry: 2 }, async () => {
    cluster = await TestCluster.start();
    const [follower] = (await cluster.followers()) as [string];
    const leader = await cluster.leader();
    await cluster.command(leader, 'SET', 'k', 'v');
    const client = new PlainClient([cluster.port(follower)], cluster.port(follower));
    let isOver = false;
    try {
      let answers = 0;
      const wrong: string[] = [];
      const untilTerm = Number((await cluster.raft(follower)).get('term')) + 1;
      const reading = (async () => {
        while (!isOver) {
          const answer = await client.command('GET', 'k').catch(String);
          if (answer !== 'v') wrong.push(String(answer));
          answers++;
        }
      })();
      await waitFor('reads', () => answers > 50 || null);
      await cluster.kill(leader);
      await waitFor('another leader', async () => {
        const raft = await cluster.raft(follower);
        return (Number(raft.get('term')) >= untilTerm && raft.get('leader_id') !== '') || null;
      });
      const before = answers;
      await waitFor('reads through it', () => answers > before + 50 || null);
      isOver = true;
      await reading;
      expect(wrong).toEqual([]);
    } finally {
      isOver = true;
      client.close();
    }
  });

  it.runIf(full)(
    'replica-reads local: READONLY reads without a leader, for max-staleness-ms',
    async () => {
      const set = ['replica-reads=local', 'max-staleness-ms=6000'];
      cluster = await TestCluster.start({ set });
      const [alone] = (await cluster.followers()) as [string];
      await cluster.command(await cluster.leader(), 'SET', 'k', 'v');
      await cluster.equalDigest();
      const client = new PlainClient([cluster.port(alone)], cluster.port(alone));
      try {
        expect(await client.command('READONLY')).toBe('OK');
        // Elections on a busy machine leave it behind for a while.
        await waitFor('a fresh follower', async () =>
          (await client.command('GET', 'k')) === 'v' ? true : null,
        );
        await Promise.all(cluster.ids.filter((id) => id !== alone).map((id) => cluster.kill(id)));
        expect(await client.command('GET', 'k')).toBe('v');
        await expect(cluster.command(alone, 'GET', 'k')).rejects.toThrow(/^(CLUSTERDOWN|TRYAGAIN)/);
        await waitFor('the end of its freshness', async () => {
          const reply = await client.command('GET', 'k').catch(() => null);
          return reply instanceof Error && reply.message.startsWith('TRYAGAIN') ? true : null;
        });
      } finally {
        client.close();
      }
    },
  );

  it('send keymiss events if notify-keyspace-events contains them', async () => {
    cluster = await TestCluster.start({ set: ['notify-keyspace-events=Km'] });
    const [follower] = (await cluster.followers()) as [string];
    const client = new Redis(cluster.port(follower), '127.0.0.1');
    const listener = new Redis(cluster.port(follower), '127.0.0.1');
    try {
      const heard: string[] = [];
      listener.on('message', (channel, message) => heard.push(`${channel} ${message}`));
      await listener.subscribe('__keyspace@0__:none');
      expect(await client.get('none')).toBeNull();
      expect(await client.multi().get('none').scan(0).exec()).toEqual([
        [null, null],
        [null, ['0', []]],
      ]);
      await waitFor('both misses', () => heard.length === 2 || null);
      expect(new Set(heard)).toEqual(new Set(['__keyspace@0__:none keymiss']));
    } finally {
      client.disconnect();
      listener.disconnect();
    }
  });
});
