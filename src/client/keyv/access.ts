/**
 * The Keyv store's plain reads and writes, which guarded-access.ts builds on. With `failFast`, a
 * known outage doesn't delay a read or a *fill*, which is the `set` that stores a value after a
 * miss.
 */
import { isOutage } from '../connect/outcome.js';
import { TgcacheError } from '../errors.js';
import { type CacheInternals, NearCache } from '../near/near-cache.js';

export interface Access {
  get(key: string): Promise<string | undefined>;
  /** `ttlMs` is null for no expiry. */
  set(key: string, text: string, ttlMs: number | null): Promise<void>;
  close(): void;
}

/** The limit on remembered misses. A forgotten miss's `set` waits in an outage like any write. */
const missedMax = 10_000;

export class PlainAccess implements Access {
  readonly inner: CacheInternals<string>;
  /** The keys whose next `set` is probably a fill. */
  private readonly missed = new Set<string>();

  constructor(
    readonly cache: NearCache<string>,
    private readonly isFailFast: boolean,
  ) {
    this.inner = NearCache.internalsOf(cache);
  }

  async get(key: string): Promise<string | undefined> {
    if (!this.isFailFast) return this.cache.get(key);
    let text: string | undefined;
    try {
      text = await this.read(key);
      return text;
    } finally {
      if (this.missed.size >= missedMax) this.missed.clear();
      if (text === undefined) this.missed.add(key);
    }
  }

  async set(key: string, text: string, ttlMs: number | null): Promise<void> {
    const written = this.cache.set(key, text, ttlMs === null ? {} : { ttl: ttlMs });
    await (this.missed.delete(key) ? this.awaitUnlessDown(written) : written);
  }

  /**
   * Waits for a write, unless there is a known outage. What looks like a fill may be a real write,
   * so it is still sent during an outage, but the caller gets an `UNCERTAIN` error instead of
   * waiting for it.
   */
  async awaitUnlessDown(written: Promise<unknown>): Promise<void> {
    written.catch(() => {});
    await this.unlessDown(() => written, 'UNCERTAIN');
  }

  close(): void {
    this.missed.clear();
  }

  /** Reads a key without expecting a fill. */
  async read(key: string): Promise<string | undefined> {
    if (!this.isFailFast) return this.cache.get(key);
    const { store, counts, staleWhileDisconnected } = this.inner;
    // `whenDisconnected` may also allow an entry that isn't fresh.
    const fresh = store.fresh(key);
    if (fresh !== undefined) counts.hits++;
    const entry = fresh ?? staleWhileDisconnected(key);
    if (entry !== null) return entry.value as string | undefined;
    return this.unlessDown(() => this.cache.get(key), 'UNREACHABLE');
  }

  /**
   * Returns the result of `call`, or rejects with `code` as soon as an outage is known. ask() turns
   * every error into null, which we take for an outage. So the promise is wrapped in an object,
   * which lets all other errors reach the caller.
   */
  private async unlessDown<Result>(
    call: () => Promise<Result>,
    code: 'UNREACHABLE' | 'UNCERTAIN',
  ): Promise<Result> {
    const answer = await this.inner.store.reachability.ask(async () => {
      const result = call();
      await result.catch((error: unknown) => {
        if (error instanceof TgcacheError && isOutage(error)) throw error;
      });
      return { result };
    });
    if (answer !== null) return answer.result;
    const effect = code === 'UNCERTAIN' ? ', so the key may or may not have been written' : '';
    throw new TgcacheError(code, `the cluster is unreachable${effect}`);
  }
}
