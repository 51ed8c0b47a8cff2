/** The Busiest keys page: which keys clients read and write most, at all nodes. */
import { useState } from 'preact/hooks';
import type { BusiestKeyPage, BusyKey } from '../../src/features/inspection/shapes/busiest-keys.js';
import { percent, plural, rate } from '../data/format.js';
import { usePolled } from '../data/poll.js';
import { linkTo } from '../data/route.js';
import { Bar } from '../parts/bar.js';
import { useCalmRows } from '../parts/calm-rows.js';
import { Empty } from '../parts/empty.js';
import { FoldingTable } from '../parts/folding-table.js';
import { KeyLink } from '../parts/key-name.js';
import { PageHeader } from '../parts/page-header.js';
import { Stats } from '../parts/stats.js';
import { emptyTitle, withoutIdle } from './busiest-keys/texts.js';
import { Databases } from './keys/databases.js';

const everyMs = 2000;

function Row({ row, db }: { row: BusyKey; db: number }) {
  const { key, readsPerSecond, writesPerSecond, share } = row;
  return (
    <tr role="row">
      <td role="cell" class="c-key">
        <KeyLink id={key} href={linkTo('keys', { key, db: db === 0 ? null : String(db) })} />
      </td>
      <td role="cell" class="c-reads num">
        {rate(readsPerSecond)}
        <span class="only-phone quiet-text"> reads/s</span>
      </td>
      <td role="cell" class="c-writes num">
        {rate(writesPerSecond)}
        <span class="only-phone quiet-text"> writes/s</span>
      </td>
      <td role="cell" class="c-share">
        <Bar parts={[{ share, tone: 'accent' }]} />
      </td>
      <td role="cell" class="c-percent num">
        {percent(share)}
      </td>
    </tr>
  );
}

const columns = [
  ['Key'],
  ['Reads/s', 'w-ops', 'num'],
  ['Writes/s', 'w-ops', 'num'],
  ['Bar', 'w-app', 'sr'],
  ['Share', 'w-ops', 'num'],
] as const;

function Table({ page, db }: { page: BusiestKeyPage; db: number }) {
  const { rows, holding } = useCalmRows(page.keys, ({ key }) => key);
  return (
    <FoldingTable
      look="busy-table"
      columns={columns}
      sortedBy="Share"
      keys={rows.map(({ key }) => key)}
      {...holding}
    >
      {rows.map((row) => (
        <Row key={row.key} row={row} db={db} />
      ))}
    </FoldingTable>
  );
}

export function BusiestKeys() {
  const [db, setDb] = useState(0);
  const path = `v1/busiest-keys?db=${db}`;
  const polled = usePolled<BusiestKeyPage>(path, everyMs);
  // The last response may be about another database.
  const source = polled.path === path ? polled : { ...polled, value: null, refusal: null };
  const page = source.value && withoutIdle(source.value);
  const { hidden = 0 } = page ?? {};
  return (
    <div class="page">
      <PageHeader
        title="Busiest keys"
        description="Estimated rates over about the last minute. Near cache hits aren't included."
        source={source}
        silent={page?.silent}
      />
      {page !== null && (
        <Stats
          stats={[
            ['Reads/s', rate(page.readsPerSecond)],
            ['Writes/s', rate(page.writesPerSecond)],
          ]}
        />
      )}
      <section class="panel" aria-labelledby="busiest">
        <header>
          <h2 id="busiest">Top keys</h2>

          <div class="end">
            <Databases value={db} round={1} onChoose={setDb} />
          </div>
        </header>
        {page !== null && page.keys.length > 0 && <Table page={page} db={db} />}
        {page !== null && page.keys.length === 0 && (
          <Empty
            icon="keys"
            title={emptyTitle(page)}
            more="Frequently used keys will appear here."
          />
        )}
        {hidden > 0 && (
          <p class="older quiet-text">{plural(hidden, 'more key')} hidden by your permissions.</p>
        )}
      </section>
    </div>
  );
}
