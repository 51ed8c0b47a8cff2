/** Descriptions of log entries, and the figures on the Raft log page. */
import type {
  LogEntry,
  LogPage,
  MemberChange,
} from '../../../src/features/inspection/shapes/log.js';
import { count, joined, plural, rate, size, took } from '../../data/format.js';
import type { Stat } from '../../data/summary.js';
import { perSecond } from './rows.js';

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
    return { text: `The cluster was created with ${joined(changes.map(nameOf))}`, more: '' };
  }
  const texts = changes.map((change) => {
    const joins = change.isKnown || change.now === 'left' ? '' : 'joined and ';
    return `${nameOf(change)} ${joins}${changeTexts[change.now]}`;
  });
  const hasLearnt = changes.some(({ now, isKnown }) => now === 'votes' && isKnown);
  return {
    text: joined(texts) || 'Membership rewritten',
    more: hasLearnt ? 'after catching up' : '',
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
      if (did.first?.name === 'HAND-OUT') return { text: 'Job delivery', more };
      if (did.first?.name === 'SETTLE') return { text: 'Job delivery update', more };
      if (did.first !== null) return { text: null, more };
      return {
        text: plural(did.commands, 'command'),
        more: 'hidden by your permissions',
      };
    case 'time':
      return { text: 'Clock update', more };
    case 'reads':
      return { text: 'Key usage update', more: more || 'for the eviction policy' };
    case 'settings':
      return { text: settings[did.about], more: did.names.join(', ') };
    case 'level':
      return { text: 'Cluster level raised', more };
    case 'term': {
      const leader = did.leader === null ? null : (names.get(did.leader) ?? did.leader);
      return {
        text: leader === null ? `Term ${term} started` : `${leader} started term ${term}`,
        more,
      };
    }
    case 'members':
      return changed(did.changes, names);
    default:
      return { text: 'Unknown entry type from a newer version', more };
  }
}

export function logStats(page: LogPage): readonly Stat[] {
  const { lately, majority, disks, lastIndex, commitIndex } = page;
  const seen = disks.filter(({ through }) => (through ?? 0) >= lastIndex).length;
  // A majority has stored each committed entry, even if those nodes don't respond now.
  const having = Math.max(seen, commitIndex >= lastIndex ? majority : 0);
  const isExact = seen === disks.length || disks.every(({ answers }) => answers);
  return [
    ['Entries/s', rate(perSecond(page))],
    ['Slowest commit', lately.slowestMs === null ? '–' : took(lately.slowestMs)],
    ['Commit index', count(commitIndex)],
    ['Uncommitted', count(Math.max(0, lastIndex - commitIndex))],
    [
      'Latest entry stored on',
      `${isExact ? '' : '≥ '}${having} of ${disks.length}`,
      `(quorum: ${majority})`,
    ],
  ];
}
