/** Counts the keys for a bulk action. */
import type { KeyCount } from '../../../src/features/inspection/shapes/jobs.js';
import type { NearCaches } from '../../../src/features/inspection/shapes/near-caches.js';
import { keyText } from '../../data/bytes.js';
import { type MissingShard, readAll, sumOf } from '../../data/shards.js';

/** The selection of keys, as in the address of the page. */
export interface Chosen {
  readonly db: string;
  /** A pattern as for KEYS. */
  readonly match: string;
  /** Type of the keys. Empty for all types. */
  readonly type: string;
}

export interface Counted extends Omit<KeyCount, 'until'> {
  /** The count of each shard. The shard is null if the node only answers for its own cluster. */
  readonly parts: readonly (KeyCount & { readonly shard: string | null })[];
  readonly missing: readonly MissingShard[];
  readonly chosen: Chosen;
  /** Time of the count in Unix ms. */
  readonly at: number;
}

export function queryOf({ db, match, type }: Chosen): string {
  return String(new URLSearchParams({ db, match, ...(type === '' ? {} : { type }) }));
}

/** Counting takes longer than other reads, as it searches all keys. */
const countMsMax = 60_000;

/** Before a deletion it stops guarded fills, which would store their keys afterwards. */
export async function countKeys(
  chosen: Chosen,
  isForDeletion: boolean,
  signal: AbortSignal,
): Promise<Counted> {
  if (!isForDeletion) return countAll(chosen, '', signal);
  const fenced = await countAll(chosen, '&fence=true', signal);
  const reasons = fenced.parts.flatMap((part) => part.whyNotFenced ?? []);
  const whyNotFenced = fenced.missing.length > 0 ? "a node isn't responding" : (reasons[0] ?? null);
  return { ...fenced, whyNotFenced };
}

async function countAll(chosen: Chosen, more: string, signal: AbortSignal): Promise<Counted> {
  const path = `v1/key-count?${queryOf(chosen)}${more}`;
  const { answers, missing } = await readAll<KeyCount>(path, { msMax: countMsMax, signal });
  const parts = answers.map(({ shard, value }) => ({ ...value, shard }));
  const sum = (field: 'keys' | 'bytes' | 'soonGone' | 'notExportable' | 'usedMost') =>
    sumOf(parts, (part) => part[field] ?? 0);
  const samplesMax = Math.max(...parts.map(({ samples }) => samples.length));
  const ofEach = Math.ceil(samplesMax / Math.max(1, parts.filter(({ keys }) => keys > 0).length));
  return {
    keys: sum('keys'),
    bytes: sum('bytes'),
    soonGone: sum('soonGone'),
    notExportable: sum('notExportable'),
    usedMost: sum('usedMost'),
    samples: [...new Set(parts.flatMap(({ samples }) => samples.slice(0, ofEach)))],
    parts,
    missing,
    chosen,
    at: Date.now(),
  };
}

/**
 * Returns the names of applications that have keys of the folder in a near cache. Returns none if
 * the pattern is not a folder.
 */
export async function holdersOf({ match }: Chosen): Promise<readonly string[]> {
  const [, folder] = /^([^*?[\\:]+):/.exec(match) ?? [];
  if (folder === undefined) return [];
  const { answers } = await readAll<NearCaches>('v1/near-caches');
  // An application is connected to each shard.
  const applications = answers.map(({ value }) => value.applications);
  const holders = applications.map((some) =>
    some
      .filter(({ folders }) =>
        folders.some((each) => keyText(each.folder).startsWith(`${folder}:`)),
      )
      .map(({ name, address }) => name || (address ?? 'unnamed')),
  );
  return holders.length === 1 ? holders[0]! : [...new Set(holders.flat())];
}
