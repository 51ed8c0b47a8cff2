/** Size and time limits for the journal and for LevelDB's tables. */
import { assert } from '../errors.js';
import { KiB, MiB } from '../limits.js';

export const storageLimits = {
  /** The journal's normal size. With `storage files`, it can grow to `journalBytesMax`. */
  journalBytes: 16 * MiB,
  journalBytesMax: 256 * MiB,
  /** Entries move from the journal to LevelDB in batches of this size, which take a few ms each. */
  journalMoveBytes: 1 * MiB,
  /** With `storage leveldb`, entries move after this delay even if they don't fill a batch. */
  journalDelayMs: 1000,
  /** Larger records stay in the journal while it has space, since copying them blocks the node. */
  movedRecordBytesMax: 16 * MiB,
  /**
   * Entries over `limits.movedEntryBytesMax` (4 MiB) are expensive to move, so they stay in the
   * journal until this many bytes are waiting there.
   */
  unmovedBytesMax: 512 * MiB,
  /** Under heavy load, the journal grows in steps of this size, up to `heldJournalBytesMax`. */
  holdStepBytes: 64 * MiB,
  heldJournalBytesMax: 1024 * MiB,
  /** The write load is measured over periods of this length. */
  loadPeriodMs: 1000,
  /** Smaller writes don't count as load. */
  heavyWriteBytesMin: 16 * KiB,
  /**
   * The load becomes heavy after `heavyPeriodsMin` consecutive periods with this many bytes each,
   * and light again after `quietPeriodsMin` consecutive periods with less than a quarter of that.
   */
  heavyPeriodBytes: 4 * MiB,
  heavyPeriodsMin: 2,
  quietPeriodsMin: 10,
  /**
   * How long a stopping node moves entries to LevelDB. Our example deployments kill a node that
   * takes more than 40 seconds to stop.
   */
  stopDrainMsMax: 5000,
  /** The size range of new tables and of LevelDB's write buffer. Two buffers can be in memory. */
  tableBytesMin: 2 * MiB,
  tableBytesMax: 16 * MiB,
  /** The table size doubles as long as the database would still have at least this many tables. */
  tablesWanted: 512,
} as const;

assert(storageLimits.journalBytesMax >= storageLimits.journalBytes, 'the ring only grows');
