/**
 * Identifies the entry that threw an error while it was applied. Operators need to know which one
 * it was, because every node will fail on it, and fail again after each restart.
 */
import { EntryError, TgError } from '../../errors.js';
import type { LogIndex } from '../../raft/types.js';
import { shownName } from '../../statemachine/api/entries.js';
import type { StateMachine } from '../../statemachine/state-machine.js';

/**
 * Returns the error to throw. Disk and format errors are returned unchanged, while a failed
 * assertion (`INVARIANT`) is wrapped. `command` is the entry's most recently started command.
 */
export function entryFailure(index: LogIndex, { command }: StateMachine, cause: unknown): TgError {
  if (cause instanceof TgError && cause.code !== 'INVARIANT') return cause;
  const entry = command === null ? `entry ${index}` : `entry ${index} (${shownName(command)})`;
  return new EntryError(index, `log ${entry} could not be applied: ${cause}`, { cause });
}
