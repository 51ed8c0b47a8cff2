/** Draws the calls of the applications, and checks rules 1 and 2 for each. */

import type { KeyvStore } from '../../../src/client/index.js';
import { now, pass } from '../scenario/index.js';
import { Database, type Found, type Row } from './database.js';
import { intended, keys, keyvStalenessMs, type Process, prefix, type World } from './world.js';

/** What the commands of a call may add to its time limits, in ms. */
const slackMs = { calm: 150, faults: 12_000 };
const outageCodes = ['TIMEOUT', 'UNCERTAIN', 'UNREACHABLE'];

type Rows = Map<string, Found>;

export class Calls {
  /** The calls and loaders that have not settled. */
  readonly open = new Set<{ readonly what: string }>();
  private readonly database = new Database();
  /** Rows that are locked while their new value is written to the cache. */
  private readonly locked = new Set<string>();
  /** The time at which the last successful `caughtUp` of each cache was called. */
  private readonly caughtUpAtMs = new Map<object, number>();
  private bursts = 0;

  constructor(private readonly world: World) {}

  startOne(): void {
    const { world } = this;
    const process = world.pick(
      ...world.processes.filter(({ isClosed }) => !isClosed || world.oneIn(10)),
    );
    const key = world.pick(keys[0]!, ...keys);
    const kind = world.below(20);
    if (world.keyv !== null && world.oneIn(6)) this.useKeyv(world.keyv, key);
    else if (kind < 2) this.catchUp(process, key);
    else if (kind < 11) this.load(process, key);
    else if (kind < 13) this.read(process, key);
    else if (kind < 17) this.invalidate(process, key);
    else if (kind < 19)
      this.writeThrough(process, key, (row) => this.write(process, key, row, world.tagsOf(key)));
    else this.burst(process);
  }

  /**
   * Invalidates a new key while it is loaded, and asks for it again later. On the busy keys, the
   * next invalidation usually removes a stale row before any call has to miss it.
   */
  async race(key: string): Promise<void> {
    const { world } = this;
    const anyProcess = () => world.pick(...world.processes.filter(({ isClosed }) => !isClosed));
    this.load(anyProcess(), key, 150);
    await pass(world.pick(20, 80));
    this.invalidate(anyProcess(), key);
    await pass(1200);
    this.load(anyProcess(), key, 0);
  }

  private start(
    process: Process | null,
    name: string,
    run: (what: string) => Promise<unknown>,
    limitMs = Number.POSITIVE_INFINITY,
  ): void {
    const { world } = this;
    const [beganMs, wasClosed] = [now(), process?.isClosed];
    const call = {
      what: `${name} of ${process?.name ?? 'a plain client'} from ${Math.round(beganMs)} ms`,
    };
    const allowed = ['LOAD_TIMEOUT', 'UNREADABLE', ...(world.hasFaults ? outageCodes : [])];
    world.tell(call.what);
    this.open.add(call);
    void run(call.what)
      .then(
        () => wasClosed && world.violate(2, `${call.what} works after close()`),
        (error: Error & { readonly code?: string }) => {
          if (error === intended || allowed.includes(error.code!)) return;
          if (error.code !== 'CLOSED' || !process?.isClosed)
            world.violate(2, `${call.what} fails with ${error.stack}`);
        },
      )
      .then(() => {
        this.open.delete(call);
        if (now() - beganMs > limitMs) world.violate(2, `${call.what} takes over ${limitMs} ms`);
      });
  }

  private expectation({ cache, options, outageMs }: Process, key: string, what: string) {
    const behindMs = now() - (this.caughtUpAtMs.get(cache) ?? Number.NEGATIVE_INFINITY);
    const stalenessMs = Math.min(Math.max(options.maxStaleness, outageMs), behindMs);
    const faultOf = this.database.expectation(key, cache, stalenessMs, this.world.cachesMisses);
    return (found: Found) => {
      const fault = faultOf(found);
      if (fault !== null) this.world.violate(1, `${what} ${fault}`);
    };
  }

  private catchUp(process: Process, key: string): void {
    const beganMs = now();
    this.start(process, 'caughtUp', async () => {
      await process.cache.caughtUp();
      this.caughtUpAtMs.set(process.cache, beganMs);
      this.load(process, key);
    });
  }

  private load(process: Process, key: string, loaderMs?: number): void {
    const { world } = this;
    const options = { ...(world.oneIn(2) && world.drawOptions()), tags: world.tagsOf(key) };
    const never = Number.POSITIVE_INFINITY;
    const abortMs = world.oneIn(5) ? world.pick(1, 3, 8, 20, 300) : never;
    const hardMs = options.hardTimeout ?? process.options.hardTimeout ?? never;
    const limitMs = Math.min(
      abortMs + 1,
      hardMs + (world.hasFaults ? slackMs.faults : slackMs.calm),
    );
    const caller = new AbortController();
    if (abortMs < never) setTimeout(() => caller.abort(intended), abortMs);
    const all = {
      ...options,
      ...(world.oneIn(15) && { ttl: () => 0 }),
      signal: caller.signal,
    };
    const isMany = world.oneIn(4);
    // The keys of one call share their tags.
    const others = keys.filter((each) => String(world.tagsOf(each)) === String(options.tags));
    const wanted = isMany ? [key, ...others.filter(() => !world.oneIn(4))] : [key];
    const loadRows = this.loader(process, loaderMs);
    const loadRow = (signal: AbortSignal) => {
      const rows = loadRows([key], signal);
      return rows instanceof Map ? rows.get(key) : rows.then((loaded) => loaded.get(key));
    };
    const run = async (what: string) => {
      const checks = wanted.map((each) => this.expectation(process, each, what));
      const found = isMany
        ? await process.cache.getManyOrLoad(wanted, loadRows, all)
        : new Map([[key, await process.cache.getOrLoad(key, loadRow, all)]]);
      for (const [at, check] of checks.entries()) check(found.get(wanted[at]!));
    };
    const name = isMany ? 'getManyOrLoad' : 'getOrLoad';
    this.start(process, `${name}(${wanted}, ${JSON.stringify(options)})`, run, limitMs);
  }

  private loader(process: Process, loaderMs: number | undefined) {
    const { world } = this;
    const { loaders } = process;
    return (missing: string[], signal: AbortSignal): Rows | Promise<Rows> => {
      if (process.isClosed) world.violate(2, `a loader of ${process.name} starts after close()`);
      loaders.calls++;
      const rows: Rows = new Map(
        missing.map((key) => [
          key,
          this.database.read(key) ?? world.pick(undefined, undefined, null),
        ]),
      );
      const end = (): Rows => {
        const fails = world.oneIn(12);
        if (!signal.aborted) loaders[fails ? 'failed' : 'succeeded']++;
        if (fails) throw intended;
        if (!world.oneIn(20)) return rows;
        return rows.set(missing[0]!, { version: -1, poison: world.pick('encode', 'decode') });
      };
      const ms = loaderMs ?? world.pick(0, 2, 5, 10, 30, 100, 400, 2500);
      const loading = {
        what: `${process.name} loads ${JSON.stringify([...rows])} in ${ms} ms`,
      };
      world.tell(loading.what);
      if (ms === 0) return end();
      this.open.add(loading);
      const slept = new Promise((resolve, reject) => {
        setTimeout(resolve, ms);
        if (world.oneIn(2)) return;
        if (signal.aborted) reject(intended);
        signal.addEventListener('abort', () => reject(intended));
      });
      return slept.then(end).finally(() => this.open.delete(loading));
    };
  }

  private read(process: Process, key: string): void {
    const { cache } = process;
    const get = this.world.pick<() => Promise<Found>>(
      () => cache.get(key),
      async () => (await cache.getMany(keys)).get(key),
      async () => ((await cache.has(key)) ? cache.peek(key) : undefined),
    );
    this.start(process, `get(${key})`, async (what) => {
      const check = this.expectation(process, key, what);
      const found = await get();
      if (found !== undefined) check(found);
    });
  }

  private invalidate(process: Process, key: string): void {
    const { world } = this;
    const { cache } = process;
    if (this.locked.has(key)) return;
    type Way = readonly [name: string, by: Process | null, run: () => Promise<unknown>];
    const plain: Way = ['DEL', null, () => world.plain.del(prefix + key)];
    const { keyv } = world;
    const byKeyv: Way = ['Keyv', null, () => (world.oneIn(3) ? keyv!.clear() : keyv!.delete(key))];
    const [name, by, run] = world.pick<Way>(
      ['delete', process, () => cache.delete(key)],
      ['delete of two', process, () => cache.delete('other', key)],
      ['update to nothing', process, () => cache.update(key, () => undefined)],
      ['clear', process, () => cache.clear(world.pick('', key[0]!, key))],
      ...world
        .tagsOf(key)
        .map((tag): Way => ['invalidateTags', process, () => cache.invalidateTags(tag)]),
      plain,
      plain,
      ...(keyv === null ? [] : [byKeyv]),
    );
    const acknowledged = this.database.change(key, !world.oneIn(3));
    this.start(by, `${name} for ${key}`, () => run().then(() => acknowledged(by?.cache ?? null)));
  }

  private useKeyv(store: KeyvStore, key: string): void {
    const { world, database } = this;
    if (!world.oneIn(4)) {
      this.start(null, `get(${key}) with Keyv`, async (what) => {
        const faultOf = database.expectation(key, store, keyvStalenessMs, false);
        const text = await store.get(key);
        const fault = text === undefined ? null : faultOf(JSON.parse(text) as Found);
        if (fault !== null) world.violate(1, `${what} ${fault}`);
      });
    } else this.writeThrough(null, key, (row) => store.set(key, JSON.stringify(row), 5000));
  }

  private writeThrough(
    process: Process | null,
    key: string,
    write: (row: Row) => Promise<unknown>,
  ): void {
    const { database, locked } = this;
    if (locked.has(key) || process?.isClosed) return;
    locked.add(key);
    const acknowledged = database.change(key, true);
    this.start(process, `write of ${key}`, async () => {
      try {
        await write(database.read(key)!);
        acknowledged(process?.cache ?? null);
      } catch (error) {
        database.uncertain.add(key);
        throw error;
      } finally {
        locked.delete(key);
      }
    });
  }

  private write(
    { cache }: Process,
    key: string,
    row: Row,
    tags: readonly string[],
  ): Promise<unknown> {
    const { world } = this;
    const options = { tags, ...(world.oneIn(2) && { ttl: world.pick(100, 5000) }) };
    if (world.oneIn(2)) return cache.set(key, row, options);
    return cache.update(key, () => pass(world.pick(0, 5)).then(() => row), options);
  }

  /** Writes one key several times without waiting. Only the last value may remain. */
  private burst(process: Process): void {
    const { world } = this;
    const key = `ordered${this.bursts++}`;
    const count = 2 + world.below(3);
    this.start(process, `writes of ${key}`, async (what) => {
      const write = (version: number) =>
        world.oneIn(3)
          ? process.cache.delete(key)
          : this.write(process, key, { version }, world.pick([], ['all'], [key]));
      await Promise.all(Array.from({ length: count }, (_, version) => write(version)));
      const found = await process.cache.get(key);
      if (found && found.version !== count - 1) world.violate(2, `${what} are out of order`);
    });
  }
}
