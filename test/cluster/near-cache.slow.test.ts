/**
 * A near cache in each application: what a client holds is used only until its invalidation
 * arrives. Checked with versions that only grow: what a client has seen of a key, from any source,
 * never goes back once its own invalidation is behind it.
 */

import type { Socket } from 'node:net';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { TextReply as Reply } from '../../src/resp/reply.js';
import { readTexts } from '../harness/read-texts.js';
import {
  type Cluster,
  encode,
  pass,
  type ScenarioNode,
  startCluster,
  until,
  waitFor,
} from '../harness/scenario/index.js';
import { useLimits } from '../harness/sim/profile.js';
import { byTier } from '../harness/tiers/by-tier.js';

let cluster: Cluster;

/**
 * RESP2 parser of the library over RESP3: pushes are turned into arrays by their first byte.
 * `deaf` is the planted fault: it ignores invalidations.
 */
class NearCache {
  readonly held = new Map<string, number>();
  hits = 0;
  invalidations = 0;
  private readonly waiting: ((reply: Reply) => void)[] = [];
  private readonly socket: Socket;

  constructor(
    node: ScenarioNode,
    private readonly deaf = false,
  ) {
    this.socket = node.dial();
    const read = readTexts((reply) => this.take(reply));
    this.socket.on('data', (chunk) => {
      const text = chunk.toString('latin1');
      read(
        Buffer.from(text.replaceAll('>2\r\n', '*2\r\n').replaceAll('_\r\n', '$-1\r\n'), 'latin1'),
      );
    });
    this.socket.on('error', () => this.drop());
    this.socket.on('close', () => this.drop());
  }

  async start(...mode: string[]): Promise<void> {
    this.socket.write('*2\r\n$5\r\nHELLO\r\n$1\r\n3\r\n');
    // A map of RESP3: the library's parser does not know it.
    await new Promise<void>((resolve) => {
      const listeners = this.socket.listeners('data') as ((chunk: Buffer) => void)[];
      this.socket.removeAllListeners('data');
      this.socket.once('data', () => {
        for (const listener of listeners) this.socket.on('data', listener);
        resolve();
      });
    });
    expect(await this.command('READONLY')).toBe('OK');
    expect(await this.command('CLIENT', 'TRACKING', 'ON', ...mode)).toBe('OK');
  }

  /** From the cache where it is held, else from the node. */
  async get(key: string): Promise<number> {
    const held = this.held.get(key);
    if (held !== undefined) {
      this.hits++;
      return held;
    }
    const reply = await this.command('GET', key);
    if (reply instanceof Error) throw reply;
    return Number(reply ?? 0);
  }

  command(...words: string[]): Promise<Reply> {
    this.socket.write(encode(...words));
    return new Promise((resolve) =>
      this.waiting.push((reply) => {
        // In the same step as the reply arrives: an invalidation behind it takes it out again.
        if (words[0] === 'GET' && typeof reply === 'string')
          this.held.set(words[1]!, Number(reply));
        resolve(reply);
      }),
    );
  }

  close(): void {
    this.socket.destroy();
  }

  private take(reply: Reply): void {
    if (!Array.isArray(reply) || reply[0] !== 'invalidate') return this.waiting.shift()?.(reply);
    this.invalidations++;
    if (this.deaf) return;
    const keys = reply[1];
    if (Array.isArray(keys)) for (const key of keys) this.held.delete(String(key));
    else this.held.clear();
  }

  private drop(): void {
    this.held.clear();
    for (const give of this.waiting.splice(0)) give(new Error('the connection is gone'));
  }
}

function numbers(seed: number): (below: number) => number {
  let state = seed;
  return (below) => {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0;
    return Math.floor((state / 2 ** 32) * below);
  };
}

const keys = 20;
const versionsPerRound = byTier({ usual: 200, full: 1500 });

/** Writes versions from `first` on, some of which expire soon. */
async function writeVersions(
  node: ScenarioNode,
  random: (below: number) => number,
  first: number,
): Promise<void> {
  const writer = new NearCache(node);
  for (let version = first; version < first + versionsPerRound; version++) {
    const options = random(5) === 0 ? ['PX', String(1 + random(30))] : [];
    await writer.command('SET', `k${random(keys)}`, String(version), ...options);
  }
  writer.close();
}

/** Reads at random; returns every time a version went back. */
async function readVersions(
  cache: NearCache,
  random: (below: number) => number,
  isOn: () => boolean,
) {
  const seen = new Map<string, number>();
  const wentBack: string[] = [];
  while (isOn()) {
    const key = `k${random(keys)}`;
    const version = await cache.get(key).catch(() => 0);
    const before = seen.get(key) ?? 0;
    // 0: expired; later versions are larger all the same.
    if (version !== 0 && version < before) wentBack.push(`${key}: ${version} after ${before}`);
    seen.set(key, Math.max(before, version));
    await pass(0.5);
  }
  return wentBack;
}

async function staleEntries(cache: NearCache, leader: ScenarioNode): Promise<string[]> {
  await cache.command('PING');
  const stale: string[] = [];
  for (const [key, version] of cache.held) {
    const current = Number((await leader.command('GET', key)) ?? 0);
    if (current !== version) stale.push(`${key}: held ${version}, is ${current}`);
  }
  return stale;
}

async function round(seed: number, deafAt: number | null): Promise<string[]> {
  const leader = cluster.leader;
  const modes = [[], ['BCAST'], ['NOLOOP']];
  const readers = cluster.nodes.map((node, at) => new NearCache(node, at === deafAt));
  for (const [at, reader] of readers.entries()) await reader.start(...modes[at]!);
  let writing = true;
  const reading = readers.map((reader, at) =>
    readVersions(reader, numbers(seed * 10 + at), () => writing),
  );
  await writeVersions(leader, numbers(seed), seed * versionsPerRound);
  writing = false;
  const wrong = (await Promise.all(reading)).flat();
  await waitFor('the last expiry', async () => {
    const keyspace = await leader.info('keyspace');
    return /expires=0,/.test(keyspace.get('db0') ?? 'expires=0,') ? true : null;
  });
  const applied = String(await leader.command('TGCACHE', 'APPLIED'));
  await waitFor('all nodes to have applied everything', async () => {
    for (const node of cluster.nodes) {
      const mine = String(await node.command('TGCACHE', 'APPLIED'));
      if (Number(mine.split(',')[0]) < Number(applied.split(',')[0])) return null;
    }
    return true;
  });
  for (const reader of readers) {
    wrong.push(...(await staleEntries(reader, leader)));
    expect(reader.hits).toBeGreaterThan(50);
    expect(reader.invalidations).toBeGreaterThan(50);
  }
  return wrong;
}

describe('a near cache', () => {
  it('contains no value after its invalidation arrived, at leader and followers', {
    tags: 'release',
  }, async () => {
    cluster = await startCluster();
    for (const seed of [1, 2]) expect(await round(seed, null)).toEqual([]);
    await Promise.all(
      cluster.nodes.map((node) => node.command('CONFIG', 'SET', 'replica-reads', 'local')),
    );
    expect(await round(3, null)).toEqual([]);
  });

  it('the same test detects a client that ignores invalidations', { tags: 'release' }, async () => {
    cluster = await startCluster();
    expect((await round(4, 1)).length).toBeGreaterThan(0);
  });

  it('is invalidated completely when a snapshot replaces the state', async () => {
    onTestFinished(useLimits({ logTailBytes: 0, logWindowBytesMax: 100_000 }));
    cluster = await startCluster({ set: { 'snapshot-threshold-bytes': '64kb' } });
    const [away] = cluster.followers as [ScenarioNode];
    const cache = new NearCache(away);
    await cache.start();
    const leader = cluster.leader;
    await leader.command('SET', 'k1', '1');
    await waitFor('the value', async () => ((await cache.get('k1')) === 1 ? true : null));
    cluster.isolate(away);
    await leader.command('SET', 'k1', '2');
    const filler = 'x'.repeat(400_000);
    for (let at = 0; at < 10; at++) await leader.command('SET', 'filler', filler);
    await pass(2000);
    const { snapshots } = away.sim;
    cluster.heal();
    await until(() => !cache.held.has('k1'));
    expect(away.sim.snapshots).toBe(snapshots + 1);
    await waitFor('the new value', async () => ((await cache.get('k1')) === 2 ? true : null));
  });

  it.each(['NOLOOP', 'NOLOOP BCAST'])(
    'with %s learns that its write has evicted a key',
    async (mode) => {
      cluster = await startCluster({
        nodes: 1,
        set: { maxkeys: '1', 'maxmemory-policy': 'allkeys-tlru' },
      });
      const cache = new NearCache(cluster.node('n1'));
      await cache.start(...mode.split(' '));
      await cache.command('SET', 'k1', '1');
      expect(await cache.get('k1')).toBe(1);
      for (let at = 2; at < 20; at++) await cache.command('SET', `k${at}`, '1');
      expect(await cluster.node('n1').command('EXISTS', 'k1')).toBe(0);
      expect(await staleEntries(cache, cluster.leader)).toEqual([]);
    },
  );

  it.each(byTier({ quick: 1 }, [1, 3]))('keeps its keys while %i nodes are idle', async (nodes) => {
    cluster = await startCluster({ nodes });
    const readers = cluster.nodes.map((node) => new NearCache(node));
    await cluster.node('n1').command('SET', 'k1', '1');
    for (const reader of readers) {
      await reader.start();
      await reader.get('k1');
    }
    // This is much longer than `max-staleness-ms`.
    await pass(20_000);
    expect(readers.filter(({ held }) => !held.has('k1'))).toEqual([]);
  });

  it.each(['leader', 'follower'])('is emptied at a %s that is alone', async (role) => {
    cluster = await startCluster({ set: { 'max-staleness-ms': '1000' } });
    const leader = cluster.leader;
    const alone = role === 'leader' ? leader : cluster.followers[0]!;
    const cache = new NearCache(alone);
    await cache.start();
    await leader.command('SET', 'k1', '1');
    expect(await cache.get('k1')).toBe(1);
    for (const node of cluster.nodes) if (node !== alone) node.pause();
    await until(() => cache.invalidations > 0, 2500);
    expect(cache.held.size).toBe(0);
  });
});
