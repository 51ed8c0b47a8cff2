/** The names of the shards, and requests that visit each of them. */
import type { ShardNames } from '../../src/features/shards/shapes/names.js';
import { noLeaderReason } from '../../src/group/no-leader.js';
import { type RequestOptions, ResponseError, readJson } from './api.js';
import { chosenShard } from './chosen-shard.js';
import { joined } from './format.js';
import { Store } from './store.js';

const none: ShardNames = { own: null, all: [], reachesAll: false };
const storageKey = 'shard';

export const shardNames = new Store<ShardNames>(none);

/** Does nothing unless the node reaches other shards. */
export function chooseShard(name: string | null | undefined): void {
  if (!name || !shardNames.value.reachesAll) return;
  sessionStorage.setItem(storageKey, name);
  chosenShard.set(name);
}

/** Rejects like readJson(). */
export async function loadShardNames(signal: AbortSignal | null = null): Promise<void> {
  const names = await readJson<ShardNames>('v1/shard-names', { signal }).catch((error) => {
    // The user may have no permissions at all.
    const isRefused = error instanceof ResponseError && error.status === 403;
    if (isRefused) return shardNames.value;
    throw error;
  });
  const wanted = chosenShard.value ?? sessionStorage.getItem(storageKey);
  const known = names.all.find((name) => name === wanted) ?? names.own;
  chosenShard.set(names.reachesAll ? known : null);
  if (JSON.stringify(names) !== JSON.stringify(shardNames.value)) shardNames.set(names);
}

/** A shard that has not given its part of a result. */
export interface MissingShard {
  readonly shard: string;
  readonly why: string;
}

export interface Visited<T> {
  /** Never empty. The shard is null if the node only answers for its own cluster. */
  readonly answers: readonly { readonly shard: string | null; readonly value: T }[];
  readonly missing: readonly MissingShard[];
}

/** Returns the shards that a search has to visit now. */
export async function shardsToVisit(signal: AbortSignal | null): Promise<(string | null)[]> {
  if (shardNames.value.own !== null) await loadShardNames(signal);
  const { all, reachesAll } = shardNames.value;
  return reachesAll ? [...all] : [null];
}

/** Asks the shards in parallel. Rejects if none of them answers. */
export async function visit<T>(
  shards: readonly (string | null)[],
  ask: (shard: string | null) => Promise<T>,
): Promise<Visited<T>> {
  const results = await Promise.allSettled(shards.map(ask));
  const answers = results.flatMap((result, at) =>
    result.status === 'fulfilled' ? [{ shard: shards[at]!, value: result.value }] : [],
  );
  if (answers.length === 0) throw (results[0] as PromiseRejectedResult).reason;
  const missing = results.flatMap((result, at) =>
    result.status === 'rejected' ? [missingShard(shards[at]!, result.reason)] : [],
  );
  return { answers, missing };
}

export function missingShard(shard: string, error: unknown): MissingShard {
  const why = error instanceof ResponseError ? reasonIn(error.message) : 'No response.';
  return { shard, why };
}

/** Returns an error of a read as a sentence. */
export function reasonIn(error: string): string {
  if (error.endsWith(noLeaderReason)) return "The node can't reach a leader.";
  return error.replace(
    /^CLUSTERDOWN (.)(.*)/,
    (_, first, rest) => `${first.toUpperCase()}${rest}.`,
  );
}

/** Like readJson(), at each shard. */
export async function readAll<T>(path: string, options: RequestOptions = {}): Promise<Visited<T>> {
  const shards = await shardsToVisit(options.signal ?? null);
  return visit(shards, (shard) => readJson<T>(path, { ...options, shard }));
}

/** Returns "shard a" or "shards a and b". */
export function shardsText(names: readonly string[]): string {
  return `${names.length === 1 ? 'shard' : 'shards'} ${joined(names)}`;
}

/** Says where a search has looked, as in " in all 3 shards". Empty if there are no shards. */
export function scopeText(missing: readonly MissingShard[]): string {
  const { own, all, reachesAll } = shardNames.value;
  if (own === null) return '';
  const reached = all.filter((name) => !missing.some(({ shard }) => shard === name));
  if (reachesAll && missing.length === 0 && all.length > 1) return ` in all ${all.length} shards`;
  return ` in ${shardsText(reachesAll ? reached : [own])}`;
}

export function sumOf<T>(values: readonly T[], of: (value: T) => number): number {
  return values.reduce((sum, value) => sum + of(value), 0);
}
