/** The limits of clients, their commands and their users. */
import { assert } from '../errors.js';
import { KiB, MiB } from '../limits.js';

export const serverLimits = {
  /** Maximum number of programs that MapReaders remembers. */
  mapReadersMax: 2000,
  /** Maximum number and size of one client's unanswered commands. Above it, its input is paused. */
  connectionPendingMax: 4096,
  connectionPendingBytesMax: 16 * MiB,
  /** From this size on, a write counts toward the limit on large writes in flight. */
  largeWriteBytesMin: 64 * KiB,
  /** That limit is what the cluster completes in this time. */
  largeWritesMs: 200,
  /** This much may always be in flight, however little has completed recently. */
  largeWritesBytesMin: 4 * MiB,
  /**
   * How long one connection's commands may run before other connections get a turn. The same budget
   * applies to writing messages to subscribers, and to delivering other nodes' messages.
   */
  turnMsMax: 5,
  /**
   * Maximum expected running time of one client's unanswered commands. Other clients' writes may
   * have to wait for them.
   */
  connectionPendingMsMax: 50,
  /**
   * A pipeline that hasn't advanced for longer than this stands still. If its client then leaves,
   * it has probably given up. If the leader then changes, that was a failover, not a handover.
   */
  pipelineGapMsMax: 250,
  /**
   * Limits on the messages that have queued up for a subscriber since its last turn, which apply
   * while the node can't keep up with all subscribers. Above the soft limit, its publishers wait.
   * Above the hard limit, messages that can't wait, such as keyspace notifications, are written out
   * of turn.
   */
  undeliveredBytesSoftMax: 64 * KiB,
  undeliveredBytesHardMax: 1 * MiB,
  /** Maximum time that a message waits for the turns of this node's subscribers. */
  deliveryWaitMsMax: 1000,
  /**
   * Maximum size of other nodes' Pub/Sub messages that wait for delivery. It leaves space for
   * several nodes, each of which makes its publishers wait once 4 MiB of its messages are
   * undelivered here.
   */
  queuedMessageBytesMax: 32 * MiB,
  /** Maximum size of other nodes' messages that are passed to subscribers in one turn. */
  peerMessageBytesPerTurnMax: 2 * MiB,
  /**
   * Maximum number of keys that CLIENT TRACKING follows, even if the settings allow more. A Map in
   * V8 can hold 2^24 keys, and recently deleted ones count toward that.
   */
  trackedKeysMax: 8_000_000,
  /** Share of the heap that client tracking may use if `tracking-table-max-bytes` is not set. */
  trackingHeapShare: 0.25,
  /** Number of tracked keys that one step checks for disconnected clients. */
  trackingSweepKeys: 10_000,
  /**
   * When clients must empty their caches, each key is invalidated by name if the tracking table has
   * at most this many entries. Beyond that it would delay other clients, so a single message
   * invalidates everything.
   */
  namedInvalidationsMax: 100_000,
  /** Maximum number of announced client marks that ShownRole remembers. */
  replicaReadersMax: 10_000,
  /**
   * Maximum total size of the field names in one command's keyspace notifications. Each name counts
   * together with its key and an overhead. Further events are published without fields.
   */
  eventFieldBytesMax: 64 * MiB,
  /**
   * Limits on a client's unread replies. Above the soft limit, its reads are held back until
   * `connectionUnreadInputMax` of input has built up. At the hard limit, it is disconnected
   * regardless of the settings.
   */
  connectionOutputSoftMax: 1 * MiB,
  connectionUnreadInputMax: 64 * MiB,
  connectionOutputHardMax: 2048 * MiB,
  /**
   * Maximum input that is held while a client waits for something other than its own reading of
   * replies. Above it, its socket is paused.
   */
  connectionHeldBytesMax: 64 * KiB,
  /** Maximum number of clients that Senders remembers, both for this node and for other nodes. */
  sendersMax: 20_000,
  /** Maximum length of a client's name, and of a key or channel in ACL LOG. */
  clientNameBytesMax: 4 * KiB,
  aclLogNameBytesMax: 1 * KiB,
  /** The security log shows this many characters of a user's rules. */
  loggedRulesMax: 4 * KiB,
  /** The security log shows the failed logins of this many addresses per minute. */
  failedLoginHostsMax: 10,
  /** Total length of the arguments of a command that MONITOR shows. */
  monitoredBytesMax: 2 * MiB,
  /** The console picks the slow commands that it shows from this many newest slow log entries. */
  slowCommandsSeenMax: 10_000,
  /**
   * With CLIENT MAINT_NOTIFICATIONS, a client gets a MOVING message when it should switch to
   * another node. `movingSeconds` is the time that the message gives it, and `drainMovingMsMax` is
   * the longest that a stopping node waits for such clients. A client that reconnects to its
   * configured address, instead of one from the message, does so after half of `movingSeconds`.
   */
  movingSeconds: 10,
  drainMovingMsMax: 10_000,
  /**
   * Connections up to this age may belong to a short task, such as one PHP page. A stopping node
   * gives them `shutdown-grace-ms` to finish.
   */
  shortLivedMsMax: 10_000,
  /**
   * With `listen-when-ready`, a node that is not ready opens its client port anyway after
   * `closedLeaderlessMsMax` if it has loaded its data but finds no leader, and after
   * `closedStuckMsMax` if it makes no progress for any other reason.
   */
  closedLeaderlessMsMax: 10_000,
  closedStuckMsMax: 60_000,
  /** Maximum number of API tokens in the cluster. Each of them is part of every snapshot. */
  tokensMax: 1000,
  /** Maximum number of stored console logouts. Logouts.add() explains what happens beyond it. */
  logoutsMax: 1000,
  /** Maximum number of changes whose times a UserHistory keeps. */
  userChangesMax: 16,
  /**
   * If a change to an ACL user takes at least this long to reach a shard, the logins that the shard
   * accepted in the meantime are checked again or ended. Shorter delays are ignored, because they
   * may just be a difference between the shards' clocks.
   */
  lateChangeMs: 1000,
} as const;

assert(
  serverLimits.drainMovingMsMax >= serverLimits.movingSeconds * 1000,
  'a node that stops must wait as long as it says',
);
