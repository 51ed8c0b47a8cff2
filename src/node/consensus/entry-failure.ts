/** Names an entry that cannot be applied. Every node meets it, and meets it again at each start. */
import { EntryError, TgError } from '../../errors.js';
import type { LogIndex } from '../../raft/types.js';
import { shownName } from '../../statemachine/api/entries.js';
import type { StateMachine } from '../../statemachine/state-machine.js';

/** Returns the error to throw. One about the disk or an unknown format stays as it is. */
export function entryFailure(index: LogIndex, { command }: StateMachine, cause: unknown): TgError {
  if (cause instanceof TgError && cause.code !== 'INVARIANT') return cause;
  const entry = command === null ? `entry ${index}` : `entry ${index} (${shownName(command)})`;
  return new EntryError(index, `log ${entry} could not be applied: ${cause}`, { cause });
}
