/**
 * The rows of the log, newest first: entries, a line between uncommitted and committed ones, and
 * gaps for entries that are not shown.
 */
import type { LogEntry, LogPage } from '../../../src/features/inspection/shapes/log.js';

export type Row =
  | { readonly kind: 'entry'; readonly entry: LogEntry; readonly isOpen: boolean }
  /** Clients still wait for the entries above this line. */
  | { readonly kind: 'line'; readonly isOpenAbove: boolean }
  | Gap;

export interface Gap {
  readonly kind: 'gap';
  /** Indexes of the entries before and after the gap. */
  readonly after: number;
  readonly before: number;
  /** Time between these two entries. Null if it is unknown. */
  readonly ms: number | null;
  /** True if the node still has some of the missing entries in memory. */
  readonly canOpen: boolean;
}

/** If more entries per second arrive, similar ones are folded. */
const fastPerSecond = 20;
/** While entries are folded, at most this many are shown, and this many similar ones in a row. */
const fastShown = 12;
const alikeShown = 5;

export function perSecond({ lately }: LogPage): number {
  return (lately.entries * 1000) / lately.ms;
}

/** Returns what similar entries have in common: the command and the folder of its key. */
function likeness({ did }: LogEntry): string {
  if (did.kind !== 'commands') return did.kind;
  const { name = '', key = null } = did.first ?? {};
  return `${name} ${key?.replace(/(^|%3A)[^%]*$/, '') ?? ''}`;
}

const isRare = ({ did }: LogEntry) => did.kind === 'term' || did.kind === 'members';

/** Omits entries if they arrive too fast to be read. */
export function readable(page: LogPage): LogPage {
  if (perSecond(page) <= fastPerSecond) return page;
  let [shown, alike, before] = [0, 0, ''];
  const entries = page.entries.filter((entry) => {
    if (isRare(entry)) return true;
    const now = likeness(entry);
    alike = now === before ? alike + 1 : 1;
    before = now;
    return alike <= alikeShown && shown++ < fastShown;
  });
  return { ...page, entries };
}

function gap({ firstIndex }: LogPage, newer: LogEntry, older: LogEntry | undefined): Gap | null {
  const after = older?.index ?? 0;
  if (newer.index - after < 2) return null;
  const isTimed = newer.at !== null && (older?.at ?? null) !== null;
  return {
    kind: 'gap',
    after,
    before: newer.index,
    ms: isTimed ? Math.max(0, newer.at! - older!.at!) : null,
    canOpen: newer.index > firstIndex,
  };
}

/** With `isWhole`, missing entries are shown as gaps. The result of a search has no gaps. */
export function rowsOf(page: LogPage, isWhole: boolean): readonly Row[] {
  const { entries } = page;
  const rows: Row[] = [];
  const hasLine = () => rows.some(({ kind }) => kind === 'line');
  for (const [at, entry] of entries.entries()) {
    const isOpen = entry.index > page.commitIndex;
    if (!isOpen && !hasLine()) rows.push({ kind: 'line', isOpenAbove: at > 0 });
    rows.push({ kind: 'entry', entry, isOpen });
    const missing = isWhole ? gap(page, entry, entries[at + 1]) : null;
    if (missing !== null) rows.push(missing);
  }
  return rows;
}

/** Merges two parts of the log. If both contain an entry, that of `newer` is used. */
export function joined(newer: LogPage, older: readonly LogEntry[], most: number): LogPage {
  const known = new Set(newer.entries.map(({ index }) => index));
  const entries = [...newer.entries, ...older.filter(({ index }) => !known.has(index))];
  return { ...newer, entries: entries.sort((a, b) => b.index - a.index).slice(0, most) };
}
