/** Results of proposals. After a refusal nothing was appended. */
import type { LogIndex, Term } from './types.js';

interface Accepted {
  readonly ok: true;
  readonly term: Term;
  readonly index: LogIndex;
}

export type Proposal =
  | Accepted
  | { readonly ok: false; readonly reason: 'not-leader' | 'overloaded' | 'transferring' };

/**
 * `change-pending` means that the previous change is not committed or that this leader has not
 * committed an entry of its own term yet; the caller may retry. `illegal` means that the
 * configuration has no voters, repeats a node ID, or doesn't have exactly one entry in `members`
 * for each voter and learner.
 */
export type ChangeProposal =
  | Accepted
  | {
      readonly ok: false;
      readonly reason: 'not-leader' | 'transferring' | 'change-pending' | 'illegal';
    };

/** What the driver has to do with a received snapshot that is durable. */
export interface SnapshotVerdict {
  readonly action: 'ignore' | 'restore';
  /**
   * True if the log after the snapshot matches and is kept. False if storage has to delete the
   * whole log.
   */
  readonly keepsLog: boolean;
}
