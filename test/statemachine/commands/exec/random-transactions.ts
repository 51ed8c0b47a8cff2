/** Draws transactions of all kinds of commands, and low limits that stop many of them. */
import { TransactionBuilder } from '../../../../src/statemachine/commands/transaction.js';
import { argsOf, specOf } from '../../words.js';
import { type Draw, writeSamples } from '../../write-samples.js';

export type Command = readonly string[];

const times = <T>(count: number, make: (nth: number) => T) =>
  Array.from({ length: count }, (_, nth) => make(nth));

/** Returns the arguments of EXEC. A subcommand has a name such as `script|load`. */
export function transactionOf(commands: readonly Command[]) {
  const builder = new TransactionBuilder();
  for (const [name, ...rest] of commands)
    builder.queue(specOf(name!), argsOf(...name!.split('|'), ...rest));
  return builder.build();
}

const set = (draw: Draw) => `set${draw.below(12)}`;
const ranking = (draw: Draw) =>
  draw.of([`rank${draw.below(12)}`, `rank${draw.below(12)}`, set(draw)]);
const large = (draw: Draw) => `large${draw.below(3)}`;
const members = (draw: Draw) => {
  const range = draw.of([20, 3000]);
  return times(1 + draw.below(draw.of([5, 100, 2500])), () =>
    String(draw.below(range)).padEnd(draw.below(300) === 0 ? 700 : 1, 'm'),
  );
};
const operation = (draw: Draw) => draw.of(['UNION', 'INTER', 'DIFF']);
const some = (draw: Draw, key: (draw: Draw) => string) =>
  times(1 + draw.below(draw.of([3, 20])), () => key(draw));
const counted = (keys: readonly string[]) => [String(keys.length), ...keys];

function scoredMerge(draw: Draw, isStored: boolean): Command {
  const [name, keys] = [operation(draw), some(draw, ranking)];
  const weights = ['WEIGHTS', ...keys.map(() => draw.of(['1', '1', '0.3', '-7', '0']))];
  const aggregate = ['AGGREGATE', draw.of(['SUM', 'MIN', 'MAX', 'COUNT'])];
  const rest = [
    ...counted(keys),
    ...(name === 'DIFF' ? [] : draw.of([[], weights, [...weights, ...aggregate]])),
  ];
  return isStored
    ? [`Z${name}STORE`, `rank${draw.below(12)}`, ...rest]
    : [`Z${name}`, ...rest, 'WITHSCORES'];
}

const script = (draw: Draw) =>
  draw.of([
    `return redis.call('publish', 'news', ${draw.below(9)})`,
    "redis.call('del', KEYS[1]) redis.call('publish', 'news', 'gone') return redis.call('nope')",
    "for i = 1, ARGV[1] do redis.call('set', 'k' .. i, i) end return {true, {double = 0.5}}",
    "local t = {} for i = 1, ARGV[1] do t[i] = ('x'):rep(500) .. i end return t",
    "redis.call('setrange', KEYS[1], ARGV[1] * 1000, 'y') return redis.pcall('sort', 'set1')",
  ]);

const library = (draw: Draw) =>
  `#!lua name=own\nredis.register_function('own', function() return ${draw.below(99)} end)`;

const costly: readonly ((draw: Draw) => Command)[] = [
  (draw) => ['SADD', set(draw), ...members(draw)],
  (draw) => ['SADD', set(draw), ...members(draw)],
  (draw) => [
    'ZADD',
    `rank${draw.below(12)}`,
    ...members(draw).flatMap((name) => [draw.of(['0.1', '1e16', '-3', 'inf', '-inf']), name]),
  ],
  (draw) => [`S${operation(draw)}`, ...some(draw, set)],
  (draw) => [`S${operation(draw)}STORE`, set(draw), ...some(draw, set)],
  (draw) => scoredMerge(draw, true),
  (draw) => scoredMerge(draw, false),
  (draw) => [
    draw.of(['SINTERCARD', 'ZINTERCARD']),
    ...counted(some(draw, set)),
    'LIMIT',
    draw.of(['0', '1']),
  ],
  (draw) => ['SORT_RO', set(draw), 'ALPHA', ...draw.of([[], ['GET', 'k*']])],
  (draw) => [draw.of(['SMEMBERS', 'DUMP', 'DEL']), set(draw)],
  (draw) => ['SRANDMEMBER', set(draw), String(-draw.below(3000))],
  (draw) => ['SETRANGE', large(draw), String(draw.below(draw.of([20_000, 400_000]))), 'x'],
  (draw) => [draw.of(['GET', 'GET', 'BITCOUNT', 'GETDEL']), large(draw)],
  (draw) => [
    'BITOP',
    draw.of(['AND', 'OR', 'XOR', 'ONE', 'DIFF']),
    large(draw),
    large(draw),
    large(draw),
    draw.key(),
  ],
  (draw) => ['MGET', ...times(1 + draw.below(2000), () => draw.key())],
  () => ['KEYS', '*1*'],
  (draw) => ['EVAL', script(draw), '1', large(draw), String(draw.below(400))],
  (draw) => ['EVAL', script(draw), '1', large(draw), String(draw.below(400))],
  (draw) =>
    draw.of([
      ['function|load', 'REPLACE', library(draw)],
      ['FCALL', 'own', '0'],
      ['function|flush'],
      ['script|flush'],
    ]),
];

const writes = Object.keys(writeSamples).filter((name) => !/^(flush|swapdb|evalsha)/.test(name));

export function drawCommands(draw: Draw, nowMs: number): Command[] {
  return times(1 + draw.below(8), () => {
    if (draw.below(400) === 0) return draw.of([['FLUSHALL'], ['FLUSHDB'], ['SWAPDB', '0', '1']]);
    if (draw.below(2) === 0) return draw.of(costly)(draw);
    const name = draw.of(writes);
    return [name, ...writeSamples[name]!(draw, nowMs)];
  });
}

export function limitsOf(steps: number, bytes: number) {
  return [
    ['command-work-limit', String(steps)],
    ['command-memory-limit', String(bytes)],
  ] as const;
}

export function drawLimits(draw: Draw) {
  return limitsOf(
    draw.below(draw.of([1, 500, 100_000])),
    draw.below(draw.of([1, 20_000, 1_000_000])),
  );
}
