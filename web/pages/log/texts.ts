/** Texts for the page Log: what entries did, and the state of the log. */
import type {
  LogEntry,
  LogPage,
  MemberChange,
} from '../../../src/features/inspection/shapes/log.js';
import { about, count, plural, size, took } from '../../data/format.js';
import { perSecond } from './rows.js';

const figures = ['no', 'one', 'two', 'three', 'four', 'five', 'six', 'seven'];
export const inWords = (value: number) => figures[value] ?? String(value);

export function listed(names: readonly string[]): string {
  return names.length < 2 ? names.join('') : `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`;
}

type Names = ReadonlyMap<string, string>;

export interface EntryText {
  /** Null if the command is shown instead. */
  readonly text: string | null;
  readonly more: string;
}

/** From this size on, entries are shown with their size. */
const longBytes = 1024;

function besides({ did, bytes, expired, evicted }: LogEntry): string {
  const parts: string[] = [];
  if (did.kind === 'commands') {
    const { first, commands, isTransaction } = did;
    if (first !== null && first.db > 0) parts.push(`in database ${first.db}`);
    if (first !== null && first.moreKeys > 0) {
      parts.push(`and ${plural(first.moreKeys, 'more key')}`);
    }
    if (first !== null && commands > 1) parts.push(`and ${plural(commands - 1, 'more command')}`);
    if (isTransaction) parts.push('as a transaction');
    if (bytes >= longBytes) parts.push(size(bytes));
  }
  if (expired) parts.push(`${plural(expired, 'key')} expired`);
  if (evicted) parts.push(`${plural(evicted, 'key')} evicted`);
  return parts.join(', ');
}

const changeTexts: Readonly<Record<MemberChange['now'], string>> = {
  votes: 'is a voter',
  learns: 'is a learner',
  left: 'left',
  moved: 'has a new address',
};

function changed(changes: readonly MemberChange[], names: Names): EntryText {
  const nameOf = ({ node }: MemberChange) => names.get(node) ?? node;
  if (changes.length > 1 && changes.every(({ isKnown }) => !isKnown)) {
    return { text: `The cluster was created with ${listed(changes.map(nameOf))}`, more: '' };
  }
  const texts = changes.map((change) => {
    const joins = change.isKnown || change.now === 'left' ? '' : 'joined and ';
    return `${nameOf(change)} ${joins}${changeTexts[change.now]}`;
  });
  const hasLearnt = changes.some(({ now, isKnown }) => now === 'votes' && isKnown);
  return {
    text: listed(texts) || 'The members were recorded again',
    more: hasLearnt ? 'it has caught up' : '',
  };
}

const settings = {
  settings: 'Settings changed',
  users: 'Users changed',
  leaders: 'Leadership history updated',
} as const;

export function whatItDid(entry: LogEntry, names: Names): EntryText {
  const { did, term } = entry;
  const more = besides(entry);
  switch (did.kind) {
    case 'commands':
      if (did.first?.name === 'LINK-APPLY') return { text: 'Keys copied by a link', more };
      if (did.first !== null) return { text: null, more };
      return {
        text: plural(did.commands, 'command'),
        more: 'on keys that you have no permission to read',
      };
    case 'time':
      return { text: 'Clock update', more };
    case 'reads':
      return { text: 'Key usage update', more: more || 'for the eviction policy' };
    case 'settings':
      return { text: settings[did.about], more: did.names.join(', ') };
    case 'level':
      return { text: 'Features of the new version enabled', more };
    case 'term': {
      const leader = did.leader === null ? null : (names.get(did.leader) ?? did.leader);
      return {
        text: leader === null ? `Term ${term} begins` : `${leader} begins term ${term}`,
        more,
      };
    }
    case 'members':
      return changed(did.changes, names);
    default:
      return { text: 'Unknown entry of a newer version', more };
  }
}

/** An entry that is uncommitted for longer than this waits for a node. */
const waitsMs = 1000;

function within(ms: number | null): string {
  return ms === null ? '' : ` within ${took(ms < 1 ? 1 : Math.ceil(ms)).replace('.0', '')}`;
}

function waiting(page: LogPage, nowMs: number): string | null {
  const { entries, commitIndex, lastIndex, majority, disks } = page;
  const open = entries.filter(({ index }) => index > commitIndex);
  const oldest = open.at(-1);
  if (oldest === undefined || nowMs - (oldest.at ?? nowMs) < waitsMs) return null;
  const having = disks.filter(({ through }) => (through ?? 0) >= oldest.index).length;
  const waits = `${plural(lastIndex - commitIndex, 'entry waits', 'entries wait')}`;
  return `${waits}: on ${inWords(having)} of ${inWords(majority)} required disks.`;
}

/** Returns the sentence at the top of the page. */
export function sentence(page: LogPage, nowMs: number): string {
  const { lately, majority, disks, lastIndex, commitIndex, leader } = page;
  if (leader === null) {
    const open = lastIndex - commitIndex;
    if (open <= 0) return 'No leader: writes fail.';
    return `No leader: ${plural(open, 'entry waits', 'entries wait')} for a majority.`;
  }
  const stuck = waiting(page, nowMs);
  if (stuck !== null) return stuck;
  const where = majority === 1 ? 'on disk' : `on ${inWords(majority)} disks`;
  const each = `each ${where}${within(lately.slowestMs)}`;
  const rate = perSecond(page);
  if (rate >= 1) return `${plural(Math.round(rate), 'entry', 'entries')} per second, ${each}.`;
  if (lately.entries > 1) {
    return `${count(lately.entries)} entries in ${about(lately.ms)}, ${each}.`;
  }
  const all = disks.filter(({ through }) => (through ?? 0) >= lastIndex).length;
  const which = all === disks.length ? `all ${inWords(all)}` : inWords(all);
  return `No new entries. The newest one is on ${all === 1 ? 'one disk' : `${which} disks`}.`;
}
