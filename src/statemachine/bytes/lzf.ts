/** Decompresses LZF, which compresses long strings in the RDB files of Redis. */

/** A control byte n below this is followed by n + 1 literal bytes. */
const literalsMax = 32;
/** Maximum ratio of unpacked to packed length: three bytes represent at most 264. */
export const growthMax = 88;

/** Returns exactly `length` bytes, or null if the input is damaged. */
export function unpackLzf(input: Uint8Array, length: number): Uint8Array | null {
  if (length > input.length * growthMax) return null;
  const output = new Uint8Array(length);
  let to = 0;
  for (let at = 0; at < input.length; ) {
    const control = input[at++]!;
    if (control < literalsMax) {
      const end = at + control + 1;
      if (end > input.length || to + control + 1 > length) return null;
      // So few bytes are copied faster one by one.
      while (at < end) output[to++] = input[at++]!;
      continue;
    }
    // Other control bytes repeat earlier output. The top three bits are the length minus 2, and if
    // all are set, an extra byte adds to it. The low five bits and the byte after that are the
    // distance back, minus 1.
    let size = (control >> 5) + 2;
    if (size === 9) size += input[at++] ?? 0;
    const low = input[at++];
    if (low === undefined) return null;
    let from = to - ((control & 31) << 8) - low - 1;
    if (from < 0 || to + size > length) return null;
    // Copy byte by byte, because a run may repeat bytes that it has just written.
    for (let left = size; left > 0; left--) output[to++] = output[from++]!;
  }
  return to === length ? output : null;
}
