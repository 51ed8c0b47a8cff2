/** The texts at the top of the page Eviction, for all states of the memory. */
import { describe, expect, it } from 'vitest';
import type { Eviction, EvictionRow } from '../../src/features/inspection/shapes/eviction.js';
import { bytesOfText } from '../../web/data/format.js';
import { limitOf, meaning, reason, title } from '../../web/pages/eviction/texts.js';

const MB = 2 ** 20;
const none = { keys: 0, bytes: 0, uses: [0, 0, 0, 0] };
const lately = {
  overMs: 3_600_000,
  evicted: 0,
  returned: 0,
  hits: 0,
  misses: 0,
  evictedPerMinute: 0,
  bytesPerMinute: 0,
  keysPerMinute: 0,
};

function view(given: Partial<Eviction>): Eviction {
  const queues = { probation: none, main: none, heap: none, none };
  const limits = { policy: 'allkeys-tlru', maxmemory: 0, maxkeys: 0 } as const;
  const now = { usedBytes: MB, keys: 1000, nextFrom: null, seesLoop: false, next: [], hidden: 0 };
  const kept = { keys: 0, bytes: 0, prefixes: '' };
  return { ...limits, ...now, queues, kept, lately, evictedWithoutTtlMsAgo: null, ...given };
}

const says = (given: Partial<Eviction>) => {
  const whole = view(given);
  const limit = limitOf(whole);
  return `${title(whole, limit)} ${meaning(whole, limit)}`;
};
const full = { maxmemory: MB, nextFrom: 'probation' } as const;

describe('the page says', () => {
  it.each<[string, Partial<Eviction>, RegExp]>([
    ['no limit', {}, /^No limit is set, so no keys are evicted\. 1,000 keys take 1\.0 MB/],
    ['far below the limit', { maxmemory: 4 * MB }, /^No evictions: 25% of 4\.0 MB is used\./],
    [
      'below a limit that was just raised',
      { maxmemory: 4 * MB, lately: { ...lately, evictedPerMinute: 41 } },
      /^No evictions now: 25% of 4\.0 MB is used\./,
    ],
    [
      'keys that stay',
      { maxmemory: 4 * MB, kept: { keys: 2, bytes: MB, prefixes: 'bull:' } },
      /2 keys with 1\.0 MB are never evicted: queues, and those that begin with bull:\./,
    ],
    [
      'jobs that may be lost',
      { ...full, evictedWithoutTtlMsAgo: 120_000 },
      /Jobs may be lost: a key without a TTL was evicted 2 minutes ago\. .* volatile-tlru keeps/,
    ],
    ['nothing of them after an hour', { ...full, evictedWithoutTtlMsAgo: 3_700_000 }, /^[^J]*$/],
    [
      'growing',
      { maxmemory: 4 * MB, lately: { ...lately, bytesPerMinute: MB / 60 } },
      /limit is reached in 3 hours/,
    ],
    [
      'no forecast once the growth has ended',
      { maxmemory: 4 * MB, lately: { ...lately, bytesPerMinute: MB, recentBytesPerMinute: 0 } },
      /^(?!.*limit is reached)/,
    ],
    ['full and quiet', full, /^Memory is full\. No key was evicted in the last minute\./],
    [
      'full',
      { ...full, lately: { ...lately, evicted: 2460, returned: 29, evictedPerMinute: 41 } },
      /^Memory is full: 41 keys are evicted per minute\. Only 1\.2% .* 1\.0 MB is sufficient\./,
    ],
    [
      'full, and of no use',
      {
        ...full,
        lately: { ...lately, evicted: 45_000, evictedPerMinute: 750, hits: 6, misses: 994 },
      },
      /^Memory is full: .* Only 0% .* within the hour, but only 0\.6% of reads found a key\./,
    ],
    [
      'too small',
      { ...full, lately: { ...lately, evicted: 100, returned: 50, evictedPerMinute: 1 } },
      /: 1 key is evicted per minute\. 50% .* a limit above 1\.0 MB would keep them\./,
    ],
    [
      'too early to judge',
      { ...full, lately: { ...lately, overMs: 60_000, evicted: 12, evictedPerMinute: 12 } },
      /12 keys evicted in the last 60 s; none of them set again so far\./,
    ],
    ['keys', { maxkeys: 1000, nextFrom: 'main' }, /^The maximum number of keys is reached/],
    [
      'nothing can be evicted',
      { ...full, nextFrom: null },
      /no key can be evicted: writes are rejected/,
    ],
    [
      'rejecting writes',
      { ...full, policy: 'noeviction' },
      /^Memory is full, so writes are rejected\. *$/,
    ],
    ['a loop', { ...full, seesLoop: true }, /more keys than fit/],
    [
      'a loop in which no evicted key returns in time',
      { ...full, seesLoop: true, lately: { ...lately, evicted: 45_000, evictedPerMinute: 750 } },
      /^Memory is full: 750 keys are evicted per minute\. An application cycles/,
    ],
  ])('%s', (_, given, text) => expect(says(given)).toMatch(text));

  it('why a small key is evicted although it counts as used', () => {
    const row = { why: 'unproven', uses: 1, usesForSize: 1, changedMsAgo: 120_000 } as EvictionRow;
    expect(reason(row)).toMatch(
      /^Not used since it was written 2 minutes ago; counts as used once more/,
    );
    expect(reason({ ...row, usesForSize: 0 })).toBe('Used once only');
  });

  it.each([
    ['4 GB', 4 * 2 ** 30],
    ['1.5mb', 1.5 * MB],
    ['512 k', 512 * 1024],
    ['2Gi', 2 ** 31],
    ['0', 0],
    ['much', null],
    ['-1', null],
  ])('%s is %s bytes', (text, bytes) => expect(bytesOfText(text)).toBe(bytes));
});
