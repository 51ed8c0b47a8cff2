/**
 * Asks a node whether a large command is still arriving. The sender can't see that, because its
 * operating system and the network accept far more bytes than they have delivered.
 */
import { codeOf } from '../driver/driver.js';

export const inputCommand = ['TGCACHE', 'INPUT'];

/**
 * The time in ms without input after which a connection counts as dead, by its state at the node.
 * An upload that has begun gets longer, because TCP may be recovering from lost packets.
 */
const quietMsMax: ReadonlyMap<string, number> = new Map([
  ['closed', 0],
  ['idle', 1000],
  ['partial', 3000],
]);

/** Reads the reply to `inputCommand`. Returns null if the server doesn't support it. */
export async function handleIn(answer: Promise<unknown>): Promise<string | null> {
  try {
    return String(await answer);
  } catch (error) {
    if (codeOf(error) === null) throw error;
    return null;
  }
}

/** Reads the reply about a handle. Returns false if bytes are arriving, or the node can't say. */
export function hasStalled(reply: unknown): boolean {
  if (!Array.isArray(reply)) return false;
  const [state, quietMs] = reply as readonly unknown[];
  return Number(quietMs) >= (quietMsMax.get(String(state)) ?? Number.POSITIVE_INFINITY);
}
