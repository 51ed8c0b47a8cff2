/**
 * Where a data directory holds its log and its snapshots. With `leveldb` both are in LevelDB, and
 * the journal is a small buffer before it. With `files` the log stays in the journal, and each
 * snapshot is a file. Each layout reads what the other one wrote, so a change needs no more than to
 * record the new layout and then to move the data, which a later start can complete.
 */
export type Layout = 'leveldb' | 'files';

export function isLayout(value: unknown): value is Layout {
  return value === 'leveldb' || value === 'files';
}
