/** Near caches in a scenario, in front of a model database with an outbox. */
import type { NearCache, NearCacheOptions } from '../../../src/client/index.js';
import { ModelOutbox } from '../../harness/caching/outbox.js';
import { pass, until } from '../../harness/scenario/index.js';
import { cacheAt } from '../application.js';

type Cache = NearCache<unknown>;

export class Fleet {
  readonly outbox = new ModelOutbox();
  readonly rows = new Map<string, number>();
  /** Runs before and after each query of a relay. */
  onStep: (step: string) => unknown = () => {};

  constructor(private readonly node: { readonly url: string }) {}

  /** Starts a process, and waits for its first proof. */
  async add(options: NearCacheOptions<unknown> = {}): Promise<Cache> {
    const source = this.outbox.source((step) => pass(1).then(() => this.onStep(step)));
    const cache = await cacheAt(this.node, { source, ...options });
    await proven(cache);
    return cache;
  }

  change(key: string): void {
    this.rows.set(key, (this.rows.get(key) ?? 0) + 1);
    this.outbox.commit(['key', key]);
  }

  read(cache: Cache, key: string): Promise<unknown> {
    return cache.getOrLoad(key, () => this.rows.get(key) ?? 0);
  }

  /** Resolves when a relay is stopped at this step, with the function that lets it continue. */
  holdAt(wanted: string): Promise<() => void> {
    return new Promise((held) => {
      this.onStep = (step) => {
        if (step !== wanted) return null;
        this.onStep = () => {};
        return new Promise<void>((resume) => held(resume));
      };
    });
  }
}

export const proven = (cache: Cache) => until(() => cache.stats.source!.proven);
export const lapsed = (cache: Cache) => until(() => !cache.stats.source!.proven);
