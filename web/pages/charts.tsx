/** The page Charts: the last hour in six charts, for one node or for all nodes together. */
import { useEffect, useMemo, useState } from 'preact/hooks';
import type { Leaders, LeaderTerm } from '../../src/features/inspection/shapes/leaders.js';
import type { MetricHistoryResponse } from '../../src/features/inspection/shapes/metric-history.js';
import { clockMinutes } from '../data/format.js';
import { leaderChangeReason } from '../data/leaders.js';
import { usePolled } from '../data/poll.js';
import { linkTo } from '../data/route.js';
import { useVisitedCluster } from '../data/visited-cluster.js';
import { Empty } from '../parts/empty.js';
import { PageSummary } from '../parts/page-summary.js';
import { Segments } from '../parts/segments.js';
import { Chart } from './charts/chart.js';
import { FigureTable } from './charts/figure-table.js';
import { chartsOf } from './charts/kinds.js';
import { type Minutes, summaryOf } from './charts/summary.js';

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

/** After a restart, a node does not know its own past. The others do. */
function unknownBefore({ times, columns, nodes }: MetricHistoryResponse): string {
  const [known, sums] = [columns.memoryBytes, columns.reads].map((column) =>
    column.findIndex((value) => value !== null),
  ) as [number, number];
  if (nodes.length < 2 || sums <= known) return '';
  const at = clockMinutes(times[sums]!);
  const why = `The traffic before ${at} is unknown, as a node was started then.`;
  return `${why} Choose another node to see its own. `;
}

function More({
  figures,
  terms,
}: {
  figures: MetricHistoryResponse;
  terms: readonly LeaderTerm[];
}) {
  const { silent } = figures;
  const [newest] = terms;
  return (
    <>
      {silent.length > 0 && `Data of ${silent.join(', ')} is missing. `}
      {unknownBefore(figures)}
      {newest !== undefined && (
        <>
          The {terms.length > 1 && 'last '}dotted line shows when{' '}
          <a href={linkTo('nodes')}>{newest.leader} was elected</a>.{' '}
          {leaderChangeReason(newest.why)}{' '}
        </>
      )}
      For longer periods, collect <code>/metrics</code> with Prometheus.
    </>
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
  const { value: figures, refusal } = usePolled<MetricHistoryResponse>(
    `v1/figures?${words}`,
    everyMs[span],
  );
  const { value: leaders } = usePolled<Leaders>('v1/cluster/leaders', leadersEveryMs);
  const kinds = useMemo(() => (figures === null ? [] : chartsOf(figures)), [figures]);
  useEffect(() => {
    if (picked === null && figures !== null) setPicked(fittingSpan(figures));
  }, [picked, figures]);
  const chosen = (
    <div class="acts">
      <Segments label="Time range" options={spans} value={span} onChoose={setPicked} />
      <NodePick node={node} onPick={setNode} />
    </div>
  );
  if (figures === null) {
    return (
      <div class="page">
        <PageSummary title="Charts" isLoading={refusal === null}>
          {chosen}
        </PageSummary>
        {refusal !== null && <Empty icon="warn" isBad title="No data" more={refusal} />}
      </div>
    );
  }
  const terms = termsIn(figures, leaders);
  const elections = terms.map(({ since, leader }) => ({ at: since, leader })).reverse();
  return (
    <div class="page">
      <PageSummary
        title={summaryOf(figures, terms, Number(span) as Minutes)}
        more={<More figures={figures} terms={terms} />}
      >
        {chosen}
      </PageSummary>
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
      <FigureTable kinds={kinds} times={figures.times} />
    </div>
  );
}
