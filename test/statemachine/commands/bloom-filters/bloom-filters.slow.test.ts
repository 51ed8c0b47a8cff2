/** Bloom filters: the commands, the payloads of Redis, damaged input, and what a change costs. */
import { afterEach, describe, expect, it } from 'vitest';
import { newestLevel } from '../../../../src/levels.js';
import { ReplyBuffer } from '../../../../src/resp/reply-buffer.js';
import { encodeSettings } from '../../../../src/statemachine/entries/batch-format.js';
import { dumpOf, footerBytes } from '../../../../src/statemachine/payloads/dump-format.js';
import { currentLimits, setLimits } from '../../../harness/set-limits.js';
import { byTier } from '../../../harness/tiers/by-tier.js';
import { CommandMachine, restored } from '../../command-machine.js';
import { drain } from '../../long-replies.js';
import { allocatedBytes, blocksWithout } from '../../used-blocks.js';
import { argsOf, specOf } from '../../words.js';
import { Draw } from '../../write-samples.js';
import { earlyFilter, grownFilter, sampleItems } from './bloom-samples.js';

function start(maxmemory = 0): CommandMachine {
  const machine = new CommandMachine([['level', String(newestLevel())]]);
  const settings = { maxmemory: String(maxmemory), 'maxmemory-policy': 'allkeys-tlru' };
  machine.replay(encodeSettings(machine.nowMs, 1, Object.entries(settings)));
  return machine;
}

const named = (prefix: string, count: number) =>
  Array.from({ length: count }, (_, at) => prefix + at);
const ones = (count: number) => `*${count}\r\n${':1\r\n'.repeat(count)}`;
const bulkIn = (reply: string) => reply.slice(reply.indexOf('\r\n', reply.indexOf('$')) + 2, -2);
const dump = (machine: CommandMachine, key: string) => bulkIn(machine.run('DUMP', key));

/** Returns the iterators and chunks of BF.SCANDUMP. */
function chunksOf(machine: CommandMachine, key: string): (readonly [string, string])[] {
  const chunks: (readonly [string, string])[] = [];
  for (let iterator = '0'; ; ) {
    const reply = machine.run('BF.SCANDUMP', key, iterator);
    iterator = /:(\d+)/.exec(reply)![1]!;
    if (iterator === '0') return chunks;
    chunks.push([iterator, bulkIn(reply)]);
  }
}

describe('the filters of Redis', () => {
  it('have the same bits, sizes and replies here', () => {
    const machine = start();
    machine.run('BF.RESERVE', 'own', '0.01', '4', 'EXPANSION', '40');
    expect(machine.run('BF.MADD', 'own', ...sampleItems)).toBe(ones(10));
    expect(machine.run('RESTORE', 'other', '0', grownFilter)).toBe('+OK\r\n');
    expect(dump(machine, 'other')).toBe(dump(machine, 'own'));
    expect(machine.run('BF.INFO', 'other')).toBe(
      '*10\r\n+Capacity\r\n:164\r\n+Size\r\n:424\r\n+Number of filters\r\n:2\r\n' +
        '+Number of items inserted\r\n:10\r\n+Expansion rate\r\n:40\r\n',
    );
    expect(machine.run('BF.DEBUG', 'other')).toContain(
      'bytes:256 bits:2048 hashes:9 hashwidth:64 capacity:160 size:6 ratio:0.0025',
    );
    expect(machine.run('TYPE', 'other')).toBe('+MBbloom--\r\n');
  });

  it('of early versions find their items, grow, and are dumped as they came', () => {
    const machine = start();
    machine.run('RESTORE', 'f', '0', earlyFilter);
    expect(dump(machine, 'f').slice(0, -footerBytes)).toBe(earlyFilter.slice(0, -footerBytes));
    machine.run('BF.MADD', 'f', ...named('more', 20));
    expect(machine.run('BF.MEXISTS', 'f', ...sampleItems, ...named('more', 20))).toBe(ones(30));
    expect(machine.run('BF.DEBUG', 'f')).toContain('bytes:64 bits:512 hashes:10 hashwidth:32');
  });

  it('are refused while a member may not know them', () => {
    const machine = new CommandMachine([['level', '5']]);
    expect(machine.run('RESTORE', 'f', '0', grownFilter)).toMatch(/^-ERR Bad data format: values/);
    expect(specOf('restore').levelOf!(argsOf('RESTORE', 'f', '0', grownFilter))).toBe(6);
  });
});

it.each([
  ['BF.RESERVE f 0.1 5', '-ERR item exists'],
  ['BF.RESERVE n 1 5', '-ERR error rate must be in the range'],
  ['BF.RESERVE n 0.1 0', '-ERR capacity must be in the range'],
  ['BF.RESERVE n 0.1 5 NONSCALING EXPANSION 2', '-Nonscaling filters cannot expand'],
  ['BF.RESERVE n 0.01 1000000000', '-ERR a Bloom filter has at most 400 MB'],
  ['BF.RESERVE n 0.01 1000000', '-OOM'],
  ['BF.INSERT n NOCREATE ITEMS a', '-ERR not found'],
  ['BF.INSERT n CAPACITY 1 ITEMS', '-ERR wrong number of arguments'],
  ['BF.ADD string a', '-WRONGTYPE'],
  ['BF.EXISTS string a', ':0'],
  ['BF.CARD n', ':0'],
  ['BF.INFO f EXPANSION', '*1\r\n$-1'],
  ['BF.MADD f a b c', '*2\r\n:0\r\n-ERR non scaling filter is full\r\n'],
  ['BF.MADD wide a b c', '*2\r\n:0\r\n-OOM'],
  ['BF.LOADCHUNK f 100 x', '-ERR invalid offset'],
  ['BF.LOADCHUNK f 10 xx', '-ERR invalid chunk'],
  ['BF.LOADCHUNK n 1 x', '-ERR received bad data'],
  ['SORT f', '-WRONGTYPE'],
])('%s changes nothing, and answers %j', (command, reply) => {
  const machine = start(50_000);
  machine.run('SET', 'string', 'x');
  machine.run('BF.INSERT', 'f', 'CAPACITY', '1', 'NONSCALING', 'ITEMS', 'a');
  machine.run('BF.INSERT', 'wide', 'CAPACITY', '1', 'EXPANSION', '32768', 'ITEMS', 'a');
  const { keyspace } = machine.machine;
  const { changes } = keyspace;
  expect(machine.run(...command.split(' ')).slice(0, reply.length)).toBe(reply);
  expect(keyspace.changes).toBe(changes);
});

it.each(
  byTier({ quick: 2 }, [
    [0.01, 1, []],
    [0.01, 6, []],
    [0.01, 1, ['NONSCALING']],
    [0.1, 1, ['NONSCALING']],
    [0.24, 1, ['NONSCALING']],
  ]),
)('false positives stay below %d, at %d times the capacity %j', (rate, times, options) => {
  const machine = start();
  const [capacity, others] = [
    byTier({ usual: 2000, full: 100_000 }),
    byTier({ usual: 20_000, full: 1_000_000 }),
  ];
  machine.run('BF.RESERVE', 'f', String(rate), String(capacity), ...options);
  const count = (command: string, prefix: string, total: number) => {
    let found = 0;
    for (let at = 0; at < total; at += 1000) {
      found += machine.run(command, 'f', ...named(`${prefix}${at}:`, 1000)).split(':1').length - 1;
    }
    return found;
  };
  // Items that seem to be there do not count, so more are needed to fill the filter.
  count('BF.MADD', 'in', (options.length === 0 ? times : 2) * capacity);
  expect(count('BF.MEXISTS', 'in', times * capacity)).toBe(times * capacity);
  expect(count('BF.MEXISTS', 'out', others) / others).toBeLessThanOrEqual(rate);
});

describe('a large filter', () => {
  const items = named('item', 3000);
  function filled(): CommandMachine {
    const machine = start();
    machine.run('BF.RESERVE', 'f', '0.01', '500000');
    machine.run('BF.MADD', 'f', ...items);
    return machine;
  }

  it('has its charge from the start, takes memory only when used, and frees all of it', () => {
    const machine = start();
    const { keyspace } = machine.machine;
    machine.run('BF.RESERVE', 'f', '0.01', '100000000');
    const { usedBytes } = keyspace;
    expect(usedBytes).toBeGreaterThan(137_000_000);
    machine.run('BF.MADD', 'f', 'a', 'b');
    expect(keyspace.usedBytes).toBe(usedBytes);
    expect(allocatedBytes(keyspace)).toBeLessThan(10_000);
    expect(blocksWithout(machine, ['f'])).toBe(0);
  });

  it('moves in snapshots, payloads and chunks', { tags: 'release' }, () => {
    const machine = restored(filled());
    const payload = dump(machine, 'f');
    machine.run('RESTORE', 'dumped', '0', payload);
    for (const chunk of chunksOf(machine, 'f')) machine.run('BF.LOADCHUNK', 'loaded', ...chunk);
    for (const key of ['f', 'dumped', 'loaded']) {
      expect(machine.run('BF.MEXISTS', key, ...items)).toBe(ones(items.length));
      expect(dump(machine, key) === payload).toBe(true);
    }
  });

  it('is not copied when an item is added to it or to its copy', () => {
    const machine = filled();
    const { keyspace } = machine.machine;
    machine.run('COPY', 'f', 'copy');
    const before = allocatedBytes(keyspace);
    expect(machine.run('BF.ADD', 'copy', 'new')).toBe(':1\r\n');
    expect(allocatedBytes(keyspace) - before).toBeLessThan(before / 20);
    expect(machine.run('BF.EXISTS', 'f', 'new')).toBe(':0\r\n');
  });

  it.each(['DUMP f', 'BF.SCANDUMP f 1000'])('%s shows it as it was at the command', (command) => {
    const machine = filled();
    const words = command.split(' ');
    const expected = machine.run(...words);
    const reply = new ReplyBuffer(() => {}, true);
    machine.applyTo(reply, specOf(words[0]!).opcode, argsOf(...words));
    let pieces = 0;
    const sent = drain(reply, () => machine.run('BF.MADD', 'f', ...named(`${pieces++}:`, 100)));
    expect(pieces).toBeGreaterThan(2);
    expect(sent === expected).toBe(true);
  });
});

it('damaged payloads and chunks are refused, or give a filter that works', () => {
  const machine = start(1_000_000);
  const draw = new Draw(55);
  machine.run('RESTORE', 'good', '0', grownFilter);
  const header = chunksOf(machine, 'good')[0]![1];
  const changes = `${header}\0\0\0\x09\0\0\0\x02ab`;
  const damaged = (text: string) => {
    const at = draw.below(text.length);
    const byte = String.fromCharCode(draw.of([0, 1, 0x80, 0x81, 0xff, draw.below(256)]));
    return text.slice(0, at) + draw.of([byte, byte, '']) + draw.of([text.slice(at + 1), '']);
  };
  const payload = () => {
    const value = Buffer.from(damaged(grownFilter.slice(1, -footerBytes)), 'latin1');
    return Buffer.from(dumpOf(7, [value])).toString('latin1');
  };
  const outcomes = new Set<string>();
  for (let round = 0; round < byTier({ quick: 300, usual: 1500, full: 100_000 }); round++) {
    const kind = round % 3;
    if (kind === 2) machine.run('COPY', 'good', 'f');
    const reply = [
      () => machine.run('RESTORE', 'f', '0', payload()),
      () => machine.run('BF.LOADCHUNK', 'f', '1', damaged(header)),
      () => machine.run('BF.LOADCHUNK', 'f', '-1', damaged(changes)),
    ][kind]!();
    expect(reply).toMatch(/^(\+OK|-ERR Bad data format|-ERR received bad data)/);
    outcomes.add(kind + reply[0]!);
    if (reply === '+OK\r\n') {
      const isAdded = machine.run('BF.ADD', 'f', 'new')[0] === ':';
      expect(machine.run('BF.EXISTS', 'f', 'new')).toBe(`:${Number(isAdded)}\r\n`);
      expect(machine.run('RESTORE', 'f', '0', dump(machine, 'f'), 'REPLACE')).toBe('+OK\r\n');
    } else if (kind === 2) expect(dump(machine, 'f')).toBe(dump(machine, 'good'));
    else expect(machine.run('EXISTS', 'f')).toBe(':0\r\n');
    machine.run('DEL', 'f');
  }
  expect(outcomes.size).toBe(6);
  expect(blocksWithout(machine, ['good'])).toBe(0);
});

describe('a filter with a thousand hashes', () => {
  const machine = start();
  machine.run('BF.INSERT', 'f', 'ERROR', '1e-300', 'ITEMS', 'a');
  const items = Array.from({ length: 200 }, () => 'a');
  const before = currentLimits();
  afterEach(() => setLimits(before));

  it('refuses a command whose work is out of proportion to its items', () => {
    setLimits({ bloomProbesBase: 20_000 });
    expect(machine.run('BF.MEXISTS', 'f', ...items)).toMatch(/^-ERR .* too many bits/);
    expect(machine.run('BF.MADD', 'f', ...items)).toMatch(/:0\r\n-ERR .* too many bits/);
    expect(machine.run('BF.MEXISTS', 'f', ...items.slice(0, 20))).toBe(ones(20));
    expect(machine.run('BF.MADD', 'usual', ...named('item', 2000))).not.toContain('-ERR');
  });

  it.each(['BF.EXISTS', 'BF.ADD'])(
    'counts the bits of %s towards the steps of a script',
    (name) => {
      setLimits({ scriptCallStepsMax: 100_000 });
      const script = `for at = 1, 100 do redis.call('${name}', KEYS[1], 'a') end`;
      expect(machine.run('EVAL', script, '1', 'f')).toContain('too many steps');
      expect(machine.run('EVAL', script, '1', 'small')).toBe('$-1\r\n');
    },
  );
});
