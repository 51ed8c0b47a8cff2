/** What the console says about queues, on their page and on the page Nodes. */
import type {
  GroupRow,
  QueuePage,
  QueueRow,
  QueueState,
} from '../../../src/features/inspection/shapes/queues.js';
import { keyTitle } from '../../data/bytes.js';
import { about, count, joined, plural } from '../../data/format.js';

const nameOf = ({ key, db }: QueueRow) =>
  `“${keyTitle(key)}”${db === 0 ? '' : ` in database ${db}`}`;

function queueSentence(queue: QueueRow): string {
  const { state, length, stuckMs, change } = queue;
  const jobs = plural(length, 'job');
  if (state === 'grows') return `The queue ${nameOf(queue)} grows: it has ${jobs}.`;
  const has = change > 0 ? `grows to ${jobs}` : `has ${jobs}`;
  return `The queue ${nameOf(queue)} ${has}, and no worker has taken one for ${about(stuckMs!)}.`;
}

function groupSentence(queue: QueueRow, { name, state, lag, pending }: GroupRow): string {
  const group = `The group “${keyTitle(name)}” of ${nameOf(queue)}`;
  const jobs = lag === null ? 'jobs' : plural(lag + pending, 'job');
  return state === 'grows'
    ? `${group} falls behind: it has ${jobs}.`
    : `${group} has ${jobs} and no living worker.`;
}

/** Number of queues and groups in one state that are named. */
const namedMax = 3;

/** Returns sentences about the first queues and groups in this state, and about the others. */
export function sentencesOf(page: QueuePage, state: Exclude<QueueState, 'ok'>): readonly string[] {
  const named = page.queues
    .flatMap((queue) => [
      ...(queue.state === state ? [queueSentence(queue)] : []),
      ...queue.groups.flatMap((group) =>
        group.state === state ? [groupSentence(queue, group)] : [],
      ),
    ])
    .slice(0, namedMax);
  const others = (state === 'stuck' ? page.stuck : page.growing) - named.length;
  if (others <= 0) return named;
  const more = named.length === 0 ? '' : 'more ';
  const which = plural(others, `${more}queue or group`, `${more}queues or groups`);
  const [one, many] = state === 'stuck' ? ['is stuck', 'are stuck'] : ['grows', 'grow'];
  return [...named, `${which} ${others === 1 ? one : many}.`];
}

function calmTitle({ total }: QueuePage): string {
  if (total === 0) return 'No queues.';
  return total === 1 ? 'One queue. It is not stuck.' : `${count(total)} queues. None is stuck.`;
}

export function summaryOf(page: QueuePage): { title: string; more: string } {
  const { silent, isPartial, stuck } = page;
  const troubles = [...sentencesOf(page, 'stuck'), ...sentencesOf(page, 'grows')];
  const [title = calmTitle(page), ...others] = troubles;
  const facts = [
    ...others,
    stuck > 0 ? 'Check that the workers run, and that they are not all busy with long jobs.' : null,
    troubles.length === 0 ? 'A queue is stuck when it has jobs and no worker takes them.' : null,
    silent.length === 0 ? null : `Workers at ${joined(silent)} are not counted.`,
    isPartial ? 'There are too many queues or groups to measure all of them.' : null,
  ];
  return { title, more: facts.filter((fact) => fact !== null).join(' ') };
}

/** +120, −3 or 0 */
export const changeText = (change: number) =>
  `${change > 0 ? '+' : change < 0 ? '−' : ''}${count(Math.abs(change))}`;
