/** The limits of the journal and of the tables of LevelDB. */
import { assert } from '../errors.js';
import { KiB, MiB } from '../limits.js';

export const storageLimits = {
  /** Size of the ring on disk that makes entries durable. With `storage files` it can grow. */
  journalBytes: 16 * MiB,
  journalBytesMax: 256 * MiB,
  /** Entries move from the ring to LevelDB in batches of this size, some ms of work each. */
  journalMoveBytes: 1 * MiB,
  /** With `storage leveldb`, the time after which entries move although they fill no batch. */
  journalDelayMs: 1000,
  /** Longer records stay in the ring while it has space, as their copy would block the node. */
  movedRecordBytesMax: 16 * MiB,
  /** Entries above `limits.movedEntryBytesMax` move on when the ring has grown to hold this. */
  unmovedBytesMax: 512 * MiB,
  /** Under heavy load, the ring is extended in steps of this size, up to the second. */
  holdStepBytes: 64 * MiB,
  heldJournalBytesMax: 1024 * MiB,
  /** The load is measured over periods of this length. Smaller writes don't count. */
  loadPeriodMs: 1000,
  heavyWriteBytesMin: 16 * KiB,
  /** It is heavy after this many periods with this much data each, until that many quiet ones. */
  heavyPeriodBytes: 4 * MiB,
  heavyPeriodsMin: 2,
  quietPeriodsMin: 10,
  /** How long a stopping node moves entries to LevelDB. Deployments kill it after 40 seconds. */
  stopDrainMsMax: 5000,
  /** Size of new tables, and of the write buffers of LevelDB, of which two can be in memory. */
  tableBytesMin: 2 * MiB,
  tableBytesMax: 16 * MiB,
  /** That size doubles as long as the database would still have this many tables. */
  tablesWanted: 512,
} as const;

assert(storageLimits.journalBytesMax >= storageLimits.journalBytes, 'the ring only grows');
