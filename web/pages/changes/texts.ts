/** Texts and icons for changes of keys. */
import type { ShownChange } from '../../../src/features/changes/shapes/changes.js';
import { size, span } from '../../data/format.js';

const words: Readonly<Record<string, readonly [icon: string, word: string]>> = {
  set: ['edit', 'set'],
  append: ['edit', 'appended'],
  setrange: ['edit', 'changed'],
  setbit: ['edit', 'changed'],
  incrby: ['edit', 'incremented'],
  incrbyfloat: ['edit', 'incremented'],
  restore: ['edit', 'restored'],
  copy_to: ['edit', 'copied'],
  rename_from: ['edit', 'renamed'],
  rename_to: ['edit', 'renamed'],
  move_from: ['edit', 'moved'],
  move_to: ['edit', 'moved'],
  expire: ['time', 'TTL set'],
  persist: ['time', 'TTL removed'],
  expired: ['time', 'expired'],
  del: ['delete', 'deleted'],
  evicted: ['leave', 'evicted'],
  flushall: ['delete', 'flushed'],
  flushdb: ['delete', 'flushed'],
  swapdb: ['edit', 'swapped'],
};

/** Events that are not in the table keep the name that Redis gives them. */
export function whatHappened({ event }: ShownChange): readonly [icon: string, word: string] {
  return words[event] ?? ['edit', event];
}

/** Returns a duration without parts that are zero: 1h instead of 1h 0m. */
function shortSpan(ms: number): string {
  return ms < 1000 ? `${Math.ceil(ms)} ms` : span(ms).replace(/ 0\w$/, '');
}

/** Describes the value after the change, or the value that was deleted. */
export function nowIs({ event, db, otherDb, type, bytes, ttlMs }: ShownChange): string {
  if (event === 'flushall') return 'in all databases';
  if (event === 'flushdb') return `in database ${db}`;
  if (event === 'swapdb') return `databases ${db} and ${otherDb}`;
  const place = db === 0 ? '' : `, database ${db}`;
  if (type === null) {
    const renamed = event === 'rename_from' ? 'renamed' : 'deleted';
    return (bytes === null ? renamed : `was ${size(bytes)}`) + place;
  }
  const ttl = ttlMs === null ? 'no TTL' : `TTL ${shortSpan(ttlMs)}`;
  return `${bytes === null ? type : size(bytes)}, ${ttl}${place}`;
}
