/** The errors with which a relay exits, instead of trying again. */
import { CommandError } from '../admin/command-error.js';
import { relayErrors } from '../errors.js';

/** A mistake that the cluster should show as a finding, because the relay's log may go unread. */
export class Refusal extends CommandError {
  constructor(
    prefix: string,
    readonly reason: string,
    readonly remedy: string,
    { exitCode = 3, details = [] }: { exitCode?: 1 | 3; details?: readonly string[] } = {},
  ) {
    super([`can't relay '${prefix}': ${reason}.`, ...details, remedy].join('\n'), exitCode);
  }
}

export function isRelayError(error: unknown, kind: keyof typeof relayErrors): error is Error {
  return error instanceof Error && error.message.startsWith(`${relayErrors[kind]} `);
}

/** Rethrows an error, as one to exit with if the cluster has refused the prefix itself. */
export function explainPrefixError(cause: unknown, prefix: string): never {
  if (!isRelayError(cause, 'overlap') && !isRelayError(cause, 'tooMany')) throw cause;
  const reason = cause.message.slice('ERR '.length);
  throw new CommandError(`can't relay '${prefix}': ${reason}`, 2, { cause });
}
