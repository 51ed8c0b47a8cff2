/** Works out from a recorded disk what the node was doing at each flush. */

import { execFileSync } from 'node:child_process';
import type { Epoch } from '../../harness/vm/write-log.js';

const blockBytes = 4096;

/** Returns the epochs that overwrite an older record in the journal. */
export function findJournalReuse(epochs: readonly Epoch[], image: string): Epoch[] {
  const listed = execFileSync('debugfs', ['-c', '-R', 'blocks journal-1', image], {
    stdio: 'pipe',
  });
  const journal = new Set(String(listed).trim().split(' ').map(Number));
  if (journal.size < 2) throw new Error('the disk has no journal');
  const used = new Set<number>();
  return epochs.filter(({ writes }) => {
    let isReused = false;
    for (const { offset, bytes } of writes) {
      const block = offset / blockBytes;
      // The file is filled with zeros when it is created.
      if (!journal.has(block) || !bytes.some((byte) => byte !== 0)) continue;
      isReused ||= used.has(block);
      for (let at = 0; at < bytes.length; at += blockBytes) used.add(block + at / blockBytes);
    }
    return isReused;
  });
}

/**
 * Matches the start of an edit in a LevelDB manifest: its log, previous log, next file and last
 * sequence number. The next tag is 5 if tables were merged, and 7 if a new one was written.
 */
const varint = '[\\x80-\\xff]*[\\0-\\x7f]';
const edit = new RegExp(`\\x01\\x02${varint}\\x09\\0\\x03${varint}\\x04${varint}(.)`, 'gs');

/**
 * Returns the epochs around each manifest edit of a kind. They sync the new tables, commit the
 * edit, and delete the files that it replaces.
 */
export function findCompactions(epochs: readonly Epoch[], kind: 'merge' | 'new table'): Epoch[] {
  const tag = kind === 'merge' ? '\x05' : '\x07';
  const commits = ({ writes }: Epoch) =>
    writes.some(({ bytes }) => {
      if (bytes.length > 2 * blockBytes) return false;
      return [...bytes.toString('latin1').matchAll(edit)].at(-1)?.[1] === tag;
    });
  const around = (at: number) => epochs.slice(Math.max(at - 3, 0), at + 4);
  return [...new Set(epochs.flatMap((epoch, at) => (commits(epoch) ? around(at) : [])))];
}
