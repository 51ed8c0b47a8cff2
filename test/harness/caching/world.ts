/** What a seed chooses for one run: the nodes, the processes with their options, and the faults. */
import { Redis } from 'ioredis';
import type * as library from '../../../src/client/index.js';
import { codecs, type KeyvStore, keyvStore } from '../../../src/client/index.js';
import { forgetConnections, hostApplications } from '../scenario/applications.js';
import { type Cluster, now, pass, scenario, startCluster } from '../scenario/index.js';
import { endOfMove, ownerOf, rangeOfKey, startShards } from '../scenario/shards.js';
import { stream } from '../sim/profile.js';
import type { Row } from './database.js';

export type Library = Pick<typeof library, 'connect' | 'nearCache'>;
export type Options = library.LoadOptions<Row | null> & { readonly hardTimeout?: number };
export type Rule = 1 | 2 | 3 | 4;

export interface Process {
  readonly name: string;
  readonly cache: library.NearCache<Row | null>;
  readonly options: Options & { readonly maxStaleness: number };
  /** How much older its values may be in an outage, by the choice of the application. */
  readonly outageMs: number;
  /** The calls of its loaders, and how many of them have certainly failed or succeeded. */
  readonly loaders: { calls: number; failed: number; succeeded: number };
  isClosed: boolean;
}

/** A store for Keyv with the prefix `p` and no namespace has the same keys. */
export const prefix = 'p/';
export const keyvStalenessMs = 300;
export const keys = ['a0', 'a1', 'b0', 'b{'];
/** What loaders, codecs, listeners and signals throw on purpose. */
export const intended = new Error('thrown on purpose');

const rowCodec: library.Codec<Row | null> = {
  encode(row) {
    if (row?.poison === 'encode') throw intended;
    // Only every second version is worth compressing.
    return Buffer.from(JSON.stringify(row).padEnd(row && row.version % 2 === 0 ? 100 : 0));
  },
  decode(bytes) {
    const row = JSON.parse(Buffer.from(bytes).toString()) as Row | null;
    if (row?.poison === 'decode') throw intended;
    return row;
  },
};

export class World {
  readonly violations: { readonly rule: Rule; readonly text: string }[] = [];
  readonly processes: Process[] = [];
  readonly below: (count: number) => number;
  readonly hasFaults: boolean;
  readonly cachesMisses: boolean;
  clusters: readonly Cluster[] = [];
  /** A client for plain commands, as a service in another language sends them. */
  plain!: Awaited<ReturnType<World['connect']>>;
  /** To the caches its writes are plain commands. It is null where these promise nothing. */
  keyv: KeyvStore | null = null;
  private readonly tagCount: number;
  private readonly isCompressed: boolean;
  private readonly endings: (() => unknown)[] = [];

  constructor(
    private readonly seed: number,
    private readonly library: Library,
  ) {
    this.below = stream(seed, 1);
    this.hasFaults = this.oneIn(2);
    this.cachesMisses = this.oneIn(2);
    this.tagCount = this.below(3);
    this.isCompressed = this.oneIn(3);
  }

  oneIn(count: number): boolean {
    return this.below(count) === 0;
  }

  pick<Item>(...items: readonly Item[]): Item {
    return items[this.below(items.length)]!;
  }

  tell(text: string): void {
    scenario().story.tell(text);
  }

  violate(rule: Rule, text: string): void {
    this.violations.push({ rule, text: `at ${Math.round(now())} ms: ${text}` });
  }

  tagsOf(key: string): string[] {
    return ['all', key[0]!].slice(0, this.tagCount);
  }

  async start(): Promise<void> {
    hostApplications();
    const options = {
      seed: this.seed,
      set: { maxkeys: this.pick('0', '0', '4', '10'), 'maxmemory-policy': 'allkeys-tlru' },
    };
    this.clusters = this.oneIn(4)
      ? await startShards(2, { ...options, nodes: this.pick(1, 1, 3), isSpread: true })
      : [await startCluster({ ...options, nodes: this.pick(1, 3) })];
    for (const node of this.clusters.flatMap(({ nodes }) => nodes)) {
      scenario().setDistance('test', node.region, this.pick(0.125, 1, 3));
    }
    this.plain = await this.connect();
    for (let count = 2 + this.below(2); count > 0; count--) await this.addProcess();
    if (this.tagCount > 0) return;
    const codec = this.codecOver(codecs.text);
    const unguarded = { failFast: true, guardFills: false, maxStaleness: keyvStalenessMs };
    const use = this.oneIn(3) ? { throwOnErrors: true } : unguarded;
    this.keyv = keyvStore(this.plain, { prefix: 'p', codec, ...use });
  }

  private codecOver<T>(inner: library.Codec<T>): library.Codec<T> {
    return this.isCompressed
      ? codecs.compressed(inner, { minBytes: this.pick(0, 50, 1024) })
      : inner;
  }

  drawOptions(): Options {
    const ttlMs = this.pick(200, 1500, 10_000);
    return {
      ...(this.oneIn(2) && { ttl: this.oneIn(3) ? () => ttlMs : ttlMs }),
      ...(this.cachesMisses && this.oneIn(2) && { missTtl: this.pick(300, 10_000) }),
      ...(this.oneIn(4) && { staleFor: this.pick(500, 10_000) }),
      ...(this.oneIn(4) && { timeout: this.pick(20, 400) }),
      ...(this.oneIn(4) && { hardTimeout: this.pick(100, 1000) }),
      ...(this.oneIn(3) && { singleFlight: this.pick('process', 'cluster', 'cluster') }),
      ...(this.oneIn(2) && { backgroundStore: !this.oneIn(4) }),
      ...(this.oneIn(4) && { jitter: this.pick(0.1, 0.5) }),
    };
  }

  async addProcess(
    given: Options = this.drawOptions(),
    maxEntries = this.pick(2, 1000, 1000),
  ): Promise<Process> {
    const outageMs = this.hasFaults && this.oneIn(5) ? 2000 : 0;
    const options = {
      prefix,
      codec: this.codecOver(rowCodec),
      ttl: 10_000,
      maxEntries,
      maxStaleness: this.pick(100, 300, 1000),
      whenDisconnected: outageMs > 0 ? { staleFor: outageMs } : this.pick('read-through', 'fail'),
      ...given,
    } as const;
    const cache = await this.newCache(options);
    const process = {
      name: `cache ${this.processes.length}`,
      cache,
      options,
      outageMs,
      loaders: { calls: 0, failed: 0, succeeded: 0 },
      isClosed: false,
    };
    const throws = this.oneIn(4);
    for (const event of ['invalidate', 'evict', 'connected', 'disconnected', 'error'] as const) {
      cache.on(event, (key?: unknown) => {
        if (typeof key === 'string' && key.includes('\0'))
          this.violate(4, `${event} names a key of the library`);
        if (throws) throw intended;
      });
    }
    this.tell(`${process.name} starts with ${JSON.stringify(options)}`);
    this.processes.push(process);
    return process;
  }

  private async newCache(options: library.NearCacheOptions<Row | null>) {
    const { nearCache } = this.library;
    if (this.oneIn(2)) return nearCache(this.ioredis(), options);
    if (this.oneIn(2)) return nearCache(await this.connect(), options);
    // The prefixes of the client and the cache together give the same keys as in other processes.
    const client = await this.connect({
      keyPrefix: prefix.slice(0, 1),
      waitForCluster: this.oneIn(2),
      commandsQueueMaxLength: 0,
      commandOptions: { timeout: this.pick(0, 10_000) },
    });
    return nearCache(client, { ...options, prefix: prefix.slice(1), useClientPrefix: true });
  }

  /** Causes one fault, and resolves when it is over. */
  async disturb(): Promise<void> {
    const { clusters } = this;
    if (clusters.length > 1 && this.oneIn(2)) {
      const key = prefix + this.pick(...keys, '\0tag:all');
      const from = ownerOf(clusters, key);
      const to = clusters.find((each) => each !== from)!;
      const target = ['NODE', String(await to.leader.command('CLUSTER', 'MYID')), 'EVICT'];
      await from.leader.command(
        'CLUSTER',
        'MIGRATESLOTS',
        'SLOTSRANGE',
        ...rangeOfKey(key),
        ...target,
      );
      const { state, message } = await endOfMove(from);
      if (state !== 'success') throw new Error(`the move has ended as ${state}: ${message}`);
      return;
    }
    const cluster = this.pick(...clusters);
    if (this.oneIn(4)) {
      if (clusters.length === 1 && this.oneIn(2)) return cluster.rebuild();
      forgetConnections();
      return pass(3000);
    }
    const node = this.pick(cluster.leader, ...cluster.nodes);
    const [begin, end] = this.pick<readonly [() => void, () => unknown]>(
      [() => node.crash(), () => node.start()],
      [() => node.pause(), () => node.resume()],
      [() => cluster.isolate(node), () => cluster.heal()],
      [() => cluster.cutClients(node), () => cluster.heal()],
    );
    begin();
    await pass(this.pick(50, 700, 3000));
    await end();
    await cluster.ready();
  }

  async end(): Promise<void> {
    await Promise.all(this.processes.map(({ cache }) => cache.close()));
    await this.keyv?.disconnect();
    for (const end of this.endings) end();
    await pass(10);
    for (const cluster of this.clusters) cluster.end();
  }

  async connect(options: Partial<library.ConnectOptions> = {}) {
    const { urls } = this.pick(...this.clusters);
    const client = await this.library.connect({
      ...options,
      servers: urls,
      preferred: [this.pick(...urls)],
    });
    this.endings.push(() => client.destroy());
    return client;
  }

  private ioredis(): Redis {
    // The faults of the run cause errors, which the calls report too.
    const client = new Redis(this.pick(...this.pick(...this.clusters).urls)).on('error', () => {});
    this.endings.push(() => client.disconnect());
    return client;
  }
}
