/** The Search page: the indexes with their size and progress, and a query in one of them. */
import type { IndexList, IndexRow } from '../../src/features/search/shapes/indexes.js';
import { keyText, keyTitle } from '../data/bytes.js';
import { count, percent, plural, size } from '../data/format.js';
import { usePolled } from '../data/poll.js';
import { useRights } from '../data/session.js';
import { Empty } from '../parts/empty.js';
import { FoldingTable } from '../parts/folding-table.js';
import { PageHeader } from '../parts/page-header.js';
import { Stats } from '../parts/stats.js';
import { NumberCell } from './queues/cells.js';
import { QueryPanel } from './search/query-panel.js';

const everyMs = 2000;

const columns = [
  ['Index'],
  ['Prefixes'],
  ['State', 'w-trend'],
  ['Keys', 'w-figure', 'num'],
  [
    'Failures',
    'w-figure',
    'num',
    "Keys that weren't indexed because a value doesn't match its field type",
  ],
  ['Size', 'w-figure', 'num'],
] as const;

function stateOf({ progress, pending }: IndexRow): string {
  if (progress < 1) return `indexing, ${percent(progress)}`;
  return pending === 0 ? 'up to date' : `${plural(pending, 'key')} behind`;
}

function IndexLine({ index }: { index: IndexRow }) {
  const { name, keyType, prefixes, keys, failures, bytes } = index;
  const patterns = prefixes.map((prefix) => (prefix === '' ? '*' : `${keyTitle(prefix)}*`));
  return (
    <tr role="row">
      <td role="cell" class="c-key whole">
        <bdi>{keyText(name)}</bdi>
      </td>
      <td role="cell" class="c-group whole">
        <span class="type">{keyType === 'HASH' ? 'hash' : 'JSON'}</span>{' '}
        <bdi>{patterns.join(' ')}</bdi>
      </td>
      <td role="cell" class="c-state">
        {stateOf(index)}
      </td>
      <NumberCell label="keys">{count(keys)}</NumberCell>
      <NumberCell label="failures" isQuiet={failures === 0}>
        {count(failures)}
      </NumberCell>
      <NumberCell label="size">{size(bytes)}</NumberCell>
    </tr>
  );
}

export function Search() {
  const { may } = useRights();
  const polled = usePolled<IndexList>('v1/indexes', everyMs);
  const header = <PageHeader title="Search" source={polled} />;
  if (polled.value === null) return <div class="page">{header}</div>;
  const { indexes } = polled.value;
  const bytes = indexes.reduce((sum, index) => sum + index.bytes, 0);
  return (
    <div class="page">
      {header}
      <Stats
        stats={[
          ['Indexes', count(indexes.length)],
          ['Total size', size(bytes)],
        ]}
      />
      <section class="panel" aria-labelledby="indexes">
        <header>
          <h2 id="indexes">Indexes</h2>
          <p>on this node</p>
        </header>
        {indexes.length === 0 ? (
          <Empty icon="search" title="No indexes" more="Create one with FT.CREATE." />
        ) : (
          <FoldingTable look="queue-table" columns={columns}>
            {indexes.map((index) => (
              <IndexLine key={index.name} index={index} />
            ))}
          </FoldingTable>
        )}
      </section>
      {indexes.length > 0 && may('ft.search') && <QueryPanel indexes={indexes} />}
    </div>
  );
}
