/** SINTER, SUNION, SDIFF and their variants on sets that are too large to be searched at once. */
import { expect, it } from 'vitest';
import { newestLevel } from '../../../src/levels.js';
import { ReplyBuffer } from '../../../src/resp/reply-buffer.js';
import { CommandMachine } from '../../statemachine/command-machine.js';
import { drain, stringsOf } from '../../statemachine/long-replies.js';
import { argsOf, specOf } from '../../statemachine/words.js';

type Members = ReadonlySet<string>;

/** Every `step`th number. Some members are so long that they have a block of their own. */
function members(count: number, step: number): Members {
  const numbers = Array.from({ length: count }, (_, at) => at * step);
  return new Set(numbers.map((each) => `m${each}`.padEnd(each % 500 === 0 ? 400 : 0, '.')));
}

const sets: Readonly<Record<string, Members>> = {
  twos: members(20_000, 2),
  threes: members(15_000, 3),
  few: new Set([...members(30, 6), 'another']),
  one: new Set(['m12']),
  none: new Set(),
};

const operations = {
  INTER: (first: Members, others: readonly Members[]) =>
    [...first].filter((each) => others.every((other) => other.has(each))),
  UNION: (first: Members, others: readonly Members[]) => [
    ...new Set([...first, ...others.flatMap((other) => [...other])]),
  ],
  DIFF: (first: Members, others: readonly Members[]) =>
    [...first].filter((each) => !others.some((other) => other.has(each))),
};

function filled(): CommandMachine {
  const machine = new CommandMachine([['level', String(newestLevel())]]);
  for (const [key, set] of Object.entries(sets)) {
    if (set.size > 0) machine.run('SADD', key, ...set);
  }
  return machine;
}

const keysOf = [
  ['twos', 'threes'],
  ['threes', 'few', 'twos'],
  ['few', 'twos'],
  ['twos', 'one'],
  ['twos', 'none', 'threes'],
  ['twos', 'twos'],
];

it.each(['INTER', 'UNION', 'DIFF'] as const)('S%s finds the right members', (name) => {
  const machine = filled();
  for (const keys of keysOf) {
    const [first, ...others] = keys.map((key) => sets[key]!);
    const expected = operations[name](first!, others).sort();
    expect(stringsOf(machine.run(`S${name}`, ...keys)).sort()).toEqual(expected);
    expect(machine.run(`S${name}STORE`, 'result', ...keys)).toBe(`:${expected.length}\r\n`);
    expect(stringsOf(machine.run('SMEMBERS', 'result')).sort()).toEqual(expected);
    for (const member of expected.slice(0, 50)) {
      expect(machine.run('SREM', 'result', member)).toBe(':1\r\n');
    }
    if (name !== 'INTER') continue;
    const card = (...limit: string[]) =>
      machine.run('SINTERCARD', String(keys.length), ...keys, ...limit);
    expect(card()).toBe(`:${expected.length}\r\n`);
    expect(card('LIMIT', '7')).toBe(`:${Math.min(7, expected.length)}\r\n`);
  }
});

it('replies show the sets as they were, whatever is written meanwhile', () => {
  const machine = filled();
  const [first, other] = [sets.twos!, sets.threes!];
  const replies = (['INTER', 'UNION', 'DIFF'] as const).map((name) => {
    const reply = new ReplyBuffer(undefined, true);
    const words = [`S${name}`, 'twos', 'threes'];
    machine.applyTo(reply, specOf(words[0]!).opcode, argsOf(...words));
    return { reply, expected: operations[name](first, [other]).sort() };
  });
  let round = 0;
  const change = () => {
    machine.run('SPOP', 'twos', '300');
    machine.run('SADD', 'threes', `new${round}`, `m${round * 100 + 1}`);
    if (round++ === 5) machine.run('DEL', 'threes');
  };
  for (const { reply, expected } of replies) {
    expect(stringsOf(drain(reply, change)).sort()).toEqual(expected);
  }
  expect(machine.machine.keyspace.nodes.keeper).toBeNull();
});
