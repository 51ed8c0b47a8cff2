/**
 * Exports Prometheus metrics for queues and consumer groups. To bound the number of series, only
 * the unhealthiest and longest queues get their own. One series without labels holds the sum of the
 * rest, including queues whose names the user may not read.
 */

import type { Exchange } from '../../http/exchange.js';
import {
  counter,
  gauge,
  type Labels,
  type Metric,
  ofState,
  type Sample,
} from '../../http/metric.js';
import { inspectionLimits } from '../limits.js';
import type { GroupRow, QueueRow, QueueState } from '../shapes/queues.js';
import { labelOf } from './queue-names.js';
import {
  countInState,
  type JudgedGroup,
  noQueues,
  type QueueParts,
  type QueueReport,
  reportQueues,
} from './queue-report.js';

const labelsOf = ({ db, key }: QueueRow): Labels => ({ db, key: labelOf(key) });
const sumOf = (values: readonly number[]) => values.reduce((sum, value) => sum + value, 0);

/** Null values are omitted. */
function ofQueues({ rows }: QueueReport, read: (row: QueueRow) => number | null): Sample[] {
  return rows.flatMap((row): Sample[] => {
    const value = read(row);
    return value === null ? [] : [[value, labelsOf(row)]];
  });
}

function ofGroups({ rows }: QueueReport, read: (group: GroupRow) => number | null): Sample[] {
  return rows.flatMap((row) =>
    row.groups.flatMap((group): Sample[] => {
      const value = read(group);
      return value === null ? [] : [[value, { ...labelsOf(row), group: labelOf(group.name) }]];
    }),
  );
}

/** Appends the series without labels, whose value makes the samples add up to `total`. */
function withRest({ all }: QueueReport, samples: readonly Sample[], total: number): Sample[] {
  return all.length === 0 ? [] : [...samples, [total - sumOf(samples.map(([value]) => value))]];
}

function sumOfGroups({ all }: QueueReport, read: (group: JudgedGroup) => number): number {
  return sumOf(all.map(({ groups }) => sumOf(groups.map(read))));
}

/**
 * Returns 1 or 0 for whether each queue and group is in this state. For a stream, only its consumer
 * groups have a state. The stream itself gets no series, because one without a `group` label could
 * be confused with a group whose name is empty.
 */
function inState(report: QueueReport, wanted: QueueState): Sample[] {
  const read = ({ state }: QueueRow | GroupRow) => (state === wanted ? 1 : 0);
  const ofKey = (row: QueueRow) =>
    row.type === 'stream' || row.groups.length > 0 ? null : read(row);
  const samples = [...ofQueues(report, ofKey), ...ofGroups(report, read)];
  return withRest(report, samples, countInState(report, wanted));
}

type Gauge = readonly [name: string, help: string, samples: (report: QueueReport) => Sample[]];

const queueGauges: readonly Gauge[] = [
  ['queues', 'Queues that this node measures.', ({ all }) => [[all.length]]],
  [
    'queue_stuck',
    'Queues and groups that have had jobs but no worker for queue-stuck-ms.',
    (report) => inState(report, 'stuck'),
  ],
  [
    'queue_growing',
    'Queues and groups that have workers but have grown in the last few minutes.',
    (report) => inState(report, 'grows'),
  ],
  [
    'queue_length',
    'Length of a stream, or of a list or sorted set used as a queue.',
    (report) => {
      const total = sumOf(report.all.map(({ backlog }) => backlog.jobs));
      return withRest(
        report,
        ofQueues(report, (row) => row.length),
        total,
      );
    },
  ],
  [
    'queue_waiting_workers',
    'Clients blocked on the queue, across all nodes.',
    (report) => {
      const total = sumOf(report.all.map(({ waiting }) => waiting));
      return withRest(
        report,
        ofQueues(report, (row) => row.waiting),
        total,
      );
    },
  ],
  [
    'queue_oldest_entry_age_seconds',
    "Age of a stream's oldest entry.",
    (report) => ofQueues(report, ({ oldestMs }) => (oldestMs === null ? null : oldestMs / 1000)),
  ],
  [
    'queue_group_lag',
    'Entries not yet delivered to a consumer group.',
    (report) => {
      const total = sumOfGroups(report, ({ watched }) => watched.progress.lag ?? 0);
      return withRest(
        report,
        ofGroups(report, (group) => group.lag),
        total,
      );
    },
  ],
  [
    'queue_group_pending',
    'Entries delivered to a consumer group but not acknowledged.',
    (report) => {
      const total = sumOfGroups(report, ({ watched }) => watched.progress.pending);
      return withRest(
        report,
        ofGroups(report, (group) => group.pending),
        total,
      );
    },
  ],
];

/** If there are queues, this asks the other nodes for their workers. */
export async function queueMetrics(exchange: Exchange<QueueParts>): Promise<Metric[]> {
  const { server } = exchange;
  const { queueWatch } = exchange.parts;
  const report = queueWatch.mayHaveQueues
    ? await reportQueues(exchange, inspectionLimits.queueSeriesMax)
    : noQueues;
  // This counter has no unlabeled series for the remaining queues. Their sum would drop whenever
  // the node stops tracking one of them, and a Prometheus counter must never decrease.
  const returned = ofQueues(report, (row) => row.returned);
  return [
    ...queueGauges.map(([name, help, read]) => gauge(name, help, ofState(server, read(report)))),
    counter(
      'queue_returned_jobs',
      'Jobs put back in the queue because they never reached a worker.',
      ofState(server, returned),
    ),
    counter(
      'returned_jobs',
      'Jobs put back in any queue.',
      ofState(server, queueWatch.returnedInAll),
    ),
  ];
}
