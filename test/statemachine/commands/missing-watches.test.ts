/** EXEC aborts if a key that was missing at WATCH has existed since, and only then. */
import { expect, it } from 'vitest';
import { agreedLimits } from '../../../src/agreed-limits.js';
import { Level, newestLevel } from '../../../src/levels.js';
import { latin1Bytes } from '../../../src/statemachine/bytes/latin1.js';
import {
  missingKeyMark,
  TransactionBuilder,
} from '../../../src/statemachine/commands/transaction.js';
import { encodeLevel } from '../../../src/statemachine/entries/batch-format.js';
import { ScriptArgs } from '../../../src/statemachine/scripts/script-args.js';
import { CommandMachine, restored } from '../command-machine.js';
import { specOf } from '../words.js';

/**
 * Runs commands that are separated by commas. `wait` lets keys with a short TTL expire, and a
 * leading number selects the database.
 */
function run(machine: CommandMachine, lines: string): void {
  for (const line of lines.split(', ').filter(Boolean)) {
    const words = line.split(' ');
    const database = /^\d/.test(line) ? Number(words.shift()) : 0;
    if (line === 'wait') machine.nowMs += 100;
    else machine.runIn(database, ...words);
  }
}

function watch(machine: CommandMachine, key: string, builder = new TransactionBuilder()) {
  const context = machine.machine.readContext(machine.nowMs, () => 0);
  builder.watch(latin1Bytes(key), 0, 0, missingKeyMark(context));
  return builder;
}

/** Also checks that a replica which starts from a snapshot agrees. */
function succeeds(machine: CommandMachine, builder: TransactionBuilder): boolean {
  const replica = restored(machine);
  const reply = machine.exec(builder.build());
  expect(replica.replay(machine.entries.at(-1)!)).toBe(reply);
  return reply === '*0\r\n';
}

function start(before = '', level = newestLevel()): CommandMachine {
  const machine = new CommandMachine([['level', String(level)]]);
  run(machine, 'SET other 1');
  run(machine, before);
  return machine;
}

it.each([
  ['', 'SET k 1, DEL k'],
  ['', 'RPUSH k a, LPOP k'],
  ['', 'SET k 1, RENAME k elsewhere'],
  ['', 'SET k 1, MOVE k 1'],
  ['', 'SET k 1 PX 10, wait'],
  ['', 'SET k 1 PX 10, wait, SET other 2'],
  ['', 'SET k 1, FLUSHALL'],
  ['', 'SET k 1, FLUSHDB ASYNC'],
  ['', 'SET k 1, SWAPDB 0 1'],
  ['SET k 1, MOVE k 1', 'SWAPDB 0 1, DEL k'],
  ['SET k 1 PX 10, wait', 'SET k 2, DEL k'],
  ['SWAPDB 0 1, FLUSHDB, 1 FLUSHDB', 'SET k 1, DEL k, 5 FLUSHDB'],
  ['5 SET x 1, FLUSHDB ASYNC', 'SET k 1, DEL k, 5 FLUSHDB'],
  ['5 SET x 1, SWAPDB 0 1, 1 FLUSHDB', 'SET k 1, DEL k, 5 FLUSHDB'],
])('after "%s", WATCH k and "%s", EXEC aborts', (before, after) => {
  const machine = start(before);
  const builder = watch(machine, 'k');
  run(machine, after);
  expect(succeeds(machine, builder)).toBe(false);
});

it.each([
  ['', 'SET other 2, DEL other'],
  ['', 'DEL k, UNLINK k, GETDEL k, SET k 1 XX'],
  ['', 'FLUSHALL, SET other 2'],
  ['', 'SWAPDB 0 1'],
  ['SET k 1, DEL k', ''],
  ['SET k 1 PX 10, wait', 'SET other 2, DEL k'],
  ['SET k 1 PX 10, SET x 1, MOVE x 1, wait', 'FLUSHDB'],
  ['', '5 SET k 1, 5 FLUSHDB'],
  ['', '5 SET k 1, 5 FLUSHDB ASYNC'],
  ['DEL other', '5 SET k 1, 5 FLUSHDB'],
  ['', '5 SET k 1, SWAPDB 5 6'],
])('after "%s", WATCH k and "%s", EXEC succeeds', (before, after) => {
  const machine = start(before);
  const builder = watch(machine, 'k');
  run(machine, after);
  expect(succeeds(machine, builder)).toBe(true);
});

it('judges each key by the time of its own WATCH', () => {
  const machine = start();
  const builder = watch(machine, 'first');
  run(machine, 'SET second 1, DEL second');
  watch(machine, 'second', builder);
  expect(succeeds(machine, builder)).toBe(true);
  run(machine, 'SET first 1, DEL first');
  expect(succeeds(machine, builder)).toBe(false);
});

const manyNames = Array.from({ length: agreedLimits.historyRemovalsMax / 2 }, (_, at) => `n${at}`);

/** Runs a command with more arguments than a function call can take. */
function runLong(machine: CommandMachine, words: readonly string[]): void {
  machine.runArgs(specOf(words[0]!).opcode, new ScriptArgs().of(words));
}

it('aborts once the history no longer reaches back to the WATCH', () => {
  const machine = start();
  const builder = watch(machine, 'k');
  for (const _half of [1, 2]) {
    runLong(machine, ['MSET', ...manyNames.flatMap((name) => [name, ''])]);
    runLong(machine, ['DEL', ...manyNames]);
  }
  expect(succeeds(machine, builder)).toBe(true);
  run(machine, 'DEL other');
  expect(succeeds(machine, builder)).toBe(false);
});

it('ignores any number of deletions of missing keys, but not a real one among them', () => {
  const machine = start();
  const builder = watch(machine, 'k');
  const names = [...manyNames, ...manyNames, ...manyNames];
  runLong(machine, ['DEL', ...names]);
  expect(succeeds(machine, builder)).toBe(true);
  run(machine, 'SET k 1');
  runLong(machine, ['DEL', ...names, 'k']);
  expect(succeeds(machine, builder)).toBe(false);
});

it('at the previous level, still aborts for other databases and for missing keys', () => {
  const machine = start('', Level.exactMissingWatches - 1);
  const first = watch(machine, 'k');
  run(machine, '5 SET k 1, 5 FLUSHDB');
  expect(succeeds(machine, first)).toBe(false);
  const second = watch(machine, 'k');
  for (const _half of [1, 2]) machine.run('DEL', ...manyNames);
  expect(succeeds(machine, second)).toBe(true);
  run(machine, 'DEL one-more');
  expect(succeeds(machine, second)).toBe(false);
});

it('does not overlook a key that came and went before the level rose', () => {
  const machine = start('', Level.exactMissingWatches - 1);
  const builder = watch(machine, 'k');
  run(machine, 'SET k 1, DEL k');
  machine.replay(encodeLevel(machine.nowMs, 1, Level.exactMissingWatches));
  expect(succeeds(machine, builder)).toBe(false);
  expect(succeeds(machine, watch(machine, 'k'))).toBe(true);
});

it('neither logs a mark nor stores versions below its level', () => {
  const machine = new CommandMachine([['level', String(Level.missingKeyWatches - 1)]]);
  run(machine, 'SET k 1, SET k 2, DEL k, FLUSHALL');
  const { history } = machine.machine.keyspace;
  expect([history.all.hashes.length, history.all.versions.length]).toEqual([1, 0]);
  expect(missingKeyMark(machine.machine.readContext(machine.nowMs, () => 0))).toBeNull();
});
