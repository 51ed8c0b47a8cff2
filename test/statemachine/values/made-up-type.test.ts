/** A made-up type works everywhere although nothing knows its name, only `valueTypes`. */

import { expect, expectTypeOf, it } from 'vitest';
import { KeyBatch } from '../../../src/features/links/key-batch.js';
import { digestOf } from '../../../src/features/links/prefix-digest.js';
import { newestLevel } from '../../../src/levels.js';
import { commandIn } from '../../../src/move/files/record-commands.js';
import { dumpOfJson, jsonOfDump } from '../../../src/move/json/collection-json.js';
import { ReplyBuffer } from '../../../src/resp/reply-buffer.js';
import { nullSink } from '../../../src/resp/reply-sink.js';
import { ListItems } from '../../../src/statemachine/keyspace/trees/list-items.js';
import { LogApplyContext } from '../../../src/statemachine/machine/machine-context.js';
import { dumpedLength, dumpOf } from '../../../src/statemachine/payloads/dump-format.js';
import { changeTree } from '../../../src/statemachine/values/tree-access.js';
import type {
  StringType,
  TreeType,
  ValueType,
} from '../../../src/statemachine/values/value-type.js';
import { CommandMachine } from '../command-machine.js';
import { argsOf } from '../words.js';
import { addBagType, Bag, bytesOf, kind, payload } from './made-up-type.js';

addBagType();

const newMachine = () => new CommandMachine([['level', String(newestLevel())]]);
const latin1 = (bytes: Uint8Array) => Buffer.from(bytes).toString('latin1');
it('in commands for all types, in JSON, and in what links send', async () => {
  const machine = newMachine();
  const { keyspace } = machine.machine;
  expect(machine.run('RESTORE', 'a', '0', latin1(payload))).toBe('+OK\r\n');
  expect(machine.run('COPY', 'a', 'b')).toBe(':1\r\n');
  expect(machine.run('TYPE', 'b')).toBe('+Made-Bag\r\n');
  for (const name of ['Made-Bag', 'made-BAG']) {
    expect(machine.run('SCAN', '0', 'TYPE', name)).toContain('*2\r\n$1\r\na\r\n$1\r\nb\r\n');
    const record = { key: 'k', type: name, value: ['red', 'blue'] };
    expect(commandIn(record, true)).toEqual(['RESTORE', Buffer.from('k'), '0', payload]);
  }
  expect(machine.run('DUMP', 'b')).toBe(`$${payload.length}\r\n${latin1(payload)}\r\n`);
  expect(machine.run('SORT', 'b', 'ALPHA')).toBe('*2\r\n$4\r\nblue\r\n$3\r\nred\r\n');
  expect(jsonOfDump(payload)).toEqual(['red', 'blue']);
  expect(latin1(dumpOfJson('Made-Bag', ['red', 'blue']))).toBe(latin1(payload));
  const batch = new KeyBatch(keyspace);
  batch.add(0, bytesOf('b'), 0, 1);
  const sent = new ReplyBuffer();
  batch.writeTo(sent, '');
  expect(sent.take()!.toString('latin1')).toContain(latin1(payload));
  const clock = { monotonicMs: () => 0, nextIteration: (run: () => void) => run() };
  const { signal } = new AbortController();
  const digest = () =>
    digestOf(
      { group: { keyspace: () => keyspace, untilKeys: async () => {} }, clock },
      bytesOf('b'),
      signal,
    );
  const before = await digest();
  machine.run('RESTORE', 'b', '0', latin1(dumpOfJson('Made-Bag', ['blue', 'red'])), 'REPLACE');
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
  const context = new LogApplyContext(keyspace, unused, unused, unused);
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

it('does not compile without what exports and the console need', () => {
  expectTypeOf<Omit<TreeType, 'memberCommands'>>().toExtend<ValueType>();
  expectTypeOf<Omit<TreeType, 'json'>>().not.toExtend<ValueType>();
  expectTypeOf<Omit<TreeType, 'openMembers'>>().not.toExtend<ValueType>();
  expectTypeOf<Omit<StringType, 'code'> & { code: 1 }>().not.toExtend<ValueType>();
});
