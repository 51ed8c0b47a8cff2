/** The list of entries, with the nodes that have each of them on disk. */
import { useEffect, useRef } from 'preact/hooks';
import type {
  LogCommand,
  LogDisk,
  LogEntry,
  LogPage,
} from '../../../src/features/inspection/shapes/log.js';
import { keyText } from '../../data/bytes.js';
import { shortNames } from '../../data/cluster.js';
import { about, clock, plural, took } from '../../data/format.js';
import { linkTo } from '../../data/route.js';
import { Icon } from '../../parts/icon.js';
import type { Wanted } from './follow.js';
import { type Gap, type Row, rowsOf } from './rows.js';
import { whatItDid } from './texts.js';

type Names = ReadonlyMap<string, string>;

/** Returns the leader of each term. */
function leadersOf(page: LogPage): ReadonlyMap<number, string> {
  const leaders = new Map<number, string>();
  for (const { did, term } of page.entries) {
    if (did.kind === 'term' && did.leader !== null) leaders.set(term, did.leader);
  }
  if (page.leader !== null) leaders.set(page.term, page.leader);
  return leaders;
}

function hasIt({ through, answers }: LogDisk, index: number): 'has' | 'silent' | 'not yet' {
  if (through !== null && through >= index) return 'has';
  return answers ? 'not yet' : 'silent';
}

const stateNames = { has: 'stored', silent: 'no response', 'not yet': 'pending' } as const;

interface AcksProps {
  readonly index: number;
  readonly disks: readonly LogDisk[];
  readonly names: Names;
  /** Leader of the term of the entry. */
  readonly leader: string | undefined;
}

function Acks({ index, disks, names, leader }: AcksProps) {
  const states = disks.map((disk) => {
    const state = stateNames[hasIt(disk, index)];
    return `${names.get(disk.node)} ${state}`;
  });
  return (
    <span class="acks" role="img" aria-label={`Replicas: ${states.join(', ')}`}>
      {disks.map((disk) => {
        const state = hasIt(disk, index).replace('not yet', '');
        return <i key={disk.node} class={`ack ${state}${disk.node === leader ? ' leader' : ''}`} />;
      })}
    </span>
  );
}

function Command({ name, key, isCut, db }: LogCommand) {
  if (key === null) return <code>{name}</code>;
  // Without this element, the text direction of the key would also apply to the command.
  const text = <bdi>{`${keyText(key)}${isCut ? '…' : ''}`}</bdi>;
  return (
    <code>
      {name} {isCut ? text : <a href={linkTo('keys', { db: String(db), key })}>{text}</a>}
    </code>
  );
}

function Did({ entry, names }: { entry: LogEntry; names: Names }) {
  const { text, more } = whatItDid(entry, names);
  const { did } = entry;
  const isRare = did.kind === 'term' || did.kind === 'members';
  return (
    <span class="did">
      {isRare ? <b>{text}</b> : text}
      {text === null && did.kind === 'commands' && <Command {...did.first!} />}
      {more !== '' && <small>{more}</small>}
    </span>
  );
}

function Index({ index }: { index: number }) {
  const text = String(index);
  return (
    <span class="index">
      {text.slice(0, -3)}
      <b>{text.slice(-3)}</b>
    </span>
  );
}

interface EntryProps extends Omit<AcksProps, 'index'> {
  readonly entry: LogEntry;
  readonly isOpen: boolean;
  /** True if the user has looked for this entry. */
  readonly isWanted: boolean;
}

function EntryRow({ entry, isOpen, isWanted, ...acks }: EntryProps) {
  const { index, at, tookMs } = entry;
  const row = useRef<HTMLLIElement>(null);
  useEffect(() => {
    if (isWanted) row.current!.scrollIntoView({ block: 'center' });
  }, [isWanted]);
  return (
    <li ref={row} class={isOpen ? 'open' : undefined} aria-current={isWanted || undefined}>
      <Index index={index} />
      <time>{at === null ? '' : clock(at, true)}</time>
      <Did entry={entry} names={acks.names} />
      <Acks index={index} {...acks} />
      <span class="num">{isOpen ? '…' : tookMs === null ? '' : took(tookMs)}</span>
    </li>
  );
}

function Line({ isOpenAbove }: { isOpenAbove: boolean }) {
  return (
    <li class="mark-line">
      <span>
        {isOpenAbove && (
          <span class="only-wide">
            <Icon name="up" /> uncommitted &ensp;·&ensp;{' '}
          </span>
        )}
        committed <Icon name="down" />
      </span>
    </li>
  );
}

/** Leads to the entries that are not shown, if the node still has them. */
function GapRow({ after, before, ms, canOpen }: Gap) {
  const entries = plural(before - after - 1, 'entry', 'entries');
  const text = ms === null ? `${entries} before this` : `${entries} in ${about(ms)}`;
  return (
    <li class="fold">
      {canOpen ? (
        <a href={linkTo('log', { entry: String(before - 1) })}>{text}</a>
      ) : (
        <span>{text}, no longer in memory</span>
      )}
    </li>
  );
}

const keyOf = (row: Row) => {
  if (row.kind === 'entry') return row.entry.index;
  return row.kind === 'line' ? 'line' : `below ${row.before}`;
};

export interface StreamProps {
  readonly page: LogPage;
  readonly wanted: Wanted;
}

export function Stream({ page, wanted }: StreamProps) {
  const { disks } = page;
  const names = shortNames(disks.map(({ node }) => node));
  const leaders = leadersOf(page);
  return (
    <ol class={disks.length > 3 ? 'stream many' : 'stream'}>
      <li class="heads" aria-hidden="true">
        <span>Entry</span>
        <span>Time</span>
        <span>Change</span>
        <span class="acks">
          {disks.map(({ node }) => (
            <span key={node} title={node}>
              {names.get(node)}
            </span>
          ))}
        </span>
        <span class="num">Latency</span>
      </li>
      {rowsOf(page, wanted.match === '').map((row) => {
        if (row.kind === 'line') return <Line key="line" isOpenAbove={row.isOpenAbove} />;
        if (row.kind === 'gap') return <GapRow key={keyOf(row)} {...row} />;
        const { term, index } = row.entry;
        return (
          <EntryRow
            key={keyOf(row)}
            {...row}
            {...{ disks, names, leader: leaders.get(term), isWanted: index === wanted.entry }}
          />
        );
      })}
    </ol>
  );
}
