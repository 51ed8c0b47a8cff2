/** What `npm run bench -- headline` writes for the results of a run. */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { withParts } from '../../bench/lib/results/manual.js';
import { failoverChart } from '../../bench/published/headline/chart.js';
import { everydayParts, partsOfPages } from '../../bench/published/headline/pages.js';
import type { Failover, Headline } from '../../bench/published/headline/results.js';

const round = (opsPerSecond: number) => ({
  opsPerSecond,
  p50Ms: 1,
  p99Ms: 2.345,
  p999Ms: 3,
  maxMs: 4,
  cpuSecondsPerMillion: 5,
  answered: opsPerSecond,
  cpuSecondsByProcess: [5],
  loadCpuSecondsPerMillion: 1,
});
const rate = (middle: number, by = 0) => [middle - by, middle, middle + by].map(round);
const run = (tookMs: number, lost: number): Failover => ({
  tookMs,
  endMs: 3000,
  writes: Array.from({ length: 30 }, (_, at) => ({ atMs: at * 100, isLost: at < lost })),
});
const kept = [run(100, 0), run(300, 0), run(200, 0)];
const results = {
  tgcache: rate(12_345, 2469),
  redisSynced: rate(24_690),
  redisInMemory: rate(123_450),
  etcd: rate(1000),
};
const headline: Headline = {
  date: '2026-01-31',
  machine: '2 cores of <CPU>',
  versions: 'v',
  rounds: 5,
  seconds: 1,
  rates: [{ command: 'SET', connections: 50, pipeline: 1, results }],
  failovers: {
    kill: { tgcache: kept, sentinel: kept, etcd: kept },
    cut: { tgcache: kept, sentinel: [run(2000, 20), run(1000, 3), run(1500, 7)] },
  },
};

const everyday = { tgcache: [{ ...round(5000), otherSets: { ...round(500), p50Ms: 1.75 } }] };

function written(name: string): string {
  const page = readFileSync(new URL(`../../${name}`, import.meta.url), 'utf8');
  const parts = { ...partsOfPages(headline)[name], ...everydayParts(everyday, headline)[name] };
  const text = withParts(page, parts);
  expect(withParts(text, parts)).toBe(text);
  expect(text.match(/^#.*/gm)).toEqual(page.match(/^#.*/gm));
  return text;
}

it('replaces the results on the benchmarks page', () => {
  const page = written('docs/reference/benchmarks.md');
  expect(page).toContain('| tgcache | 0.025 | 1 | 2.3 | 1.8 | 2.3 |');
  expect(page).toContain(
    '| SET, 50 clients | 12 (9.9–15) | 25 (25–25) | 120 (120–120) | 1 (1–1) |',
  );
  expect(page).toContain('| SET, 50 clients | 2.3 | 2.3 | 2.3 | 2.3 |');
  expect(page).toContain('| SET, 50 clients | 5 | 5 | 5 | 5 |');
  expect(page.match(/^\| SET, 50 clients \|/gm)).toHaveLength(3);
  expect(page).toContain('| cut off: median failover (s) | 0.2 | 1.5 | - |');
  expect(page).toContain('| cut off: longest failover (s) | 0.3 | 2 | - |');
  expect(page).toContain('| cut off: median writes lost | 0 | 7 | - |');
  expect(page).toContain('| cut off: most writes lost | 0 | 20 | - |');
  expect(() => withParts('text', { rates: '' })).toThrow('lacks <!-- headline rates -->');
});

it('draws the run with the median loss, with a bar for each tenth of a second', () => {
  const chart = failoverChart(headline);
  expect(chart).toContain('tgcache: 0 acknowledged writes lost');
  expect(chart).toContain('Redis with Sentinel: 7 acknowledged writes lost');
  expect(chart).not.toContain('<CPU>');
  // One more is in the legend.
  expect(chart.match(/fill="#e8590c"/g)).toHaveLength(7 + 1);
});
