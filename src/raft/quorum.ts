/**
 * Majority arithmetic, also for joint configurations (dissertation 4.3): while several voters
 * change, each decision needs a majority of the new voters and one of the old voters. Learners
 * never count.
 */
import type { Configuration, NodeId } from './types.js';

export type VoteOutcome = 'won' | 'lost' | 'pending';

export function majorityOf(voters: number): number {
  return (voters >> 1) + 1;
}

/**
 * Returns the largest value that a majority of `voters` has reached, or Infinity without voters.
 */
export function majorityValue(voters: readonly NodeId[], reached: (id: NodeId) => number): number {
  if (voters.length === 0) return Number.POSITIVE_INFINITY;
  // This runs for each message, so avoid allocating a list for the usual three voters.
  if (voters.length === 3)
    return middle(reached(voters[0]!), reached(voters[1]!), reached(voters[2]!));
  const values: number[] = [];
  for (const id of voters) insertDescending(values, reached(id));
  return values[majorityOf(voters.length) - 1]!;
}

function middle(a: number, b: number, c: number): number {
  return Math.max(Math.min(a, b), Math.min(Math.max(a, b), c));
}

/** Like majorityValue(), but in both halves of a joint configuration. */
export function quorumValue(configuration: Configuration, reached: (id: NodeId) => number): number {
  const incoming = majorityValue(configuration.voters, reached);
  if (configuration.outgoing.length === 0) return incoming;
  return Math.min(incoming, majorityValue(configuration.outgoing, reached));
}

/** Returns true if these two nodes alone are a majority. */
export function areMajority(configuration: Configuration, one: NodeId, other: NodeId): boolean {
  return quorumValue(configuration, (voter) => (voter === one || voter === other ? 1 : 0)) === 1;
}

/** Returns the outcome of the votes so far. A missing answer counts neither as yes nor as no. */
export function voteOutcome(
  configuration: Configuration,
  votes: ReadonlyMap<NodeId, boolean>,
): VoteOutcome {
  const incoming = outcomeOf(configuration.voters, votes);
  const outgoing =
    configuration.outgoing.length === 0 ? 'won' : outcomeOf(configuration.outgoing, votes);
  if (incoming === 'lost' || outgoing === 'lost') return 'lost';
  return incoming === 'won' && outgoing === 'won' ? 'won' : 'pending';
}

function outcomeOf(voters: readonly NodeId[], votes: ReadonlyMap<NodeId, boolean>): VoteOutcome {
  let granted = 0;
  let refused = 0;
  for (const id of voters) {
    const vote = votes.get(id);
    if (vote === true) granted++;
    else if (vote === false) refused++;
  }
  const needed = majorityOf(voters.length);
  if (granted >= needed && voters.length > 0) return 'won';
  return voters.length - refused < needed ? 'lost' : 'pending';
}

/**
 * Inserts a value in order. For three to seven values this is faster than a sort with a comparison
 * function.
 */
function insertDescending(values: number[], value: number): void {
  let at = values.length;
  values.push(value);
  while (at > 0 && values[at - 1]! < value) {
    values[at] = values[at - 1]!;
    at--;
  }
  values[at] = value;
}
