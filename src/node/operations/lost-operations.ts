/**
 * Provides the errors for operations that are cut off by the loss of a leader, and counts the
 * writes whose outcome is unknown.
 */

import { closingErrors } from '../../client/refusal-texts.js';
import type { UncertainWrites } from '../../group/leadership-history.js';
import type { Origin } from '../../group/origin.js';
import type { Term } from '../../raft/types.js';
import { nodeLimits } from '../limits.js';
import type { LostReplies } from './failed-batches.js';

export const readText = 'TRYAGAIN no leader confirmed in time that the read would not be old';

export const lostReplies: LostReplies = {
  unknown: asError(closingErrors.logged),
  unlogged: asError(closingErrors.unlogged),
  read: asError(readText),
};

/** Encodes an error reply. */
export function asError(text: string): Uint8Array {
  return Buffer.from(`-${text}\r\n`);
}

/**
 * Number of writes of this node's clients that were answered with UNCERTAIN, by the term in which
 * they were logged.
 */
export class UncertainCounts {
  /**
   * See `UncertainWrites.afterTerm`. Earlier counts are missing, because they are only kept in
   * memory.
   */
  afterTerm: Term = 0;
  private readonly counts = new Map<Term, number>();

  note(term: Term, count: number): void {
    if (count === 0) return;
    this.counts.set(term, (this.counts.get(term) ?? 0) + count);
    if (this.counts.size > nodeLimits.leadershipHistoryTermsMax)
      this.counts.delete(Math.min(...this.counts.keys()));
  }

  list(): UncertainWrites['counts'] {
    return [...this.counts];
  }
}

export function failRead(origin: Origin): void {
  origin.pending--;
  origin.reply.error(readText);
  origin.answered();
}
