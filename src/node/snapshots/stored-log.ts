/** Reads a range of the log from disk in batches, so that it doesn't have to fit in memory. */
import type { LogStore } from '../../ports.js';
import type { Entry, LogIndex } from '../../raft/types.js';
import { nodeLimits } from '../limits.js';

export async function* readLog(
  log: Pick<LogStore, 'read'>,
  from: LogIndex,
  through: LogIndex,
): AsyncGenerator<readonly Entry[]> {
  for (let next = from; next <= through; ) {
    const entries = await log.read(next, nodeLimits.appendBytesMax);
    yield entries.slice(0, through + 1 - next);
    next += entries.length;
  }
}
