/** Merges the sorted pages of keys of all shards into one list. */
import type { KeyRow, OrderedKeyPage } from '../../../src/features/http/shapes/keys.js';
import { readJson } from '../../data/api.js';
import { type MissingShard, missingShard, shardsToVisit, sumOf, visit } from '../../data/shards.js';
import { mergeRows, type Source } from './merge-rows.js';
import type { Order } from './place.js';

interface ShardPages extends Source {
  readonly shard: string | null;
  cursor: string | null;
  found: number;
  looked: number;
}

export interface MergedPage {
  readonly keys: readonly KeyRow[];
  readonly found: number;
  readonly looked: number;
  readonly hasMore: boolean;
  readonly missing: readonly MissingShard[];
}

export class MergedPages {
  private sources: ShardPages[] = [];
  private missing: readonly MissingShard[] = [];
  /** A key that moves during the search may come from two shards. */
  private readonly seen = new Set<string>();

  constructor(
    private readonly path: string,
    private readonly order: Order,
  ) {}

  get isBegun(): boolean {
    return this.sources.length > 0;
  }

  /** Rejects if no shard has answered. It can then be called again. */
  async next(count: number, signal: AbortSignal): Promise<MergedPage> {
    if (this.isBegun) await this.refill(count, signal);
    else await this.begin(count, signal);
    const { sources, missing, seen } = this;
    const rows = mergeRows(sources, this.order, count);
    return {
      keys: sources.length === 1 ? rows : rows.filter(({ key }) => !seen.has(key) && seen.add(key)),
      found: sumOf(sources, ({ found }) => found),
      looked: sumOf(sources, ({ looked }) => looked),
      hasMore: sources.some(({ rows, hasMore }) => hasMore || rows.length > 0),
      missing,
    };
  }

  private read(shard: string | null, cursor: string | null, count: number, signal: AbortSignal) {
    const after = cursor === null ? '' : `&${new URLSearchParams({ cursor })}`;
    return readJson<OrderedKeyPage>(`${this.path}${after}&count=${count}`, { signal, shard });
  }

  private async begin(count: number, signal: AbortSignal): Promise<void> {
    const ask = (shard: string | null) => this.read(shard, null, count, signal);
    const { answers, missing } = await visit(await shardsToVisit(signal), ask);
    this.missing = missing;
    this.sources = answers.map(({ shard, value: { keys, ...page } }) => ({
      ...page,
      shard,
      rows: [...keys],
      hasMore: page.cursor !== null,
    }));
  }

  private async refill(count: number, signal: AbortSignal): Promise<void> {
    const short = this.sources.filter(({ hasMore, rows }) => hasMore && rows.length < count);
    const asked = short.map(async (source) => {
      try {
        const { keys, ...page } = await this.read(source.shard, source.cursor, count, signal);
        Object.assign(source, page, { hasMore: page.cursor !== null });
        source.rows.push(...keys);
      } catch (error) {
        if (this.sources.length === 1 || signal.aborted) throw error;
        source.hasMore = false;
        this.missing = [...this.missing, missingShard(source.shard!, error)];
      }
    });
    await Promise.all(asked);
  }
}
