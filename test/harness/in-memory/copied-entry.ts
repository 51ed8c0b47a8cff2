import { lendBytes } from '../../../src/codec/entry-memory.js';
import { decodeEntry, encodeEntry } from '../../../src/codec/log-record.js';
import type { Entry } from '../../../src/raft/types.js';

/** Copies an entry in a page that is used again, as a real disk or socket does with every entry. */
export function copiedEntry(entry: Entry): Entry {
  const endLoan = lendBytes(entry.record ?? entry.data);
  if (endLoan === undefined) return entry;
  endLoan();
  return decodeEntry(new Uint8Array(encodeEntry(entry)));
}
