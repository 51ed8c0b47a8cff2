/**
 * Cheap 32-bit hashes for the summaries of entries. They are never stored, and only nodes of the
 * same release compare them, so they can change without a new level.
 */

/** Adds a whole number to a hash. Any change of that number's lowest 32 bits changes the result. */
export function mix(hash: number, value: number): number {
  const product = Math.imul(Math.imul(hash, 0x85ebca6b) ^ value, 0x9e3779b1);
  return product ^ (product >>> 15);
}

/**
 * Hashes a name with its value. A table's fingerprint is the XOR of these hashes, so it doesn't
 * depend on their order, and a change needn't read the rest of the table.
 */
export function hashOfPair(name: string, value: string): number {
  return mixText(mixText(1, name), value);
}

function mixText(hash: number, text: string): number {
  let mixed = mix(hash, text.length);
  for (let at = 0; at < text.length; at++) mixed = mix(mixed, text.charCodeAt(at));
  return mixed;
}
