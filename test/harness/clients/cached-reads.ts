/**
 * Client-side caches through elections: each version of a key is larger than the one
 * before, so a value that was invalidated and used again shows as a step back, and one that was
 * never invalidated as a difference at the end.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { createCluster } from 'redis';
import { expect } from 'vitest';
import { type TestCluster, waitFor } from '../processes/clusters.js';
import { throughElections } from '../processes/elections.js';

const keys = Array.from({ length: 10 }, (_, at) => `k${at}`);

export interface CachedClient {
  get(key: string): Promise<string | null>;
  hits(): number | Promise<number>;
  /** Behind it, all invalidations that were due have come. */
  barrier(): Promise<unknown>;
  close(): void;
}

class Reader {
  reads = 0;
  readonly wentBack: string[] = [];
  private readonly seen = new Map<string, number>();
  private running = true;
  private readonly loop: Promise<void>;

  constructor(readonly client: CachedClient) {
    this.loop = this.run();
  }

  async stop(): Promise<void> {
    this.running = false;
    await this.loop;
  }

  /** The keys whose value is not the last one written. */
  async stale(last: ReadonlyMap<string, number>): Promise<string[]> {
    await this.client.barrier();
    const values = await Promise.all(keys.map((key) => this.client.get(key)));
    return keys.filter((key, at) => Number(values[at]) !== last.get(key));
  }

  private async run(): Promise<void> {
    for (let at = 0; this.running; at++) {
      const key = keys[at % keys.length]!;
      // A read that failed tells nothing of the cache.
      const version = await this.client.get(key).then(Number, () => null);
      if (version !== null) this.note(key, version);
      await sleep(1);
    }
  }

  private note(key: string, version: number): void {
    this.reads++;
    const before = this.seen.get(key) ?? 0;
    if (version < before) this.wentBack.push(`${key}: ${version} after ${before}`);
    this.seen.set(key, Math.max(version, before));
  }
}

class Writer {
  version = 0;
  private running = true;
  private readonly loop: Promise<void>;

  constructor(private readonly set: (key: string, value: string) => Promise<unknown>) {
    this.loop = this.run();
  }

  async stop(): Promise<void> {
    this.running = false;
    await this.loop;
  }

  private async run(): Promise<void> {
    while (this.running) {
      this.version++;
      // Unknown outcomes are fine: what is there at the end is asked of the leader.
      await this.set(keys[this.version % keys.length]!, `${this.version}`).catch(() => {});
      await sleep(5);
    }
  }
}

export class CachedReads {
  private readonly readers = new Map<string, Reader>();
  /** The last version of each key. */
  private readonly last = new Map<string, number>();

  /** The client reads from now on. */
  add(name: string, client: CachedClient): void {
    this.readers.set(name, new Reader(client));
  }

  /** Writes new versions while the leader is killed and changed, and then ends the reads. */
  async throughElections(cluster: TestCluster): Promise<void> {
    const { readers, last } = this;
    const client = createCluster({
      rootNodes: cluster.addresses.map(({ port }) => ({ url: `redis://127.0.0.1:${port}` })),
    });
    client.on('error', () => {});
    await client.connect();
    const writer = new Writer((key, value) => client.set(key, value));
    await throughElections(cluster, async () => {
      const goals = [...readers.values()].map((reader) => ({ reader, reads: reader.reads + 50 }));
      const { version } = writer;
      const goOn = () =>
        writer.version > version + 50 && goals.every(({ reader, reads }) => reader.reads > reads);
      await waitFor('reads and writes', () => (goOn() ? true : null), 60_000);
    });
    await writer.stop();
    for (const reader of readers.values()) await reader.stop();
    client.destroy();
    await cluster.equalDigest();
    const leader = await cluster.leader();
    for (const key of keys) last.set(key, Number(await cluster.command(leader, 'GET', key)));
  }

  /** Returns the keys for which this client does not return the last value. */
  stale(name: string): Promise<string[]> {
    return this.readers.get(name)!.stale(this.last);
  }

  /** Expects that this client has used its cache, and has never returned an older value. */
  async judge(name: string): Promise<void> {
    const reader = this.readers.get(name)!;
    expect(reader.wentBack).toEqual([]);
    expect(await this.stale(name)).toEqual([]);
    expect(await reader.client.hits()).toBeGreaterThan(10);
  }

  close(): void {
    for (const { client } of this.readers.values()) client.close();
  }
}
