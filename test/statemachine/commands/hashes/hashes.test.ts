/** What hashes do that redis-server cannot show: long replies, levels, limits, repeated answers. */
import { describe, expect, it } from 'vitest';
import { agreedLimits } from '../../../../src/agreed-limits.js';
import { newestLevel } from '../../../../src/levels.js';
import { ReplyBuffer } from '../../../../src/resp/reply-buffer.js';
import { TransactionBuilder } from '../../../../src/statemachine/commands/transaction.js';
import { encodeLevel } from '../../../../src/statemachine/entries/batch-format.js';
import { execSpec } from '../../../../src/statemachine/machine/logged-commands.js';
import { largerThanMemory } from '../../../../src/statemachine/specs/apply-write.js';
import { neededLevel, type ReadSpec } from '../../../../src/statemachine/specs/command-spec.js';
import { CommandMachine } from '../../command-machine.js';
import { dumpedValues } from '../../dumped-values.js';
import { drain, stringsOf } from '../../long-replies.js';
import { argsOf, specOf } from '../../words.js';

const newest = [['level', String(newestLevel())]] as const;

function pairs(count: number, value: string): string[] {
  return Array.from({ length: count }, (_, at) => [`field:${at}`, `${value}${at}`]).flat();
}

describe('a long hash', () => {
  it.each([
    ['of many fields', 5000, 'v'.repeat(60)],
    ['with values of a megabyte', 5, 'v'.repeat(2 ** 20)],
  ])('%s is sent as it was, whatever is written meanwhile', (_name, count, value) => {
    const machine = new CommandMachine(newest);
    const fields = pairs(count, value);
    machine.run('HSET', 'h', ...fields);
    const names = fields.filter((_, at) => at % 2 === 0);
    const values = fields.filter((_, at) => at % 2 === 1);
    const last = names.at(-1)!;
    const commands: [string[], string[]][] = [
      [['HGETALL', 'h'], fields],
      [['HKEYS', 'h'], names],
      [['HVALS', 'h'], values],
      [['HGET', 'h', last], [values.at(-1)!]],
    ];
    const replies = commands.map(([words]) => {
      const reply = new ReplyBuffer(undefined, true);
      machine.applyTo(reply, specOf(words[0]!).opcode, argsOf(...words));
      return reply;
    });
    const changes = [
      () => machine.run('COPY', 'h', 'other'),
      () => machine.run('HSET', 'h', ...pairs(count, 'changed')),
      () => machine.run('HSET', 'other', ...pairs(count, 'changed')),
      () => machine.run('RENAME', 'h', 'renamed'),
      () => machine.run('HDEL', 'renamed', ...names.slice(0, -1)),
      () => machine.run('DEL', 'renamed', 'other'),
      () => machine.run('HSET', 'new', ...pairs(count, 'new')),
      () => machine.run('FLUSHALL'),
    ];
    let change = 0;
    for (const [at, reply] of replies.entries()) {
      const text = drain(reply, () => changes[change++ % changes.length]!());
      expect(stringsOf(text).sort()).toEqual([...commands[at]![1]].sort());
    }
    expect(machine.machine.keyspace.nodes.keeper).toBeNull();
  });

  it('is freed step by step, also while it is replaced again and again', () => {
    const machine = new CommandMachine(newest);
    const { keyspace } = machine.machine;
    for (let round = 0; round < 20; round++) {
      machine.run('HSET', 'h', ...pairs(2000, 'v'.repeat(300)));
      machine.run('SET', 'h', 'a string');
    }
    const { pages, pageMeta } = keyspace.nodes.blocks;
    const usedBlocks = () => {
      let used = 0;
      for (let page = 0; page < pages.pageCount; page++) used += pageMeta.get(page * 8 + 1);
      return used;
    };
    // One of these hashes has 2,000 values in blocks of their own.
    expect(usedBlocks()).toBeLessThan(5000);
    for (let entry = 0; keyspace.workOwed; entry++) {
      expect(entry).toBeLessThan(100);
      machine.run('GET', 'h');
    }
    expect(usedBlocks()).toBe(1);
  });
});

describe('in a cluster with older members', () => {
  it('a payload with a hash is damaged, and scripts do not know the commands', () => {
    const machine = new CommandMachine([['level', '3']]);
    const restore = () => machine.run('RESTORE', 'h', '0', dumpedValues[0]!);
    const script = "return redis.pcall(unpack(ARGV))['err']";
    const inScript = (...words: string[]) => machine.run('EVAL', script, '0', ...words);
    const unknown = 'ERR Unknown Redis command called from script';
    expect(restore()).toBe('-ERR Bad data format\r\n');
    expect(inScript('RESTORE', 'h', '0', dumpedValues[0]!)).toContain('ERR Bad data format');
    expect(inScript('HSET', 'h', 'f', 'v')).toContain(unknown);
    expect(inScript('HSET', 'h')).toContain(unknown);
    machine.replay(encodeLevel(machine.nowMs, 1, newestLevel()));
    expect(restore()).toBe('+OK\r\n');
    expect(machine.run('HGET', 'h', 'g')).toBe('$5\r\nhello\r\n');
  });
});

describe('limits', () => {
  it('a hash cannot outgrow the memory, but fields can be deleted', () => {
    const settings = { maxmemory: '100000', 'maxmemory-policy': 'allkeys-tlru' };
    const machine = new CommandMachine([...newest, ...Object.entries(settings)]);
    let refused = '';
    for (let at = 0; refused === ''; at++) {
      const reply = machine.run('HSET', 'h', `f${at}`, 'v'.repeat(1000));
      if (reply !== ':1\r\n') refused = reply;
    }
    expect(refused).toBe(`-${largerThanMemory}\r\n`);
    expect(Number(machine.run('HLEN', 'h').slice(1))).toBeGreaterThan(90);
    expect(machine.run('HDEL', 'h', 'f0')).toBe(':1\r\n');
  });

  it('a payload whose members do not fit evicts nothing', () => {
    const source = new CommandMachine(newest);
    source.run('SADD', 's', ...Array.from({ length: 10_000 }, (_, at) => `m${at}`));
    const dumped = source.run('DUMP', 's');
    const payload = dumped.slice(dumped.indexOf('\r\n') + 2, -2);
    const settings = { maxmemory: '100000', 'maxmemory-policy': 'allkeys-tlru' };
    const machine = new CommandMachine([...newest, ...Object.entries(settings)]);
    machine.run('SET', 'k', 'v');
    expect(payload.length).toBeLessThan(100_000);
    expect(machine.run('RESTORE', 's', '0', payload)).toBe(`-${largerThanMemory}\r\n`);
    expect(machine.run('GET', 'k')).toBe('$1\r\nv\r\n');
  });

  it('a hash that grows evicts others, never itself', () => {
    const settings = { maxmemory: '100000', 'maxmemory-policy': 'allkeys-tlru' };
    const machine = new CommandMachine([...newest, ...Object.entries(settings)]);
    for (let at = 0; at < 90; at++) machine.run('SET', `k${at}`, 'v'.repeat(1000));
    for (let at = 0; at < 50; at++) machine.run('HSET', 'h', `f${at}`, 'v'.repeat(1000));
    expect(machine.run('HLEN', 'h')).toBe(':50\r\n');
    expect(machine.machine.keyspace.usedBytes).toBeLessThanOrEqual(100_000);
  });
});

describe('random fields', () => {
  it.each([1, 10, 500, 1500, 2999, 3000, 5000])('%i of 3,000 are different', (count) => {
    const machine = new CommandMachine(newest);
    machine.run('HSET', 'h', ...pairs(3000, 'v'));
    const found = stringsOf(machine.run('HRANDFIELD', 'h', String(count)));
    expect(found.length).toBe(Math.min(count, 3000));
    expect(new Set(found).size).toBe(found.length);
  });

  it('repeat as often as asked, up to a limit', () => {
    const machine = new CommandMachine(newest);
    machine.run('HSET', 'h', 'a', '1', 'b', '2');
    const found = stringsOf(machine.run('HRANDFIELD', 'h', '-1000'));
    expect(found.length).toBe(1000);
    expect([...new Set(found)].sort()).toEqual(['a', 'b']);
    const above = String(-agreedLimits.randomRepeatsMax - 1);
    expect(machine.run('HRANDFIELD', 'h', above)).toMatch(/^-ERR value is out of range/);
  });

  it('are given again, as a client of each protocol understands them', () => {
    const machine = new CommandMachine(newest);
    const session = machine.openSession();
    machine.run('HSET', 'h', 'a', '1');
    const replyTo = (protocol: 2 | 3, number: number) => {
      const reply = new ReplyBuffer();
      reply.protocol = protocol;
      const builder = new TransactionBuilder();
      builder.queue(specOf('hset'), argsOf('HSET', 'h', 'a', '2'), 0);
      builder.queue(specOf('hrandfield'), argsOf('HRANDFIELD', 'h', '5', 'WITHVALUES'), 0);
      const args = builder.build();
      args.attempt = argsOf(session, String(number));
      machine.applyTo(reply, execSpec.opcode, args);
      return reply.take()!.toString('latin1');
    };
    const [two, three] = [replyTo(2, 1), replyTo(3, 2)];
    expect(two).toBe('*2\r\n:0\r\n*2\r\n$1\r\na\r\n$1\r\n2\r\n');
    expect(three).toBe('*2\r\n:0\r\n*1\r\n*2\r\n$1\r\na\r\n$1\r\n2\r\n');
    expect([replyTo(2, 2), replyTo(3, 1)]).toEqual([two, three]);
  });
});

describe('HSCAN with NOVALUES', () => {
  const scan = ['HSCAN', 'h', '0', 'NOVALUES', 'COUNT', '100'] as const;
  const script = "return redis.call('HSCAN', 'h', 0, 'novalues')[2]";

  it('returns the fields alone, also with other options', () => {
    const machine = new CommandMachine([['level', '5']]);
    machine.run('HSET', 'h', 'a', '1', 'b', '2');
    expect(stringsOf(machine.run(...scan))).toEqual(['0', '*2', 'a', 'b']);
    expect(stringsOf(machine.run(...scan, 'MATCH', 'b*'))).toEqual(['0', '*1', 'b']);
    expect(machine.run('EVAL', script, '0')).toBe('*2\r\n$1\r\na\r\n$1\r\nb\r\n');
    machine.run('SADD', 's', 'a');
    expect(machine.run('SSCAN', 's', '0', 'NOVALUES')).toBe('-ERR syntax error\r\n');
  });

  it('is not known to scripts and transactions of an earlier level, but to clients', () => {
    const machine = new CommandMachine([['level', '4']]);
    machine.run('HSET', 'h', 'a', '1');
    expect(machine.run('EVAL', script, '0')).toContain('syntax error');
    expect(neededLevel(specOf('hscan'), argsOf(...scan))).toBe(5);
    expect(neededLevel(specOf('hscan'), argsOf('HSCAN', 'h', '0'))).toBe(4);
    const reply = new ReplyBuffer();
    const spec = specOf('hscan') as ReadSpec;
    spec.read(
      machine.machine.readContext(machine.nowMs, () => 0),
      argsOf(...scan),
      reply,
    );
    expect(stringsOf(reply.take()!.toString('latin1'))).toEqual(['0', '*1', 'a']);
  });
});

describe.each([
  ['HSCAN', 512, (member: string) => ['HSET', 'k', member, '1']],
  ['SSCAN', 128, (member: string) => ['SADD', 'k', member]],
  ['ZSCAN', 128, (member: string) => ['ZADD', 'k', '1', member]],
])('COUNT of %s', (scan, compactMax, add) => {
  /** Returns the members of all pages, and the number of pages. */
  function scanned(members: readonly string[], level = '5') {
    const machine = new CommandMachine([['level', level]]);
    for (const member of members) machine.run(...add(member));
    const found: string[] = [];
    let [cursor, pages] = ['0', 0];
    do {
      const [next, , ...strings] = stringsOf(machine.run(scan, 'k', cursor, 'COUNT', '50'));
      found.push(...strings.filter((text) => text.startsWith('m')));
      cursor = next!;
      pages++;
    } while (cursor !== '0');
    return { found: found.sort(), pages };
  }

  const membersOf = (count: number) => Array.from({ length: count }, (_, at) => `m${at}`).sort();

  it('holds as in Redis once a value is not compact there', () => {
    const [compact, long] = [membersOf(compactMax), [...membersOf(70), `m${'x'.repeat(65)}`]];
    expect(scanned(compact)).toEqual({ found: compact, pages: 1 });
    const more = membersOf(compactMax + 1);
    expect(scanned(more)).toEqual({ found: more, pages: Math.ceil(more.length / 50) });
    expect(scanned(long)).toEqual({ found: long.sort(), pages: 2 });
  });

  it('does not hold for short values at an earlier level', () => {
    const long = [...membersOf(70), `m${'x'.repeat(65)}`].sort();
    expect(scanned(long, '4')).toEqual({ found: long, pages: 1 });
  });
});
