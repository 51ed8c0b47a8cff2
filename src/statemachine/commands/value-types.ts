/**
 * The registry of value types. To add a type, write a file like sets/set-type.ts and list it here.
 */

import { assert } from '../../errors.js';
import { firstLevel, newestLevel } from '../../levels.js';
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

/** Returns the type of a record's value. */
export function typeOfValue(keyspace: KeyspaceView, record: number): ValueType {
  return typeOfCode(keyspace.typeOf(record));
}

/** Finds a type by name, ignoring case. */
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
  const type = typeOfKind(kind, kind === moduleKind ? moduleTypeIn(payload.subarray(1)) : null);
  return (type?.kindLevels?.[kind] ?? firstLevel) <= level ? type : null;
}

/** Returns the level that introduced the type and the kind of the value in a DUMP payload. */
export function levelOfValue(payload: Uint8Array): number {
  const type = typeOfDump(payload);
  if (type === null) return firstLevel;
  return type.kindLevels?.[kindOfDump(payload, newestLevel())] ?? type.level;
}

/**
 * Returns the type for an RDB type byte (ValueType.dumpKinds), or null if it is unknown. All module
 * values share one byte, so `moduleType` gives the name that distinguishes them.
 */
export function typeOfKind(kind: number, moduleType: string | null): ValueType | null {
  const isIt = ({ dumpKinds, name }: ValueType) =>
    dumpKinds.includes(kind) && (kind !== moduleKind || name === moduleType);
  return valueTypes.find(isIt) ?? null;
}
