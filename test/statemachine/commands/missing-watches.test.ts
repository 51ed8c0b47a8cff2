/** EXEC aborts if a key that was missing at WATCH has existed since, and only then. */
import { expect, it } from 'vitest';
import { agreedLimits } from '../../../src/agreed-limits.js';
import { Level } from '../../../src/levels.js';
import { latin1Bytes } from '../../../src/statemachine/bytes/latin1.js';
import {
  missingKeyMark,
  TransactionBuilder,
} from '../../../src/statemachine/commands/transaction.js';
import { CommandMachine, restored } from '../command-machine.js';

/** Runs commands that are separated by commas. `wait` lets keys with a short TTL expire. */
function run(machine: CommandMachine, lines: string): void {
  for (const line of lines.split(', ').filter(Boolean)) {
    if (line === 'wait') machine.nowMs += 100;
    else machine.run(...line.split(' '));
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

function start(before = ''): CommandMachine {
  const machine = new CommandMachine([['level', String(Level.missingKeyWatches)]]);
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

it('aborts once the history no longer reaches back to the WATCH', () => {
  const machine = start();
  const builder = watch(machine, 'k');
  const names = Array.from({ length: agreedLimits.historyRemovalsMax / 2 }, (_, at) => `n${at}`);
  for (const _half of [1, 2]) machine.run('DEL', ...names);
  expect(succeeds(machine, builder)).toBe(true);
  run(machine, 'DEL one-more');
  expect(succeeds(machine, builder)).toBe(false);
});

it('neither logs a mark nor stores versions below its level', () => {
  const machine = new CommandMachine([['level', String(Level.missingKeyWatches - 1)]]);
  run(machine, 'SET k 1, SET k 2, DEL k, FLUSHALL');
  const { history } = machine.machine.keyspace;
  expect([history.removals.length, history.removedVersions.length]).toEqual([1, 0]);
  expect(missingKeyMark(machine.machine.readContext(machine.nowMs, () => 0))).toBeNull();
});
