/** The Queues page: which queues and consumer groups have jobs, and whether workers take them. */
import type { GroupRow, QueuePage, QueueRow } from '../../src/features/inspection/shapes/queues.js';
import { keyText } from '../data/bytes.js';
import { about, count, plural } from '../data/format.js';
import { usePolled } from '../data/poll.js';
import { useCalmRows } from '../parts/calm-rows.js';
import { Empty } from '../parts/empty.js';
import { Findings } from '../parts/findings.js';
import { FoldingTable } from '../parts/folding-table.js';
import { distinctTitles } from '../parts/name-parts.js';
import { PageHeader } from '../parts/page-header.js';
import { Stats } from '../parts/stats.js';
import { KeyCell, NumberCell, StateCell, TrendCell } from './queues/cells.js';
import { queueFindings, queueStats } from './queues/texts.js';

const everyMs = 2000;

const idOf = ({ db, key }: QueueRow) => `${db} ${key}`;

const queueColumns = [
  ['Queue'],
  ['State', 'w-state'],
  ['Trend (1 min)', 'w-trend'],
  ['Length', 'w-figure', 'num'],
  ['Oldest entry', 'w-seen', 'num'],
  ['Requeued', 'w-figure', 'num', "Jobs that were put back because their worker didn't get them"],
  ['Waiting workers', 'w-workers', 'num'],
] as const;

function QueueLine({ queue }: { queue: QueueRow }) {
  const { type, groups, length, oldestMs, waiting, returned } = queue;
  return (
    <tr role="row">
      <KeyCell queue={queue} />
      {type === 'stream' && groups.length === 0 ? (
        <td role="cell" class="c-state">
          <span class="type">stream</span>
        </td>
      ) : (
        <StateCell state={groups[0]?.state ?? queue.state} isOfGroup={groups.length > 0} />
      )}
      <TrendCell trend={queue} />
      <NumberCell label="length">{count(length)}</NumberCell>
      <NumberCell label="oldest entry" isQuiet={oldestMs === null}>
        {oldestMs === null ? '–' : about(oldestMs)}
      </NumberCell>
      <NumberCell label="requeued" isQuiet={returned === 0}>
        {count(returned)}
      </NumberCell>
      <NumberCell label="waiting workers">{count(waiting)}</NumberCell>
    </tr>
  );
}

function QueueTable({ page: { queues, total, hidden } }: { page: QueuePage }) {
  const { rows, holding } = useCalmRows(queues, idOf);
  const order = total > queues.length ? `top ${queues.length} of ${count(total)}, ` : '';
  return (
    <section class="panel" aria-labelledby="queues">
      <header>
        <h2 id="queues">All queues</h2>
        <p>{order}sorted by state, then length</p>
      </header>
      {rows.length === 0 ? (
        <Empty
          icon="queue"
          title="No queues"
          more="A key appears here when a client blocks on it, or when it has consumer groups."
        />
      ) : (
        <FoldingTable
          look="queue-table"
          columns={queueColumns}
          keys={rows.map(({ key }) => key)}
          {...holding}
        >
          {rows.map((queue) => (
            <QueueLine key={idOf(queue)} queue={queue} />
          ))}
        </FoldingTable>
      )}
      {hidden > 0 && (
        <p class="older quiet-text">{plural(hidden, 'more queue')} hidden by your permissions.</p>
      )}
    </section>
  );
}

const groupColumns = [
  ['Stream'],
  ['Group'],
  ['State', 'w-state'],
  ['Trend (1 min)', 'w-trend'],
  ['Lag', 'w-figure', 'num', "Entries that haven't been delivered yet"],
  ['Pending', 'w-figure', 'num', 'Entries that were delivered but not acknowledged'],
  ['Last seen', 'w-seen', 'num'],
  ['Waiting workers', 'w-workers', 'num'],
] as const;

interface GroupOfQueue {
  readonly queue: QueueRow;
  readonly group: GroupRow;
}

const groupIdOf = ({ queue, group }: GroupOfQueue) => `${idOf(queue)} ${group.name}`;

function GroupLine({ queue, group, title }: GroupOfQueue & { title: string }) {
  const { state, lag, pending, waiting, seenMs, consumers } = group;
  const unseen = consumers === 0 ? 'never' : 'unknown';
  return (
    <tr role="row">
      <KeyCell queue={queue} />
      <td role="cell" class="c-group whole">
        <bdi>{title}</bdi>
      </td>
      <StateCell state={state} />
      <TrendCell trend={group} />
      <NumberCell label="lag">{lag === null ? 'unknown' : count(lag)}</NumberCell>
      <NumberCell label="pending">{count(pending)}</NumberCell>
      <NumberCell label="last seen" isQuiet={waiting > 0}>
        {waiting > 0 ? 'now' : seenMs === null ? unseen : `${about(seenMs)} ago`}
      </NumberCell>
      <NumberCell label="waiting workers">{count(waiting)}</NumberCell>
    </tr>
  );
}

function GroupTable({ page: { queues } }: { page: QueuePage }) {
  const all = queues.flatMap((queue) => queue.groups.map((group) => ({ queue, group })));
  const { rows, holding } = useCalmRows(all, groupIdOf);
  const more = queues.reduce((sum, { moreGroups }) => sum + moreGroups, 0);
  if (rows.length === 0 && more === 0) return null;
  const titleOf = distinctTitles(rows.map(({ group }) => keyText(group.name)));
  return (
    <section class="panel" aria-labelledby="groups">
      <header>
        <h2 id="groups">Consumer groups</h2>
      </header>
      {rows.length > 0 && (
        <FoldingTable
          look="queue-table"
          columns={groupColumns}
          keys={rows.map(({ queue }) => queue.key)}
          {...holding}
        >
          {rows.map((row) => (
            <GroupLine key={groupIdOf(row)} {...row} title={titleOf(keyText(row.group.name))} />
          ))}
        </FoldingTable>
      )}
      {more > 0 && <p class="older quiet-text">{plural(more, 'more group')} not shown.</p>}
    </section>
  );
}

export function Queues() {
  const polled = usePolled<QueuePage>('v1/queues', everyMs);
  const page = polled.value;
  return (
    <div class="page">
      <PageHeader
        title="Queues"
        description="A queue is stuck when it has jobs but no worker is taking them."
        source={polled}
        silent={page?.silent}
      />
      {page !== null && (
        <>
          <Stats stats={queueStats(page)} />
          <Findings rows={queueFindings(page)} />
          <QueueTable page={page} />
          <GroupTable page={page} />
        </>
      )}
    </div>
  );
}
