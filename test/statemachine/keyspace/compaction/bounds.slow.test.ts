/** Memory and snapshots follow the keys that are there, for every type and every way to shrink. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { agreedLimits } from '../../../../src/agreed-limits.js';
import { Level } from '../../../../src/levels.js';
import { ReplyBuffer } from '../../../../src/resp/reply-buffer.js';
import { encodeLevel, encodeSettings } from '../../../../src/statemachine/entries/batch-format.js';
import { Steps } from '../../../../src/statemachine/keyspace/compaction/steps.js';
import type { Keyspace } from '../../../../src/statemachine/keyspace/keyspace.js';
import { Int, SIZE_CLASSES } from '../../../../src/statemachine/keyspace/memory/header.js';
import { BLOCK_BYTES_MAX } from '../../../../src/statemachine/keyspace/memory/size-classes.js';
import { currentLimits, setLimits } from '../../../harness/set-limits.js';
import { tinyPages } from '../../../harness/sim/tiny-pages.js';
import { byTier } from '../../../harness/tiers/by-tier.js';
import { type CommandMachine, restored } from '../../command-machine.js';
import { drain, stringsOf } from '../../long-replies.js';
import { argsOf, specOf } from '../../words.js';
import { audit, stateOf } from './audit.js';
import { newMachine, pulse, settle } from './machines.js';

const MiB = 1024 * 1024;
const real = currentLimits();
// The data is a tenth of what is worth compacting in a real node, and so are these limits.
beforeEach(() => {
  setLimits({ compactionBytesMin: MiB / 4, slabPagesAloneMax: 1 });
  setLimits({ sparePagesBytes: MiB / 4, spareTableEntriesMax: 4096 });
});
afterEach(() => setLimits(real));

const numbers = (count: number) => Array.from({ length: count }, (_, number) => number);
const isDoomed = (number: number) => number % 20 > 0;
const text = (number: number, length: number) => String(number).padEnd(length, '.');

/** Runs a command with the arguments for 500 of the numbers at a time. */
function each(
  machine: CommandMachine,
  head: string[],
  all: readonly number[],
  argumentsOf: (number: number) => string[],
): void {
  for (let at = 0; at < all.length; at += 500) {
    expect(machine.run(...head, ...all.slice(at, at + 500).flatMap(argumentsOf))).not.toMatch(/^-/);
  }
}

/** Returns the size of a snapshot and of the memory, once nothing is left to do. */
function sizesOf(machine: CommandMachine) {
  const { keyspace } = machine.machine;
  settle(machine);
  while (keyspace.memory.returnSurplus());
  return { snapshot: machine.state().length, memory: keyspace.stats.allocatedBytes };
}

/** The tables keep their first pages, and each size class has one that is not full. */
function fixedBytes(keyspace: Keyspace): number {
  const { blocks } = stateOf(keyspace);
  const classes = numbers(SIZE_CLASSES).filter((each) => blocks.pagesWithFreeBlocks(each).length);
  return (4 + classes.length) * MiB;
}

function expectBounds(machine: CommandMachine): void {
  const { keyspace } = machine.machine;
  const { snapshot, memory } = sizesOf(machine);
  // Holes of less than a page in one size class are not worth a move.
  expect(snapshot).toBeLessThan(1.5 * keyspace.usedBytes + MiB);
  expect(memory).toBeLessThan(1.5 * keyspace.usedBytes + fixedBytes(keyspace));
  audit(keyspace);
}

const adds: Record<string, (key: string, value: string) => string[]> = {
  strings: (key, value) => ['SET', key, value],
  hashes: (key, value) => ['HSET', key, 'a', value, 'b', value.slice(0, 200)],
  sets: (key, value) => ['SADD', key, value, value.slice(0, 200)],
  'sorted sets': (key, value) => ['ZADD', key, '1', value, '2', value.slice(0, 200)],
  lists: (key, value) => ['RPUSH', key, value, value.slice(0, 200)],
  streams: (key, value) => ['XADD', key, '*', 'f', value],
};

function filled(type: string, level?: number, count = 6000): CommandMachine {
  const machine = newMachine({}, level);
  for (const number of numbers(count))
    machine.run(...adds[type]!(`k${number}`, text(number, 4000)));
  return machine;
}

const dumps = (machine: CommandMachine) =>
  numbers(300).map((number) => machine.run('DUMP', `k${20 * number}`));

function deleteMost(machine: CommandMachine, count = 6000): void {
  each(machine, ['DEL'], numbers(count).filter(isDoomed), (number) => [`k${number}`]);
}

describe('19 of 20 keys go', () => {
  it.each(byTier({ quick: 1 }, Object.keys(adds)))('%s are deleted', (type) => {
    const machine = filled(type);
    const before = dumps(machine);
    deleteMost(machine);
    expectBounds(machine);
    expect(dumps(machine)).toEqual(before);
  });

  it('they expire', { tags: 'release' }, () => {
    const machine = filled('hashes');
    for (const number of numbers(6000).filter(isDoomed)) machine.run('EXPIRE', `k${number}`, '1');
    machine.nowMs += 1000;
    pulse(machine);
    expectBounds(machine);
    expect(machine.run('DBSIZE')).toBe(':300\r\n');
  });

  it('maxmemory is lowered', { tags: 'release' }, () => {
    const machine = filled('strings');
    for (const number of numbers(300)) machine.run('GETEX', `k${20 * number}`, 'EX', '1000');
    machine.replay(encodeSettings(machine.nowMs, 0, [['maxmemory', String(2 * MiB)]]));
    expectBounds(machine);
    expect(machine.machine.keyspace.usedBytes).toBeLessThanOrEqual(2 * MiB);
  });

  it('below level 6 nothing moves; a snapshot of that time shrinks when the level rises', {
    tags: 'release',
  }, () => {
    const old = filled('lists', Level.compaction - 1);
    deleteMost(old);
    expect(sizesOf(old).snapshot).toBeGreaterThan(20 * MiB);
    const machine = restored(old);
    for (const one of [old, machine]) {
      one.replay(encodeLevel(one.nowMs, 0, Level.compaction));
      expectBounds(one);
    }
    expect(machine.state().equals(old.state())).toBe(true);
  });
});

describe('19 of 20 members of one large value go', () => {
  const all = numbers(20_000);
  const doomed = all.filter(isDoomed);
  const member = (number: number) => text(number, 1000);
  const cases: Record<string, (machine: CommandMachine) => void> = {
    hash(machine) {
      each(machine, ['HSET', 'k'], all, (number) => [`f${number}`, member(number)]);
      each(machine, ['HDEL', 'k'], doomed, (number) => [`f${number}`]);
    },
    'sorted set'(machine) {
      each(machine, ['ZADD', 'k'], all, (number) => [String(number), text(number, 500)]);
      each(machine, ['ZREM', 'k'], doomed, (number) => [text(number, 500)]);
    },
    list(machine) {
      each(machine, ['RPUSH', 'k'], all, (number) => [member(isDoomed(number) ? -1 : number)]);
      machine.run('LREM', 'k', '0', member(-1));
    },
    stream(machine) {
      for (const number of all) machine.run('XADD', 'k', `1-${number}`, 'f', member(number));
      each(machine, ['XDEL', 'k'], doomed, (number) => [`1-${number}`]);
    },
  };

  it.each(byTier({ quick: 1 }, Object.keys(cases)))('%s', (type) => {
    const machine = newMachine();
    cases[type]!(machine);
    expect(machine.machine.keyspace.usedBytes).toBeLessThan(2 * MiB);
    expectBounds(machine);
  });
});

it('memory stays near maxmemory while values grow and some old keys stay in use', {
  tags: 'release',
}, () => {
  const maxmemory = 8 * MiB;
  const machine = newMachine({ maxmemory: String(maxmemory), 'maxmemory-policy': 'volatile-tlru' });
  const { blocks } = stateOf(machine.machine.keyspace);
  for (const size of [400, 900, 2200, 5000, 12_000]) {
    for (const number of numbers(Math.ceil(maxmemory / size))) {
      const ttl = number % 50 === 0 ? [] : ['EX', '1000'];
      machine.run('SET', `${size}:${number}`, text(number, size), ...ttl);
      // No time passes, so only the writes themselves pay for compaction.
      if (number % 100 === 0) expect(blocks.openPages * MiB).toBeLessThan(2 * maxmemory);
    }
  }
  expectBounds(machine);
});

describe('the tables of many short keys', { tags: 'release' }, () => {
  const count = 80_000;
  function sparse(policy = 'allkeys-tlru'): CommandMachine {
    const machine = newMachine({ maxkeys: String(count), 'maxmemory-policy': policy });
    each(machine, ['MSET'], numbers(count + 8000), (number) => [`k${number}`, 'v']);
    deleteMost(machine, count + 8000);
    return machine;
  }

  function scan(machine: CommandMachine, between: () => void): string[] {
    const found: string[] = [];
    let cursor = '0';
    do {
      const lines = machine.run('SCAN', cursor, 'COUNT', '100').split('\r\n');
      found.push(...lines.filter((line) => line.startsWith('k')));
      cursor = lines[2]!;
      between();
    } while (cursor !== '0');
    return found;
  }

  it('shrink, and SCAN returns each key once meanwhile', { tags: 'release' }, () => {
    const machine = sparse();
    const { keyspace } = machine.machine;
    const found = scan(machine, () => pulse(machine));
    expect([found.length, new Set(found).size]).toEqual([keyspace.size, keyspace.size]);
    expectBounds(machine);
    const { ints } = stateOf(keyspace).header;
    expect(ints[Int.bucketCount]).toBeLessThan(count / 5);
    expect(ints[Int.ghostSets]).toBeLessThan(count / 10);
    expect(found.filter((key) => machine.run('EXISTS', key) !== ':1\r\n')).toEqual([]);
  });

  it.each([0, 2])(
    'give their slots to new keys after %i entries, on all replicas',
    { tags: 'release' },
    (count) => {
      const machine = sparse();
      for (let left = count; left > 0; left--) pulse(machine);
      const [replica, applied] = [restored(machine), machine.entries.length];
      const { keyspace } = machine.machine;
      const [size, slots] = [keyspace.size, keyspace.recordLimit];
      each(machine, ['MSET'], numbers(70_000), (number) => [`new${number}`, 'v']);
      settle(machine);
      audit(keyspace);
      expect(keyspace.size).toBe(size + 70_000);
      expect(keyspace.recordLimit).toBeLessThan(1.01 * slots);
      for (const entry of machine.entries.slice(applied)) replica.replay(entry);
      expect(replica.state().equals(machine.state())).toBe(true);
    },
  );
});

describe('long values', { tags: 'release' }, () => {
  const value = (number: number) => text(number, 300_000 + 100_000 * (number % 3));
  function started(machine: CommandMachine, ...words: string[]): ReplyBuffer {
    const reply = new ReplyBuffer();
    machine.applyTo(reply, specOf(words[0]!).opcode, argsOf(...words));
    return reply;
  }
  const get = (machine: CommandMachine, key: string) =>
    drain(started(machine, 'GET', key), () => {});

  function withLongValues(): CommandMachine {
    setLimits({ longValuesAloneBytes: MiB });
    const machine = newMachine();
    for (const number of numbers(100)) machine.run('SET', `k${number}`, value(number));
    return machine;
  }

  it('give their memory back', { tags: 'release' }, () => {
    const machine = withLongValues();
    deleteMost(machine, 100);
    expectBounds(machine);
    for (const number of [0, 20, 40, 60, 80]) {
      expect(get(machine, `k${number}`).split('\r\n')[1] === value(number)).toBe(true);
    }
  });

  it('stay as they were for a reply and a snapshot, although their memory is used again', {
    tags: 'release',
  }, () => {
    const machine = withLongValues();
    machine.run('RPUSH', 'list', value(3), value(6));
    const [state, view] = [machine.state(), machine.machine.openSnapshot()];
    const replies = [started(machine, 'GET', 'k30'), started(machine, 'LRANGE', 'list', '0', '-1')];
    machine.run('SET', 'k33', value(9));
    machine.run('DEL', 'k30', 'list');
    machine.run('RENAME', 'k36', 'renamed');
    for (const number of numbers(4)) machine.run('SET', `new${number}`, value(12));
    const [string, list] = replies.map((reply) => drain(reply, () => {}));
    expect(string!.split('\r\n')[1] === value(30)).toBe(true);
    expect(stringsOf(list!).join() === [value(3), value(6)].join()).toBe(true);
    expect(get(machine, 'renamed').split('\r\n')[1] === value(36)).toBe(true);
    const chunks: Uint8Array[] = [];
    for (let chunk = view.next(); chunk !== null; chunk = view.next()) chunks.push(chunk.slice());
    expect(Buffer.concat(chunks).equals(state)).toBe(true);
  });
});

it('nothing is done while there is little to gain', () => {
  const machine = filled('strings');
  each(machine, ['DEL'], numbers(150), (number) => [`k${40 * number}`]);
  expect([settle(machine), machine.machine.keyspace.stats.compactionSteps]).toEqual([0, 0]);
});

it('the work of an entry is bounded, also within a leaf of long members', {
  tags: 'release',
}, () => {
  const machine = newMachine();
  const { keyspace } = machine.machine;
  const long = 'x'.repeat(BLOCK_BYTES_MAX - 100);
  for (const number of numbers(240)) machine.run('RPUSH', number % 4 ? 'doomed' : 'kept', long);
  machine.run('DEL', 'doomed');
  let most = 0;
  while (keyspace.workOwed) {
    const before = keyspace.stats.compactionSteps;
    machine.nowMs += 1000;
    pulse(machine);
    most = Math.max(most, keyspace.stats.compactionSteps - before);
  }
  expect(most).toBeGreaterThan(0);
  expect(most).toBeLessThan(agreedLimits.compactionStepsMax + 2 * Steps.page);
  expectBounds(machine);
});

describe('values that share their nodes', () => {
  it('move if the copies take less than the pages that they hold', { tags: 'release' }, () => {
    const machine = filled('hashes');
    for (const number of numbers(300)) machine.run('COPY', `k${20 * number}`, `copy${number}`);
    deleteMost(machine);
    expectBounds(machine);
  });

  it('are not multiplied, and move when their copies are gone', { tags: 'release' }, () => {
    const machine = newMachine();
    const { blocks } = stateOf(machine.machine.keyspace);
    for (const number of numbers(6000)) machine.run('HSET', `k${number}`, ...fields(number));
    const copies = numbers(300 * 30);
    for (const copy of copies) machine.run('COPY', `k${20 * (copy % 300)}`, `copy${copy}`);
    deleteMost(machine);
    settle(machine);
    expect(blocks.liveBytes).toBeLessThan(4 * MiB);
    each(machine, ['DEL'], copies, (copy) => [`copy${copy}`]);
    expectBounds(machine);
  });

  it('do not make the other blocks of their page move for ever', () => {
    const machine = newMachine();
    for (const number of numbers(500)) machine.run('HSET', `k${number}`, ...fields(number));
    for (const copy of numbers(800)) machine.run('COPY', `k${copy % 20}`, `copy${copy}`);
    each(machine, ['DEL'], numbers(500).slice(21), (number) => [`k${number}`]);
    for (let left = 50; left > 0; left--) pulse(machine);
    expect(machine.machine.keyspace.workOwed).toBe(false);
    audit(machine.machine.keyspace);
  });

  const fields = (number: number) =>
    numbers(8).flatMap((field) => [`f${field}`, text(number, 200)]);
});

it('leaves half of the reserved pages for deletions, if writes have taken the holes', () => {
  setLimits(tinyPages, { compactionStepsPerKiB: 0, compactionStepsPerMs: 100 });
  const machine = newMachine();
  const { blocks } = stateOf(machine.machine.keyspace);
  each(machine, ['MSET'], numbers(500), (number) => [`k${number}`, text(number, 1000)]);
  each(machine, ['DEL'], numbers(250), (number) => [`k${2 * number}`]);
  each(machine, ['MSET'], numbers(130), (number) => [`n${number}`, text(number, 1000)]);
  setLimits({ slabPagesMax: blocks.openPages + 8, reservedPages: 8 });
  let most = 0;
  for (; machine.machine.keyspace.workOwed; pulse(machine)) most = Math.max(most, blocks.openPages);
  expect(agreedLimits.slabPagesMax - most).toBe(4);
  audit(machine.machine.keyspace);
});
