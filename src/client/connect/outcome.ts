/** Interprets nodes' error replies, above all to tell whether a command may have been executed. */
import { type Address, codeOf } from '../driver/driver.js';
import { TgcacheError } from '../errors.js';
import { fullDiskOnceError, tooNewPhrase } from '../refusal-texts.js';

/**
 * Thrown when a command's outcome is unknown: it was executed either once or not at all. `cause`
 * explains why the reply was lost.
 */
export class UncertainError extends TgcacheError {
  /** The name of the error class. */
  override readonly name = 'UncertainError';
  /** Identifies this error, even if several copies of the package are loaded. */
  declare readonly code: 'UNCERTAIN';
  /** The command's name in lowercase, such as `incr` or `config|set`. */
  readonly command: string;

  constructor(command: string, reason: string, cause: unknown) {
    super('UNCERTAIN', `${shownName(command)} may or may not have been executed: ${reason}`, cause);
    this.command = command;
  }
}

/**
 * What an error says about its command:
 * - `undone`: it wasn't executed, so it can be retried.
 * - `early`: it wasn't executed, because an earlier write of its session is missing.
 * - `skipped`: it was never executed and never will be, because a later write has been.
 * - `no-space`: it wasn't executed, and retrying is pointless until someone frees disk space.
 * - `elsewhere`: it wasn't executed, but another node may be able to execute it.
 * - `open`: it may have been executed.
 * - `forgotten`: this attempt wasn't executed, and earlier attempts' results are no longer known.
 * - `answered`: the error is the command's own reply.
 */
export type Outcome =
  | 'undone'
  | 'early'
  | 'skipped'
  | 'no-space'
  | 'elsewhere'
  | 'open'
  | 'forgotten'
  | 'answered';

const outcomes: ReadonlyMap<string, Outcome> = new Map([
  ['TRYAGAIN', 'undone'],
  ['SESSIONGAP', 'early'],
  ['SESSIONPAST', 'skipped'],
  ['MOVED', 'elsewhere'],
  ['CLUSTERDOWN', 'elsewhere'],
  ['LOADING', 'elsewhere'],
  ['UNCERTAIN', 'open'],
  ['NOSESSION', 'forgotten'],
  ['FORGOTTEN', 'forgotten'],
]);

export function outcomeOf({ message }: Error): Outcome {
  // If EXEC itself was refused, the real error follows this prefix.
  const cause = message.replace(/^EXECABORT Transaction discarded because of: /, '');
  if (cause === fullDiskOnceError) return 'no-space';
  return outcomes.get(cause.split(' ', 1)[0]!) ?? 'answered';
}

/** Parses a MOVED error, or returns null for other errors. IPv6 addresses may lack brackets. */
export function movedIn({ message }: Error): { slot: number; address: Address } | null {
  const [, slot, host, port] = /^MOVED (\d+) \[?(\S*?)\]?:(\d+)/.exec(message) ?? [];
  return host === undefined ? null : { slot: Number(slot), address: { host, port: Number(port) } };
}

export function isUnknownCommand(error: unknown): boolean {
  return error instanceof Error && /^ERR unknown (sub)?command/i.test(error.message);
}

/** Returns true if the user has no permission for the command. */
export function isPermissionDenied(error: unknown): boolean {
  return error instanceof Error && error.message.startsWith('NOPERM ');
}

/**
 * Returns true for errors that a node returns before it looks up a write's number. This attempt
 * wasn't executed, but the error says nothing about earlier attempts.
 */
export function isRejectedBeforeLookup(error: Error): boolean {
  if (isPermissionDenied(error) || isUnknownCommand(error)) return true;
  const code = codeOf(error);
  if (code === 'ERR') return error.message.includes(`' ${tooNewPhrase} `);
  return code === 'EXECABORT' || code === 'NOAUTH';
}

/** Returns true if a node rejects the login. All other nodes would do the same. */
export function refusesLogin(reason: unknown): boolean {
  if (reason instanceof AggregateError) return reason.errors.some(refusesLogin);
  if (!(reason instanceof Error)) return false;
  return /^(WRONGPASS|NOAUTH) /.test(reason.message) || refusesLogin(reason.cause);
}

const outageCodes: ReadonlySet<string> = new Set(['TIMEOUT', 'UNCERTAIN', 'UNREACHABLE']);

/**
 * Returns true if the cluster could not be reached or could not answer. That includes socket
 * errors.
 */
export function isOutage(error: Error): boolean {
  if (error instanceof TgcacheError) return outageCodes.has(error.code);
  return codeOf(error) === null || outcomeOf(error) !== 'answered';
}

/** Returns the name of a command as users write it. */
export function shownName(command: string): string {
  return command.toUpperCase().replace('|', ' ');
}

/** Returns the reason as one line, for the message of another error. */
export function reasonText(reason: unknown): string {
  if (reason instanceof AggregateError) return reason.errors.map(reasonText).join('; ');
  if (!(reason instanceof Error)) return String(reason);
  return reason.message === '' ? reason.name : reason.message;
}
