/** The Charts page: the last hour in six charts, for one node or for all nodes together. */
import { useEffect, useMemo, useState } from 'preact/hooks';
import type { Leaders, LeaderTerm } from '../../src/features/inspection/shapes/leaders.js';
import type { MetricHistoryResponse } from '../../src/features/inspection/shapes/metric-history.js';
import { clockMinutes } from '../data/format.js';
import { leaderChangeReason } from '../data/leaders.js';
import { usePolled } from '../data/poll.js';
import { linkTo } from '../data/route.js';
import type { Stat } from '../data/summary.js';
import { useVisitedCluster } from '../data/visited-cluster.js';
import { PageHeader } from '../parts/page-header.js';
import { Segments } from '../parts/segments.js';
import { Stats } from '../parts/stats.js';
import { Chart } from './charts/chart.js';
import { FigureTable } from './charts/figure-table.js';
import { chartsOf } from './charts/kinds.js';
import { totalsOf } from './charts/totals.js';

const spans = [
  ['5', '5 min'],
  ['15', '15 min'],
  ['60', '1 hour'],
] as const;
type Span = (typeof spans)[number][0];
/**
 * The nodes add a row every five seconds. In the chart of an hour, a row is narrower than a pixel.
 */
const everyMs: Readonly<Record<Span, number>> = { 5: 5000, 15: 5000, 60: 10_000 };
const leadersEveryMs = 5000;
const inWords: Readonly<Record<Span, string>> = {
  5: 'last 5 minutes',
  15: 'last 15 minutes',
  60: 'last hour',
};

/** A restarted node has lost its history, so totals for all nodes begin later than the others. */
function trafficSince({ times, columns, nodes }: MetricHistoryResponse): Stat {
  const [known, sums] = [columns.memoryBytes, columns.reads].map((column) =>
    column.findIndex((value) => value !== null),
  ) as [number, number];
  const [from, since] = [known, sums].map((row) => clockMinutes(times[row] ?? 0));
  const isLater = nodes.length > 1 && sums > known && since !== from;
  return ['Traffic known since', isLater ? since! : null, '(a node started)'];
}

function LastElection({ term }: { term: LeaderTerm | undefined }) {
  if (term === undefined) return null;
  return (
    <p class="hint">
      Dotted lines mark elections. Most recently,{' '}
      <a href={linkTo('nodes')}>{term.leader} was elected</a>. {leaderChangeReason(term.why)}
    </p>
  );
}

function NodePick({ node, onPick }: { node: string; onPick: (node: string) => void }) {
  const view = useVisitedCluster();
  return (
    <select
      class="input node-pick"
      aria-label="Node"
      value={node}
      onChange={(event) => onPick(event.currentTarget.value)}
    >
      <option value="">All nodes</option>
      {view?.members.map(({ id }) => (
        <option key={id} value={id}>
          {id}
        </option>
      ))}
    </select>
  );
}

/** Returns the terms that began in the period of the charts, newest first. */
function termsIn({ times }: MetricHistoryResponse, leaders: Leaders | null): readonly LeaderTerm[] {
  const [from = 0, to = 0] = [times[0], times.at(-1)];
  const terms = leaders?.terms ?? [];
  return terms.filter(({ since, why }) => why.kind !== 'first' && since >= from && since <= to);
}

/**
 * Returns the shortest period that contains all data, as nodes that have just started have little.
 */
function fittingSpan({ times, columns }: MetricHistoryResponse): Span {
  const first = columns.memoryBytes.findIndex((value) => value !== null);
  const minutes = first < 0 ? 0 : (times.at(-1)! - times[first]!) / 60_000;
  return spans.find(([span]) => minutes <= Number(span))?.[0] ?? '60';
}

export function Charts() {
  const [picked, setPicked] = useState<Span | null>(null);
  const span = picked ?? '60';
  const [node, setNode] = useState('');
  const [row, setRow] = useState<number | null>(null);
  const words = new URLSearchParams({ minutes: span, ...(node === '' ? {} : { node }) });
  const polled = usePolled<MetricHistoryResponse>(`v1/figures?${words}`, everyMs[span]);
  const figures = polled.value;
  const { value: leaders } = usePolled<Leaders>('v1/cluster/leaders', leadersEveryMs);
  const kinds = useMemo(() => (figures === null ? [] : chartsOf(figures)), [figures]);
  useEffect(() => {
    if (picked === null && figures !== null) setPicked(fittingSpan(figures));
  }, [picked, figures]);
  const header = (
    <PageHeader
      title="Charts"
      description={
        <>
          For longer time ranges, scrape <code>/metrics</code> with Prometheus.
        </>
      }
      source={polled}
      silent={figures?.silent}
    >
      <div class="acts">
        <Segments label="Time range" options={spans} value={span} onChoose={setPicked} />
        <NodePick node={node} onPick={setNode} />
      </div>
    </PageHeader>
  );
  if (figures === null) return <div class="page">{header}</div>;
  const terms = termsIn(figures, leaders);
  const elections = terms.map(({ since, leader }) => ({ at: since, leader })).reverse();
  return (
    <div class="page">
      {header}
      <Stats stats={[...totalsOf(figures, terms), trafficSince(figures)]} />
      <div class="charts">
        {kinds.map((kind, nth) => (
          <Chart
            key={kind.title}
            {...{ kind, elections, row, times: figures.times, span: inWords[span] }}
            isNaming={nth === 0}
            onPoint={setRow}
          />
        ))}
      </div>
      <LastElection term={terms[0]} />
      <FigureTable kinds={kinds} times={figures.times} />
    </div>
  );
}
