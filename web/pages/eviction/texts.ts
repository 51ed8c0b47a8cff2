/** Texts for the page Eviction. */
import type { Eviction, EvictionRow } from '../../../src/features/inspection/shapes/eviction.js';
import { about, count, percent, plural, size } from '../../data/format.js';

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
  const perMinute = Math.min(average, recent ?? average);
  const fullInMs = (left / perMinute) * 60_000;
  const isKnown = perMinute > 0 && lately.overMs >= rateMsMin && fullInMs < forecastMsMax;
  return {
    share: Math.max(memory, number),
    text: isMemory ? size(maxmemory) : plural(maxkeys, 'key'),
    fullInMs: isKnown ? Math.max(0, fullInMs) : null,
    isMemory,
  };
}

export const isFull = ({ share }: Limit) => share >= fullFrom;

const fullOf = ({ isMemory }: Limit) =>
  isMemory ? 'Memory is full' : 'The maximum number of keys is reached';

/** Returns why writes are rejected. Null if they are not. */
function whyRejected(view: Eviction): string | null {
  const limit = limitOf(view);
  if (limit === null || !isFull(limit)) return null;
  const what = fullOf(limit);
  if (view.policy === 'noeviction') return `${what}, so writes are rejected.`;
  return view.nextFrom === null ? `${what}, and no key can be evicted: writes are rejected.` : null;
}

/** The same time as in examples/prometheus/alerts.yml. */
const warnedMs = 3_600_000;

/** Returns a warning if keys that may be jobs were evicted recently. Null if none were. */
export function evictedJobs({ evictedWithoutTtlMsAgo: msAgo }: Eviction): string | null {
  if (msAgo === null || msAgo > warnedMs) return null;
  return `Jobs may be lost: a key without a TTL was evicted ${about(msAgo)} ago.`;
}

/** Returns what protects jobs, if that is needed. */
export function evictedJobsAdvice(view: Eviction): string | null {
  if (evictedJobs(view) === null) return null;
  return (
    'Queue libraries store jobs in such keys. The policy volatile-tlru keeps them, unless ' +
    'default-ttl or max-ttl is set.'
  );
}

function fullText(view: Eviction, limit: Limit): string {
  const why = whyRejected(view);
  if (why !== null) return why;
  const what = fullOf(limit);
  const { evictedPerMinute } = view.lately;
  if (evictedPerMinute === 0) return `${what}. No key was evicted in the last minute.`;
  const verb = evictedPerMinute === 1 ? 'is' : 'are';
  return `${what}: ${plural(evictedPerMinute, 'key')} ${verb} evicted per minute.`;
}

export function title(view: Eviction, limit: Limit | null): string {
  if (limit === null) return 'No limit is set, so no keys are evicted.';
  if (isFull(limit)) return fullText(view, limit);
  // The limit was raised, or many keys have just been removed.
  const when = view.lately.evictedPerMinute > 0 ? ' now' : '';
  return `No evictions${when}: ${percent(limit.share)} of ${limit.text} ${
    limit.isMemory ? 'is' : 'are'
  } used.`;
}

/** If a greater share of the evicted keys is set again, a higher limit is useful. */
const manyReturned = 0.1;
/** With a lower hit ratio, the cache is of little use, whatever its limit. */
const fewHits = 0.5;
const judgeReadsMin = 100;
/** Over a shorter time, it is too early to judge how many evicted keys are set again. */
const judgeMsMin = 600_000;

function returnedText({ lately, policy, seesLoop }: Eviction, { text }: Limit): string {
  const { evicted, returned, overMs, hits, misses } = lately;
  if (evicted === 0 || policy === 'tlru-due' || policy === 'volatile-ttl') return '';
  if (overMs < judgeMsMin) {
    const left = `${plural(evicted, 'key')} evicted in the last ${about(overMs)}`;
    return `${left}; ${returned === 0 ? 'none' : count(returned)} of them set again so far.`;
  }
  // In a loop, most evicted keys are forgotten before they are set again.
  if (seesLoop) return '';
  const share = returned / evicted;
  const when = overMs > 3_500_000 ? 'within the hour' : `in the last ${about(overMs)}`;
  const fact = `${percent(share)} of the evicted keys were set again ${when}`;
  if (share < manyReturned) {
    const reads = hits + misses;
    const isMissing = reads >= judgeReadsMin && hits / reads < fewHits;
    if (isMissing) return `Only ${fact}, but only ${percent(hits / reads)} of reads found a key.`;
    return `Only ${fact}: the limit of ${text} is sufficient.`;
  }
  return `${fact}: a limit above ${text} would keep them.`;
}

function keptText({ kept }: Eviction): string {
  if (kept.keys === 0) return '';
  const prefixes = kept.prefixes === '' ? '' : `, and those that begin with ${kept.prefixes}`;
  const verb = kept.keys === 1 ? 'is' : 'are';
  const keys = `${plural(kept.keys, 'key')} with ${size(kept.bytes)}`;
  return `${keys} ${verb} never evicted: queues${prefixes}.`;
}

export function meaning(view: Eviction, limit: Limit | null): string {
  const { usedBytes, keys, policy, seesLoop } = view;
  if (limit === null) {
    const held = `${plural(keys, 'key')} ${keys === 1 ? 'takes' : 'take'} ${size(usedBytes)}`;
    return `${held}, and can take all memory of the machines. Set a limit to prevent this.`;
  }
  const parts = [evictedJobs(view) ?? '', evictedJobsAdvice(view) ?? ''];
  if (isFull(limit)) parts.push(returnedText(view, limit));
  else if (limit.fullInMs !== null) {
    parts.push(`At the current growth, the limit is reached in ${about(limit.fullInMs)}.`);
  }
  if (seesLoop) {
    parts.push('An application cycles through more keys than fit, so only a part of them is kept.');
  }
  if (policy !== 'noeviction') parts.push(keptText(view), 'All nodes evict the same keys.');
  else if (!isFull(limit)) parts.push('When it is reached, writes are rejected.');
  return parts.filter((part) => part !== '').join(' ');
}

const times = ['not used', 'used once', 'used twice', 'used 3 times'] as const;
const capital = (text: string) => text[0]!.toUpperCase() + text.slice(1);

function unproven({ uses, usesForSize, changedMsAgo }: EvictionRow): string {
  const used = times[(uses ?? 0) - usesForSize]!;
  const ago = changedMsAgo === null ? '' : ` ${about(changedMsAgo)} ago`;
  // A later write counts as a use.
  const text =
    used === times[0] ? `${capital(used)} since it was written${ago}` : `${capital(used)} only`;
  return usesForSize === 0 ? text : `${text}; counts as used once more because it is small`;
}

export function reason(row: EvictionRow): string {
  const { uses } = row;
  switch (row.why) {
    case 'unproven':
      return unproven(row);
    case 'unpaid':
      return uses === 0 ? 'Not used recently' : 'Too large to be kept for one use';
    case 'rounds-given':
      return 'Many other keys were kept before it';
    case 'ends-first':
      return 'No other key expires sooner';
    case 'idle-longest':
      return 'No TTL, and least recently used';
    case 'least-recent':
      return 'Least recently used';
    case 'proven':
      return `Counts as ${times[uses ?? 2]!}: moves to the main area`;
    case 'small':
      return 'Counts as used twice because it is small';
    case 'paid':
      return 'Kept for another round because of its uses';
  }
}

export function usesText(uses: number): string {
  return uses === 1 ? 'used once' : `used ${count(uses)} times`;
}
