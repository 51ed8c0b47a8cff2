/**
 * The page Changes: changes to keys as they happen, newest first. The list pauses while the user
 * reads.
 */
import type { VNode } from 'preact';
import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import { useNow } from '../data/clock.js';
import { about, clock, count, plural } from '../data/format.js';
import { useIsRead } from '../data/reading.js';
import { goTo, linkTo, usePlace } from '../data/route.js';
import { useShortcuts } from '../data/shortcuts.js';
import { useStore } from '../data/store.js';
import { Empty } from '../parts/empty.js';
import { FoldingTable } from '../parts/folding-table.js';
import { HistoryLink } from '../parts/history-link.js';
import { Icon } from '../parts/icon.js';
import { KeyLink } from '../parts/key-name.js';
import { PageSummary } from '../parts/page-summary.js';
import { PatternField } from '../parts/pattern-field.js';
import { PauseButton, PauseStatus } from '../parts/pause-updates.js';
import { Segments } from '../parts/segments.js';
import { type ChangeHandlers, follow } from './changes/follow.js';
import { KeyHistory } from './changes/key-history.js';
import { ChangeList, type Row } from './changes/list.js';
import { nowIs, whatHappened } from './changes/texts.js';
import { keyOfSearch, patternOf } from './keys/pattern.js';

type Only = '' | 'set' | 'gone';

/** Maximum number of changes that a node sends at once. It only counts the others. */
const newestMax = 20;
/** Number of rows in the document until the user requests the older ones. */
const rowsShown = 100;

function queryOf(match: string, only: Only): string {
  const pattern = patternOf(match);
  const named = pattern === null ? '' : `&match=${encodeURIComponent(pattern)}`;
  return `newest=${newestMax}${named}${only && `&only=${only}`}`;
}

function sentence(list: ChangeList, match: string): string {
  const where = match === '' ? '' : ` for ${match}`;
  const perSecond = list.inLast(5) / 5;
  if (perSecond >= 1) return `${plural(Math.round(perSecond), 'change')} per second${where}`;
  const inMinute = list.inLast(60);
  if (inMinute > 0) return `${plural(inMinute, 'change')} in the last minute${where}`;
  const newest = list.value.rows.find((row) => row.kind === 'change');
  if (newest === undefined) return `No changes${where} yet`;
  return `Last change${where} ${about(Date.now() - newest.change.timeMs)} ago`;
}

function Title({ list, match, isLost }: { list: ChangeList; match: string; isLost: boolean }) {
  useNow();
  return (
    <PageSummary
      title={isLost ? 'Changes' : sentence(list, match)}
      more="Keys that are set, deleted, expired or evicted, in the order of the log."
    >
      <div class="acts">
        <HistoryLink db={0} id={keyOfSearch(match)} />
      </div>
    </PageSummary>
  );
}

function ChangeRow({ row }: { row: Row }) {
  if (row.kind === 'others') {
    const text =
      row.count === null ? 'Some changes are missing here' : plural(row.count, 'more change');
    return (
      <tr role="row" class="others">
        <td role="cell" colSpan={5}>
          {text}
        </td>
      </tr>
    );
  }
  const { change } = row;
  const [icon, word] = whatHappened(change);
  return (
    <tr role="row">
      <td role="cell" class="c-time mono">
        {clock(change.timeMs, true)}
      </td>
      <td role="cell" class="c-kind">
        <span class="kind">
          <Icon name={icon} />
          {word}
        </span>
      </td>
      <td role="cell" class="c-key">
        {change.key !== null && (
          <KeyLink
            id={change.key}
            href={linkTo('keys', { db: String(change.db), key: change.key })}
          />
        )}
      </td>
      <td role="cell" class="c-what">
        {nowIs(change)}
      </td>
      <td role="cell" class="c-entry num mono">
        {change.position.split('-', 1)[0]}
      </td>
    </tr>
  );
}

const drawn = new WeakMap<Row, VNode>();

/** Rows never change, so each of them is drawn only once. */
function drawnRow(row: Row): VNode {
  const known = drawn.get(row);
  if (known !== undefined) return known;
  const made = <ChangeRow key={row.id} row={row} />;
  drawn.set(row, made);
  return made;
}

const columns = [
  ['Time', 'w-time'],
  ['Event', 'w-kind'],
  ['Key', 'w-key'],
  ['Details'],
  ['Entry', 'w-entry', 'num'],
] as const;

interface TableProps {
  readonly rows: readonly Row[];
  readonly showsAll: boolean;
  readonly onShowAll: () => void;
}

function Table({ rows, showsAll, onShowAll }: TableProps) {
  const shown = showsAll ? rows : rows.slice(0, rowsShown);
  const keys = shown.flatMap((row) => (row.kind === 'change' ? (row.change.key ?? []) : []));
  return (
    <>
      <FoldingTable look="changes-table" columns={columns} keys={keys}>
        {shown.map(drawnRow)}
      </FoldingTable>
      {shown.length < rows.length && (
        <p class="older">
          <button type="button" class="link" onClick={onShowAll}>
            Show {count(rows.length - shown.length)} older rows
          </button>
        </p>
      )}
    </>
  );
}

/** Subscribes to the changes while the page is open. */
function useChanges(match: string, only: Only) {
  const [isLive, setLive] = useState<boolean | null>(null);
  const [refusal, setRefusal] = useState<string | null>(null);
  const list = useMemo(() => new ChangeList(), [match, only]);
  useEffect(() => {
    const left = new AbortController();
    const handlers: ChangeHandlers = {
      part: (part, oldThrough) => list.add(part, oldThrough),
      missed: () => list.missed(),
      live: setLive,
      refused: setRefusal,
    };
    setLive(null);
    void follow(queryOf(match, only), handlers, left.signal);
    return () => left.abort();
  }, [list]);
  return { list, isLive, refusal };
}

const choices = [
  ['', 'All'],
  ['set', 'Set'],
  ['gone', 'Removed'],
] as const;

export function Changes() {
  const { words } = usePlace();
  const key = words.get('key');
  return key === null ? <AllChanges /> : <KeyHistory db={Number(words.get('db') ?? 0)} id={key} />;
}

function AllChanges() {
  const match = usePlace().words.get('match') ?? '';
  const [only, setOnly] = useState<Only>('');
  const [isStopped, setStopped] = useState(false);
  const [showsAll, setShowsAll] = useState(false);
  const { list, isLive, refusal } = useChanges(match, only);
  const { rows, newer } = useStore(list);
  const [table, tools] = [useRef<HTMLDivElement>(null), useRef<HTMLElement>(null)];
  const isRead = useIsRead(table, tools);
  const isHeld = isStopped || isRead;
  useEffect(() => {
    list.hold(isHeld);
    if (!isHeld) setShowsAll(false);
  }, [list, isHeld]);
  const shortcuts = useMemo(() => ({ ' ': () => setStopped((is) => !is) }), []);
  useShortcuts(shortcuts);
  const hold = {
    isLive,
    isStopped,
    isHeld,
    newer: newer > 0 ? plural(newer, 'newer change') : null,
    onShow: () => list.showNewer(),
  };
  return (
    <div class="page">
      <Title list={list} match={match} isLost={isLive === false} />
      <section class="panel" aria-label="Changes, newest first">
        <header class="stream-tools" ref={tools}>
          <PauseButton isStopped={isStopped} onClick={() => setStopped(!isStopped)} />
          <PatternField
            label="Filter keys"
            placeholder="Name or user:*"
            value={match}
            onChange={(typed) => goTo(linkTo('changes', { match: typed }), { replace: true })}
          />
          <Segments label="Show" options={choices} value={only} onChoose={setOnly} />
        </header>
        {refusal === null && <PauseStatus {...hold} />}
        <div ref={table}>
          {rows.length > 0 && (
            <Table rows={rows} showsAll={showsAll} onShowAll={() => setShowsAll(true)} />
          )}
          {refusal !== null && <Empty icon="lock" title="Not allowed" more={refusal} />}
          {refusal === null && rows.length === 0 && (
            <Empty
              icon="edit"
              title="Waiting for changes"
              more="New changes appear automatically."
            />
          )}
        </div>
      </section>
    </div>
  );
}
