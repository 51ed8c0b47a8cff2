/**
 * Where a data directory keeps its log and its snapshots. With `leveldb`, both are in LevelDB, and
 * the journal is a small buffer in front of it. With `files`, the log stays in the journal, and
 * each snapshot is a file. Each layout can read what the other wrote, so switching only means
 * recording the new layout and then moving the data. If that is interrupted, a later start finishes
 * it.
 */
export type Layout = 'leveldb' | 'files';

export function isLayout(value: unknown): value is Layout {
  return value === 'leveldb' || value === 'files';
}
