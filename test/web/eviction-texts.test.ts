/** The texts at the top of the page Eviction, for all states of the memory. */
import { describe, expect, it } from 'vitest';
import type { Eviction, EvictionRow } from '../../src/features/inspection/shapes/eviction.js';
import { bytesOfText } from '../../web/data/format.js';
import {
  evictionFindings,
  evictionStats,
  limitOf,
  reason,
} from '../../web/pages/eviction/texts.js';
import { valuesOf } from './stats.js';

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
  recentBytesPerMinute: 0,
  recentKeysPerMinute: 0,
};

function view(given: Partial<Eviction>): Eviction {
  const queues = { probation: none, main: none, heap: none, none };
  const limits = { policy: 'allkeys-tlru', maxmemory: 0, maxkeys: 0 } as const;
  const now = {
    usedBytes: MB,
    keys: 1000,
    probationShare: 0.1,
    nextFrom: null,
    seesLoop: false,
    next: [],
    hidden: 0,
    unevictable: { keys: 0, bytes: 0 },
    evictPrefixes: '',
  };
  const kept = { keys: 0, bytes: 0, prefixes: '' };
  return { ...limits, ...now, queues, kept, lately, evictedWithoutTtlMsAgo: null, ...given };
}

/** Returns the figures and then the findings, one per line. */
const shows = (given: Partial<Eviction>) => {
  const whole = view(given);
  const limit = limitOf(whole);
  const stats = Object.entries(valuesOf(evictionStats(whole, limit))).map((pair) =>
    pair.join(': '),
  );
  const findings = evictionFindings(whole, limit).map(
    ({ cause, remedy }) => `! ${cause} ${remedy}`,
  );
  return [...stats, ...findings].join('\n');
};
const full = { maxmemory: MB, nextFrom: 'probation' } as const;

describe('the Eviction page shows', () => {
  it.each<[string, Partial<Eviction>, RegExp]>([
    ['no limit', {}, /^Memory used: 1\.0 MiB\nKeys: 1,000\n.*\n! No limit is set/],
    [
      'usage below the limit',
      { maxmemory: 4 * MB },
      /of 4\.0 MiB.*Limit used: 25%\nEvictions: 0[^!]*$/s,
    ],
    [
      'protected keys',
      { maxmemory: 4 * MB, kept: { keys: 2, bytes: MB, prefixes: 'bull:' } },
      /Protected keys: 2 \(1\.0 MiB\)/,
    ],
    [
      'that jobs may be lost',
      { ...full, evictedWithoutTtlMsAgo: 120_000 },
      /! Jobs may be lost: .* 2 minutes ago\. .* reloadable-tlru/,
    ],
    ['no such warning after an hour', { ...full, evictedWithoutTtlMsAgo: 3_700_000 }, /^[^!]*$/],
    [
      'a forecast while usage grows',
      {
        maxmemory: 4 * MB,
        lately: { ...lately, bytesPerMinute: MB / 60, recentBytesPerMinute: MB },
      },
      /Time until full: 3 hours/,
    ],
    [
      'no forecast once the growth has ended',
      { maxmemory: 4 * MB, lately: { ...lately, bytesPerMinute: MB, recentBytesPerMinute: 0 } },
      /^(?!.*until full)/s,
    ],
    [
      'no finding if the limit is sufficient',
      { ...full, lately: { ...lately, evicted: 2460, returned: 29, evictedPerMinute: 41 } },
      /100%\nEvictions: 41 last minute\nEvicted and rewritten: 1\.2%[^!]*$/,
    ],
    [
      'a low hit ratio',
      { ...full, lately: { ...lately, evicted: 45_000, hits: 6, misses: 994 } },
      /Hit ratio on this node: 0\.6%/,
    ],
    [
      'that the limit is too low',
      { ...full, lately: { ...lately, evicted: 100, returned: 50 } },
      /rewritten: 50%.*\n! .* Raise the limit above 1\.0 MiB/,
    ],
    [
      'no advice while it is too early to judge',
      { ...full, lately: { ...lately, overMs: 60_000, evicted: 12, returned: 6 } },
      /rewritten: 50% last 60 s$/,
    ],
    [
      'the key limit',
      { maxkeys: 1000, nextFrom: null },
      /1,000 of 1,000.*! The key limit has been reached/s,
    ],
    [
      'that nothing can be evicted',
      { ...full, nextFrom: null },
      /! Memory is full .* writes are rejected/,
    ],
    [
      'that the policy rejects writes',
      { ...full, policy: 'noeviction' },
      /! Memory is full .* writes are rejected/,
    ],
    [
      'a loop, without the misleading share of rewritten keys',
      { ...full, seesLoop: true, lately: { ...lately, evicted: 45_000 } },
      /^(?!.*rewritten).*more keys than fit/s,
    ],
  ])('%s', (_, given, text) => expect(shows(given)).toMatch(text));

  it('why a small key is evicted although it counts as used', () => {
    const row = { why: 'unproven', uses: 1, usesForSize: 1, changedMsAgo: 120_000 } as EvictionRow;
    expect(reason(row)).toMatch(
      /^No use recorded since it was written 2 minutes ago \(small keys get one extra use\)/,
    );
    expect(reason({ ...row, usesForSize: 0 })).toBe('Only used once');
  });

  it.each([
    ['4 GB', 4 * 2 ** 30],
    ['1.5mb', 1.5 * MB],
    ['512 k', 512 * 1024],
    ['2Gi', 2 ** 31],
    ['1.0 MiB', MB],
    ['0', 0],
    ['much', null],
    ['-1', null],
  ])('%s is %s bytes', (text, bytes) => expect(bytesOfText(text)).toBe(bytes));
});
