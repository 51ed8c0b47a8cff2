/** The page Queues: which queues and consumer groups have jobs, and whether workers take them. */
import type { GroupRow, QueuePage, QueueRow } from '../../src/features/inspection/shapes/queues.js';
import { keyText } from '../data/bytes.js';
import { about, count, plural } from '../data/format.js';
import { usePolled } from '../data/poll.js';
import { useCalmRows } from '../parts/calm-rows.js';
import { Empty } from '../parts/empty.js';
import { FoldingTable } from '../parts/folding-table.js';
import { distinctTitles } from '../parts/name-parts.js';
import { PageSummary } from '../parts/page-summary.js';
import { KeyCell, NumberCell, StateCell, TrendCell } from './queues/cells.js';
import { summaryOf } from './queues/texts.js';

const everyMs = 2000;

const idOf = ({ db, key }: QueueRow) => `${db} ${key}`;

const queueColumns = [
  ['Queue'],
  ['State', 'w-state'],
  ['Trend, last minute', 'w-trend'],
  ['Length', 'w-figure', 'num'],
  ['Oldest entry', 'w-seen', 'num'],
  ['Returned', 'w-figure', 'num'],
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
      <NumberCell label="returned" isQuiet={returned === 0}>
        {count(returned)}
      </NumberCell>
      <NumberCell label="waiting workers">{count(waiting)}</NumberCell>
    </tr>
  );
}

function QueueTable({ page: { queues, total, hidden } }: { page: QueuePage }) {
  const { rows, holding } = useCalmRows(queues, idOf);
  const order = total > queues.length ? `the first ${queues.length} of ${count(total)}, ` : '';
  return (
    <section class="panel" aria-labelledby="queues">
      <header>
        <h2 id="queues">Queues</h2>
        <p>{order}those in trouble first, then the longest</p>
      </header>
      {rows.length === 0 ? (
        <Empty
          icon="queue"
          title="No queues"
          more="A key appears when a client waits for it, or when it has consumer groups."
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
        <p class="older quiet-text">
          {plural(hidden, 'more queue is', 'more queues are')} not shown: you have no permission to
          read {hidden === 1 ? 'it' : 'them'}.
        </p>
      )}
    </section>
  );
}

const groupColumns = [
  ['Stream'],
  ['Group'],
  ['State', 'w-state'],
  ['Trend, last minute', 'w-trend'],
  ['Lag', 'w-figure', 'num'],
  ['Pending', 'w-figure', 'num'],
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
        <p>lag is not delivered yet; pending is delivered and not acknowledged</p>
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
      {more > 0 && (
        <p class="older quiet-text">
          {plural(more, 'more group is', 'more groups are')} not shown.
        </p>
      )}
    </section>
  );
}

export function Queues() {
  const { value: page, refusal } = usePolled<QueuePage>('v1/queues', everyMs);
  if (page === null) {
    return (
      <div class="page">
        <PageSummary title="Queues" isLoading={refusal === null} />
        {refusal !== null && (
          <Empty icon="warn" isBad title="Queues could not be loaded" more={refusal} />
        )}
      </div>
    );
  }
  return (
    <div class="page">
      <PageSummary {...summaryOf(page)} />
      <QueueTable page={page} />
      <GroupTable page={page} />
    </div>
  );
}
