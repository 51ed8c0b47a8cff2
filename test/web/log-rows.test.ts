/** The rows and texts of the page Log. */
import { describe, expect, it } from 'vitest';
import type {
  LogEntry,
  LogEntrySummary,
  LogPage,
} from '../../src/features/inspection/shapes/log.js';
import { joined, readable, rowsOf } from '../../web/pages/log/rows.js';
import { logStats, whatItDid } from '../../web/pages/log/texts.js';
import { valuesOf } from './stats.js';

const set = (key: string): LogEntrySummary => ({
  kind: 'commands',
  first: { name: 'SET', key, isCut: false, moreKeys: 0, db: 0 },
  commands: 1,
  isTransaction: false,
});

function entry(index: number, did: LogEntrySummary = set(`user%3A${index}`), more = {}): LogEntry {
  const known = { term: 1, at: index * 1000, bytes: 20, tookMs: 1, expired: 0, evicted: 0 };
  return { index, did, ...known, ...more };
}

function page(entries: readonly LogEntry[], more: Partial<LogPage> = {}): LogPage {
  const lastIndex = entries[0]?.index ?? 0;
  return {
    term: 1,
    leader: 'n1',
    commitIndex: lastIndex,
    lastIndex,
    firstIndex: 1,
    entries,
    disks: ['n1', 'n2', 'n3'].map((node) => ({ node, through: lastIndex, answers: true })),
    majority: 2,
    lately: { entries: 3, ms: 10_000, slowestMs: 1.2 },
    lookedTo: 1,
    ...more,
  };
}

const fast = { lately: { entries: 2120, ms: 10_000, slowestMs: 1.2 } };
const rowTexts = (of: LogPage, isWhole = true) =>
  rowsOf(of, isWhole).map((row) => {
    if (row.kind === 'entry') return row.isOpen ? `(${row.entry.index})` : row.entry.index;
    return row.kind === 'line' ? 'line' : `${row.before - row.after - 1} in ${row.ms}`;
  });

describe('rows of the log', () => {
  it('separates committed from uncommitted entries', () => {
    const log = page([entry(3), entry(2), entry(1)], { commitIndex: 2 });
    expect(rowTexts(log)).toEqual(['(3)', 'line', 2, 1]);
  });

  it('counts missing entries, except in search results', () => {
    const log = page([entry(900), entry(400), entry(10)]);
    const missing = ['line', 900, '499 in 500000', 400, '389 in 390000', 10, '9 in null'];
    expect(rowTexts(log)).toEqual(missing);
    expect(rowTexts(log, false)).toEqual(['line', 900, 400, 10]);
  });

  it('folds similar entries while many arrive, but never elections', () => {
    const term: LogEntrySummary = { kind: 'term', leader: 'n1' };
    const many = Array.from({ length: 20 }, (_, at) => entry(100 - at));
    const entries = [...many, entry(80, term), entry(79, set('other'))];
    expect(readable(page(entries)).entries).toEqual(entries);
    const shown = readable(page(entries, fast)).entries.map(({ index }) => index);
    expect(shown).toEqual([100, 99, 98, 97, 96, 80, 79]);
  });

  it('merges an opened gap with the shown entries', () => {
    const log = joined(page([entry(9), entry(5)]), [entry(7), entry(6), entry(5)], 10);
    expect(log.entries.map(({ index }) => index)).toEqual([9, 7, 6, 5]);
  });
});

describe('texts about the log', () => {
  it('describe the state of the log', () => {
    const log = page([entry(5)]);
    expect(valuesOf(logStats({ ...log, ...fast }))).toEqual({
      'Entries/s': '212',
      'Slowest commit': '1.2 ms',
      'Commit index': '5',
      Uncommitted: '0',
      'Latest entry stored on': '3 of 3 (quorum: 2)',
    });
    const disks = log.disks.map((disk, at) => ({ ...disk, through: at === 0 ? 5 : 4 }));
    const lately = { entries: 0, ms: 10_000, slowestMs: null };
    expect(valuesOf(logStats({ ...log, commitIndex: 3, disks, lately }))).toMatchObject({
      'Entries/s': '0',
      'Slowest commit': '–',
      Uncommitted: '2',
      'Latest entry stored on': '1 of 3 (quorum: 2)',
    });
  });

  it('do not count unreachable nodes as lacking a committed entry', () => {
    const log = page([entry(5)]);
    const disks = log.disks.map((disk, at) =>
      at === 0 ? disk : { ...disk, through: null, answers: false },
    );
    expect(valuesOf(logStats({ ...log, disks }))['Latest entry stored on']).toMatch(/^≥ 2 of 3/);
  });

  it('describe an entry', () => {
    const names = new Map([['n4', 'n4']]);
    const members = (now: 'votes' | 'learns' | 'left', isKnown: boolean): LogEntrySummary => ({
      kind: 'members',
      changes: [{ node: 'n4', now, isKnown }],
    });
    const text = (did: LogEntrySummary, more = {}) => {
      const { text, more: small } = whatItDid(entry(1, did, more), names);
      return [text, small].filter(Boolean).join(' | ');
    };
    expect(text(members('learns', false))).toBe('n4 joined and is a learner');
    expect(text(members('votes', true))).toBe('n4 is a voter | after catching up');
    expect(text(members('left', true))).toBe('n4 left');
    const first = { name: 'LINK-APPLY', key: null, isCut: false, moreKeys: 0, db: 0 };
    expect(text({ kind: 'commands', first, commands: 1, isTransaction: false })).toBe(
      'Keys copied by a link',
    );
    expect(text({ kind: 'time' }, { expired: 31 })).toBe('Clock update | 31 keys expired');
    expect(text(set('a'), { bytes: 18_432, evicted: 2 })).toBe('18.0 KiB, 2 keys evicted');
  });
});
