/**
 * What happened to one key, also if it no longer exists: each change with its cause, the client and
 * the user. The nodes record it, so no page has to be open at that time.
 */
import type {
  KeyHistoryPage,
  PastKeyChange,
} from '../../../src/features/inspection/shapes/key-history.js';
import { type KeyId, keyOfText, keyText, keyTitle } from '../../data/bytes.js';
import { clock, moment } from '../../data/format.js';
import { usePolled } from '../../data/poll.js';
import { goTo, linkTo } from '../../data/route.js';
import { Empty } from '../../parts/empty.js';
import { FoldingTable } from '../../parts/folding-table.js';
import { Icon } from '../../parts/icon.js';
import { PageHeader } from '../../parts/page-header.js';
import { PatternField } from '../../parts/pattern-field.js';
import { Stats } from '../../parts/stats.js';
import { Databases } from '../keys/databases.js';
import {
  causeOf,
  clientText,
  commandText,
  emptyTitle,
  historyStats,
  isStillThere,
} from './history-texts.js';

const everyMs = 3000;
const changesMax = 100;
const columns = [
  ['Time', 'w-time'],
  ['Event'],
  ['Client'],
  ['User', 'w-entry'],
  ['Entry', 'w-entry', 'num'],
] as const;

function Row({ change }: { change: PastKeyChange }) {
  const { client, position, timeMs } = change;
  const [icon, text] = causeOf(change);
  return (
    <tr role="row">
      <td role="cell" class="c-time mono" title={moment(timeMs)}>
        {clock(timeMs)}
      </td>
      <td role="cell" class="c-key">
        <span class="kind">
          <Icon name={icon} />
          {text}
        </span>
      </td>
      <td role="cell" class="c-kind">
        {client === null ? '–' : clientText(change)}
        {client !== null && (
          <span class="two">
            {commandText(change)} on {client.node}
          </span>
        )}
      </td>
      <td role="cell" class="c-what">
        {client?.user ?? '–'}
      </td>
      <td role="cell" class="c-entry num mono">
        {position.split('-', 1)[0]}
      </td>
    </tr>
  );
}

function Changes(page: KeyHistoryPage) {
  if (page.changes.length === 0) {
    return <Empty icon="search" title={emptyTitle(page)} more="Check the name and the database." />;
  }
  return (
    <FoldingTable look="roomy changes-table" columns={columns}>
      {page.changes.map((change) => (
        <Row key={change.position} change={change} />
      ))}
    </FoldingTable>
  );
}

/** An empty `id` means that no key is chosen yet. */
export function KeyHistory({ db, id }: { db: number; id: KeyId }) {
  const path = id === '' ? null : `v1/key-history/${id}?db=${db}&count=${changesMax}`;
  const polled = usePolled<KeyHistoryPage>(path, everyMs);
  // The last response may be about another key.
  const source = polled.path === path ? polled : { ...polled, value: null, refusal: null };
  const { value } = source;
  const open = (key: KeyId, database = db) =>
    goTo(linkTo('changes', { db: String(database), key }), { replace: true });
  return (
    <div class="page">
      <PageHeader
        title="Key history"
        description="Find out what happened to a key, even if it no longer exists."
        {...(id === '' ? {} : { source })}
        silent={value?.silent}
      >
        {value?.changes.slice(0, 1).every(isStillThere) && (
          <div class="acts">
            <a class="btn" href={linkTo('keys', { db: String(db), key: id })}>
              Open key
            </a>
          </div>
        )}
      </PageHeader>
      {value !== null && <Stats stats={[['Key', keyTitle(id)], ...historyStats(value)]} />}
      <section class="panel" aria-label="Key history, newest first">
        <header class="stream-tools">
          <a class="btn" href={linkTo('changes')}>
            All changes
          </a>
          <PatternField
            label="Key name"
            placeholder="Exact key name, such as user:1"
            value={id === '' ? '' : keyText(id)}
            onChange={(typed) => open(keyOfText(typed))}
            isFirst={id === ''}
          />
          <div>
            <Databases value={db} round={1} onChoose={(database) => open(id, database)} />
          </div>
        </header>

        {value !== null && <Changes {...value} />}
      </section>
    </div>
  );
}
