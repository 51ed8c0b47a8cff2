/** What random comparisons with Redis 7.0 cannot show of streams, such as IDs from the clock. */
import { describe, expect, it, vi } from 'vitest';
import { newestLevel } from '../../../../src/levels.js';
import { dumpOfJson, jsonOfDump } from '../../../../src/move/json/collection-json.js';
import { ItemTree } from '../../../../src/statemachine/keyspace/trees/item-tree.js';
import { byTier } from '../../../harness/tiers/by-tier.js';
import { CommandMachine, restored } from '../../command-machine.js';
import { random } from '../../keyspace/keyspace-helpers.js';

const newMachine = () => new CommandMachine([['level', String(newestLevel())]]);
/** Replies without lengths and line ends. */
const plain = (reply: string) => reply.replace(/(\$-?\d+)?\r\n/g, ' ').trim();

describe('XADD', () => {
  it('takes IDs from the clock, which never go back', () => {
    const machine = newMachine();
    const add = (id: string) => plain(machine.run('XADD', 's', id, 'f', 'v'));
    machine.nowMs = 2_000_000_000_000;
    expect(add('*')).toBe('2000000000000-0');
    expect(add('*')).toBe('2000000000000-1');
    machine.nowMs += 5;
    expect(add('*')).toBe('2000000000005-0');
    expect(add('2000000000009-18446744073709551615')).toContain('2000000000009-');
    expect(add('2000000000009-*')).toMatch(/^-ERR The ID specified in XADD is equal or smaller/);
    expect(add('*')).toBe('2000000000010-0');
    expect(machine.run('XLEN', 's')).toBe(':5\r\n');
  });

  it('with ~ removes whole blocks, and at most LIMIT entries', () => {
    const machine = newMachine();
    for (let each = 1; each <= 1000; each++) machine.run('XADD', 's', `${each}-0`, 'f', 'v');
    expect(machine.run('XTRIM', 's', 'MAXLEN', '~', '930', 'LIMIT', '40')).toBe(':25\r\n');
    expect(machine.run('XTRIM', 's', 'MAXLEN', '~', '930')).toBe(':25\r\n');
    expect(machine.run('XTRIM', 's', 'MINID', '~', '120')).toBe(':50\r\n');
    expect(machine.run('XTRIM', 's', 'MINID', '=', '120')).toBe(':19\r\n');
    expect(plain(machine.run('XRANGE', 's', '-', '+', 'COUNT', '1'))).toContain('120-0');
  });
});

describe('entries-read and lag of a group', () => {
  /** Entries 1-0 to 10-0, of which group g has read the first. */
  function streamAt(level: number) {
    const machine = new CommandMachine([['level', String(level)]]);
    for (let each = 1; each <= 10; each++) machine.run('XADD', 's', `${each}-0`, 'f', 'v');
    machine.runSub('xgroup|create', 's', 'g', '0');
    const counters = () =>
      /entries-read .*/
        .exec(plain(machine.runSub('xinfo|groups', 's')))![0]
        .match(/-?\d+/g)!
        .join();
    const read = (count: number) => {
      machine.run('XREADGROUP', 'GROUP', 'g', 'c', 'COUNT', String(count), 'STREAMS', 's', '>');
      return counters();
    };
    expect(read(1)).toBe('1,9');
    return { machine, read, counters };
  }

  // The numbers of level 5 are those of 0.4.0, and the numbers of level 6 those of Redis 8.8.
  it.each([
    [5, ['XTRIM', 's', 'MAXLEN', '4'], '2,8', '5,5'],
    [6, ['XTRIM', 's', 'MAXLEN', '4'], '7,3', '10,0'],
    [6, ['XTRIM', 's', 'MINID', '7'], '7,3', '10,0'],
    [6, ['XADD', 's', 'MAXLEN', '4', '11-0', 'f', 'v'], '8,3', '11,0'],
  ])('at level %i after %j', (level, trim, afterOne, afterAll) => {
    const { machine, read } = streamAt(level);
    machine.run(...trim);
    expect([read(1), read(100)]).toEqual([afterOne, afterAll]);
  });

  it.each([
    [5, '12,-2'],
    [6, '10,0'],
  ])('at level %i with more ENTRIESREAD than there were entries', (level, expected) => {
    const { machine, counters } = streamAt(level);
    machine.runSub('xgroup|setid', 's', 'g', '$', 'ENTRIESREAD', '12');
    expect(counters()).toBe(expected);
    machine.runSub('xgroup|destroy', 's', 'g');
    machine.runSub('xgroup|create', 's', 'g', '$', 'ENTRIESREAD', '12');
    expect(counters()).toBe(expected);
  });

  it.each([
    [5, '4,6'],
    [6, '10,0'],
  ])('at level %i when a group that was miscounted gets the last entry', (level, expected) => {
    const { machine, read } = streamAt(level);
    machine.runSub('xgroup|setid', 's', 'g', '8-0', 'ENTRIESREAD', '2');
    expect([read(1), read(1)]).toEqual(['3,7', expected]);
  });
});

describe('references of consumer groups', () => {
  /** Entries 1-0 to 4-0. Group g has 1 and 2 pending and got 3 acknowledged; h has read nothing. */
  function withGroups(): CommandMachine {
    const machine = newMachine();
    for (const id of ['1-0', '2-0', '3-0', '4-0']) machine.run('XADD', 's', id, 'f', 'v');
    machine.runSub('xgroup|create', 's', 'g', '0');
    machine.run('XREADGROUP', 'GROUP', 'g', 'c', 'COUNT', '3', 'STREAMS', 's', '>');
    machine.run('XACK', 's', 'g', '3-0');
    return machine;
  }
  const pending = (machine: CommandMachine) => plain(machine.run('XPENDING', 's', 'g'));

  it('XDELEX keeps them, deletes them, or leaves the entry', () => {
    const machine = withGroups();
    const ids = ['IDS', '5', '1-0', '2-0', '3-0', '4-0', '9-0'];
    expect(machine.run('XDELEX', 's', 'ACKED', ...ids)).toBe(
      '*5\r\n:2\r\n:2\r\n:1\r\n:2\r\n:-1\r\n',
    );
    expect(machine.run('XDELEX', 's', 'IDS', '1', '1-0')).toBe('*1\r\n:1\r\n');
    expect(pending(machine)).toMatch(/^\*4 :2 /);
    expect(machine.run('XDELEX', 's', 'DELREF', 'IDS', '2', '1-0', '2-0')).toBe(
      '*2\r\n:-1\r\n:1\r\n',
    );
    expect(pending(machine)).toMatch(/^\*4 :0 /);
    expect(machine.run('XDELEX', 'none', 'IDS', '1', '1-0')).toBe('*1\r\n:-1\r\n');
    expect(machine.run('XDELEX', 's', 'IDS', '2', '1-0')).toContain(
      '`numids` parameter must match',
    );
  });

  it('XACKDEL deletes an entry once no other group needs it', () => {
    const machine = withGroups();
    machine.runSub('xgroup|create', 's', 'h', '0');
    const ackdel = (...words: string[]) => machine.run('XACKDEL', 's', ...words);
    expect(ackdel('g', 'ACKED', 'IDS', '2', '1-0', '3-0')).toBe('*2\r\n:2\r\n:-1\r\n');
    machine.run('XREADGROUP', 'GROUP', 'h', 'c', 'STREAMS', 's', '>');
    expect(ackdel('h', 'ACKED', 'IDS', '2', '1-0', '2-0')).toBe('*2\r\n:1\r\n:2\r\n');
    expect(ackdel('g', 'IDS', '1', '2-0')).toBe('*1\r\n:1\r\n');
    expect(machine.run('XLEN', 's')).toBe(':2\r\n');
  });

  it('XTRIM and XADD leave entries that are needed, or forget them', () => {
    const machine = withGroups();
    expect(machine.run('XTRIM', 's', 'MAXLEN', '0', 'ACKED')).toBe(':1\r\n');
    expect(plain(machine.run('XRANGE', 's', '-', '+'))).not.toContain('3-0');
    machine.run('XADD', 's', 'DELREF', 'MAXLEN', '2', '5-0', 'f', 'v');
    expect(machine.run('XLEN', 's')).toBe(':2\r\n');
    expect(pending(machine)).toMatch(/^\*4 :0 /);
  });
});

it('a stream survives DUMP, RESTORE, COPY, a snapshot and an ended script', () => {
  const machine = newMachine();
  for (let each = 1; each <= 60; each++) {
    const fields = each % 7 === 0 ? ['other', 'x'.repeat(3000)] : ['f', String(each)];
    machine.run('XADD', 's', `${each}-${each % 3}`, ...fields);
  }
  machine.run('XDEL', 's', '1-1', '30-0');
  machine.runSub('xgroup|create', 's', 'g', '0');
  machine.run('XREADGROUP', 'GROUP', 'g', 'alice', 'COUNT', '20', 'STREAMS', 's', '>');
  machine.run('XREADGROUP', 'GROUP', 'g', 'bob', 'COUNT', '2', 'STREAMS', 's', '>');
  const full = (key: string, of = machine) =>
    of.runSub('xinfo|stream', key, 'FULL', 'COUNT', '0').replace(/radix[\s\S]*?last-generated/, '');
  const whole = full('s');
  const dump = machine.run('DUMP', 's');
  const payload = dump.slice(dump.indexOf('\n') + 1, -2);
  expect(machine.run('RESTORE', 'restored', '0', payload)).toBe('+OK\r\n');
  expect(full('restored')).toBe(whole);
  machine.run('COPY', 's', 'copy');
  machine.run('XADD', 's', '*', 'f', 'v');
  machine.run('XACK', 's', 'g', '2-2');
  expect(full('copy')).toBe(whole);
  const before = machine.state();
  const script = "redis.call('XADD', KEYS[1], '*', 'f', 'v') while true do end";
  expect(machine.run('EVAL', script, '1', 's')).toMatch(/^-/);
  expect(machine.run('XLEN', 's')).toBe(':59\r\n');
  expect(before.length).toBeGreaterThan(0);
  const other = restored(machine);
  expect(full('s', other)).toBe(full('s'));
  machine.run('DEL', 's', 'copy', 'restored');
  expect(machine.machine.keyspace.usedBytes).toBe(0);
});

it('JSON has the entries, unless there is more to keep', () => {
  const machine = newMachine();
  machine.run('XADD', 's', '1-0', 'b', '1', 'a', '2');
  machine.run('XADD', 's', '2-5', 'b', '3');
  const dumped = () => {
    const dump = machine.run('DUMP', 's');
    return Buffer.from(dump.slice(dump.indexOf('\n') + 1, -2), 'latin1');
  };
  const json = jsonOfDump(dumped());
  expect(json).toEqual([
    ['1-0', 'b', '1', 'a', '2'],
    ['2-5', 'b', '3'],
  ]);
  const payload = Buffer.from(dumpOfJson('stream', json)).toString('latin1');
  machine.run('RESTORE', 'again', '0', payload);
  expect(machine.run('XRANGE', 'again', '-', '+')).toBe(machine.run('XRANGE', 's', '-', '+'));
  machine.run('XDEL', 's', '2-5');
  expect(jsonOfDump(dumped())).toBe(null);
  machine.run('DEL', 's');
  machine.runSub('xgroup|create', 's', 'g', '$', 'MKSTREAM');
  machine.runSub('xgroup|destroy', 's', 'g');
  expect(jsonOfDump(dumped())).toBe(null);
  for (const [value, error] of [
    [[], 'must be an array of entries'],
    [[['1-0', 'f']], 'entry 1 of its value must have an ID'],
    [[['x', 'f', 'v']], "'x' is not the ID of an entry"],
    [
      [
        ['1', 'f', 'v'],
        ['1', 'f', 'v'],
      ],
      'must be higher',
    ],
  ] as const) {
    expect(() => dumpOfJson('stream', value)).toThrow(error);
  }
});

it('XPENDING reads no more pending entries than it must to find those that are idle', () => {
  const machine = newMachine();
  const add = "for nth = 1, 1000 do redis.call('XADD', KEYS[1], nth, 'f', 'v') end";
  machine.run('EVAL', add, '1', 's');
  machine.runSub('xgroup|create', 's', 'g', '0');
  machine.run('XREADGROUP', 'GROUP', 'g', 'a', 'COUNT', '500', 'STREAMS', 's', '>');
  machine.nowMs += 1000;
  machine.run('XREADGROUP', 'GROUP', 'g', 'b', 'STREAMS', 's', '>');
  const read = vi.spyOn(ItemTree.prototype, 'next');
  const idle = (count: number, ...more: string[]) => {
    const words = ['s', 'g', 'IDLE', '500', '200', '+', String(count), ...more];
    return machine.run('XPENDING', ...words).match(/\b\d+-0/g) ?? [];
  };
  expect(idle(2)).toEqual(['200-0', '201-0']);
  expect(read.mock.calls.length).toBeLessThan(10);
  read.mockRestore();
  expect(idle(1000)).toHaveLength(301);
  expect(idle(250, 'a')).toHaveLength(250);
  expect(idle(250, 'b')).toEqual([]);
});

it.each([2, 40])('XPENDING finds %i busy consumers among many, and charges for all', (busy) => {
  const machine = newMachine();
  const add = "for nth = 1, 2400 do redis.call('XADD', KEYS[1], nth, 'f', 'v') end";
  machine.run('EVAL', add, '1', 's');
  machine.runSub('xgroup|create', 's', 'g', '0');
  const create = "for nth = 1, 600 do redis.call('XGROUP', 'CREATECONSUMER', 's', 'g', nth) end";
  machine.run('EVAL', create, '1', 's');
  const names = Array.from({ length: busy }, (_, at) => String(600 - 15 * at));
  const count = String(2400 / busy);
  for (const name of names) {
    machine.run('XREADGROUP', 'GROUP', 'g', name, 'COUNT', count, 'STREAMS', 's', '>');
  }
  const read = vi.spyOn(ItemTree.prototype, 'next');
  const charged = vi.spyOn(machine.machine.keyspace.budget, 'visited');
  const owners = [...names].sort().map((name) => `*2 ${name} ${count}`);
  expect(plain(machine.run('XPENDING', 's', 'g'))).toBe(
    `*4 :2400 1-0 2400-0 *${busy} ${owners.join(' ')}`.replace(/ (?=\d)/g, '  '),
  );
  expect(read.mock.calls.length < 10).toBe(busy === 2);
  expect(charged).toHaveBeenCalledWith(600 * 20);
  read.mockRestore();
  const listed = plain(machine.run('XPENDING', 's', 'g', '-', '+', '2400')).matchAll(/-0 +(\d+)/g);
  expect([...listed].map(([, name]) => name)).toEqual(
    names.flatMap((name) => Array(2400 / busy).fill(name)),
  );
  expect(charged).toHaveBeenCalledWith(600 * 20 + 2400 / 2);
});

it('XPENDING selects by range, time and consumer, among few entries and among many', {
  tags: 'release',
}, () => {
  const machine = newMachine();
  const add = "for nth = 1, 6000 do redis.call('XADD', KEYS[1], nth, 'f', 'v') end";
  machine.run('EVAL', add, '1', 's');
  machine.runSub('xgroup|create', 's', 'g', '0');
  const draw = random(7);
  const all: { id: number; name: string; atMs: number }[] = [];
  while (all.length < 6000) {
    const name = 'aaaabbc'[draw(7)]!;
    const count = Math.min(1 + draw(name === 'c' ? 3 : 70), 6000 - all.length);
    machine.nowMs += 10;
    machine.run('XREADGROUP', 'GROUP', 'g', name, 'COUNT', String(count), 'STREAMS', 's', '>');
    for (let nth = 0; nth < count; nth++)
      all.push({ id: all.length + 1, name, atMs: machine.nowMs });
  }
  // Entries that were claimed are not in the order of their times.
  machine.nowMs += 10;
  for (const entry of all.filter(({ id }) => id % 97 === 0)) {
    machine.run('XCLAIM', 's', 'g', entry.name, '0', String(entry.id), 'JUSTID');
    entry.atMs = machine.nowMs;
  }
  for (let round = 0; round < byTier({ quick: 10, usual: 40, full: 1000 }); round++) {
    const [first, last] = [draw(2) * draw(6000), 6000 - draw(2) * draw(6000)];
    const [idleMs, count] = [10 * draw(3) * draw(120), [1, 50, 2100, 9000][draw(4)]!];
    const consumer = [[], ['a'], ['b'], ['c']][draw(4)]!;
    const expected = all
      .filter(({ id, atMs }) => id >= first && id <= last && machine.nowMs - atMs >= idleMs)
      .filter(({ name }) => (consumer[0] ?? name) === name)
      .slice(0, count)
      .map(({ id, name, atMs }) => `${id}-0\r\n$1\r\n${name}\r\n:${machine.nowMs - atMs}`);
    const range = [idleMs, first, last, count].map(String);
    const reply = machine.run('XPENDING', 's', 'g', 'IDLE', ...range, ...consumer);
    expect(reply.startsWith(`*${expected.length}\r\n`)).toBe(true);
    expect((reply.match(/\d+-0\r\n.+\r\n.\r\n:\d+/g) ?? []).join()).toBe(expected.join());
  }
});

it('XPENDING shows IDs and numbers of deliveries of any size', () => {
  const machine = newMachine();
  const sizes = [0n, 247n, 248n, 2n ** 47n - 1n, 2n ** 47n, 2n ** 48n, 2n ** 53n + 1n];
  const ids = sizes.flatMap((time) => sizes.map((sequence) => `${time}-${sequence}`)).slice(1);
  machine.runSub('xgroup|create', 's', 'g', '0', 'MKSTREAM');
  const expected = ids.map((id) => {
    const count = id.split('-')[1]!;
    machine.run('XADD', 's', id, 'f', 'v');
    machine.run('XCLAIM', 's', 'g', 'a', '0', id, 'FORCE', 'RETRYCOUNT', count);
    return `*4\r\n$${id.length}\r\n${id}\r\n$1\r\na\r\n:0\r\n:${count}\r\n`;
  });
  expect(machine.run('XPENDING', 's', 'g', '-', '+', '99')).toBe(`*48\r\n${expected.join('')}`);
});

it('RESTORE reads streams of Redis 7.2, with the time of the last delivery', () => {
  const machine = newMachine();
  const payload = [
    '15011000000000000000010000000000000001404545000000190002010101020181660281670200010201000100',
    '018176028177020501030100010101817802817902050100010401dfff020101856f746865720601010601ff0205',
    '0001010102030201670500030200000000000000010000000000000001bfb19ca0a2010000010000000000000005',
    '0000000000000000d5b19ca0a2010000010202616cbfb19ca0a20100000102030405000000010000000000000001',
    '000000000000000102626fd5b19ca0a2010000010203040500000001000000000000000500000000000000000168',
    '050081ffffffffffffffff00000a006466e102f35fd500',
  ].join('');
  const latin1 = Buffer.from(payload, 'hex').toString('latin1');
  expect(machine.run('RESTORE', 's', '0', latin1)).toBe('+OK\r\n');
  expect(plain(machine.run('XRANGE', 's', '-', '+'))).toBe(
    '*2 *2  1-1 *4  f  v  g  w *2  5-0 *2  other  1',
  );
  expect(plain(machine.runSub('xinfo|stream', 's', 'FULL'))).toContain('active-time :21542142465');
});

it.each([
  [5, '$8\r\nreleased'],
  [6, '$0\r\n\r\n:-1'],
])('at level %i RESTORE reads a stream of Redis 8.8 with a released entry', (level, owner) => {
  const machine = new CommandMachine([['level', String(level)]]);
  const payload = [
    '1b0110000001a2a2347e1b000000000000000029290000000f0002010001010181660200010201000100018176',
    '0204010201cae00200018177020401ff0281000001a2a23488fb0081000001a2a2347e1b000000020103677270',
    '81000001a2a23488fb000202000001a2a2347e1b0000000000000000617f34a2a201000001000001a2a23488fb',
    '00000000000000000000000000000000010105616c6963654d8934a2a20100004d8934a2a201000001000001a2',
    'a2347e1b000000000000000001000001a2a23488fb000000000000000040644064010470726f6401036f6e6581',
    '000001a2a2347e1b0001000e00129acdd3eca28836',
  ].join('');
  const latin1 = Buffer.from(payload, 'hex').toString('latin1');
  expect(machine.run('RESTORE', 's', '0', latin1)).toBe('+OK\r\n');
  expect(machine.run('XLEN', 's')).toBe(':2\r\n');
  const pending = machine.run('XPENDING', 's', 'grp', '-', '+', '10');
  expect(pending).toContain('1798017678875-0\r\n$5\r\nalice');
  expect(pending).toContain(`1798017681659-0\r\n${owner}`);
  expect(machine.run('XCLAIM', 's', 'grp', 'bob', '1000', '1798017681659-0')).toMatch(/^\*1/);
});
