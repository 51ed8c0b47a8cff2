/** SET and DELEX with IFUNCHANGED, and SET with NOEVICT, as they are applied. */
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { agreedLimits } from '../../../../src/agreed-limits.js';
import { fenceSpec } from '../../../../src/statemachine/parts/history/history-part.js';
import { linkApplySpec } from '../../../../src/statemachine/parts/links/link-commands.js';
import { neededLevel } from '../../../../src/statemachine/specs/command-spec.js';
import { byTier } from '../../../harness/tiers/by-tier.js';
import { CommandMachine, restored } from '../../command-machine.js';
import { argsOf, specOf } from '../../words.js';

const [ok, nil] = ['+OK\r\n', '$-1\r\n'];

function start(settings: Record<string, string> = {}): CommandMachine {
  const all = { level: '10', 'maxmemory-policy': 'allkeys-tlru', ...settings };
  const node = new CommandMachine(Object.entries(all));
  node.run('GET', 'k');
  return node;
}

const positionOf = ({ machine }: CommandMachine) => String(machine.appliedIndex);
const fill = (node: CommandMachine, position: string, ...more: string[]) =>
  node.run('SET', 'k', 'row', 'IFUNCHANGED', position, ...more);
const names = (count: number, start = 'other') =>
  Array.from({ length: count }, (_, nth) => `${start}${nth}`);

function run(node: CommandMachine, lines: string): void {
  for (const line of lines.split('; ')) {
    const words = line.split(' ');
    if (words[0] === 'WAIT') node.nowMs += Number(words[1]);
    else if (words[0] === 'FENCE') node.runArgs(fenceSpec.opcode, argsOf('TGCACHE', ...words));
    else expect(node.run(...words), line).not.toMatch(/^-/);
  }
}

const invalidating = [
  'DEL k',
  'UNLINK x k',
  'GETDEL k',
  'DELEX k',
  'DELEX k IFEQ old',
  'DELIFEQ k old',
  'EXPIRE k 0',
  'GETEX k PXAT 1',
  'MSETEX 1 k new XX',
  'SUNIONSTORE k none',
  'BITOP OR k none',
  'SET k old',
  'SET k new XX',
  'SET k new PXAT 1',
  'APPEND k x',
  'SET k new; DEL k',
  'SET k new PX 5; WAIT 10; GET k',
  'SET k new; RENAME k x',
  'SET k new; MOVE k 2',
  'SET x 1; COPY x k REPLACE',
  'FLUSHALL',
  'FLUSHDB',
  'SWAPDB 0 1',
  'FENCE k',
  'FENCE ',
  "EVAL redis.call('DEL','k') 0",
];
const harmless = [
  'GET k',
  'GETEX k',
  'DEL x',
  'SET x 1',
  'FENCE kk',
  'SET k new IFUNCHANGED 0',
  'DELEX k IFUNCHANGED 0',
];

describe.each(['DEL k', 'SET k old'])('a fill of what was read after %s', (first) => {
  it.each([...invalidating, ...harmless])('and then %s', (lines) => {
    const node = start();
    run(node, first);
    const position = positionOf(node);
    run(node, lines);
    expect(fill(node, position)).toBe(harmless.includes(lines) ? ok : nil);
    expect(fill(node, positionOf(node))).toBe(ok);
  });
});

it('a restored replica decides the same after any commands', () => {
  // A deletion whose condition fails on another value is no invalidation.
  const certain = invalidating.filter((each) => !each.includes('IFEQ'));
  const lines = fc.array(fc.constantFrom(...certain, ...harmless), { maxLength: 4 });
  fc.assert(
    fc.property(lines, lines, (before, after) => {
      const node = start();
      for (const each of before) run(node, each);
      const position = positionOf(node);
      for (const each of after) run(node, each);
      const copy = restored(node);
      const expected = after.every((each) => harmless.includes(each)) ? ok : nil;
      expect([fill(node, position), copy.replay(node.entries.at(-1)!)]).toEqual([
        expected,
        expected,
      ]);
      expect(copy.state().equals(node.state())).toBe(true);
    }),
    { numRuns: byTier({ quick: 10, usual: 300 }) },
  );
});

it.each([
  ['GETEX k EX 100', ok],
  ['GETEX k PXAT never', ok],
  ['INCREX k PXAT 1', nil],
])('only a TTL in the past invalidates an absent key: %s', (line, reply) => {
  const node = start();
  run(node, line);
  expect(fill(node, '1')).toBe(reply);
});

it('a value that came and was evicted counts', () => {
  const node = start({ maxkeys: '1' });
  run(node, 'SET k new; SET x 1; SET y 1');
  expect([node.run('GET', 'k'), fill(node, '1')]).toEqual([nil, nil]);
});

it.each([
  ['k', 'keep', nil],
  ['x', 'keep', ok],
  ['x', ['k'], nil],
])('a link deletes the absent key %s, with the copies %j', (key, copies, reply) => {
  const node = start();
  const next = JSON.stringify({ at: 'c 1', prefixes: [''], copies });
  node.runArgs(linkApplySpec.opcode, argsOf('link-apply', 'eu', '0', next, '', 'x 0 0', key, ''));
  expect(fill(node, '1')).toBe(reply);
});

it('another database does not count, nor a script that was undone', () => {
  const node = start();
  node.runIn(1, 'DEL', 'k');
  const script = "redis.call('DEL','k') redis.call('FLUSHALL') while true do end";
  expect(node.run('EVAL', script, '0')).toMatch(/^-/);
  expect(fill(node, '1')).toBe(ok);
});

it('a deletion earlier in the same entry counts', () => {
  const script = "redis.call('DEL','k') return redis.call('SET','k','row','IFUNCHANGED',1)";
  expect(start().run('EVAL', script, '0')).toBe(nil);
});

it('positions of the future, of a shard and from before a restore are refused', () => {
  const node = start();
  for (const position of ['2', `1@${'a'.repeat(40)}@1`]) expect(fill(node, position)).toBe(nil);
  node.machine.beginLog(10);
  for (let index = 0; index <= 10; index++) expect(fill(node, String(index))).toBe(nil);
  expect(fill(node, '11')).toBe(ok);
});

it('a refresh deletes only what it has seen, and a fill tells its position', () => {
  const node = start();
  expect(fill(node, '1', 'WITHPOSITION')).toBe('$3\r\n2-0\r\n');
  expect(fill(node, '2-0')).toMatch(/^-ERR invalid position/);
  expect(['1', '2'].map((at) => node.run('DELEX', 'k', 'IFUNCHANGED', at))).toEqual([
    ':0\r\n',
    ':1\r\n',
  ]);
  run(node, 'SADD k member');
  expect(fill(node, positionOf(node))).toMatch(/^-WRONGTYPE/);
});

it('each guard must have its value', () => {
  const node = start();
  run(node, 'SET right 1; SET wrong 2; SADD set 1');
  const replies = ['absent', 'wrong', 'set', 'right'].map((key) =>
    fill(node, '1', 'GUARD', 'right', '1', 'GUARD', key, '1'),
  );
  expect(replies).toEqual([nil, nil, nil, ok]);
});

it.each([
  'IFUNCHANGED',
  'IFUNCHANGED 1 NX',
  'IFUNCHANGED 1 GET',
  'IFUNCHANGED 1 IFUNCHANGED 1',
  'IFUNCHANGED 1 GUARD g',
  'GUARD g 1',
  'WITHPOSITION',
  'NOEVICT',
  'KEEPTTL NOEVICT',
])('SET k v %s is a syntax error', (options) => {
  expect(start().run('SET', 'k', 'v', ...options.split(' '))).toBe('-ERR syntax error\r\n');
});

it('any options either need level 10 and are a syntax error below it, or work as before', () => {
  const [older, newer] = [start({ level: '9' }), start()];
  const known = fc.constantFrom(
    'IFUNCHANGED',
    'IFUNCHANGED 1',
    'GUARD g 1',
    'WITHPOSITION',
    'NOEVICT',
    'PX 9',
    'NX',
    '1@@2',
  );
  fc.assert(
    fc.property(fc.array(fc.oneof(known, known, fc.string()), { maxLength: 4 }), (options) => {
      const words = [
        'SET',
        `k${positionOf(older)}`,
        'v',
        ...options.flatMap((each) => each.split(' ')),
      ];
      const reply = newer.run(...words);
      const isNew = neededLevel(specOf('set'), argsOf(...words)) === 10;
      expect(older.run(...words)).toBe(isNew ? '-ERR syntax error\r\n' : reply);
    }),
    { numRuns: byTier({ quick: 200, usual: 5000 }) },
  );
  expect(older.run('DELEX', 'k', 'IFUNCHANGED', '1')).toMatch(/^-ERR Invalid condition/);
  expect(older.state().includes('removal-history')).toBe(false);
});

it.each([0, 1])(
  'the history ends at its limits, here exceeded by %i',
  { tags: 'release' },
  (more) => {
    const [removing, idle, fencing] = [start(), start(), start()];
    for (const count of [0, more])
      removing.run('DEL', ...names(agreedLimits.historyRemovalsMax / 2 + count));
    for (let index = 2; index <= agreedLimits.historyEntriesMax + more; index++)
      idle.machine.skipEntry(index);
    for (const name of names(agreedLimits.historyFencesMax + more)) run(fencing, `FENCE ${name}`);
    for (const node of [removing, idle, fencing]) {
      const copy = restored(node);
      expect(copy.state().equals(node.state())).toBe(true);
      expect([fill(node, '1'), fill(copy, '1')]).toEqual(more === 0 ? [ok, ok] : [nil, nil]);
    }
  },
);

it('no load of a second is refused beside 5,000 deletions and 5,000 evictions a second', {
  tags: 'release',
}, () => {
  const node = start({ maxkeys: '100' });
  const positions: string[] = [];
  let refused = 0;
  for (let ms = 0; ms < 11_000; ms++, node.nowMs++) {
    positions.push(positionOf(node));
    for (const name of names(5, `${ms}:`)) {
      node.run('DEL', `absent${name}`);
      node.run('SET', name, '1');
    }
    if (ms >= 1000 && node.run('SET', `row${ms}`, '1', 'IFUNCHANGED', positions[ms - 1000]!) !== ok)
      refused++;
  }
  expect(node.machine.keyspace.stats.evicted).toBeGreaterThan(55_000);
  expect(refused).toBe(0);
});

describe('NOEVICT', () => {
  it.each(['allkeys-tlru', 'volatile-tlru', 'tlru-due'])(
    'protects a key under %s until it expires',
    (policy) => {
      const first = start({ maxkeys: '3', 'maxmemory-policy': policy, 'max-ttl': '100' });
      run(first, 'SET k 1 EX 5 NOEVICT; SET plain 1 EX 5; EXPIRE k 500');
      const node = restored(first);
      for (const name of names(30)) run(node, `SET ${name} 1 EX 900`);
      expect([node.run('TTL', 'k'), node.run('GET', 'plain')]).toEqual([':100\r\n', nil]);
      run(node, 'WAIT 100000; GET k');
      expect(node.machine.keyspace.protectedKeys).toBe(0);
    },
  );

  it.each(['PERSIST k', 'SET k 2', 'DEL k; SET k 2 EX 5'])('ends with %s', (lines) => {
    for (const ttl of ['0', '5', '60']) {
      const node = start({ 'default-ttl': ttl });
      run(node, `SET k 1 EX 5 NOEVICT; WAIT 1; ${lines}`);
      expect(node.machine.keyspace).toMatchObject({ protectedKeys: 0, protectedBytes: 0 });
    }
  });
});
