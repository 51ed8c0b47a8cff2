/**
 * What lists do that redis-server cannot show: copies that share their trees, long replies, the
 * memory of removed ranges, limits. The differential test compares all commands with redis-server.
 */
import { describe, expect, it } from 'vitest';
import { agreedLimits } from '../../../../src/agreed-limits.js';
import { newestLevel } from '../../../../src/levels.js';
import { ReplyBuffer } from '../../../../src/resp/reply-buffer.js';
import { largerThanMemory } from '../../../../src/statemachine/specs/apply-write.js';
import type { ReadSpec } from '../../../../src/statemachine/specs/command-spec.js';
import { byTier } from '../../../harness/tiers/by-tier.js';
import { CommandMachine } from '../../command-machine.js';
import { random } from '../../keyspace/keyspace-helpers.js';
import { drain, stringsOf } from '../../long-replies.js';
import { blocksWithout } from '../../used-blocks.js';
import { argsOf, specOf } from '../../words.js';

const newest = [['level', String(newestLevel())]] as const;

function numbered(count: number, prefix = 'element:'): string[] {
  return Array.from({ length: count }, (_, at) => `${prefix}${at}`);
}

class Model {
  readonly machine = new CommandMachine(newest);
  readonly lists = new Map<string, string[]>();
  private readonly below: (most: number) => number;

  constructor(
    seed: number,
    private readonly most: number,
  ) {
    this.below = random(seed);
  }

  step(): void {
    const { below, machine, most } = this;
    const [key, other] = [this.key(), this.key()];
    const list = this.lists.get(key) ?? [];
    const { length } = list;
    const chance = below(100);
    const element = below(60) === 0 ? 'long'.repeat(200) : `e${below(9)}`;
    const from = below(length + 1);
    if (chance < 25) {
      const added = Array.from({ length: 1 + below(most / 20) }, () => element);
      const reply = machine.run(chance < 15 ? 'RPUSH' : 'LPUSH', key, ...added);
      expect(reply).toBe(`:${length + added.length}\r\n`);
      this.set(key, chance < 15 ? [...list, ...added] : [...added, ...list]);
    } else if (chance < 40) {
      const count = 1 + below(most / 10);
      const taken = stringsOf(machine.run(chance < 33 ? 'LPOP' : 'RPOP', key, String(count)));
      const wanted = chance < 33 ? list.splice(0, count) : list.splice(-count).reverse();
      expect(taken).toEqual(wanted);
      this.set(key, list);
    } else if (chance < 46) {
      const end = from + below(Math.min(most, length + 1 - from));
      machine.run('LTRIM', key, String(from), String(end));
      this.set(key, list.slice(from, end + 1));
    } else if (chance < 52) {
      const removed = machine.run('LREM', key, '0', element);
      const left = list.filter((each) => each !== element);
      expect(removed).toBe(`:${length - left.length}\r\n`);
      this.set(key, left);
    } else if (chance < 60) this.insert(key, list, element);
    else if (chance < 70) {
      if (from < length) list[from] = element;
      const reply = machine.run('LSET', key, String(from), element);
      expect(reply).toMatch(from < length ? /^\+OK/ : /^-ERR (no such key|index out of range)/);
    } else if (chance < 90) {
      const moved = list.pop();
      const reply = machine.run('RPOPLPUSH', key, other);
      expect(reply).toBe(moved === undefined ? '$-1\r\n' : `$${moved.length}\r\n${moved}\r\n`);
      if (moved === undefined) return;
      this.set(key, list);
      this.set(other, [moved, ...(this.lists.get(other) ?? [])]);
    } else if (key !== other && length > 0) {
      machine.run('COPY', key, other, 'REPLACE');
      this.set(other, [...list]);
    }
  }

  private insert(key: string, list: string[], element: string): void {
    const pivot = list.indexOf('e3');
    const reply = this.machine.run('LINSERT', key, 'AFTER', 'e3', element);
    if (pivot >= 0) list.splice(pivot + 1, 0, element);
    expect(reply).toBe(`:${pivot >= 0 ? list.length : list.length === 0 ? 0 : -1}\r\n`);
  }

  private key(): string {
    return `list:${this.below(4)}`;
  }

  private set(key: string, list: string[]): void {
    if (list.length > 0) this.lists.set(key, list);
    else this.lists.delete(key);
  }

  check(): void {
    for (const [key, list] of this.lists) {
      expect(stringsOf(this.machine.run('LRANGE', key, '0', '-1'))).toEqual(list);
    }
    expect(this.machine.run('DBSIZE')).toBe(`:${this.lists.size}\r\n`);
  }
}

it.each(byTier({ quick: 1 }, [40, 2000]))(
  'lists are arrays, and leave no memory behind (%i)',
  (most) => {
    const model = new Model(most, most);
    for (let step = 1; step <= byTier({ quick: 2000, usual: 6000 }); step++) {
      model.step();
      if (step % 500 === 0) model.check();
    }
    expect(blocksWithout(model.machine, model.lists.keys())).toBe(0);
  },
);

describe('a long list', { tags: 'release' }, () => {
  it('is sent as it was, whatever is written meanwhile', { tags: 'release' }, () => {
    const machine = new CommandMachine(newest);
    const elements = numbered(20_000, 'element'.repeat(5));
    machine.run('RPUSH', 'l', ...elements);
    const last = String(elements.length - 1);
    const commands: [string[], string[]][] = [
      [['LRANGE', 'l', '100', '-100'], elements.slice(100, -99)],
      [['LPOS', 'l', elements.at(-1)!, 'COUNT', '0'], [`:${last}`]],
      [['LPOS', 'l', elements[0]!, 'RANK', '-1'], [':0']],
      [['SORT_RO', 'l', 'ALPHA', 'DESC'], [...elements].sort().reverse()],
      [['RPOP', 'l', '15000'], elements.slice(-15_000).reverse()],
      [['LRANGE', 'l', '0', '-1'], elements.slice(0, -15_000)],
    ];
    const replies = commands.map(([words]) => {
      const reply = new ReplyBuffer(undefined, true);
      machine.applyTo(reply, specOf(words[0]!).opcode, argsOf(...words));
      return reply;
    });
    const changes = [
      () => machine.run('COPY', 'l', 'other'),
      () => machine.run('LTRIM', 'l', '10', '2000'),
      () => machine.run('LPUSH', 'l', ...numbered(500, 'new')),
      () => machine.run('LSET', 'other', '-1', 'changed'),
      () => machine.run('DEL', 'other'),
      () => machine.run('FLUSHALL'),
    ];
    let change = 0;
    for (const [at, reply] of replies.entries()) {
      const text = drain(reply, () => changes[change++ % changes.length]!());
      const found = text.startsWith(':') || text.startsWith('*1\r\n:') ? text : stringsOf(text);
      const wanted = commands[at]![1];
      if (typeof found === 'string') expect(found).toContain(wanted[0]);
      else expect(found).toEqual(wanted);
    }
    expect(machine.machine.keyspace.nodes.keeper).toBeNull();
  });

  it('loses a range without work for each element', { tags: 'release' }, () => {
    const machine = new CommandMachine(newest);
    const { keyspace } = machine.machine;
    const elements = numbered(100_000);
    for (let at = 0; at < elements.length; at += 10_000) {
      machine.run('RPUSH', 'l', ...elements.slice(at, at + 10_000));
    }
    const before = keyspace.usedBytes;
    machine.run('LTRIM', 'l', '50000', '50009');
    expect(stringsOf(machine.run('LRANGE', 'l', '0', '-1'))).toEqual(
      elements.slice(50_000, 50_010),
    );
    expect(keyspace.usedBytes).toBeLessThan(before / 1000);
    // The nodes are freed with the next entries.
    expect(keyspace.workOwed).toBe(true);
    expect(blocksWithout(machine, ['l'])).toBe(0);
  });
});

describe('limits', () => {
  const settings = { maxmemory: '100000', 'maxmemory-policy': 'allkeys-tlru' };

  it('a list cannot outgrow the memory, also by moved elements', () => {
    const machine = new CommandMachine([...newest, ...Object.entries(settings)]);
    let refused = '';
    while (refused === '') {
      const reply = machine.run('RPUSH', 'l', 'v'.repeat(1000));
      if (!reply.startsWith(':')) refused = reply;
    }
    expect(refused).toBe(`-${largerThanMemory}\r\n`);
    machine.run('RPUSH', 'small', 'w'.repeat(2000));
    const length = machine.run('LLEN', 'l');
    if (length !== ':0\r\n') {
      expect(machine.run('RPOPLPUSH', 'small', 'l')).toBe(`-${largerThanMemory}\r\n`);
      expect(machine.run('LLEN', 'small')).toBe(':1\r\n');
    }
    expect(machine.run('LPOP', 'l')).toMatch(/^\$/);
  });
});

describe('SORT with GET', () => {
  const read = (machine: CommandMachine, ...words: string[]) => {
    const reply = new ReplyBuffer();
    const spec = specOf(words[0]!) as ReadSpec;
    spec.read(machine.machine.presentContext(0), argsOf(...words), reply);
    return reply.take()!.toString('latin1');
  };

  it('reads many keys only from the log, where all nodes know about it', () => {
    const machine = new CommandMachine(newest);
    machine.run('RPUSH', 'l', ...numbered(20_001, ''));
    const words = ['SORT_RO', 'l', 'GET', 'none:*'];
    expect(read(machine, ...words)).toMatch(/^-ERR the patterns of BY and GET name 20001 keys/);
    expect(read(machine, ...words, 'LIMIT', '0', '2')).toBe('*2\r\n$-1\r\n$-1\r\n');
    expect(machine.run(...words)).toMatch(/^\*20001\r\n/);
  });

  it('returns values up to a total length', () => {
    const machine = new CommandMachine(newest);
    const bytes = 2 ** 20;
    machine.run('SET', 'key:a', 'v'.repeat(bytes));
    machine.run(
      'RPUSH',
      'l',
      ...Array.from({ length: agreedLimits.sortedBytesMax / bytes }, () => 'a'),
    );
    const words = ['SORT_RO', 'l', 'BY', 'nothing', 'GET', '#', 'GET', 'key:*'];
    expect(read(machine, ...words)).toMatch(/^-ERR the elements to sort, or the values that GET/);
    const some = read(machine, ...words, 'LIMIT', '0', '2');
    expect(some.length).toBe(
      2 * bytes + '*4\r\n'.length + 2 * '$1\r\na\r\n$1048576\r\n\r\n'.length,
    );
  });
});

describe('in a cluster with older members', () => {
  it('scripts do not know the commands', () => {
    const machine = new CommandMachine([['level', '3']]);
    const script = "return redis.pcall(unpack(ARGV))['err']";
    const commands = [
      ['LPUSH', 'l', 'a'],
      ['SORT', 'l'],
      ['SORT_RO', 'l'],
      ['PFADD', 'p', 'a'],
    ];
    for (const words of commands) {
      const reply = machine.run('EVAL', script, '0', ...words);
      expect(reply).toContain('ERR Unknown Redis command called from script');
    }
  });
});
