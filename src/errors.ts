/**
 * Errors with a closed set of codes. Code that handles an error checks `code`, never the message.
 */

export type ErrorCode =
  /** The operator must change a flag, setting or file (exit code 2). */
  | 'BAD_CONFIG'
  /** Another process uses the data directory. */
  | 'DIRECTORY_LOCKED'
  /** A restore or recovery of the data directory was interrupted (exit code 1). */
  | 'UNFINISHED'
  /** The data directory belongs to another node or cluster. */
  | 'WRONG_DIRECTORY'
  /** This node was removed from the cluster (exit code 1). */
  | 'REMOVED'
  /** Stored bytes are damaged or missing (exit code 3). */
  | 'CORRUPT'
  /** A write or sync failed (exit code 3). */
  | 'STORAGE_FAILED'
  /** Bytes from a peer or client violate the protocol. */
  | 'PROTOCOL'
  /** This version does not know the format of an entry or snapshot (exit code 3). */
  | 'UNKNOWN_FORMAT'
  /**
   * An invariant is violated, which is a bug. The node stops rather than continue (exit code 3).
   */
  | 'INVARIANT';

/**
 * How the nodes' errors for `tgcache-node relay` begin. Those with the code ERR can't change,
 * because they are the results of logged commands.
 */
export const relayErrors = {
  overlap: 'ERR the prefix overlaps',
  tooMany: 'ERR at most',
  stillRunning: 'ERR a relay is still running',
  /** The relay has to check that the prefix has nothing to lose, and then pair it. */
  unpaired: 'UNPAIRED',
  /** The prefix is paired with another database, or with other addresses of this one. */
  mispaired: 'MISPAIRED',
} as const;

export class TgError extends Error {
  override readonly name = 'TgError';
  constructor(
    readonly code: ErrorCode,
    message: string,
    options?: { cause?: unknown },
  ) {
    super(message);
    if (options !== undefined && 'cause' in options) this.cause = options.cause;
  }
  override readonly cause?: unknown;
}

/** Stops the node if an invariant is violated. Stays active in production. */
export function assert(condition: boolean, message: string): asserts condition {
  if (!condition) throw new TgError('INVARIANT', message);
}

/** Asserts that a log index is the next one. It builds its message only if that is not so. */
export function assertFollows(index: number, last: number): void {
  if (index !== last + 1) throw new TgError('INVARIANT', `entry ${index} after ${last}`);
}

/** Reasons for which the system refuses to read or write. The stored data is not damaged then. */
export type DiskErrorKind = 'full' | 'read-only' | 'no-rights' | 'no-files' | 'no-locks' | 'device';

/**
 * Error codes of Node.js and error texts of LevelDB for each reason. LevelDB reports only the text
 * of the system, which differs between systems.
 */
const diskErrors: readonly (readonly [DiskErrorKind, readonly string[], RegExp])[] = [
  ['full', ['ENOSPC', 'EDQUOT'], /: (No space left on device|(Dis[ck] )?quota exceeded)$/i],
  ['read-only', ['EROFS'], /: Read-only file system$/],
  ['no-rights', ['EACCES', 'EPERM'], /: (Permission denied|Operation not permitted)$/],
  ['no-files', ['EMFILE', 'ENFILE'], /: (Too many open files.*|No file descriptors available)$/],
  [
    'no-locks',
    ['ENOLCK'],
    /lock .*: (No locks available|Function not implemented|(Operation n|N)ot supported)$/,
  ],
  [
    'device',
    ['EIO', 'ENXIO', 'ENODEV', 'ESTALE', 'ENOMEM'],
    /: (Input\/output error|I\/O error|Stale file handle|Cannot allocate memory)$/,
  ],
];

/**
 * Node.js has no names for these errors, so it calls them "Unknown system error -122" and so on.
 * Each has one number on Linux, and another on macOS and the BSDs.
 */
const unnamedErrors = [
  { numbers: [122, 69], code: 'EDQUOT', text: 'disk quota exceeded' },
  { numbers: [116, 70], code: 'ESTALE', text: 'stale file handle' },
  { numbers: [37, 77], code: 'ENOLCK', text: 'no locks available' },
] as const;

/** Returns an error's code and message, with the missing name filled in. */
function withName(error: Error): { readonly code: string; readonly message: string } {
  const code = 'code' in error ? String(error.code) : '';
  const number = Number(/^Unknown system error -(\d+)$/.exec(code)?.[1]);
  const known = unnamedErrors.find(({ numbers }) => numbers.some((each) => each === number));
  if (known === undefined) return { code, message: error.message };
  const message = error.message.replace(`${code}: ${code}`, `${known.code}: ${known.text}`);
  return { code: known.code, message };
}

/** Returns why the system refused an operation, or null for other errors, such as damaged data. */
export function diskErrorKind(error: unknown): DiskErrorKind | null {
  if (!(error instanceof Error)) return null;
  const { code, message } = withName(error);
  const found = diskErrors.find(([, codes, text]) => codes.includes(code) || text.test(message));
  return found?.[0] ?? diskErrorKind(error.cause);
}

/**
 * Returns whether stored bytes are wrong or missing. An error that the system reports is not
 * damage, except for a missing file and, in LevelDB, a position beyond the end of a file.
 */
function isDamage(error: unknown): boolean {
  if (!(error instanceof Error)) return true;
  if (error.cause instanceof Error) return isDamage(error.cause);
  const code = 'code' in error ? error.code : null;
  if (code === 'LEVEL_IO_ERROR') return /: (No such file.*|Invalid argument)$/.test(error.message);
  return code === 'ENOENT' || !('syscall' in error);
}

/** Wraps a read error as CORRUPT if the data is damaged, and otherwise as STORAGE_FAILED. */
export function readFailed(path: string, error: unknown): TgError {
  if (error instanceof TgError) return error;
  const code = isDamage(error) ? 'CORRUPT' : 'STORAGE_FAILED';
  return new TgError(code, `${path} cannot be read: ${reasonOf(error)}`, { cause: error });
}

/** The state of a file is unknown after a failed write, so the node never writes to it again. */
export function writeFailed(path: string, error: unknown): TgError {
  if (error instanceof TgError) return error;
  // LevelDB merges tables in the background and refuses writes once it has found a damaged table.
  const damaged = error instanceof Error && 'code' in error && error.code === 'LEVEL_CORRUPTION';
  const code = damaged ? 'CORRUPT' : 'STORAGE_FAILED';
  return new TgError(code, `${path} cannot be written: ${reasonOf(error)}`, { cause: error });
}

/** Returns a TgError unchanged and wraps any other error as STORAGE_FAILED. */
export function storageFault(error: unknown, what: string): TgError {
  if (error instanceof TgError) return error;
  return new TgError('STORAGE_FAILED', `${what}: ${reasonOf(error)}`, { cause: error });
}

/**
 * Returns the innermost message, because an outer one such as "Database failed to open" explains
 * nothing.
 */
function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return error.cause instanceof Error ? reasonOf(error.cause) : withName(error).message;
}

/** A bug has thrown an exception while this entry of the log was applied. */
export class EntryError extends TgError {
  constructor(
    readonly index: number,
    message: string,
    options: ErrorOptions,
  ) {
    super('INVARIANT', message, options);
  }
}

/** Says how to get past an entry that stops all nodes. `dataDir` must be quoted for a shell. */
export function adviceForEntry(index: number, dataDir = 'DIR'): string {
  return (
    `save the data from before it with 'tgcache-node backup extract FILE --data-dir ${dataDir} ` +
    `--before ${index}', and restore that backup`
  );
}

/** Returns whether the system has refused memory. V8 has no code for that, only these texts. */
export function isFailedAllocation(error: unknown): boolean {
  return error instanceof RangeError && /allocat|out of memory/i.test(error.message);
}

/**
 * Returns whether the error means damaged data. It is meant for a running node, which has read its
 * files at startup or written them itself, and so knows their formats. UNKNOWN_FORMAT therefore
 * counts too: it can only mean that the bytes have been damaged since.
 */
export function isCorruption(error: unknown): error is TgError {
  return error instanceof TgError && (error.code === 'CORRUPT' || error.code === 'UNKNOWN_FORMAT');
}
