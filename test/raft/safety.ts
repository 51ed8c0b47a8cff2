/**
 * Properties that every cluster must have at every step (Figure 3): election safety, log matching,
 * leader completeness, state machine safety, and reads that never go back. Committed entries are
 * remembered here, outside of the cores, and compared from then on.
 */

import type { RaftCore } from '../../src/raft/raft.js';
import type { Entry, LogIndex, NodeId, Term } from '../../src/raft/types.js';
import { SimFailure } from '../harness/sim/failure.js';
import { describeEntry } from './describe.js';

/** A node as the checks see it. `core` is null while the node is down. */
export interface Replica {
  readonly id: NodeId;
  readonly core: RaftCore | null;
  seenTerm: Term;
  seenCommit: LogIndex;
  checkedCommit: LogIndex;
}

export class Safety {
  private readonly leaders = new Map<Term, NodeId>();
  private readonly chosen: string[] = [];
  private readonly chosenTerms: Term[] = [];
  /**
   * The term in which each entry was first seen as committed: its own or a later one (figure 8).
   */
  private readonly committedIn: Term[] = [];
  private readonly digests: string[] = [];
  private readonly readFloors = new Map<number, LogIndex>();
  private checks = 0;

  get highestCommit(): LogIndex {
    return this.chosen.length - 1;
  }

  readAsked(token: number): void {
    this.readFloors.set(token, this.highestCommit);
  }

  /** Records that `node` applied the entry and that its state is now `digest`. */
  applied(node: Replica, entry: Entry, digest: string): void {
    this.choose(node, entry);
    this.stateAt(node.id, entry.index, digest);
  }

  /**
   * Checks state machine safety: all nodes that have applied up to an index have the same state.
   */
  stateAt(id: NodeId, index: LogIndex, digest: string): void {
    const known = this.digests[index];
    if (known === undefined) this.digests[index] = digest;
    else if (known !== digest) fail('state machine safety', `${id}: state differs at ${index}`);
  }

  /** May be called long after the votes were granted. Later terms may have committed more since. */
  leaderElected(id: NodeId, leader: RaftCore, term: Term): void {
    const other = this.leaders.get(term);
    if (other !== undefined && other !== id) fail('election safety', `two leaders in term ${term}`);
    this.leaders.set(term, id);
    for (let index = leader.commitIndex + 1; index <= this.highestCommit; index++) {
      const expected = this.chosenTerms[index];
      const owed = expected !== undefined && this.committedIn[index]! < term;
      if (owed && leader.termAt(index) !== expected) {
        fail('leader completeness', `leader ${id} of term ${term} lacks committed entry ${index}`);
      }
    }
  }

  private choose(node: Replica, entry: Entry): void {
    const text = describeEntry(entry);
    const known = this.chosen[entry.index];
    if (known !== undefined && known !== '' && known !== text) {
      fail('state machine safety', `${node.id}: committed entry ${known} became ${text}`);
    }
    this.chosen[entry.index] = text;
  }

  readAnswered(token: number, index: LogIndex): boolean {
    const floor = this.readFloors.get(token) ?? fail('reads', `read ${token} was answered twice`);
    this.readFloors.delete(token);
    if (index < 0) return false;
    if (index < floor) fail('reads', `stale: index ${index}, but ${floor} was committed before`);
    return true;
  }

  check(nodes: readonly Replica[]): void {
    for (const node of nodes) {
      if (node.core === null) continue;
      this.checkNode(node, node.core);
    }
    if (++this.checks % 8 === 0) checkLogMatching(nodes);
  }

  checkNode(node: Replica, current: RaftCore): void {
    if (current.term < node.seenTerm) fail('monotone', `${node.id}: the term went back`);
    if (current.commitIndex < node.seenCommit) {
      fail('monotone', `${node.id}: the commit index went back`);
    }
    node.seenTerm = current.term;
    node.seenCommit = current.commitIndex;
    this.checkCommitted(node, current);
  }

  private checkCommitted(node: Replica, current: RaftCore): void {
    for (let index = node.checkedCommit + 1; index <= current.commitIndex; index++) {
      const term = current.termAt(index);
      const known = this.chosenTerms[index];
      if (term !== null && known !== undefined && known !== term) {
        fail(
          'state machine safety',
          `${node.id}: committed entry ${index} is of term ${term}, not ${known}`,
        );
      }
      if (term !== null) {
        this.chosenTerms[index] = term;
        this.committedIn[index] ??= current.term;
      }
      this.chosen[index] ??= '';
    }
    node.checkedCommit = current.commitIndex;
  }
}

export function checkLogMatching(nodes: readonly Replica[]): void {
  const cores = nodes.flatMap(({ core }) => (core === null ? [] : [core]));
  for (let a = 0; a < cores.length; a++) {
    for (let b = a + 1; b < cores.length; b++) checkPair(cores[a]!, cores[b]!);
  }
}

/** Checks that two logs with an entry of the same index and term are equal up to it. */
function checkPair(one: RaftCore, other: RaftCore): void {
  let matched = false;
  for (let index = Math.min(one.lastLogIndex, other.lastLogIndex); index > 0; index--) {
    const [left, right] = [one.termAt(index), other.termAt(index)];
    if (left === null || right === null) return;
    if (matched && left !== right)
      fail('log matching', `${one.id} and ${other.id} part below ${index}`);
    if (left === right) matched = true;
  }
}

/** Checks that there are no effects if hasEffects() returned false. */
export function checkIdle(core: RaftCore): void {
  const { write, roleChange, messages, committed, reads } = core.takeEffects();
  const lists = messages.length + committed.length + reads.length;
  if (write !== null || roleChange !== null || lists > 0) {
    fail('effects', `${core.id}: unannounced`);
  }
}

function fail(checker: string, what: string): never {
  throw new SimFailure(checker, what);
}
