/**
 * What sorted sets do that redis-server cannot show: copies that share their trees, long replies,
 * the memory of removed ranges, limits. The differential test compares all commands with
 * redis-server.
 */
import { describe, expect, it } from 'vitest';
import { newestLevel } from '../../../../src/levels.js';
import { textOfDouble } from '../../../../src/resp/double-text.js';
import { ReplyBuffer } from '../../../../src/resp/reply-buffer.js';
import { largerThanMemory } from '../../../../src/statemachine/specs/apply-write.js';
import { byTier } from '../../../harness/tiers/by-tier.js';
import { CommandMachine } from '../../command-machine.js';
import { random } from '../../keyspace/keyspace-helpers.js';
import { drain, stringsOf } from '../../long-replies.js';
import { blocksWithout } from '../../used-blocks.js';
import { argsOf, specOf } from '../../words.js';

const newest = [['level', String(newestLevel())]] as const;

type Scores = Map<string, number>;

/** Returns the members in their order, each followed by its score. */
function sorted(scores: Scores): (readonly [string, number])[] {
  return [...scores].sort(
    ([one, first], [other, second]) => first - second || (one < other ? -1 : 1),
  );
}

const flat = (members: readonly (readonly [string, number])[]) => members.flat().map(String);

class Model {
  readonly machine = new CommandMachine(newest);
  readonly sets = new Map<string, Scores>();
  private readonly below: (most: number) => number;

  constructor(
    seed: number,
    private readonly most: number,
  ) {
    this.below = random(seed);
  }

  step(): void {
    const { below, machine, most } = this;
    const [key, other] = [`set:${below(4)}`, `set:${below(4)}`];
    const set = this.sets.get(key) ?? new Map<string, number>();
    const chance = below(100);
    const member = this.member();
    if (chance < 50) {
      const score = below(most / 4) / 2;
      const reply = machine.run('ZADD', key, String(score), member);
      expect(reply).toBe(set.has(member) ? ':0\r\n' : ':1\r\n');
      this.put(key, set.set(member, score));
    } else if (chance < 60) {
      expect(machine.run('ZREM', key, member)).toBe(set.delete(member) ? ':1\r\n' : ':0\r\n');
      this.put(key, set);
    } else if (chance < 70) this.removeRange(key, set);
    else if (chance < 80) {
      const count = 1 + below(most / 20);
      const taken = stringsOf(machine.run('ZPOPMAX', key, String(count)));
      const wanted = sorted(set).reverse().slice(0, count);
      expect(taken).toEqual(flat(wanted));
      for (const [each] of wanted) set.delete(each);
      this.put(key, set);
    } else if (key !== other && set.size > 0 && chance < 90) {
      machine.run('COPY', key, other, 'REPLACE');
      this.put(other, new Map(set));
    } else if (chance < 95) {
      machine.run('ZRANGESTORE', other, key, '0', '-1');
      this.put(other, new Map(set));
    } else {
      machine.run('ZUNIONSTORE', key, '2', key, other, 'AGGREGATE', 'MAX');
      const union = new Map(set);
      for (const [each, score] of this.sets.get(other) ?? []) {
        union.set(each, Math.max(score, union.get(each) ?? score));
      }
      this.put(key, union);
    }
  }

  private member(): string {
    const member = `member:${this.below(this.most)}`;
    return this.below(50) === 0 ? member.padEnd(400, '.') : member;
  }

  /** Removes few members, most of them, or all. */
  private removeRange(key: string, set: Scores): void {
    const from = this.below(set.size + 1);
    const count = this.below(this.below(4) === 0 ? set.size + 1 : 20);
    const removed = sorted(set).slice(from, from + count);
    const reply = this.machine.run('ZREMRANGEBYRANK', key, String(from), String(from + count - 1));
    // Without a count, the range ends before it begins, unless it is the last member.
    if (count === 0 && from === 0) {
      expect(reply).toBe(`:${set.size}\r\n`);
      return this.put(key, new Map());
    }
    expect(reply).toBe(`:${removed.length}\r\n`);
    for (const [member] of removed) set.delete(member);
    this.put(key, set);
  }

  private put(key: string, set: Scores): void {
    if (set.size > 0) this.sets.set(key, set);
    else this.sets.delete(key);
  }

  check(): void {
    const { machine } = this;
    for (const [key, set] of this.sets) {
      const members = sorted(set);
      expect(stringsOf(machine.run('ZRANGE', key, '0', '-1', 'WITHSCORES'))).toEqual(flat(members));
      const scanned = stringsOf(this.scan(key)).sort();
      expect(scanned).toEqual([...set.keys()].sort());
      const rank = this.below(members.length);
      const [member, score] = members[rank]!;
      expect(machine.run('ZRANK', key, member)).toBe(`:${rank}\r\n`);
      expect(machine.run('ZSCORE', key, member)).toContain(`\r\n${score}\r\n`);
      const lower = members.filter(([, each]) => each < score).length;
      expect(machine.run('ZCOUNT', key, '-inf', `(${score}`)).toBe(`:${lower}\r\n`);
    }
    expect(machine.run('DBSIZE')).toBe(`:${this.sets.size}\r\n`);
  }

  /** Returns the members that ZSCAN gives, without their scores. */
  private scan(key: string): string {
    let [cursor, found] = ['0', '\r\n'];
    do {
      const [, , next, , ...rest] = this.machine
        .run('ZSCAN', key, cursor, 'COUNT', '50')
        .split('\r\n');
      cursor = next!;
      // A length and a string for each member and each score.
      for (let at = 0; at + 1 < rest.length; at += 4) found += `${rest[at + 1]}\r\n`;
    } while (cursor !== '0');
    return found;
  }
}

it.each([60, 3000])(
  'sorted sets are sorted maps, and leave no memory behind (%i)',
  { tags: 'release' },
  (most) => {
    const model = new Model(most, most);
    for (let step = 1; step <= 6000; step++) {
      model.step();
      if (step % 500 === 0) model.check();
    }
    expect(blocksWithout(model.machine, model.sets.keys())).toBe(0);
  },
);

describe('a large sorted set', () => {
  const members = Array.from({ length: 20_000 }, (_, at) => `${'member'.repeat(5)}${at}`);
  const filled = () => {
    const machine = new CommandMachine(newest);
    for (let from = 0; from < members.length; from += 5000) {
      const pairs = members.slice(from, from + 5000).flatMap((name, at) => [`${from + at}`, name]);
      machine.run('ZADD', 'z', ...pairs);
    }
    return machine;
  };

  it('is sent as it was, whatever is written meanwhile', { tags: 'release' }, () => {
    const machine = filled();
    const withScores = (from: number, to: number) =>
      members.slice(from, to).flatMap((member, at) => [member, String(from + at)]);
    const commands: [string[], string[]][] = [
      [['ZRANGE', 'z', '100', '-100'], members.slice(100, -99)],
      [['ZREVRANGE', 'z', '0', '15000'], [...members].reverse().slice(0, 15_001)],
      [['ZRANGE', 'z', '5', '(19000', 'BYSCORE', 'WITHSCORES'], withScores(5, 19_000)],
      [['ZUNION', '1', 'z', 'WITHSCORES'], withScores(0, 20_000)],
      [['ZINTER', '2', 'z', 'z'], members],
      [['ZPOPMIN', 'z', '15000'], withScores(0, 15_000)],
      [['ZRANGE', 'z', '0', '-1'], members.slice(15_000)],
    ];
    const replies = commands.map(([words]) => {
      const reply = new ReplyBuffer(undefined, true);
      machine.applyTo(reply, specOf(words[0]!).opcode, argsOf(...words));
      return reply;
    });
    const changes = [
      () => machine.run('COPY', 'z', 'other'),
      () => machine.run('ZREMRANGEBYRANK', 'z', '10', '2000'),
      () => machine.run('ZADD', 'z', '7', 'new', '8', members[19_000]!),
      () => machine.run('DEL', 'other'),
      () => machine.run('FLUSHALL'),
    ];
    let change = 0;
    for (const [at, reply] of replies.entries()) {
      const text = drain(reply, () => changes[change++ % changes.length]!());
      expect(stringsOf(text)).toEqual(commands[at]![1]);
    }
    expect(machine.machine.keyspace.nodes.keeper).toBeNull();
  });

  it.each([
    ['few members', '100', '199'],
    ['nearly all members', '10', '-10'],
  ])('loses a range of %s, and the others keep their scores', (_name, start, stop) => {
    const machine = filled();
    machine.run('COPY', 'z', 'copy');
    const left = [...members];
    left.splice(Number(start), stop === '199' ? 100 : members.length - 19);
    machine.run('ZREMRANGEBYRANK', 'z', start, stop);
    expect(stringsOf(machine.run('ZRANGE', 'z', '0', '-1'))).toEqual(left);
    for (const member of [left[0]!, left.at(-1)!]) {
      expect(stringsOf(machine.run('ZSCORE', 'z', member))).toEqual([`${members.indexOf(member)}`]);
    }
    expect(machine.run('ZSCORE', 'z', members[150]!)).toBe('$-1\r\n');
    expect(machine.run('ZCARD', 'copy')).toBe(`:${members.length}\r\n`);
    expect(machine.run('ZSCORE', 'copy', members[150]!)).toContain('\r\n150\r\n');
    expect(blocksWithout(machine, ['z', 'copy'])).toBe(0);
  });
});

it('alphabetical ranges also work where the scores have the same order', () => {
  const machine = new CommandMachine(newest);
  for (const count of [3, 500]) {
    const members = Array.from({ length: count }, (_, at) => `m${1000 + at}`);
    machine.run('ZADD', 'z', ...members.flatMap((member, at) => [String(at), member]));
    const found = stringsOf(machine.run('ZRANGE', 'z', '[m1001', `(${members.at(-1)}`, 'BYLEX'));
    expect(found).toEqual(members.slice(1, -1));
    expect(machine.run('ZLEXCOUNT', 'z', '(m1000', '+')).toBe(`:${count - 1}\r\n`);
    expect(machine.run('ZREMRANGEBYLEX', 'z', '-', '[m1000')).toBe(':1\r\n');
  }
});

describe('a large sorted set and a few other members', () => {
  const members = Array.from({ length: 5000 }, (_, at) => `m${at}`);
  const few = new Map(Array.from({ length: 40 }, (_, at) => [`m${at * 200}`, at / 4]));
  const filled = () => {
    const machine = new CommandMachine(newest);
    machine.run('ZADD', 'z', ...members.flatMap((member, at) => [String(at), member]));
    machine.run('ZADD', 'few', ...[...few].flatMap(([member, score]) => [String(score), member]));
    machine.run('SADD', 'set', ...few.keys());
    return machine;
  };
  const large = new Map(members.map((member, at) => [member, at]));
  const union = (combine: (score: number, other: number) => number, weight = 1) => {
    const all = new Map(large);
    for (const [member, score] of few) {
      const held = all.get(member);
      all.set(member, held === undefined ? score * weight : combine(score * weight, held));
    }
    return all;
  };
  const difference = new Map([...large].filter(([member]) => !few.has(member)));

  it.each(
    byTier({ quick: 1 }, [
      ['ZUNIONSTORE d 2 z few', union((score, other) => score + other)],
      ['ZUNIONSTORE d 2 few z AGGREGATE MAX', union(Math.max)],
      ['ZUNIONSTORE d 2 few z WEIGHTS 3 1 AGGREGATE MIN', union(Math.min, 3)],
      [
        'ZUNIONSTORE d 2 z few WEIGHTS 2 0',
        new Map([...union((_, other) => other, 0)].map(([member, score]) => [member, 2 * score])),
      ],
      ['ZUNIONSTORE z 2 z few', union((score, other) => score + other)],
      ['ZUNIONSTORE d 1 z', large],
      ['ZDIFFSTORE d 2 z few', difference],
      ['ZDIFFSTORE z 3 z set none', difference],
      ['ZDIFFSTORE d 2 few z', new Map([...few].filter(([member]) => !large.has(member)))],
    ]),
  )('%s', (command, expected) => {
    const machine = filled();
    const words = command.split(' ');
    expect(machine.run(...words)).toBe(`:${expected.size}\r\n`);
    const found = (key: string) => stringsOf(machine.run('ZRANGE', key, '0', '-1', 'WITHSCORES'));
    expect(found(words[1]!)).toEqual(flat(sorted(expected)));
    const [member, score] = [...expected].at(-1)!;
    expect(stringsOf(machine.run('ZSCORE', words[1]!, member))).toEqual([String(score)]);
    if (words[1] === 'd') expect(found('z')).toEqual(flat(sorted(large)));
    expect(blocksWithout(machine, ['z', 'd', 'few', 'set'])).toBe(0);
  });
});

describe('scores', () => {
  it.each([
    [0.1, '0.1'],
    [-0, '-0'],
    [3, '3'],
    [2 ** 53 + 2, '9007199254740994'],
    [2 ** 62, '4611686018427387904'],
    [1e19, '1e+19'],
    [12345678901234567000, '12345678901234567000'],
    [1.2345678901234568e22, '12345678901234568000000'],
    [1e-7, '1e-7'],
    [0.000001, '0.000001'],
    [0.0012345678, '0.0012345678'],
    [123456.1234567, '1.234561234567e+5'],
    [1.5e300, '1.5e+300'],
    [Number.NEGATIVE_INFINITY, '-inf'],
  ])('%d is written as in Redis 7.2: %s', (value, text) => {
    expect(textOfDouble(value)).toBe(text);
  });

  it('-0 is 0', () => {
    const machine = new CommandMachine(newest);
    machine.run('ZADD', 'z', '-0', 'b', '0', 'a', '0', 'c', '-0.0', 'd');
    expect(stringsOf(machine.run('ZRANGE', 'z', '0', '0', 'BYSCORE', 'WITHSCORES'))).toEqual(
      [...'abcd'].flatMap((member) => [member, '0']),
    );
    expect(machine.run('ZLEXCOUNT', 'z', '[b', '[c')).toBe(':2\r\n');
    expect(machine.run('ZCOUNT', 'z', '(0', '+inf')).toBe(':0\r\n');
    expect(machine.run('ZINCRBY', 'z', '-0', 'new')).toBe('$1\r\n0\r\n');
    const zeros = (name: string) =>
      Array.from({ length: 1000 }, (_, at) => ['0', `${name}${at}`]).flat();
    machine.run('ZADD', 'x', ...zeros('m'));
    machine.run('ZADD', 'y', ...zeros('n'));
    machine.run('ZUNIONSTORE', 'u', '2', 'x', 'y', 'WEIGHTS', '1', '-1');
    expect(machine.run('ZREM', 'u', 'm5', 'n5', 'm999', 'n999')).toBe(':4\r\n');
    expect(machine.run('ZCOUNT', 'u', '0', '0')).toBe(':1996\r\n');
  });
});

it('a sorted set cannot outgrow the memory, also as a result', () => {
  const settings = { maxmemory: '100000', 'maxmemory-policy': 'allkeys-tlru' };
  const machine = new CommandMachine([...newest, ...Object.entries(settings)]);
  let [refused, count] = ['', 0];
  while (refused === '') {
    const reply = machine.run('ZADD', 'z', '1', `${count++}`.padEnd(1000, 'v'));
    if (!reply.startsWith(':')) refused = reply;
  }
  expect(refused).toBe(`-${largerThanMemory}\r\n`);
  expect(count).toBeGreaterThan(50);
  expect(machine.run('ZPOPMIN', 'z')).toMatch(/^\*2/);
});

it('scripts do not know the commands while a member of the cluster does not', () => {
  const machine = new CommandMachine([['level', '3']]);
  const script = "return redis.pcall(unpack(ARGV))['err']";
  for (const words of [
    ['ZADD', 'z', '1', 'a'],
    ['GEOADD', 'z', '1', '1', 'a'],
    ['ZCARD', 'z'],
  ]) {
    const reply = machine.run('EVAL', script, '0', ...words);
    expect(reply).toContain('ERR Unknown Redis command called from script');
  }
});
