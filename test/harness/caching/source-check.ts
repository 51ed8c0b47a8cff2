/**
 * The seeded check for caches with a source. The writers only commit, and never call the cache. In
 * addition to the faults of check.ts, relays hang and crash, and both the cluster and the database
 * go back in time. Its rules have the same numbers:
 *
 * 1. A read that begins `maxLag + maxStaleness` after a commit, or after `caughtUp`, includes it.
 * 2. Each call settles, and no rejection is unhandled.
 * 3. After the faults, reads become near hits. Without faults no proof lapses, and only the first
 *    relay clears the prefix.
 * 4. The outbox becomes empty.
 *
 * With `hasPlainReaders`, rules 1 and 3 also apply to the applications in plain-readers.ts.
 */
import * as library from '../../../src/client/index.js';
import type { Invalidation, InvalidationSource } from '../../../src/client/source/source.js';
import { now, pass, until } from '../scenario/index.js';
import { restart } from '../scenario/shards.js';
import { backupOf } from '../sim/backups.js';
import { catchAll } from './check.js';
import { Database, type Found, type Row } from './database.js';
import { ModelOutbox } from './outbox.js';
import { PlainReaders, plainKeys } from './plain-readers.js';
import { keys as busyKeys, intended, prefix, World } from './world.js';

/** Each key changes rarely, so that no later commit hides a lost invalidation. */
const keys = [...busyKeys, ...'cdefgh'];
const ways = ['getOrLoad', 'getOrLoad', 'getManyOrLoad', 'get', 'peek'] as const;
const steps = ['read', 'poll', 'settle'].flatMap((name) => [`before ${name}`, `after ${name}`]);
const faultCodes = ['TIMEOUT', 'UNCERTAIN', 'UNREACHABLE', 'UNPROVEN'];

interface Process {
  readonly name: string;
  readonly cache: library.NearCache<Row | null>;
  readonly boundMs: number;
  /** Ends it. After a crash it sends nothing more. */
  end(isCrash: boolean): Promise<void>;
}

export async function checkSource(
  seed: number,
  { hasPlainReaders = false } = {},
): Promise<World['violations']> {
  const world = new World(seed, library);
  const restore = ['unhandledRejection', 'uncaughtException'].map((event) =>
    catchAll(event, (error) => error === intended || world.violate(2, `${event}: ${error}`)),
  );
  try {
    await world.start();
    await Promise.all(world.processes.map(({ cache }) => cache.close()));
    await world.keyv?.disconnect();
    await new Run(world, hasPlainReaders).run();
    await world.end();
  } finally {
    for (const back of restore) back();
  }
  return world.violations;
}

class Run {
  private readonly database = new Database();
  private readonly outbox = new ModelOutbox();
  private readonly processes = new Set<Process>();
  private readonly open = new Set<{ readonly what: string }>();
  /** What happens to the next relay that reaches this step. */
  private trap: { readonly step: string; spring(): Promise<unknown> } | null = null;
  private started = 0;
  private slowMs = 0;
  private readonly hasFaults: boolean;
  private readonly plain: PlainReaders | null;

  constructor(
    private readonly world: World,
    hasPlainReaders: boolean,
  ) {
    this.hasFaults = !world.oneIn(5);
    this.plain = hasPlainReaders
      ? new PlainReaders(world, this.database, this.outbox, (name) => this.newSource(name))
      : null;
  }

  async run(): Promise<void> {
    const { world } = this;
    await this.limitKeys(world.pick(0, 0, 12));
    for (let count = 2 + world.below(2); count > 0; count--) await this.addProcess();
    if (this.plain !== null) await this.plain.startRelays();
    await this.warm();
    let isOver = false;
    const story = (this.hasFaults ? this.disturb() : pass(3000)).finally(() => {
      isOver = true;
    });
    while (!isOver) {
      if (world.oneIn(10)) this.commit(world.pick(...keys));
      else this.read(world.pick(...this.processes), world.pick(...keys));
      this.plain?.act();
      await pass(world.pick(0.3, 2, 10, 30, 100, 200));
    }
    await story;
    await this.checkEnd();
    if (this.plain !== null) await this.plain.checkEnd();
    await Promise.all(Array.from(this.processes, (process) => process.end(false)));
  }

  private async limitKeys(count: number): Promise<void> {
    for (const { leader } of this.world.clusters) {
      await leader.command('CONFIG', 'SET', 'maxkeys', count);
    }
  }

  private async addProcess(): Promise<void> {
    const { world } = this;
    const name = `process ${this.started++}`;
    const client = await library.connect({ servers: world.pick(...world.clusters).urls });
    const [maxLag, maxStaleness] = [world.pick(1000, 1000, 2000), world.pick(100, 300, 1000)];
    const outageMs = world.oneIn(6) ? 3000 : 0;
    const options = {
      ...world.drawOptions(),
      ...(!world.oneIn(4) && { ttl: 600_000 }),
      ...(outageMs > 0 && { whenDisconnected: { staleFor: outageMs } }),
      maxEntries: world.pick(2, 1000),
      maxLag,
      maxStaleness,
    };
    const source = this.newSource(name);
    const cache = library.nearCache(client, { ...options, prefix, source });
    cache.on('unproven', ({ message }) => {
      world.tell(`${name}: ${message}`);
      if (!this.hasFaults) world.violate(3, `${name} has lost its proof: ${message}`);
    });
    world.tell(`${name} starts with ${JSON.stringify(options)}`);
    const process: Process = {
      name,
      cache,
      boundMs: Math.max(maxLag + maxStaleness, outageMs),
      end: async (isCrash) => {
        this.processes.delete(process);
        if (isCrash) client.destroy();
        await cache.close();
        if (!isCrash) client.destroy();
      },
    };
    this.processes.add(process);
  }

  private newSource(name: string): InvalidationSource {
    const { world, outbox } = this;
    return outbox.source(async (step) => {
      await pass(this.slowMs + world.pick(0.3, 1, 5));
      const { trap } = this;
      if (trap?.step !== step) return;
      this.trap = null;
      world.tell(`the relay of ${name} is held ${step}`);
      await trap.spring();
    });
  }

  private commit(key: string): void {
    const { world } = this;
    const tags = world.tagsOf(key).slice(world.oneIn(8) ? 0 : 1);
    const invalidation: Invalidation = world.oneIn(8)
      ? ['clear', world.pick('', key[0]!, key, key)]
      : world.pick<Invalidation>(['key', key], ...tags.map((tag) => ['tag', tag] as const));
    world.tell(`${key} is committed with ${invalidation}`);
    this.database.change(key, !world.oneIn(4))(this.outbox);
    this.outbox.commit(invalidation);
    const process = world.pick(...this.processes);
    if (world.oneIn(4)) this.read(process, key, true);
    const probe = { what: `the read of ${key} at its bound` };
    this.open.add(probe);
    void pass(process.boundMs).then(() => {
      this.open.delete(probe);
      if (this.processes.has(process)) this.read(process, key);
    });
  }

  /** Only a key that is cached can show that its invalidation is lost. */
  private warm(): Promise<void> {
    for (const key of keys) this.read(this.world.pick(...this.processes), key, false, 'getOrLoad');
    this.plain?.warm();
    return pass(350);
  }

  private read(
    process: Process,
    key: string,
    catchesUp = false,
    way = this.world.pick(...ways),
  ): void {
    const { world, database } = this;
    const { cache, name, boundMs } = process;
    const after = catchesUp ? ' after caughtUp' : '';
    const call = { what: `${way}(${key})${after} of ${name} from ${Math.round(now())} ms` };
    const faultOf = database.expectation(key, cache, catchesUp ? 0 : boundMs, false);
    const options = { tags: world.tagsOf(key) };
    const load = async () => {
      const row = database.read(key);
      await pass(world.oneIn(20) ? 3500 : world.pick(1, 5, 30, 300));
      return row;
    };
    const loadMany = async () => new Map([[key, await load()]]);
    const read = async (): Promise<Found> => {
      if (catchesUp) await cache.caughtUp();
      if (way === 'getOrLoad') return cache.getOrLoad(key, load, options);
      if (way !== 'getManyOrLoad') return cache[way](key);
      return (await cache.getManyOrLoad([key], loadMany, options)).get(key);
    };
    const check = (found: Found) => {
      const fault = found === undefined && !way.endsWith('Load') ? null : faultOf(found);
      if (fault !== null) world.violate(1, `${call.what} ${fault}`);
    };
    const checkError = ({ code, stack }: Error & { readonly code: string }) => {
      const isAllowed = code === 'LOAD_TIMEOUT' || (this.hasFaults && faultCodes.includes(code));
      if (!isAllowed && this.processes.has(process)) world.violate(2, `${call.what}: ${stack}`);
    };
    world.tell(call.what);
    this.open.add(call);
    void read()
      .then(check, checkError)
      .then(() => this.open.delete(call));
  }

  private async disturb(): Promise<void> {
    const { world, plain } = this;
    const faults = [
      () => world.disturb(),
      () => this.stopDatabase(),
      () => this.slowDatabase(),
      () => this.atStep(() => this.commitDuring(world.pick(500, 3500))),
      () => this.atStep(() => Promise.reject(intended)),
      () => this.atStep(() => this.replaceRelay()),
      () => this.restoreCluster(),
      () => this.restoreCluster(),
      ...(plain === null ? [] : [() => this.stopRelayRuns(plain), () => this.failAfterPass(plain)]),
    ];
    for (let count = 0; count < 3; count++) {
      await world.pick(...faults)();
      await pass(world.pick(100, 1200));
      for (const key of keys) this.read(world.pick(...this.processes), key, true);
      await this.warm();
    }
  }

  /** Runs a fault while the relay is held at one of its steps. An error goes to the relay. */
  private atStep(
    fault: () => Promise<unknown>,
    step = this.world.pick(...steps),
  ): Promise<unknown> {
    return new Promise<void>((resolve) => {
      this.trap = { step, spring: () => fault().finally(resolve) };
    });
  }

  private commitDuring(ms: number): Promise<unknown> {
    for (const key of keys) if (this.world.oneIn(3)) this.commit(key);
    for (const key of plainKeys)
      if (this.plain !== null && this.world.oneIn(3)) this.plain.commit(key);
    return pass(ms);
  }

  private async replaceRelay(): Promise<void> {
    const relay = [...this.processes].find(({ cache }) => cache.stats.source!.relaying);
    await relay?.end(!this.world.oneIn(3));
    await this.addProcess();
  }

  private async stopRelayRuns(plain: PlainReaders): Promise<void> {
    await plain.stopRelays(!this.world.oneIn(3));
    await (this.world.oneIn(2) ? this.stopDatabase() : this.commitDuring(2500));
    await plain.startRelays();
  }

  /** A slow pass succeeds, but is the last one, so nothing applies what was committed during it. */
  private async failAfterPass(plain: PlainReaders): Promise<void> {
    await this.atStep(() => this.commitDuring(plain.maxLagMs / 2), 'after read');
    await this.stopDatabase();
  }

  private async slowDatabase(): Promise<void> {
    this.world.tell('the database is slow');
    this.slowMs = this.world.pick(300, 1200);
    await this.atStep(() => this.commitDuring(0), 'after read');
    await pass(2500);
    this.slowMs = 0;
  }

  private async stopDatabase(): Promise<void> {
    const { world, outbox } = this;
    world.tell('the relays lose the database');
    outbox.isDown = true;
    await this.commitDuring(world.pick(50, 3500));
    outbox.isDown = false;
    if (world.oneIn(2)) return;
    world.tell('the database is restored');
    for (const key of [...keys, ...plainKeys]) this.database.change(key, true)(outbox);
    outbox.stored = null;
  }

  private async restoreCluster(): Promise<void> {
    const { world } = this;
    const cluster = world.pick(...world.clusters);
    if (cluster.nodes.length > 1) return world.disturb();
    let backup = null as ReturnType<typeof backupOf> | null;
    const backUp = () => {
      backup = backupOf(cluster.leader.sim);
      return this.commitDuring(0);
    };
    const restore = async () => {
      await restart(cluster, backup);
      if (world.clusters.length > 1) await cluster.leader.command('TGCACHE', 'SHARD', 'REPAIR');
    };
    // No receipt shows the loss of what a single poll has deleted.
    const step = world.oneIn(2) ? 'before poll' : undefined;
    await this.atStep(backUp, step);
    if (step === undefined && !world.oneIn(3)) await pass(2500);
    await this.atStep(restore, step);
  }

  private async checkEnd(): Promise<void> {
    const { world, outbox, processes } = this;
    const within = async (ms: number, holds: () => boolean) => {
      const endMs = now() + ms;
      await until(() => holds() || now() > endMs);
      return holds();
    };
    await within(50_000, () => this.open.size === 0);
    for (const { what } of this.open) world.violate(2, `${what} never settles`);
    await this.limitKeys(0);
    const calmAtMs = now();
    const isProven = ({ cache }: Process) => cache.stats.source!.lagMs < now() - calmAtMs;
    await within(20_000, () => [...processes].every(isProven));
    if (!(await within(3000, () => outbox.rows.length === 0))) world.violate(4, 'rows remain');
    if (!this.hasFaults && outbox.claims > 1) world.violate(3, 'the prefix was claimed again');
    for (const process of processes) {
      const { cache, name } = process;
      await cache.getOrLoad(name, () => ({ version: 0 }), { ttl: 60_000 });
      await cache.get(name);
      await pass(50);
      if (cache.peek(name) === undefined) world.violate(3, `${name} has no near hit`);
    }
    for (const process of processes) for (const key of keys) this.read(process, key, true);
    await until(() => this.open.size === 0);
  }
}
