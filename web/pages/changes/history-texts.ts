/** Texts about the history of a key. They claim nothing about times that no node remembers. */
import type {
  KeyHistoryPage,
  PastKeyChange,
} from '../../../src/features/inspection/shapes/key-history.js';
import { about, moment } from '../../data/format.js';

const causes: Readonly<Record<PastKeyChange['cause'], readonly [icon: string, text: string]>> = {
  deleted: ['delete', 'deleted'],
  flushed: ['delete', 'deleted with all other keys'],
  expired: ['time', 'expired'],
  evicted: ['leave', 'evicted to free memory'],
  renamed: ['edit', 'renamed or moved'],
  swapped: ['edit', 'moved with its whole database'],
  created: ['add', 'created'],
  overwritten: ['edit', 'overwritten'],
  changed: ['edit', 'changed'],
};

export const causeOf = ({ cause }: PastKeyChange) => causes[cause];

/** Follows the name of the key. */
function verb(change: PastKeyChange): string {
  const [, text] = causeOf(change);
  return change.cause === 'expired' ? text : `was ${text}`;
}

export const isStillThere = ({ cause }: PastKeyChange) =>
  /^(created|overwritten|changed)$/.test(cause);
const needsNoClient = ({ cause }: PastKeyChange) => cause === 'expired' || cause === 'evicted';

/** Returns the name of the client, or its address if it has none. */
export function clientText({ client }: PastKeyChange): string {
  return client === null ? '' : client.name || client.address;
}

/** Describes who made the change and how, as far as it is known, with a space before. */
function byText(change: PastKeyChange): string {
  const { client, command } = change;
  const how = command === null ? '' : ` with ${command.toUpperCase().replace('|', ' ')}`;
  if (client === null) return how;
  // Most clients share the default user, whose name would tell nothing.
  const isNamed = client.user !== '' && client.user !== 'default';
  const who = isNamed ? `${client.user} (${clientText(change)})` : clientText(change);
  return ` by ${who}${how}`;
}

/** Answers why the key is gone, or says what happened to it last. */
export function title(name: string, { changes, since }: KeyHistoryPage): string {
  const [newest] = changes;
  if (newest === undefined) {
    const from = Math.max(since.deleted, since.expired);
    // 0 means that all changes are known.
    if (from === 0 && since.changed === 0) return `No client has set ${name}.`;
    if (from === 0) return `Nothing has removed ${name}.`;
    return `Nothing has removed ${name} since ${moment(from)}.`;
  }
  return `${name} ${verb(newest)}${byText(newest)} at ${moment(newest.timeMs)}.`;
}

export function meaning({ changes, since, silent }: KeyHistoryPage): string {
  const [newest, before] = changes;
  const parts: string[] = [];
  if (newest === undefined) {
    if (Math.max(since.deleted, since.expired) > 0) parts.push('Earlier changes are not known.');
    parts.push('Check the name and the database.');
  } else if (needsNoClient(newest) && before !== undefined) {
    const ago = about(newest.timeMs - before.timeMs);
    parts.push(`It ${verb(before)}${byText(before)} ${ago} earlier.`);
  } else if (isStillThere(newest)) {
    const from = Math.max(since.deleted, since.expired);
    if (from > newest.timeMs) {
      parts.push(`Whether it was removed before ${moment(from)} is not known.`);
    }
  }
  if (newest !== undefined && newest.client === null && !needsNoClient(newest)) {
    parts.push('The client is not known: a node has restarted since, or you may not list clients.');
  }
  if (silent.length > 0) {
    parts.push(`${silent.join(', ')} did not respond, so some clients may be missing.`);
  }
  return parts.join(' ');
}
