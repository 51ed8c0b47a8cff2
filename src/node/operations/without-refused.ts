/**
 * Removes individual writes from a batch that is waiting to be forwarded, for example because their
 * client has left or lost its permissions. Other clients' writes stay in the batch.
 */
import type { Origin } from '../../group/origin.js';
import { Args } from '../../resp/args.js';
import { specByOpcode } from '../../statemachine/api/commands.js';
import {
  BatchWriter,
  databaseOf,
  opcodeOf,
  PayloadReader,
} from '../../statemachine/api/entries.js';
import type { SpecBase } from '../../statemachine/api/specs.js';
import { type Batch, inEntry } from './batch.js';

/** Returns the error for a write that must no longer be logged, or null. */
export type WriteCheck = (origin: Origin, spec: SpecBase, args: Args) => string | null;

/**
 * Returns the entry without the writes that fail the check. `refuse` is called for each of them,
 * with its position in the batch and the error.
 */
export function withoutRefused(
  batch: Batch,
  payload: Uint8Array,
  check: WriteCheck,
  refuse: (at: number, error: string) => void,
): Uint8Array {
  const reader = new PayloadReader();
  const writer = new BatchWriter();
  const args = new Args();
  let isWhole = true;
  reader.open(payload);
  writer.begin();
  for (const { at, origin, place } of batch.ownOperations()) {
    if (place !== inEntry) continue;
    const code = reader.next(args);
    const error = check(origin, specByOpcode(opcodeOf(code)), args);
    if (error === null) writer.append(opcodeOf(code), args, databaseOf(code));
    else {
      isWhole = false;
      refuse(at, error);
    }
  }
  return isWhole ? payload : writer.finish(reader.stampMs, reader.seed);
}
