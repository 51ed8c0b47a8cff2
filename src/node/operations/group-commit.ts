/**
 * Decides when the forming batch ends. An entry with many commands costs about as much as one with
 * a few. So while batches are in flight, the next one keeps growing until it is as large as each of
 * them. If the maximum number are in flight, it grows until one of them commits. A busy node may
 * then wait a little longer (batch-delay.ts).
 */
import type { LogIndex } from '../../raft/types.js';
import { nodeLimits } from '../limits.js';
import type { OperationQueue } from './operation-queue.js';

export class GroupCommit {
  /** A lower bound on the commit index. Committed batches no longer count as being in flight. */
  private committedIndex: LogIndex = 0;

  constructor(private readonly queue: Pick<OperationQueue, 'forming' | 'queued'>) {}

  committedThrough(index: LogIndex): void {
    this.committedIndex = index;
  }

  /** Number of commands in batches that have ended and are not applied yet. */
  get commandsInFlight(): number {
    let commands = 0;
    for (const segment of this.queue.queued)
      if (segment.kind === 'batch') commands += segment.commands;
    return commands;
  }

  /** Whether the forming batch should be logged, or sent to the leader, now. */
  get wantsToEndBatch(): boolean {
    const { forming, queued } = this.queue;
    if (forming.isEmpty) return false;
    let uncommitted = 0;
    let unapplied = 0;
    for (const segment of queued) {
      if (segment.kind !== 'batch') continue;
      unapplied++;
      // A batch that was sent to the leader has no position until it is applied.
      if (segment.isThrough(this.committedIndex)) continue;
      uncommitted++;
      if (segment.commands > forming.commands) return false;
    }
    return (
      uncommitted < nodeLimits.batchesInFlightMax && unapplied < nodeLimits.batchesUnappliedMax
    );
  }
}
