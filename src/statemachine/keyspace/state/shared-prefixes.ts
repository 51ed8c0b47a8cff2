/**
 * The key prefixes that this cluster shares with linked clusters. Expiry and eviction treat those
 * keys differently. The prefixes aren't in the keyspace's snapshot, so the code that sets them must
 * also store them.
 */
import { startsWith } from '../../bytes/prefixes.js';

export class SharedPrefixes {
  /** Other clusters copy these keys from this one. */
  originals: readonly Uint8Array[] = [];
  /** These keys are copies, whose deadlines another cluster decides. */
  copies: readonly Uint8Array[] = [];

  isCopy(bytes: Uint8Array, start: number, end: number): boolean {
    return isUnder(this.copies, bytes, start, end);
  }

  isShared(bytes: Uint8Array, start: number, end: number): boolean {
    return isUnder(this.originals, bytes, start, end) || this.isCopy(bytes, start, end);
  }
}

function isUnder(
  prefixes: readonly Uint8Array[],
  bytes: Uint8Array,
  start: number,
  end: number,
): boolean {
  for (const prefix of prefixes) if (startsWith(bytes, start, end, prefix)) return true;
  return false;
}
