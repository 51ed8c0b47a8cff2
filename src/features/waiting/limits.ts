/** The limits of clients that wait for elements. */
import { MiB } from '../../limits.js';

export const waitingLimits = {
  /**
   * After a blocking command times out, how long a leader has to confirm that it found nothing
   * before the client gets an error. This is long enough for several elections.
   */
  endedWaitMsMax: 5000,
  /**
   * How many election timeouts a client may wait on a node without a leader before it is
   * disconnected. That is longer than a failover, but shorter than a proxy takes to give up.
   */
  leaderlessElectionsMax: 3,
  /**
   * Maximum number of keys for which clients wait in the whole cluster, counted once for each
   * client. Above it, clients get TRYAGAIN.
   */
  waitedKeysMax: 1_000_000,
  /** Number of keys with waiting clients that a node reports. */
  waitedKeysShownMax: 500,
  /** Number of consumer groups with waiting clients that a node reports. */
  waitedGroupsShownMax: 2000,
  /**
   * How many records the leader scans per periodic check, to warn about lists that take much memory
   * and can't be evicted, although no client is waiting for them.
   */
  unreadListRecordsPerCheck: 4096,
  /** Maximum number of keys that the client list shows for a blocked client. */
  clientWaitKeysMax: 5,
  /**
   * Total size of the elements that a node keeps until their clients send another command. They
   * return to their keys if a client turns out to be dead.
   */
  unreadElementsBytesMax: 64 * MiB,
} as const;
