/** The limits of the log, the operations and the snapshots of a node. */
import { assert } from '../errors.js';
import { KiB, limits, MiB } from '../limits.js';

export const nodeLimits = {
  /**
   * Under a lease, a follower looks for the keys in at most this many entries that it has not
   * applied. An entry above this size counts as a change of all keys.
   */
  leaseUnappliedEntriesMax: 512,
  leaseScannedBytesMax: 128 * KiB,
  /** Maximum number of commands in one batch. A batch that reaches it is proposed at once. */
  batchCommandsMax: 16_384,
  /**
   * Maximum number of uncommitted batches. Above it, commands gather in the next batch until it is
   * full.
   */
  batchesInFlightMax: 3,
  /** Maximum number of batches that are not applied yet, with the same effect. */
  batchesUnappliedMax: 6,
  /**
   * Maximum size of the entries in one AppendEntries message. A single larger entry is sent alone.
   */
  appendBytesMax: 2 * MiB,
  inflightAppendsMax: 512,
  inflightBytesMax: 16 * MiB,
  /**
   * Maximum size of proposed entries that are not committed. Above it, writes are refused with
   * TRYAGAIN.
   */
  uncommittedBytesMax: 768 * MiB,
  committedBytesMax: 1 * MiB,
  /**
   * Size of the newest entries kept in memory. A follower that needs older ones, beyond those that
   * are in flight to it, gets them from the disk.
   */
  logWindowBytesMax: 6 * MiB,
  /** Maximum number of ReadIndex requests that wait in the Raft core. */
  readTokensMax: 4096,
  /** Maximum number of log writes whose arrival time is kept until they are applied. */
  arrivalsMax: 1024,
  /**
   * Maximum number and total argument size of the reads that wait for a ReadIndex round at one
   * node.
   */
  pendingReadsMax: 200_000,
  pendingReadBytesMax: 64 * MiB,
  /** Maximum number of reads that one event loop iteration runs after their ReadIndex round. */
  readsPerIterationMax: 4096,
  /** Maximum argument size of a read that is grouped with the other reads of its iteration. */
  iterationReadBytesMax: 4 * KiB,
  /**
   * After each chunk, writing a snapshot pauses for this multiple of the time that the chunk took,
   * at most for `snapshotRestMsMax`.
   */
  snapshotRestShare: 3,
  snapshotRestMsMax: 50,
  /** A backup of all shards delays a snapshot until the log has this multiple of its due size. */
  reservedLogDues: 3,
  /**
   * Entries whose commands have this average size, and were applied at this speed, count towards
   * the next snapshot only with a part of their bytes. The uncounted rest is limited too.
   */
  longValueBytesMin: 4 * KiB,
  longValueBytesPerMsMin: 128 * KiB,
  longValueWeight: 1 / 4,
  uncountedLogBytesMax: 512 * MiB,
  /** Long commands that have overtaken a snapshot continue at this share of its speed. */
  snapshotLeadShare: 0.75,
  /** A view is spooled before it has copied this much, even if the memory plan allows more. */
  viewChangedBytesMax: 8192 * MiB,
  /** A view is spooled this many times as fast as data changes, in steps of at most this time. */
  spoolSpeedMin: 8,
  spoolStepMsMax: 50,
  /** Entries wait while the changes are this far ahead of the spool. */
  spoolLeadBytesMax: 4 * MiB,
  /**
   * Interval of the checks whether clients write so little that a snapshot can be written early.
   * Such snapshots write at most this number of bytes per ms on average.
   */
  quietCheckMs: 60_000,
  quietSnapshotBytesPerMs: 1 * KiB,
  /** These checks also replace a snapshot if a new one is smaller by a third, and by this size. */
  shrunkSnapshotBytesMin: 16 * MiB,
  /**
   * Slow entries make a snapshot due after this time, and after a ms for each such part of the
   * state. That is about twenty times what the snapshot costs.
   */
  slowLogMsMin: 1000,
  slowLogBytesPerMs: 10 * KiB,
  /** Entries are slow below this speed. The scripts of job queues are several times as fast. */
  usualEntryBytesPerMs: 128,
  /** The share of the time of faster entries that counts. */
  usualTimeWeight: 1 / 64,
  /** Maximum number of copies from before flushes. */
  undoSpansMax: 4,
  /** They leave this much disk space besides that for a snapshot, as checked at this interval. */
  undoSpareBytes: 256 * MiB,
  undoCheckMs: 500,
  /** A snapshot waits for this many attempts at such a copy, with this pause between them. */
  undoAttemptsMax: 4,
  undoRetryMs: 1000,
  /** A process that has just started has other work, and begins no regular check for this time. */
  firstCheckMs: 600_000,
  /** A check that nodes ask for follows the last one after this time, and this many durations. */
  checkGapMs: 60_000,
  checkRestShare: 20,
  /** Maximum time for the preparation of a check, for its digests, and until a repair begins. */
  checkStepMsMax: 600_000,
  /** How often a follower compares the summary of its new entries with the leader's. */
  summaryIntervalMs: 1000,
  /** A node keeps this many entries' summaries, which covers several intervals at full load. */
  entrySummariesMax: 65_536,
  /** A scrub pauses for a ms after this many bytes. */
  scrubBytesPerMs: 16 * KiB,
  /** Number of newest entries whose commit times are recorded. */
  logNotesMax: 4096,
  /** Maximum number of RPCs awaiting a response, and maximum length of a response's JSON. */
  pendingRpcsMax: 1000,
  rpcResponseLengthMax: 8 * MiB,
  /** Maximum number of batches of writes that a follower has sent to the leader or is about to. */
  sentBatchesMax: 4096,
  /** Maximum size of forwarded commands that a leader holds while it transfers leadership. */
  heldForwardBytesMax: 16 * MiB,
  /**
   * Nodes exchange their subscriptions in pieces of this size. Channels with longer names are left
   * out.
   */
  subscribersPieceBytes: 64 * KiB,
  subscribedChannelBytesMax: 64 * KiB,
  /**
   * Publishers wait while another node has yet to deliver this much of this node's messages,
   * including those in transit.
   */
  messageBacklogBytesMax: 4 * MiB,
  /** Publishers stop waiting for a node that takes longer than this to report its backlog. */
  backlogReportMsMax: 1000,
  /**
   * A node with a larger backlog only gets the messages that it is known to have subscribers for.
   * This is half of what its connection can buffer.
   */
  unwantedMessageBytesMax: 64 * MiB,
  /** Maximum number of leader changes in the leadership history. */
  leadershipHistoryTermsMax: 20,
  /**
   * Maximum number of replaced members that become spares when they return. An earlier one finds
   * that it was removed.
   */
  replacedMembersMax: 20,
  /**
   * Maximum number of commands applied in one event loop iteration before sockets are served.
   * Expired and evicted keys count too, and so does each piece of data that is copied for a
   * snapshot.
   */
  applyCommandsPerIterationMax: 8192,
  /**
   * Time after which an event loop iteration applies no further entry. After a restart, a node
   * applies many entries at once, and each may have a long script.
   */
  applyMsPerIterationMax: 20,
  /**
   * Size of the log that is kept below a snapshot, for followers that were disconnected briefly.
   */
  logTailBytes: 32 * MiB,
  /** A smaller snapshot is sent so quickly that the tail never grows to avoid that. */
  largeSnapshotBytesMin: 64 * MiB,
  /**
   * The log is kept until a follower that received a snapshot has caught up: up to this multiple of
   * the snapshot's size, but at least up to `logHeldBytesMin`.
   */
  logHeldSnapshots: 2,
  logHeldBytesMin: 1024 * MiB,
  /**
   * Interval, in bytes of log, between the positions at which the kept part of the log may start.
   */
  logMarkBytes: 1 * MiB,
  /** Surplus memory of arenas is returned to the system after this time. */
  sparePagesMs: 2000,
  /** The log in memory shrinks to this size when an idle node releases its buffers. */
  idleLogWindowBytes: 512 * KiB,
  /** Interval in which a node compares its disk and its process with those of the others. */
  healthPeriodMs: 1000,
} as const;

assert(nodeLimits.inflightBytesMax >= nodeLimits.appendBytesMax, 'a window must hold one append');
assert(nodeLimits.logWindowBytesMax >= nodeLimits.appendBytesMax, 'the newest append is in memory');
assert(nodeLimits.uncommittedBytesMax >= limits.batchBytesMax, 'a batch must fit');
assert(
  nodeLimits.batchesUnappliedMax >= nodeLimits.batchesInFlightMax,
  'batches in flight are not applied yet',
);
