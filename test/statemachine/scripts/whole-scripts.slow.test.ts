/**
 * Runs random scripts against every limit, alone and in transactions. Each must have the effect
 * that it has without the limit, or none.
 */
import { describe, expect, it } from 'vitest';
import { Level, newestLevel } from '../../../src/levels.js';
import { Prng } from '../../../src/statemachine/bytes/prng.js';
import { TransactionBuilder } from '../../../src/statemachine/commands/transaction.js';
import { encodeSettings } from '../../../src/statemachine/entries/batch-format.js';
import { byTier } from '../../harness/tiers/by-tier.js';
import { CommandMachine } from '../command-machine.js';
import { argsOf, specOf } from '../words.js';

type Settings = Record<string, string | number>;

interface Limit {
  /** Returns settings that put the machine at or near the limit. `slack` is between 0 and 1. */
  readonly settings?: (machine: CommandMachine, slack: number) => Settings;
  /** Lua code that hits a fixed limit. Without that limit, it would succeed and change nothing. */
  readonly code?: string;
  /** Lua code that is likely to hit the limit in `settings`. */
  readonly costly?: string;
  /** True if Redis has this limit too, so that a script that has written must finish. */
  readonly isInRedis?: true;
}

const nearlyFull = ({ machine }: CommandMachine, slack: number) =>
  machine.keyspace.usedBytes + Math.floor(slack * 2000) - 500;

function maxmemoryWith(settings: Settings): Limit {
  return {
    isInRedis: true,
    settings: (machine, slack) => ({ ...settings, maxmemory: nearlyFull(machine, slack) }),
  };
}

const limits: Record<string, Limit> = {
  'maxmemory under the default policy': maxmemoryWith({ 'maxmemory-policy': 'reloadable-tlru' }),
  'maxmemory with protected keys': maxmemoryWith({
    'maxmemory-policy': 'allkeys-lru',
    'keep-prefixes': 'q:',
  }),
  'maxmemory below the size of a queue': { isInRedis: true, settings: () => ({ maxmemory: 9000 }) },
  maxkeys: {
    isInRedis: true,
    settings: ({ machine }, slack) => ({ maxkeys: machine.keyspace.size + Math.floor(slack * 2) }),
  },
  'a value above maxmemory': {
    settings: (machine) => ({ maxmemory: 2 * nearlyFull(machine, 1) }),
    costly: "redis.call('SETRANGE', 'q:large', 200000, 'x')",
  },
  'the allowance above maxmemory': {
    settings: (machine, slack) => ({ maxmemory: nearlyFull(machine, slack) }),
    costly: "for i = 1, 500 do redis.call('SETRANGE', 'q:many' .. i, 9000, 'x') end",
  },
  "a node's memory": {
    settings: ({ machine }, slack) => ({
      'memory-capacity': Math.ceil(machine.keyspace.capacity.memoryBytes + slack * 1000),
      'memory-headroom': 12_000,
    }),
  },
  'command-work-limit': { settings: (_, slack) => ({ 'command-work-limit': 1 + 400 * slack }) },
  'command-memory-limit': {
    settings: () => ({ 'command-memory-limit': 200_000 }),
    costly: "local t = {} for i = 1, 300 do t[i] = string.rep('x', 1000) .. i end",
  },
  'repeated random members': { code: "redis.call('SRANDMEMBER', 'q:set', -200000)" },
  'the size of a Bloom filter': { code: "redis.call('BF.RESERVE', 'q:filter', 1e-9, 1e9)" },
  "Lua's stack": { code: 'local function f(n) return n > 0 and 1 + f(n - 1) or 0 end f(15000)' },
  "Lua's patterns": { code: "string.find(('a'):rep(300), ('a?'):rep(300))" },
  'nesting in MessagePack': { code: "cmsgpack.unpack(('\\145'):rep(300) .. '\\1')" },
  "Lua's strings": {
    code: "local s, t = string.rep('x', 1e6), {} for i = 1, 600 do t[i] = s end table.concat(t)",
  },
};

/** Calls as `redis.call` takes them. None of them fails for a reason that Redis has too. */
function randomCall(random: Prng): string {
  const text = `string.rep('${random.next() % 10}', ${1 + (random.next() % 1500)})`;
  return pick(random, [
    "'LPOP', 'q:wait'",
    "'DEL', 'q:job'",
    "'LMOVE', 'q:wait', 'q:active', 'LEFT', 'RIGHT'",
    "'SMOVE', 'q:set', 'q:other', 'a'",
    `'RPUSH', 'q:wait', ${text}`,
    `'ZADD', 'q:reserved', 1, ${text}`,
    `'HSET', 'q:job', 'data', ${text}`,
    `'SET', 'q:lock', ${text}`,
    `'APPEND', 'q:log', ${text}`,
    "'COPY', 'q:set', 'q:copy', 'REPLACE'",
    "'SUNIONSTORE', 'q:union', 'q:set', 'q:other'",
  ]);
}

const fraction = (random: Prng) => random.next() / 2 ** 32;
const pick = <T>(random: Prng, all: readonly T[]) =>
  all[Math.floor(fraction(random) * all.length)]!;

/** Returns a script, and the same one without the code that hits a fixed limit. */
function randomScript(random: Prng, { code, costly }: Limit): readonly [string, string] {
  // The first write isn't caught, because a script may go on after a full cache has refused it.
  const lines = [`redis.call(${randomCall(random)})`];
  for (let left = 1 + Math.floor(fraction(random) * 5); left > 0; left--) {
    const call = randomCall(random);
    lines.push(
      pick(random, [`redis.call(${call})`, `redis.pcall(${call})`, `pcall(redis.call, ${call})`]),
    );
  }
  const attempt = pick(random, [
    'do HIT end',
    "if pcall(function() HIT end) then redis.call('DEL', 'q:mark') end",
    'local thread = coroutine.create(function() HIT end) ' +
      "if coroutine.resume(thread) then redis.call('DEL', 'q:mark') end",
  ]);
  // Only an OOM before the first write is an ordinary error.
  const earliest = /BF\.|SETRANGE/.test(code ?? costly ?? '') ? 1 : 0;
  lines.splice(earliest + Math.floor(fraction(random) * lines.length), 0, attempt);
  if (fraction(random) < 0.2) lines.push("error('an ordinary error')");
  const script = lines.join('\n');
  return [script.replace('HIT', code ?? costly ?? ''), script.replace('HIT', costly ?? '')];
}

const unlimited: Settings = {
  'maxmemory-policy': 'noeviction',
  'keep-prefixes': '',
  maxmemory: 0,
  maxkeys: 0,
  'memory-capacity': 0,
  'command-work-limit': 0,
  'command-memory-limit': 0,
};

function refill(machine: CommandMachine): void {
  configure(machine, unlimited);
  machine.run('DEL', ...keysOf(machine), 'none');
  machine.run('RPUSH', 'q:wait', ...Array.from({ length: 20 }, (_, at) => `${at}`.padEnd(500)));
  machine.run('SADD', 'q:set', 'a', 'b', 'c');
  machine.run('HSET', 'q:job', 'data', 'x'.repeat(300));
  machine.run('SET', 'q:mark', '');
}

function configure(machine: CommandMachine, settings: Settings): void {
  const pairs = Object.entries(settings).map(
    ([name, value]) =>
      [name, String(typeof value === 'number' ? Math.ceil(value) : value)] as const,
  );
  machine.replay(encodeSettings(machine.nowMs, 1, pairs));
  // The next entry protects the existing keys.
  machine.run('DBSIZE');
}

const keysOf = (machine: CommandMachine) => (machine.run('KEYS', '*').match(/q:\w+/g) ?? []).sort();

/** Lifts the limits, and returns the keys with their contents. */
function contentsOf(machine: CommandMachine): string {
  configure(machine, unlimited);
  return keysOf(machine)
    .map((key) => key + machine.run('DUMP', key))
    .join();
}

/** Runs the script, and any other commands in one transaction with it. */
function send(machine: CommandMachine, script: string, before: string[][], after: string[][]) {
  if (before.length + after.length === 0) return machine.run('EVAL', script, '0');
  const builder = new TransactionBuilder();
  for (const words of [...before, ['EVAL', script, '0'], ...after])
    builder.queue(specOf(words[0]!), argsOf(...words));
  return machine.exec(builder.build());
}

type Pair = readonly [limited: CommandMachine, free: CommandMachine];
type Outcome = 'whole' | 'none' | 'partial' | 'unfinished';

/** Returns two machines. Creating them takes far longer than a script, so all seeds share them. */
function pairAt(level: number): Pair {
  const settings = [['level', String(level)]] as const;
  return [new CommandMachine(settings), new CommandMachine(settings)];
}

function outcomeOf(limit: Limit, [limited, free]: Pair, seed: number): Outcome {
  const random = new Prng();
  random.seed(seed);
  refill(limited);
  refill(free);
  const untouched = contentsOf(limited);
  configure(limited, limit.settings?.(limited, fraction(random)) ?? {});
  const [script, withoutLimit] = randomScript(random, limit);
  const others = () =>
    pick(random, [[], [], [], [['RPOP', 'q:wait']], [['SET', 'q:extra', 'x'.repeat(1000)]]]);
  const [before, after] = [others(), others()];

  const reply = send(limited, script, before, after);
  send(free, withoutLimit, before, after);

  const contents = contentsOf(limited);
  if (contents === contentsOf(free)) return 'whole';
  if (contents !== untouched) return 'partial';
  expect(reply).toMatch(/^-/);
  const beginsWithRemoval = /^[^(]*\('(LPOP|DEL|LMOVE|SMOVE)'/.test(
    script.replace(/^do +end\n/, ''),
  );
  const isAlone = before.length + after.length === 0;
  return limit.isInRedis && isAlone && beginsWithRemoval ? 'unfinished' : 'none';
}

const seeds = Array.from({ length: byTier({ quick: 25, usual: 100, full: 2000 }) }, (_, at) => at);

describe.each(Object.entries(limits))('at the limit of %s', (name, limit) => {
  it('a script has its whole effect or none', () => {
    const machines = pairAt(newestLevel());
    const outcomes = seeds.map((seed) => outcomeOf(limit, machines, seed));
    const wrong = seeds.filter((seed) => !['whole', 'none'].includes(outcomes[seed]!));
    expect(wrong.map((seed) => `seed ${seed}: ${outcomes[seed]}`)).toEqual([]);
    expect(outcomes, 'some scripts must hit the limit').toContain('none');
  });

  const wasWhole = /^command-|allowance|strings/.test(name);
  if (wasWhole) return;
  it('the same check finds a half-applied script at the previous level', () => {
    const machines = pairAt(Level.wholeScripts - 1);
    const isPartial = (seed: number) => outcomeOf(limit, machines, seed) === 'partial';
    expect(Array.from({ length: 200 }, (_, seed) => seed).some(isPartial)).toBe(true);
  });
});
