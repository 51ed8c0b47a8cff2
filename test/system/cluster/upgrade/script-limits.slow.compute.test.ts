/**
 * Nodes of two releases apply the same log, so tuning must not change what a script returns, what
 * it stores, or the point at which a limit stops it.
 */
import { expect, it } from 'vitest';
import { execSpec } from '../../../../src/statemachine/api/commands.js';
import {
  BatchWriter,
  encodeLevel,
  encodeSettings,
} from '../../../../src/statemachine/entries/batch-format.js';
import { neededLevel } from '../../../../src/statemachine/specs/command-spec.js';
import { BitCommandGenerator } from '../../../harness/conformance/bit-command-generator.js';
import { bodiesIn } from '../../../harness/conformance/script-bodies.js';
import { ScriptGenerator } from '../../../harness/conformance/script-generator.js';
import { streamCommands } from '../../../harness/conformance/stream-command-generator.js';
import { byTier } from '../../../harness/tiers/by-tier.js';
import {
  type Command,
  drawCommands,
  drawLimits,
  limitsOf,
  transactionOf,
} from '../../../statemachine/commands/exec/random-transactions.js';
import { argsOf, specOf } from '../../../statemachine/words.js';
import { Draw } from '../../../statemachine/write-samples.js';
import { lastRelease } from './releases.js';
import { twinMachines } from './twin-machines.js';

const seeds = Array.from({ length: byTier({ usual: 2, full: 30 }) }, (_, at) => at + 1);
const highLimits = limitsOf(1e9, 1e9);

/** Odd seeds run at the last release's level, and even seeds at an earlier one. */
async function start(seed: number) {
  const twins = await twinMachines();
  const draw = new Draw(seed * 7919);
  const writer = new BatchWriter();
  const newest = lastRelease.level;
  let nowMs = 1_700_000_000_000;
  const configure = (settings: Parameters<typeof encodeSettings>[2]) =>
    twins.apply(encodeSettings(nowMs, 1, settings), 'settings');
  const entryOf = (opcode: number, args: ReturnType<typeof argsOf>) => {
    nowMs += draw.below(100);
    writer.begin();
    writer.append(opcode, args, 0);
    return writer.finish(nowMs, draw.below(1e9));
  };
  const log = (opcode: number, args: ReturnType<typeof argsOf>, what: string) =>
    twins.apply(entryOf(opcode, args), what.slice(0, 4000));
  twins.apply(encodeLevel(nowMs, 1, seed % 2 === 1 ? newest : newest - 1 - draw.below(3)), 'level');
  configure([['maxmemory-policy', 'allkeys-tlru'], ...highLimits]);
  return {
    draw,
    configure,
    compareStates: twins.compareStates,
    nowMs: () => nowMs,
    run: (...words: string[]) => log(specOf(words[0]!).opcode, argsOf(...words), words.join(' ')),
    exec: (commands: readonly Command[]) =>
      log(execSpec.opcode, transactionOf(commands), commands.join('; ')),
  };
}

/** What each round of an endless script does. `n` counts the rounds, and `t` keeps values. */
const rounds = bodiesIn(`
t[n] = redis.call('XADD', 'stream', 'MAXLEN', '~', 100, '*', 'round', n, 'text', ARGV[1])
redis.call('HSET', 'hash', n % 700, ARGV[1] .. n) t[n] = redis.call('HMGET', 'hash', n, 1, 'none')
redis.call('ZADD', 'ranks', n / 3, n) t[n] = redis.call('ZRANGE', 'ranks', 0, 3, 'WITHSCORES')
redis.call('LPUSH', 'list', ARGV[1]) redis.call('RPOPLPUSH', 'list', 'list' .. n % 3)
redis.setresp(3) redis.call('HSET', 'small', n % 9, n) t[n] = redis.call('HGETALL', 'small')
t[n] = redis.call('SET', 'key:' .. n, ARGV[1], 'PX', 500) redis.call('DEL', 'key:' .. n - 7)
t[n % 50] = redis.pcall('INCR', 'hash') t.last = redis.pcall('NOPE', n)
t[n] = cmsgpack.unpack(cmsgpack.pack({n, -n * 999, 2 ^ 40 + n, n / 7, text = ARGV[1]}))
t[n] = cjson.decode(cjson.encode({id = n, list = {1.5, ARGV[1]}}))
local copy = ARGV[1] .. n t[n] = function() return copy, n end
t['field' .. n] = {unpack(KEYS)} for key, value in pairs(t['field' .. n]) do t[key] = value end
t[1] = string.rep(ARGV[1], n % 90) .. tostring(n / 4) t[2] = tonumber(n .. '.5') + #t[1]
t[n] = coroutine.wrap(function(...) coroutine.yield(redis.call('PING'), ...) end)(n)
`);

/** Each script runs until it meets one kind of limit. */
const runaways: readonly ((work: string) => string)[] = [
  (work) => `while true do n = n + 1 ${work} end`,
  (work) => `while true do n = n + 1 ${work} if n % 20 == 0 then t = {} end end`,
  (work) =>
    `local function deep(...) n = n + 1 if n % 40 == 0 then ${work} end return 1 + deep(n) end ` +
    'return {pcall(deep), n}',
  (work) => `n = 1 ${work} for i = 1, 30 do t = {t, t, ARGV[1]} end return t`,
];

it.for(seeds)('scripts stop at the same point at each limit (seed %i)', async (seed) => {
  const { draw, run, configure, compareStates } = await start(seed);
  const replies: string[] = [];
  for (let round = 0; round < 48; round++) {
    configure(limitsOf(1000 + draw.below(300_000), 150_000 + draw.below(600_000)));
    const work = Array.from({ length: 1 + draw.below(3) }, () => `do ${draw.of(rounds)} end`);
    const script = `local n, t = 0, {} ${runaways[round % runaways.length]!(work.join(' '))}`;
    replies.push(run('EVAL', script, '2', 'one', 'two', 'x'.repeat(draw.below(400))));
    if (round % 8 === 7) compareStates(script);
  }
  configure(highLimits);
  replies.push(run('EVAL', "redis.call('INCR', 'n') while true do local t = {} end", '0'));
  replies.push(run('EVAL', 'local t = {} for i = 1, 300 do t = {t} end return t', '0'));
  compareStates('the end');
  const limits = ['more work', 'more memory', 'too many steps', 'lua stack limit'];
  expect(limits.filter((text) => !replies.some((reply) => reply.includes(text)))).toEqual([]);
  // A recursion that overflowed the stack returns false and its depth.
  expect(replies.some((reply) => /^\*2\r\n\$-1\r\n:\d{3,}\r\n$/.test(reply))).toBe(true);
});

it('powers, handlers and rare lengths have the same results and costs', async () => {
  const { run, compareStates } = await start(1);
  const bases = ['-2', '-1', '0', '-0.5', '1.5', '3', '4', '10', '1 / 0'];
  const exponents = ['-1075', '-1074', '-70', '-7', '0.5', '1.5', '2', '3', '63', '300', '1024'];
  const calls = [
    ...bases.flatMap((base) => exponents.map((exponent) => `(${base}) ^ ${exponent}`)),
    "struct.unpack('bc0', '\\255abc')",
    'xpcall(error, error)',
  ];
  for (const call of calls) {
    // os.clock() shows the number of steps.
    const results = "{string.format('%.17g', tonumber(x) or 0), tostring(os.clock())}";
    run('EVAL', `local x = ${call} return ${results}`, '0');
  }
  compareStates('the end');
});

it.for(seeds)('generated scripts have the same results and costs (seed %i)', async (seed) => {
  const { draw, run, configure, compareStates } = await start(seed);
  const generator = new ScriptGenerator((bound) => draw.below(bound));
  for (let round = 0; round < 150; round++) {
    configure(round % 4 === 0 ? limitsOf(1 + draw.below(600), 1e6) : highLimits);
    const script = generator.script();
    run('EVAL', script, '0');
    // A script with a gap has syntax errors of all kinds.
    const cut = draw.below(script.length);
    run('EVAL', script.slice(0, cut) + script.slice(cut + 1 + draw.below(8)), '0');
  }
  compareStates('the end');
});

it.for(seeds)('commands do the same in scripts and transactions (seed %i)', async (seed) => {
  const { draw, run, exec, configure, compareStates, nowMs } = await start(seed);
  const call = (words: Command) => run('EVAL', 'return redis.pcall(unpack(ARGV))', '0', ...words);
  for (let round = 0; round < 200; round++) {
    configure(round % 3 === 0 ? drawLimits(draw) : highLimits);
    const commands = drawCommands(draw, nowMs());
    // A leader doesn't log a transaction with newer commands, but it does log any script.
    const isKnown = neededLevel(execSpec, transactionOf(commands)) <= lastRelease.level;
    if (draw.below(2) === 0 && isKnown) exec(commands);
    else for (const words of commands) call(words);
    if (round % 40 === 39) compareStates(`round ${round}`);
  }
  configure(highLimits);
  const bits = new BitCommandGenerator(
    (bound) => draw.below(bound),
    () => `bits${draw.below(4)}`,
  );
  for (const words of streamCommands(seed, 1000)) call(words);
  for (let left = 1000; left > 0; left--) call(bits.next());
  compareStates('the end');
});
