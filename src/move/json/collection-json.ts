/**
 * Values with members as JSON, in exports and imports: `{"field": "text"}`, `["member"]`,
 * `{"member": 1.5}` and `["element"]`. Their types convert them from and to the payloads of DUMP
 * and RESTORE, so a whole value is read at one moment and stored at once, or not at all.
 */

import { openDump } from '../../statemachine/api/payloads.js';
import { typeNamed, typeOfDump } from '../../statemachine/api/values.js';
import { bytesOfText, utf8TextOf, wordJson } from './utf8-text.js';

/**
 * Returns the value in a payload of DUMP, or null if it needs more than texts, because a string is
 * not UTF-8 or a field expires.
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

/** Returns all members in a payload of DUMP. `unixMs` is the time by the clock of its deadlines. */
export function membersOfDump(payload: Uint8Array, unixMs: number): readonly unknown[] {
  return typeOfDump(payload)!.json!.members(openDump(payload), wordJson, unixMs);
}

/**
 * Returns the payload for RESTORE. Throws an Error that explains what is wrong with the value.
 */
export function dumpOfJson(type: string, value: unknown): Uint8Array {
  return typeNamed(type)!.json!.write(value, bytesOfText);
}
