/**
 * Asks a node whether a large command is still arriving. The sender can't see that, because its
 * operating system and the network accept far more bytes than they have delivered.
 */
import { codeOf } from '../driver/driver.js';

/** A command that may be too large to have arrived yet. */
export interface Upload {
  readonly bytes: number;
  /** The time in ms since it began. */
  readonly elapsedMs: number;
  /** The time in ms that another attempt would have before the command times out. */
  readonly leftMs: number;
}

export const inputCommand = ['TGCACHE', 'INPUT'];

/**
 * How long a node must have received nothing before the connection counts as dead, by the state
 * that the node reports for it. A partly received command gets longer, because TCP may be
 * recovering from packet loss.
 */
const quietMsMax: ReadonlyMap<string, number> = new Map([
  ['closed', 0],
  ['idle', 1000],
  ['partial', 3000],
]);

/** A safety factor, because another attempt may be somewhat slower than the first. */
const retryMargin = 1.2;

/**
 * An upload that stalls sooner than this is always restarted. Its duration reflects latency more
 * than bandwidth, and a restart loses very little.
 */
const measuredMsMin = 1000;

/**
 * Returns the connection's ID from the reply to `inputCommand`, or null if the server doesn't
 * support that command.
 */
export async function parseConnectionId(answer: Promise<unknown>): Promise<string | null> {
  try {
    return String(await answer);
  } catch (error) {
    if (codeOf(error) === null) throw error;
    return null;
  }
}

/**
 * Returns true if the upload has stalled and should start again. An upload that has begun may yet
 * resume, so it is only given up if another attempt at the same rate would finish in time.
 * `ask` sends `inputCommand` about its connection, and resolves with null if there is no answer.
 */
export async function shouldRestart(
  { bytes, elapsedMs, leftMs }: Upload,
  ask: (...options: string[]) => Promise<unknown>,
): Promise<boolean> {
  const [state, quietMs] = listOf(await ask());
  const hasStalled = Number(quietMs) >= (quietMsMax.get(String(state)) ?? Number.POSITIVE_INFINITY);
  if (!hasStalled || state !== 'partial') return hasStalled;
  const activeMs = elapsedMs - Number(quietMs);
  if (activeMs < measuredMsMin) return true;
  // Without an answer, assume that another attempt takes as long as this one has been active, which
  // is a lower bound.
  const [, , arrivedBytes = bytes] = listOf(await ask('WITHBYTES'));
  const neededMs = (activeMs * bytes) / Math.max(1, Number(arrivedBytes));
  return neededMs * retryMargin <= leftMs;
}

function listOf(reply: unknown): readonly unknown[] {
  return Array.isArray(reply) ? reply : [];
}
