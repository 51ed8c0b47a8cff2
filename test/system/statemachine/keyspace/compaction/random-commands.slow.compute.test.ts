/** Compaction changes no reply, and is the same on every replica, whatever happens beside it. */
import { afterEach, expect, it } from 'vitest';
import { ReplyBuffer } from '../../../../../src/resp/reply-buffer.js';
import type { StateView } from '../../../../../src/statemachine/state-machine.js';
import { currentLimits, setLimits } from '../../../../harness/set-limits.js';
import { tinyPages } from '../../../../harness/sim/tiny-pages.js';
import { byTier } from '../../../../harness/tiers/by-tier.js';
import { generator } from '../../../../raft/support.js';
import { type CommandMachine, restored } from '../../../../statemachine/command-machine.js';
import { audit, stateOf } from '../../../../statemachine/keyspace/compaction/audit.js';
import {
  newMachine,
  pulse,
  settle,
} from '../../../../statemachine/keyspace/compaction/machines.js';
import { drain } from '../../../../statemachine/long-replies.js';
import { argsOf, specOf } from '../../../../statemachine/words.js';

const real = currentLimits();
afterEach(() => setLimits(real));

type Random = (bound: number) => number;

const types = ['string', 'hash', 'set', 'zset', 'list', 'stream'] as const;
const reads: Record<string, (key: string) => string[]> = {
  string: (key) => ['GET', key],
  hash: (key) => ['HGETALL', key],
  set: (key) => ['SMEMBERS', key],
  zset: (key) => ['ZRANGE', key, '0', '-1', 'WITHSCORES'],
  list: (key) => ['LRANGE', key, '0', '-1'],
  stream: (key) => ['XRANGE', key, '-', '+'],
};
const keysOf = (type: string) =>
  Array.from({ length: type === 'string' ? 60 : 4 }, (_, number) => `${type}${number}`);

/** A script that deletes and creates keys, and is then ended and undone. */
const endless = `
  for i = 0, 59, 2 do redis.call('DEL', 'string' .. i) end
  for i = 1, 80 do redis.call('SET', 'new' .. i, string.rep('n', i)) end
  redis.call('DEL', 'hash0', 'list1')
  while true do redis.call('RPUSH', 'list0', 'x') end`;

function commandOf(random: Random): string[] {
  const pick = <T>(all: readonly T[]) => all[random(all.length)]!;
  const type = pick(types);
  const key = pick(keysOf(type));
  const value = () => String(random(1000)).padEnd(pick([3, 3, 40, 300, 300, 700]), '.');
  // Members with a long common beginning make the keys of inner nodes long.
  const member = () => (key.endsWith('3') ? '.'.repeat(280) : '') + random(150);
  const many = (make: () => string[]) => Array.from({ length: 1 + random(60) }, make).flat();
  const kind = random(40);
  if (kind === 0) return ['DEL', ...keysOf(type).filter(() => random(4) > 0)];
  if (kind < 3) return ['COPY', key, pick(keysOf(type)), 'REPLACE'];
  if (kind === 3) return ['RENAME', key, pick(keysOf(type))];
  if (kind === 4) return ['PEXPIRE', key, String(random(500))];
  if (kind === 5 && type === 'hash') return ['HPEXPIRE', key, '300', 'FIELDS', '1', member()];
  if (kind === 5 && type === 'list') return ['EVAL', endless, '0'];
  const adds = kind < 25;
  switch (type) {
    case 'string':
      return adds ? ['MSET', ...many(() => [pick(keysOf(type)), value()])] : ['DEL', key];
    case 'hash':
      return [adds ? 'HSET' : 'HDEL', key, ...many(() => [member(), adds ? value() : member()])];
    case 'set':
      return [adds ? 'SADD' : 'SREM', key, ...many(() => [member()])];
    case 'zset':
      return [adds ? 'ZADD' : 'ZREM', key, ...many(() => [String(random(9)), member()])];
    case 'list':
      return adds ? ['RPUSH', key, ...many(() => [value()])] : ['LPOP', key, String(random(60))];
    case 'stream':
      return adds
        ? ['XADD', key, '*', ...many(() => ['f', value()])]
        : ['XTRIM', key, 'MAXLEN', '2'];
  }
}

/** Runs a read whose reply is streamed, and calls `between` after each piece. */
function read(machine: CommandMachine, words: readonly string[], between = () => {}): string {
  const reply = new ReplyBuffer();
  machine.applyTo(reply, specOf(words[0]!).opcode, argsOf(...words));
  return drain(reply, between);
}

function rest(view: StateView, chunks: Uint8Array[], count = Number.POSITIVE_INFINITY): void {
  for (let left = count; left > 0; left--) {
    const chunk = view.next();
    if (chunk === null) return;
    chunks.push(new Uint8Array(chunk));
  }
}

/** Runs the commands of a seed and returns all replies. `beside` runs before each command. */
function repliesOf(seed: number, machine: CommandMachine, beside = (_step: number) => {}) {
  const random = generator(seed);
  const replies: string[] = [];
  for (let step = 0; step < 400; step++) {
    beside(step);
    machine.nowMs += random(3);
    replies.push(read(machine, commandOf(random)));
    if (random(10) > 0) continue;
    const type = types[random(types.length)]!;
    const words = reads[type]!(keysOf(type)[random(4)]!);
    const write = () => read(machine, commandOf(random));
    replies.push(read(machine, words, () => replies.push(write())));
  }
  for (const type of types) {
    for (const key of keysOf(type)) replies.push(read(machine, reads[type]!(key)));
  }
  return replies;
}

const seeds = Array.from({ length: byTier({ usual: 4, full: 200 }) }, (_, seed) => seed);

it.each(seeds)('seed %i', (seed) => {
  setLimits({ scriptCallStepsMax: 3000, streamedPieceBytes: 2000 });
  const plain = newMachine();
  const expected = repliesOf(seed, plain);
  expect(plain.machine.keyspace.stats.compactionSteps).toBe(0);

  const steps = [30, 300, 3000, 100_000][seed % 4]!;
  setLimits(tinyPages, { compactionStepsPerEntry: steps });
  if (seed % 8 < 4) setLimits({ compactionStepsPerKiB: 20, compactionStepsPerMs: 3000 });
  const machine = newMachine();
  let check = () => {};
  const replies = repliesOf(seed, machine, (step) => {
    if (step % 25 > 0) return;
    check();
    const [replica, applied] = [restored(machine), machine.entries.length];
    const [state, view] = [machine.state(), machine.machine.openSnapshot()];
    const chunks: Uint8Array[] = [];
    rest(view, chunks, step % 9);
    check = () => {
      rest(view, chunks);
      view.close();
      expect(Buffer.concat(chunks).equals(state), 'a snapshot is of one moment').toBe(true);
      for (const entry of machine.entries.slice(applied)) replica.replay(entry);
      expect(replica.state().equals(machine.state()), 'replicas are equal').toBe(true);
    };
    while (machine.machine.keyspace.memory.returnSurplus());
  });
  check();
  expect(replies.findIndex((reply, at) => reply !== expected[at])).toBe(-1);
  const { keyspace } = machine.machine;
  expect(keyspace.stats.compactionSteps).toBeGreaterThan(100_000);
  settle(machine);
  audit(keyspace);

  machine.run('DEL', ...types.flatMap(keysOf));
  pulse(machine);
  settle(machine);
  audit(keyspace);
  expect([keyspace.size, stateOf(keyspace).blocks.liveBytes]).toEqual([0, 0]);
});
