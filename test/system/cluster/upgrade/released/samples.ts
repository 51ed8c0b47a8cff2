/** The commands and log entries that are recorded for a release. */
import { execSpec } from '../../../../../src/statemachine/api/commands.js';
import {
  encodeLevel,
  encodeSettings,
} from '../../../../../src/statemachine/entries/batch-format.js';
import { neededLevel } from '../../../../../src/statemachine/specs/command-spec.js';
import { newerCommands } from '../../../../harness/conformance/newer-command-generator.js';
import { CommandMachine } from '../../../../statemachine/command-machine.js';
import {
  drawCommands,
  drawLimits,
  transactionOf,
} from '../../../../statemachine/commands/exec/random-transactions.js';
import { LogMaker } from '../../../../statemachine/log-maker.js';
import { scriptLog } from '../../../../statemachine/script-log.js';
import { Draw } from '../../../../statemachine/write-samples.js';

const wordsOf = (lines: readonly string[]) => lines.map((line) => line.split(' '));

const writes = (prefix: string) =>
  wordsOf([
    `SET ${prefix}string text`,
    `SET ${prefix}expiring text PXAT 4000000000000`,
    `INCRBY ${prefix}counter 7`,
    `HSET ${prefix}hash a 1 b 2`,
    `SADD ${prefix}set a 1`,
    `ZADD ${prefix}scores 1.5 a -2 b`,
    `RPUSH ${prefix}list a b c`,
    `XADD ${prefix}stream 1-1 field text`,
    `JSON.SET ${prefix}document $ {"a":[1]}`,
    `BF.ADD ${prefix}filter a`,
  ]);

/** Deleting most of these keys leaves sparse pages in the snapshot. */
const sparseKeys = Array.from({ length: 300 }, (_, at) => `sparse:${at}`);

export const commandsBeforeSnapshot = [
  ...writes('saved:'),
  ['SET', 'saved:large', 'large '.repeat(20_000)],
  ...sparseKeys.map((key) => ['SET', key, key.repeat(40)]),
  ['DEL', ...sparseKeys.filter((_, at) => at % 50 > 0)],
  ...wordsOf([
    'ACL SETUSER app on >secret ~app:* +get +set',
    'CONFIG SET maxkeys 100000',
    'SELECT 1',
    'SET saved:other text',
    'SELECT 0',
  ]),
];

/** Stores a command's reply. Its level decides whether a script can use a command or an option. */
const storeReply = "redis.call('APPEND', 'seen', cjson.encode({redis.pcall(unpack(ARGV))}))";

export const commandsInLog = [
  ...writes('logged:'),
  ...wordsOf(['DEL saved:string', 'MULTI', 'INCR saved:counter', 'SET logged:pair text', 'EXEC']),
  ...[
    ...writes('scripted:'),
    ...wordsOf(['SET scripted:string other IFEQ text', 'SET scripted:marked text RELOADABLE']),
  ].map((words) => ['EVAL', storeReply, '0', ...words]),
  ['EVAL', "redis.call('SET', 'scripted:random', math.random() .. redis.call('TIME')[2])", '0'],
];

function machineAt(level: number): CommandMachine {
  const machine = new CommandMachine();
  machine.replay(encodeLevel(machine.nowMs, 1, level));
  return machine;
}

function scriptsWithNewerOptions(level: number): readonly Uint8Array[] {
  const machine = machineAt(level);
  for (const of of ['redis', 'valkey'] as const)
    for (const words of newerCommands(of, 1, 800).slice(1))
      machine.run('EVAL', storeReply, '0', ...words);
  return machine.entries;
}

function transactionsUnderLowLimits(level: number): readonly Uint8Array[] {
  const [machine, draw] = [machineAt(level), new Draw(1)];
  machine.replay(encodeSettings(machine.nowMs, 2, [['maxmemory-policy', 'allkeys-tlru']]));
  for (let round = 0; round < 150; round++) {
    machine.replay(encodeSettings(machine.nowMs, round, drawLimits(draw)));
    const transaction = transactionOf(drawCommands(draw, machine.nowMs));
    if (neededLevel(execSpec, transaction) <= level) machine.exec(transaction);
  }
  return machine.entries;
}

export function sampleLogs(level: number): Record<string, readonly Uint8Array[]> {
  const maker = new LogMaker(level, 1, Number.POSITIVE_INFINITY);
  maker.make();
  return {
    commands: maker.machine.entries,
    scripts: scriptLog(250, level).log,
    options: scriptsWithNewerOptions(level),
    transactions: transactionsUnderLowLimits(level),
  };
}
