/**
 * A made-up type of values works everywhere although nothing knows its name, only `valueTypes`. Its
 * values are lists that may be empty.
 */
import { beforeAll, expect, it } from 'vitest';
import { KeyBatch } from '../../src/features/links/key-batch.js';
import { digestOf } from '../../src/features/links/prefix-digest.js';
import { newestLevel } from '../../src/levels.js';
import { dumpOfJson, jsonOfDump } from '../../src/move/json/collection-json.js';
import { ReplyBuffer } from '../../src/resp/reply-buffer.js';
import { nullSink } from '../../src/resp/reply-sink.js';
import { dumpedLength, dumpedString, dumpOf } from '../../src/statemachine/commands/dump-format.js';
import type { DumpReader } from '../../src/statemachine/commands/dump-reader.js';
import { replyDumped } from '../../src/statemachine/commands/dumped-items.js';
import { arrayJson } from '../../src/statemachine/commands/json-members.js';
import { ListStrings } from '../../src/statemachine/commands/lists/list-values.js';
import { changeTree, newTree } from '../../src/statemachine/commands/tree-access.js';
import type { ValueType } from '../../src/statemachine/commands/value-type.js';
import { valueTypes } from '../../src/statemachine/commands/value-types.js';
import type { StreamedView } from '../../src/statemachine/keyspace/keyspace-view.js';
import { ListItems } from '../../src/statemachine/keyspace/trees/list-items.js';
import { LogApplyContext } from '../../src/statemachine/machine-context.js';
import { CommandMachine } from './command-machine.js';
import { argsOf } from './words.js';

class Bag extends ListItems {
  protected override readonly mayBeEmpty = true;
}

const kind = 200;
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
  name: 'bag',
  level: newestLevel(),
  commands: [],
  openMembers: (keyspace, slot) => ({
    collection: open(keyspace, slot),
    strings,
    isOrdered: true,
  }),
  json: arrayJson('bag', kind, false, read),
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

beforeAll(() => {
  (valueTypes as ValueType[]).push(bagType);
});

const newMachine = () => new CommandMachine([['level', String(newestLevel())]]);
const latin1 = (bytes: Uint8Array) => Buffer.from(bytes).toString('latin1');
const bytesOf = (text: string) => new TextEncoder().encode(text);
const payload = dumpOf(kind, [
  dumpedLength(2),
  ...dumpedString(bytesOf('red')),
  ...dumpedString(bytesOf('blue')),
]);

it('in commands for all types, in JSON, and in what links send', async () => {
  const machine = newMachine();
  const { keyspace } = machine.machine;
  expect(machine.run('RESTORE', 'a', '0', latin1(payload))).toBe('+OK\r\n');
  expect(machine.run('COPY', 'a', 'b')).toBe(':1\r\n');
  expect(machine.run('TYPE', 'b')).toBe('+bag\r\n');
  expect(machine.run('DUMP', 'b')).toBe(`$${payload.length}\r\n${latin1(payload)}\r\n`);
  expect(machine.run('SORT', 'b', 'ALPHA')).toBe('*2\r\n$4\r\nblue\r\n$3\r\nred\r\n');
  expect(jsonOfDump(payload)).toEqual(['red', 'blue']);
  expect(latin1(dumpOfJson('bag', ['red', 'blue']))).toBe(latin1(payload));
  const batch = new KeyBatch(keyspace);
  batch.add(0, bytesOf('b'), 0, 1);
  const sent = new ReplyBuffer();
  batch.writeTo(sent, '');
  expect(sent.take()!.toString('latin1')).toContain(latin1(payload));
  const clock = { monotonicMs: () => 0, nextIteration: (run: () => void) => run() };
  const { signal } = new AbortController();
  const digest = () =>
    digestOf({ group: { keyspace: () => keyspace }, clock }, bytesOf('b'), signal);
  const before = await digest();
  machine.run('RESTORE', 'b', '0', latin1(dumpOfJson('bag', ['blue', 'red'])), 'REPLACE');
  expect(before!.keys).toBe(1);
  expect((await digest())!.digest).not.toBe(before!.digest);
});

it('a key keeps its value without members only if the type says so', () => {
  const machine = newMachine();
  const { keyspace } = machine.machine;
  const empty = (of: number) => latin1(dumpOf(of, [dumpedLength(0)]));
  expect(machine.run('RESTORE', 'restored', '0', empty(kind))).toBe('+OK\r\n');
  expect(machine.run('RESTORE', 'list', '0', empty(1))).toBe('-ERR Bad data format\r\n');
  const unused = null as never;
  const context = new LogApplyContext(keyspace, unused, unused, unused, unused, unused);
  const change = (key: string, value: ListItems, run: (opened: ListItems) => string | null) => {
    const type = { code: value instanceof Bag ? 15 : 11, event: 'l', grows: true } as const;
    changeTree(context, argsOf('change', key), nullSink, type, value, run);
  };
  const add = (opened: ListItems) => {
    opened.insert(0, bytesOf('x'), 0, 1);
    return 'added';
  };
  const clear = (opened: ListItems) => {
    opened.removeRange(0, 1, (...part) => keyspace.dropNodes(...part));
    return 'cleared';
  };
  for (const type of [Bag, ListItems]) {
    const value = keyspace.collection(type);
    change(`unchanged ${type.name}`, value, () => null);
    change(`new ${type.name}`, value, () => 'created');
    change(`cleared ${type.name}`, value, add);
    change(`cleared ${type.name}`, value, clear);
  }
  const keys = machine.run('KEYS', '*').match(/^[a-z].*$/gm);
  expect(keys!.map((key) => key.trim()).sort()).toEqual(['cleared Bag', 'new Bag', 'restored']);
});
