/**
 * The Changes page: changes to keys as they happen, newest first. The list pauses while the user
 * reads.
 */
import type { VNode } from 'preact';
import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import { useNow } from '../data/clock.js';
import { about, clock, count, plural, rate } from '../data/format.js';
import { useIsRead } from '../data/reading.js';
import { goTo, linkTo, usePlace } from '../data/route.js';
import { useShortcuts } from '../data/shortcuts.js';
import { useStore } from '../data/store.js';
import { Empty } from '../parts/empty.js';
import { FoldingTable } from '../parts/folding-table.js';
import { HistoryLink } from '../parts/history-link.js';
import { Icon } from '../parts/icon.js';
import { KeyLink } from '../parts/key-name.js';
import { PageHeader } from '../parts/page-header.js';
import { PatternField } from '../parts/pattern-field.js';
import { PauseButton, PauseStatus } from '../parts/pause-updates.js';
import { Segments } from '../parts/segments.js';
import { Stats } from '../parts/stats.js';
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

/** Without a connection, the figures are unknown rather than zero. */
function Rates({ list, isLive }: { list: ChangeList; isLive: boolean }) {
  const now = useNow();
  const newest = list.value.rows.find((row) => row.kind === 'change');
  const ifLive = (text: string | undefined) => (isLive && text) || '–';
  return (
    <Stats
      stats={[
        ['Changes/s', ifLive(rate(list.inLast(5) / 5))],
        ['Received', ifLive(count(list.inLast(60))), 'last minute'],
        ['Last change', ifLive(newest && `${about(now - newest.change.timeMs)} ago`)],
      ]}
    />
  );
}

function ChangeRow({ row }: { row: Row }) {
  if (row.kind === 'others') {
    const text = row.count === null ? 'Some changes were missed' : plural(row.count, 'more change');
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
      <PageHeader
        title="Changes"
        description="A live feed of keys as they are set, deleted, expired or evicted."
      >
        <div class="acts">
          <HistoryLink db={0} id={keyOfSearch(match)} />
        </div>
      </PageHeader>
      {refusal === null && <Rates list={list} isLive={isLive === true} />}
      <section class="panel" aria-label="Changes, newest first">
        <header class="stream-tools" ref={tools}>
          <PauseButton isStopped={isStopped} onClick={() => setStopped(!isStopped)} />
          <PatternField
            label="Filter keys"
            placeholder="Filter by name or pattern"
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
          {refusal !== null && <Empty icon="lock" title="Couldn't load changes" more={refusal} />}
          {refusal === null && rows.length === 0 && (
            <Empty icon="edit" title="Waiting for changes" more="New changes will appear here." />
          )}
        </div>
      </section>
    </div>
  );
}
