/**
 * The keys that are evicted next. So that the list can be read, it only updates by itself while it
 * is empty, or when the cache becomes full or stops being full.
 */
import { useEffect, useState } from 'preact/hooks';
import type { Eviction, EvictionRow } from '../../../src/features/inspection/shapes/eviction.js';
import { noResponse, ResponseError, readJson } from '../../data/api.js';
import { clock, plural, size } from '../../data/format.js';
import { linkTo } from '../../data/route.js';
import { Empty } from '../../parts/empty.js';
import { FoldingTable } from '../../parts/folding-table.js';
import { Icon } from '../../parts/icon.js';
import { KeyLink } from '../../parts/key-name.js';
import { Ttl } from '../../parts/ttl.js';
import { reason } from './texts.js';

const rowsMax = 50;

interface Seen {
  readonly view: Eviction;
  /** Time of the response, in Unix ms and on the clock of performance.now(). */
  readonly asOf: number;
  readonly at: number;
}

function Row({ row, at }: { row: EvictionRow; at: number }) {
  const { key, db, place, uses, bytes, ttlMs } = row;
  return (
    <tr role="row" class={place === null ? 'stays' : undefined}>
      <td role="cell" class="c-n num">
        {place}
      </td>
      <td role="cell" class="c-key">
        <KeyLink id={key} href={linkTo('keys', { key, db: db === 0 ? null : String(db) })} />
        {db !== 0 && <small class="quiet-text"> database {db}</small>}
      </td>
      <td role="cell" class="c-uses num">
        {uses}
      </td>
      <td role="cell" class="c-why">
        {place === null && (
          <span class="pill ok">
            <Icon name="ok" />
            kept
          </span>
        )}{' '}
        {reason(row)}
      </td>
      <td role="cell" class="c-size num">
        {size(bytes)}
      </td>
      <td role="cell" class="c-ttl num">
        <Ttl until={ttlMs === null ? null : at + ttlMs} />
      </td>
    </tr>
  );
}

function Others({ count }: { count: number }) {
  return (
    <tr role="row" class="stays">
      <td role="cell" class="c-n" />
      <td role="cell" class="c-why" colSpan={5}>
        {plural(count, 'more key')} skipped before the next eviction
      </td>
    </tr>
  );
}

const columns = [
  ['Position', 'w-n', 'sr'],
  ['Key', 'w-key'],
  ['Uses', 'w-uses', 'num'],
  ['Reason'],
  ['Size', 'col-size', 'num'],
  ['TTL', 'col-ttl', 'num'],
] as const;

function Table({ view, at }: Seen) {
  return (
    <FoldingTable look="why-table" columns={columns} keys={view.next.map(({ key }) => key)}>
      {view.next.flatMap((row) => [
        row.alsoStay > 0 && <Others key={`before ${row.db} ${row.key}`} count={row.alsoStay} />,
        <Row key={`${row.db} ${row.key} ${row.place}`} row={row} at={at} />,
      ])}
    </FoldingTable>
  );
}

interface NextKeysProps {
  readonly isFull: boolean;
  /** When the rest of the page was last updated. */
  readonly polledAt: number;
}

export function NextKeys({ isFull, polledAt }: NextKeysProps) {
  const [seen, setSeen] = useState<Seen | null>(null);
  const [errorText, setErrorText] = useState<string | null>(null);
  const refresh = async () => {
    try {
      const view = await readJson<Eviction>(`v1/eviction?count=${rowsMax}`);
      setSeen({ view, asOf: Date.now(), at: performance.now() });
      setErrorText(null);
    } catch (error) {
      setErrorText(error instanceof ResponseError ? error.message : noResponse);
    }
  };
  useEffect(() => void refresh(), [isFull]);
  useEffect(() => {
    if (errorText !== null || seen?.view.next.length === 0) void refresh();
  }, [polledAt]);
  const hidden = seen?.view.hidden ?? 0;
  return (
    <section class="panel" aria-labelledby="next">
      <header>
        <h2 id="next">Next evictions</h2>
        <p>
          {isFull ? "unless they're used first" : 'if the limit were reached now'}
          {seen !== null && `, as of ${clock(seen.asOf)}`}
        </p>
        <button class="btn end" type="button" onClick={() => void refresh()}>
          <Icon name="again" />
          Refresh
        </button>
      </header>
      {seen === null && errorText === null && <Empty icon="again" title="Loading…" />}
      {errorText !== null && (
        <Empty icon="silent" isBad title="Couldn't load keys" more={errorText} />
      )}
      {seen !== null && seen.view.next.length > 0 && <Table {...seen} />}
      {seen !== null && seen.view.next.length === 0 && hidden === 0 && (
        <Empty icon="leave" title="No keys can be evicted" />
      )}
      {hidden > 0 && (
        <p class="older quiet-text">{plural(hidden, 'more key')} hidden by your permissions.</p>
      )}
    </section>
  );
}
