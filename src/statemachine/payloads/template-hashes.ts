/**
 * Reads the hashes that Redis stores with a *template*, a list of fields that many hashes share. A
 * DUMP payload begins with those fields. In an RDB file, a hash only has its template's ID.
 */
import { parseInt64 } from '../bytes/numbers.js';
import type { DumpReader } from './dump-reader.js';
import { readListpack } from './listpack.js';

/** The values are either in one listpack (`packed`), or separate strings (`listed`). */
export const TemplateKind = { packed: 29, packedById: 30, listed: 31, listedById: 32 } as const;
/** How a payload stores the fields. */
const FieldForm = { packed: 0, listed: 1 } as const;

/** Returns the ID and the values in a listpack of values, or null if it is damaged. */
export function readPackedValues(payload: DumpReader): { id: number; values: Uint8Array[] } | null {
  const [first, ...values] = readPacked(payload) ?? [];
  const id = first === undefined ? null : parseInt64(first, 0, first.length);
  return id === null ? null : { id: Number(id), values };
}

function readPacked(payload: DumpReader): Uint8Array[] | null {
  const packed = payload.string();
  return packed === null ? null : readListpack(packed, payload.level);
}

/** Passes each field to `add`. Returns false if that does, or if the payload is damaged. */
export function readTemplateHash(
  payload: DumpReader,
  add: (field: Uint8Array, value: Uint8Array) => unknown,
): boolean {
  const form = payload.length();
  if (form === FieldForm.packed) {
    const fields = readPacked(payload);
    return fields !== null && readValues(payload, fields.length, (nth) => fields[nth]!, add);
  }
  // There may be millions of fields, so read them alongside the values rather than collect them.
  const count = form === FieldForm.listed ? payload.length() : -1;
  let fieldAt = payload.at;
  for (let left = count; left > 0; left--) {
    const bytes = payload.openString();
    if (payload.take(bytes) === null) return false;
  }
  const nextField = () => {
    const { at } = payload;
    payload.at = fieldAt;
    const field = payload.string();
    fieldAt = payload.at;
    payload.at = at;
    return field;
  };
  return readValues(payload, count, nextField, add);
}

function readValues(
  payload: DumpReader,
  count: number,
  fieldOf: (nth: number) => Uint8Array | null,
  add: (field: Uint8Array, value: Uint8Array) => unknown,
): boolean {
  const isPacked = payload.kind === TemplateKind.packed;
  const values = isPacked ? readPackedValues(payload)?.values : undefined;
  if (count < 1 || (isPacked && values?.length !== count)) return false;
  for (let nth = 0; nth < count; nth++) {
    const field = fieldOf(nth);
    const value = values?.[nth] ?? payload.string();
    if (field === null || value === null || add(field, value) === false) return false;
  }
  return true;
}
