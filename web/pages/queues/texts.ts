/** The figures and findings about queues, for the Queues and Nodes pages. */
import type {
  GroupRow,
  QueuePage,
  QueueRow,
  QueueState,
} from '../../../src/features/inspection/shapes/queues.js';
import { keyTitle } from '../../data/bytes.js';
import { about, count, joined, plural } from '../../data/format.js';
import { type FindingRow, findingRow, type Stat } from '../../data/summary.js';

const nameOf = ({ key, db }: QueueRow) =>
  `“${keyTitle(key)}”${db === 0 ? '' : ` (database ${db})`}`;

const remedies = {
  stuck: "Check that your workers are running and aren't all busy with long jobs.",
  grows: 'Add workers, or enqueue jobs more slowly.',
} as const;

function queueCause(queue: QueueRow): string {
  const { state, length, stuckMs } = queue;
  const has = `Queue ${nameOf(queue)} has ${plural(length, 'job')}`;
  return state === 'grows'
    ? `${has} and is growing.`
    : `${has}, and no worker has taken one for ${about(stuckMs!)}.`;
}

function groupCause(queue: QueueRow, { name, state, lag, pending }: GroupRow): string {
  const jobs = lag === null ? 'jobs' : plural(lag + pending, 'job');
  const has = `Group “${keyTitle(name)}” on ${nameOf(queue)} has ${jobs}`;
  return state === 'grows' ? `${has} and is falling behind.` : `${has} but no active workers.`;
}

/** Maximum number of queues and groups that get a row of their own, per state. */
const namedMax = 3;

function findingsIn(page: QueuePage, state: Exclude<QueueState, 'ok'>): readonly FindingRow[] {
  const causes = page.queues
    .flatMap((queue) => [
      ...(queue.state === state ? [queueCause(queue)] : []),
      ...queue.groups.flatMap((group) => (group.state === state ? groupCause(queue, group) : [])),
    ])
    .slice(0, namedMax);
  const [total, label] = state === 'stuck' ? [page.stuck, 'stuck'] : [page.growing, 'growing'];
  const others = total - causes.length;
  if (others > 0) causes.push(`Other ${label} queues or groups: ${count(others)}.`);
  // Workers may be connected to the nodes that didn't respond.
  const stuckLevel = page.silent.length === 0 ? 'warning' : 'unknown';
  const level = state === 'stuck' ? stuckLevel : 'info';
  const doubt =
    level === 'unknown'
      ? ` There may be workers on ${joined(page.silent)}, which didn't respond.`
      : '';
  return causes.map((cause) => findingRow(level, cause + doubt, remedies[state]));
}

export function queueFindings(page: QueuePage): readonly FindingRow[] {
  return [...findingsIn(page, 'stuck'), ...findingsIn(page, 'grows')];
}

export function queueStats({ total, stuck, growing, isPartial }: QueuePage): readonly Stat[] {
  return [
    ['Queues', count(total), isPartial ? 'too many to measure all' : ''],
    ['Stuck', count(stuck)],
    ['Growing', count(growing)],
  ];
}

/** +120, −3 or 0 */
export const changeText = (change: number) =>
  `${change > 0 ? '+' : change < 0 ? '−' : ''}${count(Math.abs(change))}`;
