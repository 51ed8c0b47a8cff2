/**
 * Converts collections between JSON and DUMP payloads, for exports and imports. A hash is
 * `{"field": "text"}`, a set `["member"]`, a sorted set `{"member": 1.5}` and a list `["element"]`.
 * Going through DUMP and RESTORE means that a whole value is read or written atomically.
 */

import { openDump } from '../../statemachine/api/payloads.js';
import { typeNamed, typeOfDump } from '../../statemachine/api/values.js';
import { bytesOfText, utf8TextOf, wordJson } from './utf8-text.js';

/**
 * Converts a DUMP payload to JSON. Returns null if JSON can't represent the value, because a string
 * isn't UTF-8 or a hash field has an expiry.
 */
export function jsonOfDump(payload: Uint8Array): object | string | null {
  let isText = true;
  const textOf = (bytes: Uint8Array): string => {
    const text = utf8TextOf(bytes);
    if (text === null) isText = false;
    return text ?? '';
  };
  const value = typeOfDump(payload)!.json!.read(openDump(payload), textOf);
  return isText ? (value as object | string | null) : null;
}

/**
 * Returns all members in a DUMP payload. `unixMs` must come from the same clock as the hash fields'
 * expiry times.
 */
export function membersOfDump(payload: Uint8Array, unixMs: number): readonly unknown[] {
  return typeOfDump(payload)!.json!.members(openDump(payload), wordJson, unixMs);
}

/** Returns the payload for RESTORE, or throws if the value is invalid. */
export function dumpOfJson(type: string, value: unknown): Uint8Array {
  return typeNamed(type)!.json!.write(value, bytesOfText);
}
