/** Generated scripts to a redis-server and to a state machine, and where their replies differ. */
import { newestLevel } from '../../../src/levels.js';
import { CommandMachine } from '../../statemachine/command-machine.js';
import { random } from '../../statemachine/keyspace/keyspace-helpers.js';
import type { Random } from './command-generator.js';
import { type RespPipe, readReply } from './resp-pipe.js';
import { ScriptGenerator } from './script-generator.js';

const batch = 100;

/** Gives commands fractions with as many digits as Redis 7.0 does; 7.2 leaves out what it can. */
const sameFractions = `local function given(...)
  local t = {...}
  for i = 1, select('#', ...) do
    if type(t[i]) == 'number' then t[i] = string.format('%.17g', t[i]) end
  end
  return unpack(t, 1, select('#', ...))
end
local function call(...) return redis.call(given(...)) end
local function try_call(...) return redis.pcall(given(...)) end
`;

function scriptOf(seed: number): string {
  const script = new ScriptGenerator(random(Math.imul(seed, 2_654_435_761))).script();
  const calls = script.replaceAll('redis.call(', 'call(').replaceAll('redis.pcall(', 'try_call(');
  return sameFractions + calls;
}

/** What the two say to the first part of the script on which they differ. */
function difference(seed: number, theirs: string, ours: string): string {
  const parts = scriptOf(seed).split('\nreturn {\n')[1]!.split(',\n');
  const [left, right] = [theirs, ours].map((raw) => {
    const { elements } = readReply(raw, 0)!.reply;
    return elements?.map((element) => element.raw) ?? [raw];
  });
  const at = left!.findIndex((text, each) => text !== right![each]);
  const replies = [`redis   ${JSON.stringify(left![at])}`, `tgcache ${JSON.stringify(right![at])}`];
  return [`seed ${seed}`, parts[at], ...replies].join('\n');
}

export interface Compared {
  /** Number of scripts, or of commands. */
  readonly compared: number;
  /** A text for each one that does something else. */
  readonly differences: readonly string[];
}

/** The scripts of the seeds from `from` to before `end`, some at a time. */
export async function* compareScripts(
  redis: RespPipe,
  from: number,
  end: number,
): AsyncGenerator<Compared> {
  for (let first = from; first < end; first += batch) {
    const seeds = Array.from({ length: Math.min(batch, end - first) }, (_, at) => first + at);
    const scripts = seeds.map(scriptOf);
    const replies = redis.ask(scripts.map((script) => ['EVAL', script, '0']));
    const machine = new CommandMachine([['level', String(newestLevel())]]);
    const own = scripts.map((script) => machine.run('EVAL', script, '0'));
    const differences = (await replies).flatMap(({ raw }, at) =>
      raw === own[at] ? [] : difference(seeds[at]!, raw, own[at]!),
    );
    yield { compared: seeds.length, differences };
  }
}

/** A fraction of up to 17 digits. */
function fractionOf(draw: Random): number {
  const digits = 10 ** (1 + draw(9));
  const short = (1 + draw(digits)) / 10 ** (1 + draw(20));
  const value = draw(3) === 0 ? short / (1 + draw(1000)) : short * 10 ** draw(4);
  return (draw(4) === 0 ? -1 : 1) * (Number.isInteger(value) ? value + 0.5 : value);
}

const digitsOf = (text: string) => text.replace(/e.*/, '').replace(/^[-0.]+|[.]/g, '').length;

/**
 * Fractions that scripts pass to commands: they must read back as what redis-server gives, with no
 * digit more than that takes.
 */
export async function compareFractions(redis: RespPipe, seed: number): Promise<Compared> {
  const draw = random(Math.imul(seed, 2_654_435_761));
  const fractions = Array.from({ length: batch }, () => fractionOf(draw));
  const echoed = fractions.map((fraction) => `redis.call('ECHO', ${fraction})`);
  const script = `return {${echoed.join()}}`;
  const machine = new CommandMachine([['level', String(newestLevel())]]);
  const [theirs] = await redis.ask([['EVAL', script, '0']]);
  const textsOf = (raw: string) =>
    raw.split('\r\n').filter((_, line) => line > 0 && line % 2 === 0);
  const own = textsOf(machine.run('EVAL', script, '0'));
  const differences = textsOf(theirs!.raw).flatMap((text, at) => {
    const value = Number(text);
    const isSame = Number(own[at]) === value && digitsOf(own[at]!) === digitsOf(String(value));
    return isSame ? [] : `${fractions[at]}: redis ${text}, tgcache ${own[at]}`;
  });
  return { compared: 1, differences };
}
