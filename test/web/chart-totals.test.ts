/** The totals above the charts. */

import { expect, it } from 'vitest';
import type { LeaderTerm } from '../../src/features/inspection/shapes/leaders.js';
import type {
  FigureName,
  MetricHistoryResponse,
} from '../../src/features/inspection/shapes/metric-history.js';
import { topFor } from '../../web/pages/charts/kinds.js';
import { totalsOf } from '../../web/pages/charts/totals.js';
import { valuesOf } from './stats.js';

/** Sixty rows of five seconds. Values that are not given are 0. */
function figuresWith(given: Partial<Record<FigureName, readonly (number | null)[]>>) {
  const rows = 60;
  const names: readonly FigureName[] = [
    ...(['clients', 'hits', 'misses', 'evicted', 'loopLateMs', 'answerMostMs'] as const),
    ...(['memoryBytes', 'memoryMaxBytes'] as const),
  ];
  const columns = Object.fromEntries(
    names.map((name) => [name, given[name] ?? new Array(rows).fill(0)]),
  ) as unknown as MetricHistoryResponse['columns'];
  const times = Array.from({ length: rows }, (_, row) => 1e12 + row * 5000);
  return { times, columns, nodes: ['n1'], silent: [] } satisfies MetricHistoryResponse;
}

const every = (value: number) => new Array(60).fill(value);

it('shows the hit ratio, evictions, peaks and when the data begins', () => {
  const totals = (given: Parameters<typeof figuresWith>[0]) =>
    valuesOf(totalsOf(figuresWith(given), []));
  expect(
    totals({
      hits: every(6),
      misses: every(994),
      evicted: every(150),
      loopLateMs: every(300),
      memoryBytes: every(100),
      memoryMaxBytes: every(100),
    }),
  ).toEqual({
    'Average hit ratio': '0.6%',
    'Evicted keys': '45,000',
    'Peak memory': expect.stringMatching(/^100% of limit at \d\d:\d\d$/),
    'Peak p99 latency': '–',
    'Peak event loop delay': expect.stringMatching(/^300 ms at/),
    'Leader changes': '0',
  });
  expect(totals({ clients: every(1).fill(null, 0, 50) })['Data since']).toMatch(/^\d\d:\d\d$/);
  expect(totals({ clients: every(1).fill(null) })).toEqual({});
});

it('the memory axis ends at a round size above the limit', () => {
  const tops = [11, 64, 100, 1024].map((mebibytes) => topFor(mebibytes * 2 ** 20, 1024, 1024));
  expect(tops.map((bytes) => bytes / 2 ** 20)).toEqual([12, 80, 120, 2048]);
});

it('does not treat an unknown write downtime as zero', () => {
  const downtime = (...all: (number | null)[]) => {
    const terms = all.map((withoutWritesMs) => ({ withoutWritesMs }) as LeaderTerm);
    return valuesOf(totalsOf(figuresWith({}), terms))['Failover downtime'];
  };
  expect([downtime(1000, 200), downtime(1200, null), downtime(null)]).toEqual([
    '1.2 s',
    '≥ 1.2 s',
    'unknown',
  ]);
});
