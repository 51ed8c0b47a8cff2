/**
 * Releases the write buffers while no writes arrive. The allocator only returns memory to the
 * system from the end of its heap, and these buffers are its newest allocations. So they pin far
 * more memory than their own size.
 */
import { limits } from '../limits.js';
import type { Clock } from '../ports.js';
import type { RaftCore } from '../raft/raft.js';
import { nodeLimits } from './limits.js';

interface IdleBuffer {
  /** Drops the memory that it hasn't needed lately. Every check calls this. */
  trim?(): void;
  /** Releases the rest. It is called if the log hasn't grown since the last check. */
  shrink(): void;
}

/** Returns a function that stops the checks. `core` returns null while the node has no log. */
export function releaseIdleBuffers(
  clock: Pick<Clock, 'every'>,
  core: () => Pick<RaftCore, 'lastLogIndex' | 'shrinkWindow'> | null,
  buffers: readonly IdleBuffer[],
): () => void {
  let lastIndex = -1;
  return clock.every(limits.idleBuffersMs, () => {
    for (const each of buffers) each.trim?.();
    const log = core();
    if (log === null) return;
    if (log.lastLogIndex === lastIndex) {
      log.shrinkWindow(nodeLimits.idleLogWindowBytes);
      for (const each of buffers) each.shrink();
    }
    lastIndex = log.lastLogIndex;
  });
}
