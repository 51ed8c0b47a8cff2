/** The table of keys that were found. */
import { Component } from 'preact';
import { useCallback, useEffect, useMemo, useRef, useState } from 'preact/hooks';
import { type KeyId, keyText } from '../../data/bytes.js';
import { size } from '../../data/format.js';
import { typeName } from '../../data/key-kinds.js';
import { goTo } from '../../data/route.js';
import { useStore } from '../../data/store.js';
import { DistinctNames, useFittingChars } from '../../parts/distinct-names.js';
import { Icon } from '../../parts/icon.js';
import { KeyLink } from '../../parts/key-name.js';
import { Ttl } from '../../parts/ttl.js';
import { drafts } from './drafts.js';
import type { KeyList, Row } from './key-list.js';
import { type KeysPlace, linkToKeys, type Order } from './place.js';
import { useRowWindow } from './window.js';

/** Maximum number of selected keys. For more keys, a job has to run on a node. */
export const chosenMax = 1000;

/** Returns the keys that can be changed together: the first ones that still exist. */
function selectableOf(rows: readonly Row[]): readonly KeyId[] {
  const now = performance.now();
  return rows
    .filter(({ isDeleted, until }) => !isDeleted && (until ?? now + 1) > now)
    .slice(0, chosenMax)
    .map(({ key }) => key);
}

export interface RowsProps {
  readonly place: KeysPlace;
  readonly list: KeyList;
  /** Null if the user has no permission for any action on selected keys. */
  readonly chosen: ReadonlySet<KeyId> | null;
  readonly onChoose: (keys: ReadonlySet<KeyId>) => void;
}

interface HeadProps {
  readonly place: KeysPlace;
  readonly by: 'key' | 'bytes' | 'ttl';
  readonly text: string;
}

/** A column header that sorts the table. Another click reverses the order. */
function SortHead({ place, by, text }: HeadProps) {
  const isUp = place.order === by;
  const isDown = place.order === `-${by}`;
  // The largest keys are the interesting ones, so they come first.
  const first: Order = by === 'bytes' ? '-bytes' : by;
  const reversed: Order = isUp ? `-${by}` : by;
  const order = isUp || isDown ? reversed : first;
  return (
    <th
      role="columnheader"
      class={by === 'key' ? undefined : 'num'}
      aria-sort={isUp ? 'ascending' : isDown ? 'descending' : undefined}
    >
      <button
        type="button"
        onClick={() => goTo(linkToKeys({ ...place, order }), { replace: true })}
      >
        {text} {(isUp || isDown) && <Icon name={isUp ? 'up' : 'down'} />}
      </button>
    </th>
  );
}

interface OneRowProps {
  readonly row: Row;
  readonly link: string;
  readonly isOpen: boolean;
  /** Null if keys cannot be selected. */
  readonly isChosen: boolean | null;
  readonly isEdited: boolean;
  readonly onChoose: (key: KeyId, isChosen: boolean) => void;
}

/** A row is only drawn again when one of its properties changes, so that scrolling stays fast. */
class OneRow extends Component<OneRowProps> {
  override shouldComponentUpdate(next: OneRowProps): boolean {
    return (Object.keys(next) as (keyof OneRowProps)[]).some(
      (name) => next[name] !== this.props[name],
    );
  }

  override render() {
    return <RowCells {...this.props} />;
  }
}

/** Maximum time that a timer of a browser can wait. */
const farMs = 2 ** 31 - 1;

function useIsExpired(until: number | null | undefined): boolean {
  const [, draw] = useState(0);
  const leftMs = (until ?? Number.POSITIVE_INFINITY) - performance.now();
  useEffect(() => {
    if (leftMs <= 0 || leftMs > farMs) return;
    const timer = setTimeout(() => draw((count) => count + 1), leftMs + 1);
    return () => clearTimeout(timer);
  }, [until]);
  return leftMs <= 0;
}

function RowCells(props: OneRowProps) {
  const { row, link, isOpen, isChosen, isEdited, onChoose } = props;
  const { key, type, bytes, until, isDeleted } = row;
  const isGone = useIsExpired(until) || isDeleted;
  const taken = bytes === null ? '' : size(bytes);
  return (
    <tr role="row" class={isGone ? 'gone' : undefined} aria-selected={isOpen}>
      {isChosen !== null && (
        <td class="c-check" role="cell">
          <input
            type="checkbox"
            aria-label={`Select ${keyText(key)}`}
            checked={isChosen}
            onChange={({ currentTarget }) => onChoose(key, currentTarget.checked)}
          />
        </td>
      )}
      <td class="c-key" role="cell">
        <KeyLink id={key} href={link}>
          {isEdited && (
            <>
              <Icon name="edit" />
              <span class="sr">, unsaved</span>
            </>
          )}
        </KeyLink>
      </td>
      <td class="c-type" role="cell">
        <span class="type">{typeName(type)}</span>
      </td>
      <td class="c-size num" role="cell">
        {taken}
      </td>
      <td class="c-ttl num" role="cell">
        {isDeleted ? <span class="ttl gone">deleted</span> : <Ttl until={until} />}
      </td>
    </tr>
  );
}

interface SpacerProps {
  readonly rows: number;
  readonly rowHeight: number;
  readonly columns: number;
}

/** Takes the space of the rows that are out of view. */
function Spacer({ rows, rowHeight, columns }: SpacerProps) {
  if (rows <= 0) return null;
  return (
    <tr class="spacer">
      <td colSpan={columns}>
        <svg aria-hidden="true" width="1" height={rows * rowHeight} />
      </td>
    </tr>
  );
}

/** Scrolls to the row of the key that was opened, as the user may have opened it by keyboard. */
function useScrollTo(
  body: { current: HTMLElement | null },
  open: KeyId | null,
  at: number,
  rowHeight: number,
): void {
  const scrolledTo = useRef<KeyId | null>(null);
  useEffect(() => {
    const element = body.current;
    const pane = element?.closest('.pane-body');
    // In another order the key has another place, which is not what the user wants to see.
    if (at < 0 || scrolledTo.current === open || element === null || !pane) return;
    scrolledTo.current = open;
    const top = element.offsetTop + at * rowHeight;
    const head = rowHeight;
    if (top - head < pane.scrollTop) pane.scrollTop = top - head;
    else if (top + rowHeight > pane.scrollTop + pane.clientHeight) {
      pane.scrollTop = top + rowHeight - pane.clientHeight;
    }
  }, [open, at]);
}

export function Rows({ place, list, chosen, onChoose }: RowsProps) {
  const { rows, found, hasMore, isBusy } = useStore(list);
  const edited = useStore(drafts);
  const body = useRef<HTMLTableSectionElement>(null);
  const { from, to, rowHeight } = useRowWindow(body, rows.length);
  const openAt = rows.findIndex(({ key }) => key === place.key);
  useScrollTo(body, place.key, openAt, rowHeight);
  const columns = chosen === null ? 4 : 5;
  const fits = useFittingChars(body, columns);
  useEffect(() => {
    // Loads the next page early, as the node has to search all keys for it.
    if (to + (to - from) * 4 > rows.length) list.more();
  }, [to, rows.length, hasMore]);
  const seen = rows.slice(from, to);
  const chosenNow = useRef(chosen);
  chosenNow.current = chosen;
  const choose = useCallback((key: KeyId, isChosen: boolean) => {
    const all = new Set(chosenNow.current);
    if (isChosen && all.size < chosenMax) all.add(key);
    else all.delete(key);
    onChoose(all);
  }, []);
  const selectable = useMemo(() => selectableOf(rows), [rows]);
  const isAll = chosen !== null && chosen.size > 0 && chosen.size === selectable.length;
  return (
    <table
      class="table folds keys-table"
      role="table"
      aria-rowcount={found}
      aria-busy={isBusy}
      aria-label="Keys"
    >
      <colgroup>
        {chosen !== null && <col class="col-check" />}
        <col />
        <col class="col-type" />
        <col class="col-size" />
        <col class="col-ttl" />
      </colgroup>
      <thead role="rowgroup">
        <tr role="row">
          {chosen !== null && (
            <th role="columnheader">
              <input
                type="checkbox"
                aria-label="Select all listed keys"
                checked={isAll}
                onChange={() => onChoose(new Set(isAll ? [] : selectable))}
              />
            </th>
          )}
          <SortHead place={place} by="key" text="Key" />
          <th role="columnheader">Type</th>
          <SortHead place={place} by="bytes" text="Size" />
          <SortHead place={place} by="ttl" text="TTL" />
        </tr>
      </thead>
      <DistinctNames keys={seen.map(({ key }) => key)} fits={fits}>
        <tbody role="rowgroup" ref={body}>
          <Spacer rows={from} rowHeight={rowHeight} columns={columns} />
          {seen.map((row) => (
            <OneRow
              key={row.key}
              row={row}
              link={linkToKeys({ ...place, key: row.key })}
              isOpen={row.key === place.key}
              isChosen={chosen?.has(row.key) ?? null}
              isEdited={edited.some(({ db, key }) => db === place.db && key === row.key)}
              onChoose={choose}
            />
          ))}
          <Spacer rows={rows.length - from - seen.length} rowHeight={rowHeight} columns={columns} />
        </tbody>
      </DistinctNames>
    </table>
  );
}
