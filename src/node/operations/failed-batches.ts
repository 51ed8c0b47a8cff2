/**
 * Answers the operations of batches that won't be applied here, without breaking any connection's
 * order. The queue decides when that happens.
 */

import type { SessionReadSpec } from '../../group/group.js';
import type { Origin } from '../../group/origin.js';
import type { Term } from '../../raft/types.js';
import type { Args } from '../../resp/args.js';
import type { KeyspaceSpec } from '../../statemachine/api/specs.js';
import { type Batch, type BatchFailure, inEntry } from './batch.js';
import { DeferredOps, noBatch } from './deferred-ops.js';
import { answerNow, ReadSegment, type WaitingOperations } from './waiting-operations.js';

/**
 * Encoded replies for a write that was not logged, for a write with an unknown outcome, and for a
 * read.
 */
export interface LostReplies {
  readonly unlogged: Uint8Array;
  readonly unknown: Uint8Array;
  readonly read: Uint8Array;
}

/** The part of the OperationQueue that takes operations back. */
interface Queue {
  readonly waiting: WaitingOperations;
  pushRead(origin: Origin, spec: KeyspaceSpec | SessionReadSpec, args: Args, local?: boolean): void;
  pushReply(origin: Origin, reply: Uint8Array, when?: 'in-order' | 'after-round'): void;
}

type Segment = ReadSegment | Batch;

/** Returns the error replies that take a failed batch's place in the queue. */
export function repliesOf(
  batch: Batch,
  failure: BatchFailure,
  waiting: WaitingOperations,
): ReadSegment {
  const replies = new ReadSegment(new DeferredOps());
  replies.confirmed = true;
  for (const { origin, place } of batch.ownOperations()) {
    let reply = failure.write;
    if (place === inEntry) {
      if (failure.isLeaderLost) origin.leaderLost?.();
    } else {
      const args = waiting.take(batch.ops, place);
      reply = batch.ops.specAt(place) === null ? args.view(0) : failure.read;
    }
    replies.ops.pushReply(origin, reply, noBatch);
    waiting.add(reply.length);
  }
  return replies;
}

/** Queues a refused batch's operations again, as reads and replies after the previous batch. */
export function putBack(batch: Batch, refusal: Uint8Array, queue: Queue): void {
  for (const commands of batch.received) commands.refused();
  for (const { origin, place } of batch.ownOperations()) {
    origin.pending--;
    origin.lastWrite = Math.min(origin.lastWrite, batch.number - 1);
    if (place === inEntry) {
      queue.pushReply(origin, refusal);
      continue;
    }
    const args = queue.waiting.take(batch.ops, place);
    const spec = batch.ops.specAt(place);
    if (spec === null) queue.pushReply(origin, args.view(0));
    else queue.pushRead(origin, spec, args);
  }
}

export interface StepDownEvents {
  /** Called for each operation that waits for the next leader. */
  onWait(origin: Origin): void;
  /** Called for each write whose outcome is unknown. */
  onUnknown?(term: Term): void;
}

/**
 * Settles what was in the queue when this node stopped being the leader. Writes that were never
 * proposed certainly had no effect, whereas logged ones may still be committed by the next leader.
 * Each gets the matching error.
 *
 * Reads wait for the next leader to confirm them, and later operations on the same connection wait
 * behind them. The exception is a read that precedes a logged write on its connection. It could end
 * up seeing that write, so it fails.
 */
export function settleAfterStepDown(
  segments: readonly Segment[],
  replies: LostReplies,
  queue: Queue,
  { onWait, onUnknown }: StepDownEvents,
): void {
  const waitingOrigins = new Set<Origin>();
  const loggedWritesLeft = countLoggedWrites(segments);
  const answer = (origin: Origin, reply: Uint8Array, needsRound = false) => {
    if (!needsRound && !waitingOrigins.has(origin)) return answerNow(origin, reply);
    origin.pending--;
    waitingOrigins.add(origin);
    queue.pushReply(origin, reply, needsRound ? 'after-round' : 'in-order');
    onWait(origin);
  };
  const requeue = (ops: DeferredOps, at: number, needsRound: boolean) => {
    const origin = ops.originAt(at);
    const spec = ops.specAt(at);
    const args = queue.waiting.take(ops, at);
    if (spec === null) return answer(origin, args.view(0), needsRound);
    const maySeeWrite = (loggedWritesLeft.get(origin) ?? 0) > 0 || ops.failures?.has(origin);
    if (maySeeWrite === true) return answer(origin, replies.read);
    origin.pending--;
    waitingOrigins.add(origin);
    queue.pushRead(origin, spec, args, !needsRound);
    onWait(origin);
  };
  for (const segment of segments) {
    const { ops } = segment;
    if (segment.kind === 'reads') {
      ops.run(Number.MAX_SAFE_INTEGER, (_, at) => requeue(ops, at, segment.needsRound));
      continue;
    }
    const { position, mayTakeEffect } = segment;
    if (position === null) for (const commands of segment.received) commands.refused();
    for (const { origin, place } of segment.ownOperations()) {
      if (place !== inEntry) {
        requeue(ops, place, ops.specAt(place) !== null);
        continue;
      }
      origin.leaderLost?.();
      if (mayTakeEffect) {
        loggedWritesLeft.set(origin, loggedWritesLeft.get(origin)! - 1);
        onUnknown?.(position?.term ?? 0);
      }
      answer(origin, mayTakeEffect ? replies.unknown : replies.unlogged);
    }
  }
}

function countLoggedWrites(segments: readonly Segment[]): Map<Origin, number> {
  const counts = new Map<Origin, number>();
  for (const segment of segments) {
    if (segment.kind === 'reads' || !segment.mayTakeEffect) continue;
    for (const { origin, place } of segment.ownOperations()) {
      if (place === inEntry) counts.set(origin, (counts.get(origin) ?? 0) + 1);
    }
  }
  return counts;
}
