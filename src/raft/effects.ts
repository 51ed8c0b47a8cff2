/**
 * What the core asks its driver to do. The driver first reports the role change, then sends the
 * messages and starts the write in parallel, then passes on committed entries and reads. Messages
 * in `write.afterwards` are sent when the write is durable.
 */
import type { Message } from './messages.js';
import type { Entry, HardState, LogIndex, NodeId, Role, SnapshotMeta, Term } from './types.js';

export interface LogWrite {
  /** The write's sequence number, which the driver passes to written() when it is done. */
  readonly seq: number;
  readonly hardState: HardState | null;
  /**
   * First index to remove from the log, in the same atomic batch and before `entries` are appended.
   * Null if nothing is removed.
   */
  readonly truncateFrom: LogIndex | null;
  readonly entries: readonly Entry[];
  /**
   * Whether the write must be synced. It is false if only the commit index in `hardState` has
   * changed, because no message depends on that being durable.
   */
  readonly sync: boolean;
  /** True if term, vote and stored entries stay as they are. */
  readonly appends: boolean;
  /** Votes and acknowledgements that promise what this write makes durable. */
  readonly afterwards: readonly Message[];
}

export interface RoleChange {
  readonly role: Role;
  readonly term: Term;
  readonly leader: NodeId | null;
}

export interface ReadReady {
  readonly token: number;
  /** The read may run once this index is applied. -1 means that it could not be confirmed. */
  readonly index: LogIndex;
}

/** A follower needs entries that are no longer in memory and must be read from disk. */
export interface OldEntriesRequest {
  readonly to: NodeId;
  readonly from: LogIndex;
  readonly maxBytes: number;
}

export interface Effects {
  readonly roleChange: RoleChange | null;
  readonly messages: readonly Message[];
  /**
   * May run concurrently with earlier writes only if all of them append. written(seq) must be
   * called in order.
   */
  readonly write: LogWrite | null;
  /** Entries to apply in order, followed by a call of applied(). Their size is limited per call. */
  readonly committed: readonly Entry[];
  readonly reads: readonly ReadReady[];
  readonly oldEntries: readonly OldEntriesRequest[];
  /** Peers to which the newest snapshot must be sent, followed by a call of snapshotSent(). */
  readonly snapshots: readonly NodeId[];
  /**
   * Committed entries that are no longer in memory. The driver reads them from disk and calls
   * committedRead().
   */
  readonly committedWanted: { readonly from: LogIndex; readonly maxBytes: number } | null;
}

export type { SnapshotMeta };
