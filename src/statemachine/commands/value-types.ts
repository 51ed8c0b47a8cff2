/**
 * The list of all types of values. To add one, write a file like sets/set-type.ts and add a
 * line here.
 */

import { assert } from '../../errors.js';
import { newestLevel } from '../../levels.js';
import type { KeyspaceView } from '../keyspace/keyspace-view.js';
import { dumpBytesMin, kindOfDump } from '../payloads/dump-format.js';
import { moduleKind, moduleTypeIn } from '../payloads/module-values.js';
import type { ValueType } from '../values/value-type.js';
import { bloomType } from './bloom-filters/bloom-type.js';
import { hashType } from './hashes/hash-type.js';
import { jsonType } from './json/json-type.js';
import { listType } from './lists/list-type.js';
import { setType } from './sets/set-type.js';
import { sortedSetType } from './sorted-sets/sorted-set-type.js';
import { streamType } from './streams/stream-type.js';
import { stringType } from './strings/string-type.js';

export const valueTypes: readonly ValueType[] = [
  stringType,
  listType,
  setType,
  hashType,
  sortedSetType,
  streamType,
  jsonType,
  bloomType,
];

/** Returns the type of the value in a slot. */
export function typeOfValue(keyspace: KeyspaceView, slot: number): ValueType {
  return typeOfCode(keyspace.typeOf(slot));
}

/** Finds a type by its name, whatever the case of its letters. */
export function typeNamed(name: string): ValueType | null {
  const wanted = name.toLowerCase();
  return valueTypes.find((each) => each.name.toLowerCase() === wanted) ?? null;
}

export function typeOfCode(code: number): ValueType {
  const type = valueTypes.find((each) => each.code === code);
  assert(type !== undefined, `a value of the unknown type ${code}`);
  return type;
}

/**
 * Returns the type of the value in a DUMP payload, or null if there is no such type at this level
 * of the cluster.
 */
export function typeOfDump(payload: Uint8Array, level = newestLevel()): ValueType | null {
  if (payload.length < dumpBytesMin) return null;
  const kind = kindOfDump(payload, level);
  return typeOfKind(kind, kind === moduleKind ? moduleTypeIn(payload.subarray(1)) : null);
}

/**
 * Returns the type whose payloads have this kind (ValueType.dumpKinds), or null if none has. For
 * values of modules, `moduleType` is the name of their type.
 */
export function typeOfKind(kind: number, moduleType: string | null): ValueType | null {
  const isIt = ({ dumpKinds, name }: ValueType) =>
    dumpKinds.includes(kind) && (kind !== moduleKind || name === moduleType);
  return valueTypes.find(isIt) ?? null;
}
