/** Checks the writes of a batch again that has waited while users were changed. */
import type { LogIndex } from '../../raft/types.js';
import { Args } from '../../resp/args.js';
import { specByOpcode } from '../../statemachine/api/commands.js';
import {
  BatchWriter,
  databaseOf,
  opcodeOf,
  PayloadReader,
} from '../../statemachine/api/entries.js';
import { type Batch, commandMark } from './operation-queue.js';

/**
 * Returns the entry without the writes that are no longer allowed. They were allowed when this node
 * had applied the log up to `index`. `refuse` is called for each, with its position in the batch
 * and the error.
 */
export function withoutDenied(
  { marks, origins }: Batch,
  payload: Uint8Array,
  index: LogIndex,
  refuse: (at: number, error: string) => void,
): Uint8Array {
  const reader = new PayloadReader();
  const writer = new BatchWriter();
  const args = new Args();
  let isWhole = true;
  reader.open(payload);
  writer.begin();
  for (const [at, mark] of marks.entries()) {
    if (mark !== commandMark) continue;
    const code = reader.next(args);
    const error = origins[at]!.deniedSince?.(index, specByOpcode(opcodeOf(code)), args) ?? null;
    if (error === null) writer.append(opcodeOf(code), args, databaseOf(code));
    else {
      isWhole = false;
      refuse(at, error);
    }
  }
  return isWhole ? payload : writer.finish(reader.stampMs, reader.seed);
}
