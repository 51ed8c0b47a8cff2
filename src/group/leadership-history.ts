/**
 * The history of leaders and of the reasons why they changed. It is a shared setting in the log, to
 * which each new leader adds an entry (node/shared-settings/leadership-recorder.ts).
 */
import type { LeaderTerm } from './node-reports.js';

export const leadershipHistorySetting = 'leader-story';

/**
 * What a node knows about the time before a new leader was elected, mainly the writes whose outcome
 * it couldn't report to its clients.
 */
export interface UncertainWrites {
  /**
   * The Raft term at the time when the node's process started. `counts` only covers later terms.
   */
  readonly afterTerm: number;
  /** Number of uncertain writes, by the term in which they were logged. */
  readonly counts: readonly (readonly [term: number, count: number])[];
  /**
   * Time in milliseconds that clients waited when the node last transferred leadership; null if it
   * never did.
   */
  readonly heldMs: number | null;
  /**
   * Unix time in ms at which the node last had a leader before the present one; null if it is not
   * known.
   */
  readonly lostAtMs: number | null;
}

/** Returns the history, with the newest term first. */
export function parseLeadershipHistory(text: string | null): readonly LeaderTerm[] {
  return text === null ? [] : (JSON.parse(text) as readonly LeaderTerm[]);
}

function isUncertainWrites(answer: unknown): answer is UncertainWrites {
  const { afterTerm, counts } = (answer ?? {}) as Partial<UncertainWrites>;
  return typeof afterTerm === 'number' && Array.isArray(counts);
}

/**
 * Adds up the nodes' answers to find how many writes were left uncertain when a leader was
 * replaced. Returns null if that leader has since restarted or didn't answer, because the number is
 * then unknown.
 */
export function countUncertainWrites(
  { leader, term }: LeaderTerm,
  next: Pick<LeaderTerm, 'term' | 'why'>,
  answers: ReadonlyMap<string, unknown>,
): number | null {
  // `why.node` is the leader that `next` replaced. If that isn't `leader`, another node led in
  // between, too briefly to add itself to the history.
  if ('node' in next.why && next.why.node !== leader) return null;
  const itself = answers.get(leader);
  if (!isUncertainWrites(itself) || itself.afterTerm >= term) return null;
  let sum = 0;
  for (const answer of answers.values()) {
    if (!isUncertainWrites(answer)) continue;
    for (const [at, count] of answer.counts) if (at >= term && at < next.term) sum += count;
  }
  return sum;
}
