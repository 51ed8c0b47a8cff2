/** The memory of a script is what it can still reach. */
import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { describe, expect, it } from 'vitest';
import { noHost } from '../../../src/statemachine/scripts/host.js';
import {
  allocations,
  droppers,
  holders,
  keeping,
  prelude,
  programOf,
  times,
} from '../../harness/costly/cases.js';
import { byTier } from '../../harness/tiers/by-tier.js';
import { type CommandMachine, restored } from '../command-machine.js';
import { limitedMachine } from './limited-machine.js';

const noMemory = /^-OOM the script needs more memory/;
const nil = '$-1\r\n';
const node = limitedMachine(300_000);
node.run('SET', 'big:page', 'p'.repeat(15_000));
node.run('RPUSH', 'big:list', ...times(600, String));
for (let id = 1; id <= 100; id++) node.run('XADD', 'big:stream', `${id}-1`, 'a', 'b');
const evaluate = (source: string, at = node) => at.run('EVAL', source, '0');
const churn = 'for i = 1, 100 do big() end';

it.each(holders)('what is reachable counts: %s', (shape) => {
  expect(evaluate(programOf(shape, 40, 10_000))).toMatch(noMemory);
  // A loaded chunk counts many times its length.
  const count = shape.includes('load(') ? 1 : 12;
  expect(evaluate(programOf(shape, count, 10_000, churn))).toBe(nil);
});

it.each(droppers)('garbage does not count: %s', (shape) => {
  expect(evaluate(programOf(shape, 60, 10_000))).toBe(nil);
});

it('garbage counts at level 9', () => {
  const source = programOf(droppers[0]!, 60, 10_000);
  expect(evaluate(source, limitedMachine(300_000, 0, 9))).toMatch(noMemory);
});

// Equal strings count once, and messages stay until the end of the script.
it.each(allocations.filter((value) => !/reverse|%q|struct|'get'|publish/.test(value)))(
  '%s counts only while it is kept',
  (value) => {
    expect(evaluate(prelude + keeping(value, 3000))).toMatch(noMemory);
    expect(
      evaluate(
        `${prelude}for i = 1, ${byTier({ quick: 20, usual: 300 })} do local x = ${value} end`,
      ),
    ).toBe(nil);
  },
);

it.each([
  "cjson.decode('[' .. ('[],'):rep(5000) .. '1]')",
  "cmsgpack.unpack('\\220\\19\\136' .. ('\\144'):rep(5000))",
  'local t = {1} for i = 1, 60 do t = {t, t} end return t',
])('a result counts while it is built: %s', (source) => expect(evaluate(source)).toMatch(noMemory));

it.each(['KEYS *', 'SORT list ALPHA GET #', 'SUNION set none set', 'JSON.GET json $[*]'])(
  'garbage makes way for %s',
  (text) => {
    const at = limitedMachine(300_000);
    const numbers = times(200, String);
    at.run('MSET', ...numbers.flatMap((each) => [each.padEnd(50), '1']));
    at.run('RPUSH', 'list', ...numbers);
    at.run('SADD', 'set', ...numbers);
    at.run('JSON.SET', 'json', '$', `[${numbers}]`);
    for (
      let garbage = 298_000;
      garbage > 240_000;
      garbage -= byTier({ quick: 20_000, usual: 4000 })
    ) {
      const source = `string.rep('x', ${garbage}) redis.call(unpack(ARGV))`;
      expect(at.run('EVAL', source, '0', ...text.split(' '))).toBe(nil);
    }
  },
);

it('small integers and equal names take little, until they are replaced', () => {
  const list = (value: string) => `local t = {} for i = 1, 12000 do t[i] = ${value} end `;
  expect(evaluate(list('i'))).toBe(nil);
  expect(evaluate(list("'name' .. i % 9"))).toBe(nil);
  expect(evaluate(`${list('i')}for i = 1, #t do t[i] = 'name' .. i end`)).toMatch(noMemory);
});

it('each count is work', () => {
  const source = programOf(`local t = {} for i = 1, N do t[i] = i end ${churn}`, 9000, 10_000);
  expect(evaluate(source, limitedMachine(3_000_000, 20_000))).toBe(nil);
  expect(evaluate(source, limitedMachine(300_000, 20_000))).toMatch(/^-ERR .* more work/);
});

describe('a function', () => {
  const library = `#!lua name=l
    local fixed, list, last, pad = {}, {}, nil, ('-'):rep(10000)
    for i = 1, 15 do fixed[i] = i .. pad end
    local outer = {list}
    redis.register_function('run', function(_, args)
      for i = 1, args[1] do outer[1][i] = pad .. i end
      for i = 1, args[2] do last = {last, pad .. -i} end
      for i = 1, 100 do local garbage = pad .. i end
      return #fixed + #list
    end)`;
  const warm = limitedMachine(300_000);
  warm.runSub('function|load', library);

  it('counts its library once, and what it adds to it', () => {
    expect(warm.run('FCALL', 'run', '0', '20', '0')).toMatch(noMemory);
    expect(warm.run('FCALL', 'run', '0', '0', '20')).toMatch(noMemory);
    expect(warm.run('FCALL', 'run', '0', '4', '4')).toBe(':19\r\n');
  });

  it('counts the same at a node that has run nothing, and so does a script', () => {
    const counted = (at: CommandMachine, words: readonly string[]) => {
      const { budget } = at.machine.keyspace;
      const { endScript } = budget;
      let left: number[] = [];
      budget.limit(1e9, 300_000);
      budget.endScript = (steps) => {
        left = [budget.stepsLeft, budget.bytesLeft];
        endScript.call(budget, steps);
      };
      at.run(...words);
      budget.endScript = endScript;
      return left;
    };
    const script = ['EVAL', programOf(holders[8]!, 9, 10_000, `local g = _G ${churn}`), '0'];
    const call = ['FCALL', 'run', '0', '3', '3'];
    const commands = [script, call, script, call];
    const found = commands.map((words) => counted(warm, words));
    expect(commands.map((words) => counted(restored(warm), words))).toEqual(found);
    // These figures must not change within a level.
    expect(found.slice(0, 2).join(' ')).toMatchInlineSnapshot(`"999990232,136546 999987808,35787"`);
  });
});

it('what does not count is garbage for V8 too', { tags: 'release' }, () => {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as () => void;
  const at = limitedMachine(4_000_000);
  const used: number[] = [];
  const logged = () => {
    collect();
    used.push(getHeapStatistics().used_heap_size);
  };
  at.machine.scripts.host = { ...noHost, logged };
  const measure = "redis.log(0, '') ";
  const publisher = "for i = 1, N do redis.call('publish', 'c', big():sub(1, 20)) end DONE";
  for (const shape of [...droppers, publisher]) {
    expect(evaluate(measure + programOf(shape, 60, 500_000, measure), at)).toBe(nil);
    expect.soft(used.pop()! - used.pop()!, shape).toBeLessThan(6_000_000);
  }
});
