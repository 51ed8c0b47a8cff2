/** Helpers for converting values to and from their JSON form (ValueType.json). */
import { dumpedLength, dumpedString, dumpOf } from '../payloads/dump-format.js';
import type { DumpReader } from '../payloads/dump-reader.js';
import type { JsonForm } from './value-type.js';

/**
 * Creates the JSON form for a type whose members are plain strings: `["a", "b"]`. `readStrings`
 * passes each of a payload's members to `add`. `kind` is the RDB type byte of the format that has a
 * count followed by the strings.
 */
export function arrayJson(
  type: string,
  kind: number,
  duplicates: 'keep-duplicates' | 'drop-duplicates',
  readStrings: (payload: DumpReader, add: (string: Uint8Array) => unknown) => void,
): JsonForm {
  const members = (payload: DumpReader, jsonOf: (bytes: Uint8Array) => unknown) => {
    const found: unknown[] = [];
    readStrings(payload, (string) => found.push(jsonOf(string)));
    return found;
  };
  const write: JsonForm['write'] = (value, bytesOf) => {
    const texts = duplicates === 'drop-duplicates' ? [...new Set(textsIn(value))] : textsIn(value);
    const strings = texts.map((text) => dumpedString(bytesOf(text)));
    return dumpOfMembers(type, kind, strings);
  };
  return { read: members, members, write };
}

function textsIn(value: unknown): readonly string[] {
  if (!Array.isArray(value)) throw new Error('its value must be an array of texts: ["a", "b"]');
  const wrong = value.findIndex((element) => typeof element !== 'string');
  if (wrong >= 0)
    throw new Error(`element ${wrong + 1} of its value is not a string: put it in quotes`);
  return value;
}

/** Returns the names and values of `{"name": ...}`. */
export function entriesIn(value: unknown): readonly (readonly [string, unknown])[] {
  const isObject = typeof value === 'object' && value !== null && !Array.isArray(value);
  if (!isObject) throw new Error('its value must be an object: {"name": ...}');
  return Object.entries(value);
}

/** Builds a RESTORE payload from members, each of which is given as its encoded parts. */
export function dumpOfMembers(
  type: string,
  kind: number,
  members: readonly (readonly Uint8Array[])[],
): Uint8Array {
  if (members.length === 0) throw new Error(`its ${type} is empty, and Redis has no empty ones`);
  return dumpOf(kind, [dumpedLength(members.length), ...members.flat()]);
}
