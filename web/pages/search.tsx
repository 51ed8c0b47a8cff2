/** The page Search: the indexes with their size and progress, and a query in one of them. */
import type { IndexList, IndexRow } from '../../src/features/search/shapes/indexes.js';
import { keyText, keyTitle } from '../data/bytes.js';
import { count, percent, plural, size } from '../data/format.js';
import { usePolled } from '../data/poll.js';
import { useRights } from '../data/session.js';
import { Empty } from '../parts/empty.js';
import { FoldingTable } from '../parts/folding-table.js';
import { PageSummary } from '../parts/page-summary.js';
import { NumberCell } from './queues/cells.js';
import { QueryPanel } from './search/query-panel.js';

const everyMs = 2000;

const columns = [
  ['Index'],
  ['Covers'],
  ['State', 'w-trend'],
  ['Keys', 'w-figure', 'num'],
  ['Left out', 'w-figure', 'num'],
  ['Size', 'w-figure', 'num'],
] as const;

function stateOf({ progress, pending }: IndexRow): string {
  if (progress < 1) return `building, ${percent(progress)}`;
  return pending === 0 ? 'current' : `${plural(pending, 'key')} behind`;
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
      <NumberCell label="left out" isQuiet={failures === 0}>
        {count(failures)}
      </NumberCell>
      <NumberCell label="size">{size(bytes)}</NumberCell>
    </tr>
  );
}

export function Search() {
  const { may } = useRights();
  const { value, refusal } = usePolled<IndexList>('v1/indexes', everyMs);
  if (value === null || value.indexes.length === 0) {
    return (
      <div class="page">
        <PageSummary title="Search" isLoading={value === null && refusal === null} />
        {refusal !== null && (
          <Empty icon="warn" isBad title="Indexes could not be loaded" more={refusal} />
        )}
        {value !== null && (
          <section class="panel" aria-labelledby="indexes">
            <header>
              <h2 id="indexes">Indexes</h2>
            </header>
            <Empty icon="search" title="No indexes" more="The command FT.CREATE adds one." />
          </section>
        )}
      </div>
    );
  }
  const { indexes } = value;
  const bytes = indexes.reduce((sum, index) => sum + index.bytes, 0);
  return (
    <div class="page">
      <PageSummary
        title={`${plural(indexes.length, 'index takes', 'indexes take')} ${size(bytes)}.`}
      />
      <section class="panel" aria-labelledby="indexes">
        <header>
          <h2 id="indexes">Indexes</h2>
          <p>at this node; a key is left out if a value does not suit its field</p>
        </header>
        <FoldingTable look="queue-table" columns={columns}>
          {indexes.map((index) => (
            <IndexLine key={index.name} index={index} />
          ))}
        </FoldingTable>
      </section>
      {may('ft.search') && <QueryPanel indexes={indexes} />}
    </div>
  );
}
