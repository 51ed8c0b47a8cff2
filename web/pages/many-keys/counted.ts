/** Counts the keys for a bulk action. */
import type { KeyCount } from '../../../src/features/inspection/shapes/jobs.js';
import type { NearCaches } from '../../../src/features/inspection/shapes/near-caches.js';
import { readJson } from '../../data/api.js';
import { keyText } from '../../data/bytes.js';

/** The selection of keys, as in the address of the page. */
export interface Chosen {
  readonly db: string;
  /** A pattern as for KEYS. */
  readonly match: string;
  /** Type of the keys. Empty for all types. */
  readonly type: string;
}

export interface Counted extends KeyCount {
  readonly chosen: Chosen;
  /** Time of the count in Unix ms. */
  readonly at: number;
}

export function queryOf({ db, match, type }: Chosen): string {
  return String(new URLSearchParams({ db, match, ...(type === '' ? {} : { type }) }));
}

/** Counting takes longer than other reads, as it searches all keys. */
const countMsMax = 60_000;

export async function countKeys(chosen: Chosen, signal: AbortSignal): Promise<Counted> {
  const path = `v1/key-count?${queryOf(chosen)}`;
  const found = await readJson<KeyCount>(path, { msMax: countMsMax, signal });
  return { ...found, chosen, at: Date.now() };
}

/**
 * Returns the names of applications that have keys of the folder in a near cache. Returns none if
 * the pattern is not a folder.
 */
export async function holdersOf({ match }: Chosen): Promise<readonly string[]> {
  const [, folder] = /^([^*?[\\:]+):/.exec(match) ?? [];
  if (folder === undefined) return [];
  const { applications } = await readJson<NearCaches>('v1/near-caches');
  return applications
    .filter(({ folders }) => folders.some((each) => keyText(each.folder).startsWith(`${folder}:`)))
    .map(({ name, address }) => name || (address ?? 'unnamed'));
}
