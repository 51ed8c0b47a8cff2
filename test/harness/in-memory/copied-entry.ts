import { isEntryMemory } from '../../../src/codec/entry-memory.js';
import { decodeEntry, encodeEntry } from '../../../src/codec/log-record.js';
import type { Entry } from '../../../src/raft/types.js';

/** Copies an entry whose memory is used again, as a real disk or socket does with every entry. */
export function copiedEntry(entry: Entry): Entry {
  if (!isEntryMemory(entry.record ?? entry.data)) return entry;
  return decodeEntry(new Uint8Array(encodeEntry(entry)), true);
}
