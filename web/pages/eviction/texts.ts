/** The figures, findings and eviction reasons on the Eviction page. */
import type {
  Eviction,
  EvictionRow,
  UnevictableKeys,
} from '../../../src/features/inspection/shapes/eviction.js';
import { about, count, percent, plural, size } from '../../data/format.js';
import { type FindingRow, findingRow, type Stat } from '../../data/summary.js';

export interface Limit {
  /** Used share of the limit that is closer to being reached. It can be a little greater than 1. */
  readonly share: number;
  readonly text: string;
  /**
   * Ms until the limit is reached, at the rate of the last hour or minute, whichever is lower. Null
   * if the usage does not grow, or if this is not known yet.
   */
  readonly fullInMs: number | null;
  readonly isMemory: boolean;
}

const fullFrom = 0.99;
/** A rate over a shorter time says little. */
const rateMsMin = 120_000;
const forecastMsMax = 30 * 86_400_000;

/** Returns null if there is no limit. */
export function limitOf({ maxmemory, maxkeys, usedBytes, keys, lately }: Eviction): Limit | null {
  const memory = maxmemory === 0 ? 0 : usedBytes / maxmemory;
  const number = maxkeys === 0 ? 0 : keys / maxkeys;
  if (maxmemory === 0 && maxkeys === 0) return null;
  const isMemory = maxkeys === 0 || (maxmemory > 0 && memory >= number);
  const left = isMemory ? maxmemory - usedBytes : maxkeys - keys;
  const average = isMemory ? lately.bytesPerMinute : lately.keysPerMinute;
  const recent = isMemory ? lately.recentBytesPerMinute : lately.recentKeysPerMinute;
  const perMinute = Math.min(average, recent);
  const fullInMs = (left / perMinute) * 60_000;
  const isKnown = perMinute > 0 && lately.overMs >= rateMsMin && fullInMs < forecastMsMax;
  return {
    share: Math.max(memory, number),
    text: isMemory ? size(maxmemory) : plural(maxkeys, 'key'),
    fullInMs: isKnown ? Math.max(0, fullInMs) : null,
    isMemory,
  };
}

/** Nodes don't record reads below this share of the limit. */
export const readsRecordedFrom = 0.75;

export const isFull = ({ share }: Limit) => share >= fullFrom;

/** The same time as in examples/prometheus/alerts.yml. */
const warnedMs = 3_600_000;
/** If a greater share of the evicted keys is written again, a higher limit would help. */
const manyReturned = 0.1;
/** Over a shorter time, it is too early to judge how many evicted keys are written again. */
const judgeMsMin = 600_000;

/** Returns the share of evicted keys that were written again. Null if it means nothing. */
function returnedShare({ lately, policy, seesLoop }: Eviction): number | null {
  // In a loop, most evicted keys are forgotten before they are written again.
  if (seesLoop || policy === 'tlru-due' || policy === 'volatile-ttl') return null;
  return lately.evicted === 0 ? null : lately.returned / lately.evicted;
}

/** The `unevictable-keys` finding starts at the same share. */
const unevictableShareMax = 0.8;

/** Returns the keys that the policy may not evict. */
export function unevictableOf(view: Eviction): UnevictableKeys {
  if (view.policy === 'noeviction') return { keys: view.keys, bytes: view.usedBytes };
  return view.unevictable;
}

function unevictableShare(view: Eviction): number {
  const { keys, bytes } = unevictableOf(view);
  const { maxmemory, maxkeys } = view;
  return Math.max(maxmemory === 0 ? 0 : bytes / maxmemory, maxkeys === 0 ? 0 : keys / maxkeys);
}

export function evictionStats(view: Eviction, limit: Limit | null): readonly Stat[] {
  const { usedBytes, maxmemory, keys, maxkeys, policy, lately, kept } = view;
  const used: readonly Stat[] = [
    ['Memory used', size(usedBytes), maxmemory === 0 ? '' : `of ${size(maxmemory)}`],
    ['Keys', count(keys), maxkeys === 0 ? '' : `of ${count(maxkeys)}`],
    ['Policy', policy],
  ];
  if (limit === null) return used;
  const period = `last ${about(lately.overMs)}`;
  const [returned, reads] = [returnedShare(view), lately.hits + lately.misses];
  const staying = unevictableOf(view);
  return [
    ...used,
    ['Can be evicted', size(usedBytes - staying.bytes), `(${plural(keys - staying.keys, 'key')})`],
    ["Can't be evicted", size(staying.bytes), `(${plural(staying.keys, 'key')})`],
    ['Limit used', percent(limit.share)],
    ['Time until full', isFull(limit) || limit.fullInMs === null ? null : about(limit.fullInMs)],
    ['Evictions', count(lately.evictedPerMinute), 'last minute'],
    ['Evicted and rewritten', returned === null ? null : percent(returned), period],
    ['Hit ratio on this node', reads === 0 ? null : percent(lately.hits / reads), period],
    ['Protected keys', kept.keys === 0 ? null : count(kept.keys), `(${size(kept.bytes)})`],
  ];
}

export function evictionFindings(view: Eviction, limit: Limit | null): readonly FindingRow[] {
  const { policy, nextFrom, seesLoop, lately, evictedWithoutTtlMsAgo: msAgo } = view;
  if (limit === null) {
    const remedy = "Set a limit so that the cache can't use all of the machine's memory.";
    return [findingRow('info', 'No limit is set, so no keys are evicted.', remedy)];
  }
  const rows: FindingRow[] = [];
  const makeSpace =
    policy === 'reloadable-tlru'
      ? 'Add the prefixes of cached data under Edit limit, delete keys, or raise the limit.'
      : 'Delete keys, raise the limit, or allow more keys to be evicted.';
  if (isFull(limit) && (policy === 'noeviction' || nextFrom === null)) {
    const what = limit.isMemory ? 'Memory is full' : 'The key limit has been reached';
    const cause = `${what} and no keys can be evicted, so writes are rejected.`;
    rows.push(findingRow('critical', cause, makeSpace));
  } else if (unevictableShare(view) >= unevictableShareMax) {
    const cause =
      `Keys that can't be evicted take up ${percent(unevictableShare(view))} of the limit, and ` +
      'writes fail when no more fit.';
    rows.push(findingRow('warning', cause, makeSpace));
  }
  if (msAgo !== null && msAgo <= warnedMs) {
    const cause = `Jobs may be lost: a key without a TTL was evicted ${about(msAgo)} ago.`;
    const remedy =
      'Set maxmemory-policy to reloadable-tlru, and leave default-ttl and max-ttl unset.';
    rows.push(findingRow('critical', cause, remedy));
  }
  if (isFull(limit) && lately.overMs >= judgeMsMin && (returnedShare(view) ?? 0) >= manyReturned) {
    const cause = 'Many evicted keys are being written again.';
    rows.push(findingRow('info', cause, `Raise the limit above ${limit.text} to keep them.`));
  }
  if (seesLoop) {
    const cause = 'An application is cycling through more keys than fit, so only some are kept.';
    rows.push(findingRow('info', cause, 'Raise the limit to keep all of them.'));
  }
  return rows;
}

const times = ['not used', 'used once', 'used twice', 'used 3 times'] as const;

function unproven({ uses, usesForSize, changedMsAgo }: EvictionRow): string {
  const used = times[(uses ?? 0) - usesForSize]!;
  const ago = changedMsAgo === null ? '' : ` ${about(changedMsAgo)} ago`;
  // A later write counts as a use.
  const text = used === times[0] ? `No use recorded since it was written${ago}` : `Only ${used}`;
  return usesForSize === 0 ? text : `${text} (small keys get one extra use)`;
}

export function reason(row: EvictionRow): string {
  const { uses } = row;
  switch (row.why) {
    case 'unproven':
      return unproven(row);
    case 'unpaid':
      return uses === 0 ? 'No recent use recorded' : 'Too large to keep after a single use';
    case 'rounds-given':
      return 'Too many other keys were skipped before it';
    case 'ends-first':
      return 'Expires soonest';
    case 'idle-longest':
      return 'Least recently used key without a TTL';
    case 'least-recent':
      return 'Least recently used';
    case 'proven':
      return `Promoted to the main queue (${times[uses ?? 2]!})`;
    case 'small':
      return 'Promoted because it is small';
    case 'paid':
      return 'Recently used';
  }
}
