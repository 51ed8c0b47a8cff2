/** `follower-writes forward`: a client that knows one address and never follows a MOVED. */
import { beforeAll, describe, expect, it } from 'vitest';
import {
  type Client,
  type Cluster,
  type ScenarioNode,
  startCluster,
  until,
  type Value,
} from '../harness/scenario/index.js';

let cluster: Cluster;
beforeAll(async () => {
  cluster = await startCluster({ set: { 'follower-writes': 'forward', 'replica-reads': 'local' } });
});

/** Adds one again and again, through one node, until `stop`. */
class Counter {
  acknowledged = 0;
  refused = 0;
  unknown = 0;
  readonly strange: string[] = [];
  private running = true;
  private readonly loop: Promise<void>;

  constructor(private readonly client: Client) {
    this.loop = this.run();
  }

  async stop(): Promise<void> {
    this.running = false;
    await this.loop;
  }

  private async run(): Promise<void> {
    let last = 0;
    while (this.running) {
      const answer = await this.client.reply('INCR', 'counter');
      if (typeof answer === 'number') {
        if (answer <= last) this.strange.push(`${answer} after ${last}`);
        last = answer;
        this.acknowledged++;
      } else this.count(answer);
    }
  }

  private count(answer: Value): void {
    const text = answer instanceof Error ? answer.message : String(answer);
    if (text.startsWith('UNCERTAIN')) this.unknown++;
    else if (/^(TRYAGAIN|CLUSTERDOWN)/.test(text)) this.refused++;
    else this.strange.push(text);
  }
}

describe('follower-writes forward', () => {
  it('serves writes, transactions and fresh reads at every node', async () => {
    await Promise.all(
      cluster.nodes.map(async (node) => {
        const client = await node.connect();
        expect(await client.reply('SET', `k:${node.id}`, 'v')).toBe('OK');
        expect(await client.reply('WAIT', '2', '0')).toBe(2);
        expect(await client.reply('GET', `k:${node.id}`)).toBe('v');
        expect(await client.reply('WATCH', `k:${node.id}`)).toBe('OK');
        expect(await client.reply('MULTI')).toBe('OK');
        expect(await client.reply('APPEND', `k:${node.id}`, 'w')).toBe('QUEUED');
        expect(await client.reply('PING')).toBe('QUEUED');
        expect(await client.reply('GET', `k:${node.id}`)).toBe('QUEUED');
        expect(await client.reply('EXEC')).toEqual([2, 'PONG', 'vw']);
      }),
    );
    const [first, second] = cluster.followers as [ScenarioNode, ScenarioNode];
    const [writer, reader] = [await first.connect(), await second.connect()];
    for (let round = 0; round < 50; round++) {
      expect(await writer.reply('SET', 'round', String(round))).toBe('OK');
      expect(await reader.reply('GET', 'round')).toBe(String(round));
    }
    const watcher = await first.connect();
    await watcher.reply('WATCH', 'round');
    await reader.reply('SET', 'round', 'changed');
    await watcher.reply('MULTI');
    await watcher.reply('SET', 'round', 'lost');
    expect(await watcher.reply('EXEC')).toBeNull();
    await cluster.equalDigest();
  });

  it('replica-reads local: a stale read still includes the writes of its connection', async () => {
    const [follower] = cluster.followers as [ScenarioNode, ScenarioNode];
    const client = await follower.connect();
    expect(await client.reply('READONLY')).toBe('OK');
    for (let round = 0; round < 50; round++) {
      expect(await client.reply('SET', 'mine', round)).toBe('OK');
      expect(await client.reply('GET', 'mine')).toBe(String(round));
    }
  });

  it('requirements 27, 30: counts each increment at most once while leaders die', async () => {
    for (let round = 0; round < 3; round++) {
      const leader = cluster.leader;
      const base = Number((await leader.command('GET', 'counter')) ?? 0);
      const clients = await Promise.all(cluster.followers.map((node) => node.connect()));
      const counters = clients.map((client) => new Counter(client));
      const total = () => counters.reduce((sum, counter) => sum + counter.acknowledged, 0);
      await until(() => total() > 100);
      leader.crash();
      const before = total();
      await until(() => total() > before + 50);
      await leader.start();
      await cluster.ready();
      await Promise.all(counters.map((counter) => counter.stop()));
      const unknown = counters.reduce((sum, counter) => sum + counter.unknown, 0);
      const value = Number(await leader.command('GET', 'counter'));
      expect(counters.flatMap((counter) => counter.strange)).toEqual([]);
      expect(value).toBeGreaterThanOrEqual(base + total());
      expect(value).toBeLessThanOrEqual(base + total() + unknown);
    }
    await cluster.equalDigest();
  });
});
