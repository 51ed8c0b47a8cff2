/** The summary of an entry must reveal a change that a replica has missed, and nothing else. */
import { expect, it } from 'vitest';
import { newestLevel } from '../../src/levels.js';
import {
  encodePulse,
  encodeSettings,
  encodeWallClock,
} from '../../src/statemachine/entries/batch-format.js';
import { fenceSpec } from '../../src/statemachine/parts/history/history-part.js';
import { indexSetSpec } from '../../src/statemachine/parts/indexes/indexes-part.js';
import { homeText } from '../../src/statemachine/parts/links/homes.js';
import { linkSetSpec } from '../../src/statemachine/parts/links/link-commands.js';
import {
  shardBeginSpec,
  shardRuleSpec,
} from '../../src/statemachine/parts/shards/shard-commands.js';
import { keepSpec } from '../../src/statemachine/parts/waited-names/waited-names-part.js';
import type { WriteSpec } from '../../src/statemachine/specs/command-spec.js';
import { CommandMachine, restored } from './command-machine.js';
import { transactionOf } from './commands/exec/random-transactions.js';
import { argsOf } from './words.js';

type Change = (machine: CommandMachine) => string;

const nothing: Change = (machine) => machine.replay(encodePulse(machine.nowMs, 1));
const setting =
  (name: string, value: string): Change =>
  (machine) =>
    machine.replay(encodeSettings(machine.nowMs, 1, [[name, value]]));
const internal =
  ({ opcode, name }: WriteSpec, ...words: string[]): Change =>
  (machine) =>
    machine.runArgs(opcode, argsOf(name, ...words));
const subcommand =
  (name: string, ...words: string[]): Change =>
  (machine) =>
    machine.runSub(name, ...words);

const sourceOf = (result: number) =>
  `#!lua name=lib\nredis.register_function('f', function() return ${result} end)`;
const library = (result: number) => subcommand('function|load', 'REPLACE', sourceOf(result));
const index = (known: string, text: string) => internal(indexSetSpec, 'products', known, text);
const home = (name: string) =>
  internal(linkSetSpec, 'link-home:p', '', homeText({ home: name, epoch: 1, via: [] }));

/** Makes the cluster the shard `a`, which owns the slots up to `last`. */
function shard(last: number): Change {
  const shards = ['a', 'b'].map((id) => ({ id, name: id, nodes: [], isRemoved: false }));
  const owners = [
    [0, last, 1, 'a'],
    [last + 1, 16_383, 1, 'b'],
  ];
  return internal(shardBeginSpec, JSON.stringify({ id: 'a', key: 'secret', shards, owners }));
}

/** Checks after each change that a node that starts from a snapshot gets the same summary. */
function summaryAfter(...changes: Change[]): number {
  const machine = new CommandMachine([
    ['level', String(newestLevel())],
    ['maxmemory-policy', 'allkeys-tlru'],
  ]);
  for (const change of [nothing, ...changes]) {
    expect(change(machine)).not.toMatch(/^-/);
    // This leaves out the work of the entry's scripts, so that only the state counts.
    machine.machine.takeEntrySummary();
    expect(restored(machine).machine.takeEntrySummary()).toBe(machine.machine.takeEntrySummary());
  }
  return machine.machine.takeEntrySummary();
}

it.each<[string, Change, Change]>([
  ['a user', setting('user:bob', 'on +get'), setting('user:bob', 'on +set')],
  ['a shared setting', setting('max-ttl', '60'), setting('max-ttl', '61')],
  ['a function library', library(1), library(2)],
  ['an index', index('', '{"on":1}'), index('', '{"on":2}')],
  ["a prefix's home", home('east'), home('west')],
  ["the slots' owners", shard(100), shard(101)],
  ['the names of queues', internal(keepSpec, 'a'), internal(keepSpec, 'a', 'b')],
])('differs if a replica misses or garbles a change to %s', (_, change, garbled) => {
  const summaries = [change, garbled, nothing].map((each) => summaryAfter(each));
  expect(new Set(summaries).size).toBe(3);
});

it.each<[string, Change, Change]>([
  ['the removal of a user', setting('user:bob', 'on'), setting('user:bob', '')],
  ['the replacement of a library', library(1), library(2)],
  ['FUNCTION DELETE', library(1), subcommand('function|delete', 'lib')],
  ['FUNCTION FLUSH', library(1), subcommand('function|flush')],
  ['the removal of an index', index('', '{}'), index('{}', '')],
  ["a change to a shard's state", shard(100), internal(shardRuleSpec, 'share', '{}')],
  ['a fence', nothing, internal(fenceSpec, 'fence', 'prefix')],
  ['a new session', nothing, (machine) => machine.openSession()],
  ['a clock correction', nothing, (each) => each.replay(encodeWallClock(each.nowMs, 1, 5000))],
])('differs if a replica misses %s', (_, earlier, change) => {
  expect(summaryAfter(earlier, change)).not.toBe(summaryAfter(earlier, nothing));
});

it('forgets the libraries and indexes of a transaction that was rolled back', () => {
  const rollBack: Change = (machine) => {
    const commands = [['function|load', 'REPLACE', sourceOf(2)], ['flushall']];
    const endless = ['eval', 'while true do end', '0'];
    expect(machine.exec(transactionOf([...commands, endless]))).toMatch(/^-EXECABORT/);
    return '';
  };
  const earlier = [library(1), index('', '{}')];
  expect(summaryAfter(...earlier, rollBack)).toBe(summaryAfter(...earlier, nothing));
});
