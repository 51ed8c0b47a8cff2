/** Changes to keys read by unmodified clients, at any node and over the end of one. */
import { Cluster, Redis } from 'ioredis';
import { createClient, createCluster } from 'redis';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type Entry, entriesIn } from '../../../features/changes/feed-entry.js';
import { TestCluster, waitFor } from '../../../harness/processes/clusters.js';

let cluster: TestCluster;
let writer: Cluster;

const host = '127.0.0.1';
const stream = 'tgcache:changes:n:';

beforeAll(async () => {
  cluster = await TestCluster.start();
  writer = new Cluster([...cluster.addresses], { retryDelayOnFailover: 0 });
});
afterAll(async () => {
  writer.disconnect();
  await cluster.destroy();
});

describe('reads the keys and their changes at a follower', () => {
  it.each([2, 3] as const)('ioredis, RESP%i', async (protocol) => {
    await writer.set('n:io', 'x');
    const [follower] = (await cluster.followers()) as [string];
    const client = new Redis({ host, port: cluster.port(follower), protocol });
    const state = entriesIn(await client.xread('STREAMS', stream, '0'));
    expect(state).toContainEqual(expect.objectContaining({ key: 'n:io', value: 'x' }));
    const waiting = client.xread('BLOCK', 0, 'STREAMS', stream, state.at(-1)!.id);
    await writer.set('n:io', 'y');
    expect(entriesIn(await waiting)[0]).toMatchObject({ event: 'set', key: 'n:io', value: 'y' });
    client.disconnect();
  });

  it('node-redis, alone and in a cluster', async () => {
    await writer.set('n:node', 'x');
    const [follower] = (await cluster.followers()) as [string];
    const url = `redis://${host}:${cluster.port(follower)}`;
    const alone = await createClient({ url, RESP: 2 }).connect();
    const many = await createCluster({ rootNodes: [{ url }], RESP: 2 }).connect();
    for (const client of [alone, many]) {
      const [answer] = (await client.xRead({ key: stream, id: '0' }))!;
      const messages = answer!.messages.map(({ message }) => ({ ...message }));
      expect(messages).toContainEqual({ key: 'n:node', value: 'x' });
      expect(messages.at(-1)).toMatchObject({ event: 'mark' });
    }
    alone.destroy();
    many.destroy();
  });
});

/** Follows the keys, at another node when one is gone, and notes what it is given. */
class Follower {
  readonly changes: Entry[] = [];
  /** After each of them it went to the next node. */
  readonly errors: string[] = [];
  private isOver = false;
  private client: Redis | null = null;
  private readonly done: Promise<void>;

  constructor(private readonly ids: readonly string[]) {
    this.done = this.run();
  }

  private async run(): Promise<void> {
    let [id, nth] = ['$', 0];
    while (!this.isOver) {
      this.client ??= this.open(this.ids[nth % this.ids.length]!);
      try {
        const all = entriesIn(await this.client.xread('BLOCK', 100, 'STREAMS', stream, id));
        this.changes.push(...all.filter(({ key }) => key !== undefined));
        id = all.at(-1)!.id;
      } catch (error) {
        this.errors.push(String(error));
        this.client.disconnect();
        this.client = null;
        nth++;
      }
    }
  }

  private open(id: string): Redis {
    const client = new Redis({ host, port: cluster.port(id), retryStrategy: () => null });
    // Its commands fail too.
    client.on('error', () => {});
    return client;
  }

  async end(): Promise<void> {
    this.isOver = true;
    await this.done;
    this.client?.disconnect();
  }
}

it('reads each change once when its node ends, pauses without a leader', async () => {
  const leader = await cluster.leader();
  const followers = cluster.ids.filter((id) => id !== leader);
  const follower = new Follower([leader, ...followers]);
  let [written, isOver] = [0, false];
  const done: string[] = [];
  const write = async () => {
    while (!isOver) {
      const value = String(++written);
      const answer = await cluster
        .command(await cluster.leader(), 'SET', 'n:moving', value)
        .catch(() => null);
      if (answer !== null) done.push(value);
    }
  };
  const writing = write();
  await waitFor('changes', async () => follower.changes.length > 20 || null);
  await cluster.kill(leader);
  const before = done.length;
  await waitFor('a new leader', async () => done.length > before + 20 || null);
  isOver = true;
  await writing;
  const values = () => follower.changes.map(({ value }) => value!);
  await waitFor('the last change', async () => values().includes(done.at(-1)!) || null);
  await follower.end();
  expect(follower.errors[0]).toContain('Connection is closed');
  expect(follower.errors.join()).not.toContain('TOOOLD');
  const seen = values();
  // What was not answered may have been done.
  expect(seen.filter((value) => done.includes(value))).toEqual(
    done.slice(done.indexOf(seen.find((value) => done.includes(value))!)),
  );
  const [gone, left] = followers as [string, string];
  await cluster.kill(gone);
  const client = new Redis({ host, port: cluster.port(left) });
  await expect(client.xread('STREAMS', stream, '$')).rejects.toThrow(/^TRYAGAIN no leader/);
  client.disconnect();
});
