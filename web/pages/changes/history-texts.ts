/** Texts about the history of a key. They claim nothing about times that no node remembers. */
import type {
  KeyHistoryPage,
  PastKeyChange,
} from '../../../src/features/inspection/shapes/key-history.js';
import { moment } from '../../data/format.js';
import type { Stat } from '../../data/summary.js';

const causes: Readonly<Record<PastKeyChange['cause'], readonly [icon: string, text: string]>> = {
  deleted: ['delete', 'deleted'],
  flushed: ['delete', 'flushed'],
  expired: ['time', 'expired'],
  evicted: ['leave', 'evicted'],
  renamed: ['edit', 'renamed or moved'],
  swapped: ['edit', 'moved by SWAPDB'],
  created: ['add', 'created'],
  overwritten: ['edit', 'overwritten'],
  changed: ['edit', 'changed'],
};

export const causeOf = ({ cause }: PastKeyChange) => causes[cause];

export const isStillThere = ({ cause }: PastKeyChange) =>
  /^(created|overwritten|changed)$/.test(cause);
const needsNoClient = ({ cause }: PastKeyChange) => cause === 'expired' || cause === 'evicted';

/** Returns the name of the client, or its address if it has none. */
export function clientText({ client }: PastKeyChange): string {
  return client === null ? '' : client.name || client.address;
}

export const commandText = ({ command }: PastKeyChange) =>
  command?.toUpperCase().replace('|', ' ') ?? null;

export function historyStats({ changes: [newest], since }: KeyHistoryPage): readonly Stat[] {
  // 0 means that all removals are known.
  const from = Math.max(since.deleted, since.expired);
  const hasGap = newest === undefined ? from > 0 : isStillThere(newest) && from > newest.timeMs;
  const known: Stat = ['Removals known since', hasGap ? moment(from) : null];
  if (newest === undefined) return [known];
  return [
    ['Last event', causeOf(newest)[1]],
    ['Time', moment(newest.timeMs)],
    ['Command', commandText(newest)],
    newest.client !== null || needsNoClient(newest)
      ? ['Client', clientText(newest) || null]
      : ['Client', 'unknown', "(its node is down or restarted, or you can't list clients)"],
    ['User', newest.client?.user || null],
    known,
  ];
}

/** Returns the message for an empty history. */
export function emptyTitle({ since }: KeyHistoryPage): string {
  if (Math.max(since.deleted, since.expired) > 0) return 'No recent changes recorded';
  return since.changed === 0 ? 'This key has never been set' : 'This key has never been removed';
}
