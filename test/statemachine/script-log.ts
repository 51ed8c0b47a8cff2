/** A log of generated scripts, which store what they observe. */
import { newestLevel } from '../../src/levels.js';
import { encodeLevel } from '../../src/statemachine/entries/batch-format.js';
import { bodiesIn } from '../harness/conformance/script-bodies.js';
import { ScriptGenerator } from '../harness/conformance/script-generator.js';
import { CommandMachine, digestOf } from './command-machine.js';
import { random } from './keyspace/keyspace-helpers.js';

/**
 * These scripts use what could differ between processes. The letters are those of script-bodies.ts.
 */
const unsettled = bodiesIn(String.raw`
local now = redis.call('TIME') return now[1], now[2]
return math.random(), math.random($i + 9), math.random($n)
local s = '' for k in pairs({[$i] = 1, b = 2, [{}] = 3, [2.5] = 4, a = 5}) do s = s ..
  tostring(k) end return s
return tostring({}) .. tostring(tostring), tostring({}) < tostring(pairs)
local n = 0/0 return tostring(n), tostring(-n), cmsgpack.pack(-n), struct.pack("fd", -n, n),
  bit.tohex(-n)
return struct.unpack('d', '$i$i$i$i' .. string.char(1, 2, 248, 127)),
  bit.tobit((struct.unpack('d', '\1\2\3\4\5\6\248\127')))
return $n ^ $n, math.pow($n, 1 / 3), math.exp($n), math.log($n), 10 ^ ($i * 40)
return math.sin($n), math.tan($n), math.atan2($n, $n), math.sinh($n), math.acos(1 / $n)
return string.format('%.17g %.16g %.3e', $n / 3, $n * 0.1, $n), cjson.encode($n / 7)
redis.call('SET', $k, 'x', 'PX', 40) return redis.call('PTTL', $k)
local n = 0 local function deep(...) n = n + 1 return 1 + deep(n, ...) end return pcall(deep), n
local n = 0 local function deep() n = n + 1 return (string.gsub('x', 'x', deep)) end return
  pcall(deep), n
local n = 0 local function deep() n = n + 1 table.sort({2, 1}, deep) end return pcall(deep), n
local n = 0 local t = setmetatable({}, {__index = function(t, k) n = n + 1 return t[k + 1] end})
  return pcall(function() return t[1] end), n
local n = 0 local function deep() n = n + 1 coroutine.wrap(deep)() end return #select(2,
  pcall(deep)), n
local n = 0 local function deep() n = n + 1 coroutine.yield(n) return 1 + deep() end local co =
  coroutine.wrap(deep) return pcall(function() while true do co() end end), n
return tostring(coroutine.create(function() end)) .. tostring(coroutine.wrap(function() end))
local t = {} for i = 1, 180 do t = {t} end return pcall(cjson.encode, t), #cmsgpack.pack(t)
return loadstring('return ' .. string.rep('(', $i * 30) .. '1' .. string.rep(')', $i * 30))
return loadstring(string.rep('do ', $i * 40) .. string.rep(' end', $i * 40))
`);

/** These scripts exceed their limits for steps and bytes. */
const endless: readonly string[] = [
  "while true do redis.call('INCR', 'turns') end",
  "local t = {} while true do t[#t + 1] = redis.call('APPEND', 'turns', math.random(9)) end",
  "pcall(function() while true do redis.call('SET', 'turns', math.random()) end end)",
  "for n in coroutine.wrap(function() while true do coroutine.yield(redis.call('INCR', 'turns')) " +
    'end end) do end',
  "local s = 'x' while true do s = s .. s redis.call('SET', 'turns', #s) end",
];
const endlessEvery = 30;
/** Limits the scripts in the state, because each digest covers the whole state. */
const keptMax = 50;

export interface ScriptLog {
  readonly log: readonly Uint8Array[];
  readonly digests: readonly string[];
}

export function scriptLog(count: number, level = newestLevel()): ScriptLog {
  const machine = new CommandMachine();
  machine.replay(encodeLevel(machine.nowMs, 1, level));
  const digests = [digestOf(machine)];
  const below = random(20_261_221);
  const generator = new ScriptGenerator(below, [...unsettled, ...unsettled, ...unsettled]);
  for (let at = 0; at < count; at++) {
    machine.nowMs += below(60);
    if (at % keptMax === 0) {
      machine.runSub('script|flush');
      digests.push(digestOf(machine));
    }
    const isEndless = at % endlessEvery === endlessEvery / 2;
    const ended = endless[Math.floor(at / endlessEvery) % endless.length]!;
    machine.run('EVAL', isEndless ? ended : generator.storing(`shown:${at % keptMax}`), '0');
    digests.push(digestOf(machine));
  }
  return { log: machine.entries, digests };
}
