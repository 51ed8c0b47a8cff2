/** A made-up type of values, whose name has capitals. Its values are lists that may be empty. */

import { afterAll, beforeAll } from 'vitest';
import { newestLevel } from '../../../src/levels.js';
import { ListStrings } from '../../../src/statemachine/commands/lists/list-values.js';
import { valueTypes } from '../../../src/statemachine/commands/value-types.js';
import type { StreamedView } from '../../../src/statemachine/keyspace/keyspace-view.js';
import { ListItems } from '../../../src/statemachine/keyspace/trees/list-items.js';
import {
  dumpedLength,
  dumpedString,
  dumpOf,
} from '../../../src/statemachine/payloads/dump-format.js';
import type { DumpReader } from '../../../src/statemachine/payloads/dump-reader.js';
import { replyDumped } from '../../../src/statemachine/values/dumped-items.js';
import { arrayJson } from '../../../src/statemachine/values/json-members.js';
import { newTree } from '../../../src/statemachine/values/tree-access.js';
import type { ValueType } from '../../../src/statemachine/values/value-type.js';

export class Bag extends ListItems {
  protected override readonly mayBeEmpty = true;
}

export const kind = 200;
const strings = new ListStrings();

function open(keyspace: StreamedView, slot: number): Bag {
  const bag = keyspace.collection(Bag);
  keyspace.openTree(slot, bag);
  return bag;
}

function read(payload: DumpReader, add: (string: Uint8Array) => unknown): void {
  for (let left = payload.length(); left > 0; left--) add(payload.string()!);
}

const bagType: ValueType = {
  code: 15,
  name: 'Made-Bag',
  level: newestLevel(),
  commands: [],
  isQueue: false,
  openMembers: (keyspace, slot) => ({
    collection: open(keyspace, slot),
    strings,
    isOrdered: true,
  }),
  json: arrayJson('bag', kind, 'keep-duplicates', read),
  encodingOf: () => 'cloth',
  dump: (keyspace, slot, reply) =>
    replyDumped(keyspace, open(keyspace, slot), kind, strings, reply),
  dumpKinds: [kind],
  restore: (payload, keyspace) =>
    newTree(keyspace, keyspace.collection(Bag), (bag) => {
      read(payload, (string) => bag.insert(bag.count, string, 0, string.length));
      return true;
    }),
  restoredBytes: (payload) => payload.byteLength,
};

/** Registers the type for the tests of this file. */
export function addBagType(): void {
  beforeAll(() => void (valueTypes as ValueType[]).push(bagType));
  afterAll(() => void (valueTypes as ValueType[]).pop());
}

export const bytesOf = (text: string) => new TextEncoder().encode(text);
/** A bag with red and blue, for RESTORE. */
export const payload = dumpOf(kind, [
  dumpedLength(2),
  ...dumpedString(bytesOf('red')),
  ...dumpedString(bytesOf('blue')),
]);
