/**
 * Encodes the fields that HIMPORT SET has in the log. The number of fields (u32) is followed by
 * each field: the index of its value (u32), its length (u32) and its name.
 */
import { wordAt } from '../keyspace/trees/nodes.js';

/** The argument of HIMPORT SET that holds the fieldset. The values follow it. */
export const fieldsetAt = 3;
const wordBytes = 4;

/** Redis orders a fieldset by length, and then by content. HGETALL shows that order. */
function compareFields(one: Uint8Array, other: Uint8Array): number {
  if (one.length !== other.length) return one.length - other.length;
  const at = one.findIndex((byte, nth) => byte !== other[nth]);
  return at < 0 ? 0 : one[at]! - other[at]!;
}

/** Returns null if a field comes twice. */
export function encodeFieldset(fields: readonly Uint8Array[]): Uint8Array | null {
  const order = fields.map((_, nth) => nth).sort((a, b) => compareFields(fields[a]!, fields[b]!));
  const length = fields.reduce((sum, field) => sum + 2 * wordBytes + field.length, wordBytes);
  const bytes = new Uint8Array(length);
  const view = new DataView(bytes.buffer);
  view.setUint32(0, fields.length, true);
  let at = wordBytes;
  for (const [rank, nth] of order.entries()) {
    const field = fields[nth]!;
    if (rank > 0 && compareFields(field, fields[order[rank - 1]!]!) === 0) return null;
    view.setUint32(at, nth, true);
    view.setUint32(at + wordBytes, field.length, true);
    bytes.set(field, at + 2 * wordBytes);
    at += 2 * wordBytes + field.length;
  }
  return bytes;
}

export function fieldCountOf(fieldset: Uint8Array): number {
  return wordAt(fieldset, 0);
}

export function forEachField(
  fieldset: Uint8Array,
  use: (field: Uint8Array, valueIndex: number) => void,
): void {
  for (let at = wordBytes; at < fieldset.length; ) {
    const start = at + 2 * wordBytes;
    const end = start + wordAt(fieldset, at + wordBytes);
    use(fieldset.subarray(start, end), wordAt(fieldset, at));
    at = end;
  }
}
