/** What Redis counts as a use of a key counts here, for each command of the table. */
import { expect, it } from 'vitest';
import { newestLevel } from '../../../../src/levels.js';
import { ReplyBuffer } from '../../../../src/resp/reply-buffer.js';
import {
  keyspaceSpecs,
  keyspaceSubcommands,
} from '../../../../src/statemachine/commands/client-commands.js';
import { fullName } from '../../../../src/statemachine/specs/command-spec.js';
import { keyTexts } from '../../../../src/statemachine/specs/key-arguments.js';
import { CommandMachine } from '../../command-machine.js';
import { argsOf, specOf } from '../../words.js';
import { Draw, importedHash, writeSamples } from '../../write-samples.js';
import { find } from '../keyspace-helpers.js';

const creations = [
  'SET $ 1',
  'HSET $ a 1',
  'SADD $ a',
  'RPUSH $ 1 2',
  'GEOADD $ 1 1 a',
  'xgroup|create $ g 0 MKSTREAM',
  'JSON.SET $ . {"a":[1],"s":"x"}',
  'BF.ADD $ a',
  'PFADD $ a',
];

function start(level = newestLevel()) {
  const commands = new CommandMachine([['level', String(level)]]);
  const { machine } = commands;
  const { keyspace } = machine;
  const run = (line: string) => {
    const [name, ...words] = line.split(' ');
    return commands.runSub(name!, ...words);
  };
  const create = (creation: string, key: string) => {
    run(`DEL ${key}`);
    expect(run(creation.replace('$', key))).not.toMatch(/^-/);
    keyspace.uses.setUses(find(keyspace, key), 0, false);
    // Later writes are no longer part of the key's creation.
    commands.nowMs += 2000;
  };
  const uses = (key: string) => {
    const slot = find(keyspace, key);
    return slot < 0 ? null : keyspace.uses.countOf(slot);
  };
  return { commands, machine, run, create, uses };
}

const specs = [...keyspaceSpecs, ...keyspaceSubcommands].filter(
  ({ keys, group }) => keys.first > 0 && group !== 'scripting',
);

it('a write is one use of each key that it names, whatever the type and the outcome', () => {
  const { commands, create, uses } = start();
  const draw = new Draw(1);
  const samples = {
    ...writeSamples,
    'bless|set': () => ['k', 'NO-EVICT'],
    'bless|clear': () => ['k', 'NO-EVICT'],
    'himport|set': importedHash,
    'xgroup|create': () => ['k', 'h', '0'],
    'xgroup|setid': () => ['k', 'g', '0'],
    'xgroup|destroy': () => ['k', 'other'],
    'xgroup|createconsumer': () => ['k', 'g', 'c'],
    'xgroup|delconsumer': () => ['k', 'g', 'c'],
  };
  const wrong = new Set<string>();
  for (const spec of specs) {
    if (spec.kind !== 'write') continue;
    const name = fullName(spec);
    for (const creation of creations) {
      const words = (samples as typeof writeSamples)[name]!(draw, commands.nowMs);
      const args = argsOf(...name.split('|'), ...words);
      const keys = keyTexts(spec, args);
      if (spec.check(args, newestLevel()) !== null || new Set(keys).size < keys.length) continue;
      for (const key of keys) create(creation, key);
      commands.runArgs(spec.opcode, args);
      for (const key of keys) if ((uses(key) ?? 1) !== 1) wrong.add(`${name}: ${uses(key)}`);
    }
  }
  expect([...wrong]).toEqual([]);
});

const readForms = [
  'k',
  'k a',
  'k 0',
  'k 0 1',
  'k a a',
  'k - +',
  'k g',
  'k k',
  '1 k',
  'k $',
  'k $ 1',
  'k FIELDS 1 a',
  'k MEMBERS 1 a',
  'k 1 1 1 km',
  'k a 1 km',
  'k FROMMEMBER a BYRADIUS 1 km',
  'STREAMS k 0',
  'MEMORY k',
];

it('a read is a use, unless it only inspects the key as in Redis', () => {
  const { machine, create } = start();
  const replies = new ReplyBuffer();
  let touches = 0;
  machine.onTouch = () => touches++;
  const reads = specs.filter((spec) => spec.kind === 'read');
  const [answered, uncounted] = [new Set<string>(), new Set<string>()];
  for (const creation of creations) {
    create(creation, 'k');
    for (const spec of reads) {
      for (const form of readForms) {
        const args = argsOf(...fullName(spec).split('|'), ...form.split(' '));
        const fits = spec.arity < 0 ? args.count >= -spec.arity : args.count === spec.arity;
        if (!fits || !keyTexts(spec, args).includes('k')) continue;
        touches = 0;
        spec.read(
          machine.readContext(machine.nowMs, () => 0),
          args,
          replies,
        );
        if (replies.take()?.toString('latin1').startsWith('-')) continue;
        answered.add(fullName(spec));
        if (touches === 0) uncounted.add(fullName(spec));
      }
    }
  }
  expect(reads.map(fullName).filter((name) => !answered.has(name))).toEqual(['object|idletime']);
  expect([...uncounted].sort().join(' ')).toBe(
    'bless|get debug exists expiretime memory|usage object|encoding object|freq object|refcount ' +
      'pexpiretime pttl ttl type',
  );
});

it.each([
  [10, 0],
  [11, 1],
])('at level %i, EXPIRE and a refused SET NX count %i', (level, expected) => {
  const { create, run, uses } = start(level);
  for (const line of ['EXPIRE k 100', 'SET k 2 NX']) {
    create('SET $ 1', 'k');
    run(line);
    expect(uses('k')).toBe(expected);
  }
});

it('a script uses the keys of its commands, and not those that it only declares', () => {
  const { commands, create, uses } = start();
  for (const key of ['a', 'b']) create('SET $ 1', key);
  const script = "redis.call('EXPIRE', 'a', 9) redis.call('GET', 'a') redis.call('TTL', 'b')";
  commands.runArgs(specOf('eval').opcode, argsOf('eval', script, '2', 'a', 'b'));
  expect([uses('a'), uses('b')]).toEqual([2, 0]);
});

it('a key keeps its uses under a new name or in another database', () => {
  const { commands, create, run, uses } = start();
  create('SET $ 1', 'a');
  run('INCR a');
  commands.nowMs += 1000;
  run('RENAME a b');
  expect(uses('b')).toBe(2);
  create('SET $ 1', 'c');
  run('MOVE c 1');
  commands.nowMs += 1000;
  commands.runIn(1, 'MOVE', 'c', '0');
  expect(uses('c')).toBe(2);
});

it('the expiry of a field counts in place of the reads that it discards', () => {
  const { commands, create, run, uses } = start();
  create('HSET $ a 1 b 2', 'k');
  run('HPEXPIRE k 10 FIELDS 1 a');
  commands.nowMs += 100;
  run('SET other 1');
  expect(uses('k')).toBe(2);
});
