/** Random commands for sorted sets, with few members and scores, so that the commands meet. */
import type { Random } from './command-generator.js';
import type { Values } from './hash-command-generator.js';
import type { Command } from './resp-pipe.js';

const members = ['a', 'b', 'c', 'ab', '1', '2', '-5', '70000', '', 'm\r\n', 'm'.repeat(64)];
const longMember = 'm'.repeat(65);
/**
 * Redis 7.2 prints some numbers with other digits than 7.0, so only those are used that are the
 * same in both. There is no -0, which Redis sorts like 0.
 */
const scores = [
  '0',
  '1',
  '1',
  '2',
  '-2',
  '3',
  '1.5',
  '-0.25',
  '100',
  '5000000000',
  '9007199254740992',
  'inf',
  '-inf',
  '+Infinity',
  '1e3',
  '.5',
  '5.',
  '0x10',
  '-1e-3000',
  '1e400',
];
const badNumbers = ['x', '', 'nan', '1 ', ' 1', '--1', '1,5', '1e', '0x'];
const integers = ['0', '1', '-1', '2', '-2', '3', '-4', '100', '-100'];
const badIntegers = ['x', '', '1.5', '9223372036854775808', '01'];
const names = ['-', '+', '[a', '(a', '[b', '(b', '[', '(', '[ab', '[m', '(z'];
const badNames = ['a', '', '--', '+a'];
const weights = ['1', '2', '-1', '0.5', 'inf', '3'];
const operations = ['UNION', 'INTER', 'DIFF'];
/** All members of this key have the same score, without which alphabetical ranges mean nothing. */
const sameScores = 'same scores';

export class SortedSetCommandGenerator {
  constructor(
    private readonly random: Random,
    private readonly from: Pick<Values, 'key'>,
  ) {}

  next(): Command {
    const { key } = this.from;
    const makers: readonly (() => Command)[] = [
      () => this.add(),
      () => this.add(),
      () => this.add(),
      () => ['ZINCRBY', key(), this.score(), this.member()],
      () => ['ZREM', key(), ...this.members()],
      () => [this.pick(['ZCARD', 'DUMP', 'TYPE']), key()],
      () => ['ZSCORE', key(), this.member()],
      () => ['ZMSCORE', key(), ...this.members()],
      // Redis 7.0 does not know WITHSCORE.
      () => [this.pick(['ZRANK', 'ZREVRANK']), key(), this.member()],
      () => ['ZCOUNT', key(), this.limit(), this.limit()],
      () => this.range(),
      () => this.range(),
      () => this.olderRange(),
      () => this.olderRange(),
      () => this.alphabetical(),
      () => this.alphabetical(),
      () => ['ZADD', sameScores, ...this.members().flatMap((member) => ['1', member])],
      () => ['ZREMRANGEBYRANK', key(), this.integer(), this.integer()],
      () => ['ZREMRANGEBYSCORE', key(), this.limit(), this.limit()],
      () => [this.pick(['ZPOPMIN', 'ZPOPMAX']), key(), ...this.pick([[], [], [this.integer()]])],
      () => this.multiplePop(),
      () => this.combination(),
      () => this.combination(),
      () => this.combination(),
      () => ['ZRANDMEMBER', key(), ...this.randomOptions()],
      () => ['ZSCAN', key(), this.pick(['0', '0', 'x']), ...this.scanOptions(), 'COUNT', '5000'],
    ];
    return this.pick(makers)();
  }

  private add(): Command {
    const words = ['ZADD', this.from.key()];
    for (let left = this.random(8) - 4; left > 0; left--) {
      words.push(this.pick(['NX', 'XX', 'GT', 'LT', 'CH', 'INCR', 'ch', 'xx']));
    }
    const pairs = this.members().flatMap((member) => [this.score(), member]);
    return [...words, ...(this.random(30) === 0 ? pairs.slice(1) : pairs)];
  }

  private range(): Command {
    const { key } = this.from;
    const isStored = this.random(4) === 0;
    const start = isStored ? ['ZRANGESTORE', key(), key()] : ['ZRANGE', key()];
    const isByScore = this.random(2) === 0;
    const limit = () => (isByScore ? this.limit() : this.integer());
    const words = [...start, limit(), limit(), ...(isByScore ? ['BYSCORE'] : [])];
    for (let left = this.random(3); left > 0; left--) words.push(...this.rangeOption());
    return words;
  }

  private rangeOption(): string[] {
    return this.pick([
      ['REV'],
      ['rev'],
      ['WITHSCORES'],
      ['withscores'],
      ['LIMIT', this.integer(), this.integer()],
      ['LIMIT', '0', '2'],
      ['LIMIT', '1'],
      ['FOO'],
    ]);
  }

  private olderRange(): Command {
    const { key } = this.from;
    const options = () => (this.random(2) === 0 ? this.rangeOption() : []);
    return this.random(2) === 0
      ? ['ZREVRANGE', key(), this.integer(), this.integer(), ...options()]
      : [
          this.pick(['ZRANGEBYSCORE', 'ZREVRANGEBYSCORE']),
          key(),
          this.limit(),
          this.limit(),
          ...options(),
          ...options(),
        ];
  }

  private alphabetical(): Command {
    const limits = [this.name(), this.name()];
    const limit = this.pick([[], [], ['LIMIT', '1', '2'], ['LIMIT', '-1', '2'], ['WITHSCORES']]);
    return this.pick([
      ['ZLEXCOUNT', sameScores, ...limits],
      ['ZREMRANGEBYLEX', sameScores, ...limits],
      ['ZRANGE', sameScores, ...limits, 'BYLEX', ...limit],
      ['ZRANGE', sameScores, ...limits, 'BYLEX', 'REV', ...limit],
      ['ZRANGEBYLEX', sameScores, ...limits, ...limit],
      ['ZREVRANGEBYLEX', sameScores, ...limits, ...limit],
    ]);
  }

  private multiplePop(): Command {
    const more = this.pick([[], ['COUNT', this.integer()], ['count'], ['COUNT', '1', 'COUNT']]);
    return ['ZMPOP', ...this.countedKeys(), this.pick(['MIN', 'MAX', 'max', 'MID']), ...more];
  }

  private combination(): Command {
    const isCount = this.random(6) === 0;
    const isStored = !isCount && this.random(2) === 0;
    const operation = this.pick(operations);
    const name = isCount ? 'ZINTERCARD' : `Z${operation}${isStored ? 'STORE' : ''}`;
    const words = [name, ...(isStored ? [this.from.key()] : []), ...this.countedKeys()];
    if (isCount) return [...words, ...this.pick([[], [], ['LIMIT', this.integer()], ['LIMIT']])];
    for (let left = this.random(3); left > 0; left--) {
      words.push(
        ...this.pick([
          ['WITHSCORES'],
          ['AGGREGATE', this.pick(['SUM', 'min', 'MAX', 'AVG'])],
          ['WEIGHTS', this.pick(weights)],
          ['WEIGHTS', this.pick(weights), this.pick(weights)],
        ]),
      );
    }
    return words;
  }

  private countedKeys(): string[] {
    const keys = Array.from({ length: 1 + this.random(3) }, () => this.from.key());
    const count = this.random(12) === 0 ? this.pick(['0', '-1', 'x', '9']) : String(keys.length);
    return [count, ...keys];
  }

  private randomOptions(): string[] {
    return this.pick([[], [this.integer()], [this.integer(), 'WITHSCORES'], ['x'], ['1', 'x']]);
  }

  private scanOptions(): string[] {
    return this.pick([[], ['MATCH', '*'], ['MATCH', '[a-b]*'], ['COUNT', '0']]);
  }

  private member(): string {
    return this.random(60) === 0 ? longMember : this.pick(members);
  }

  private members(): string[] {
    return Array.from({ length: 1 + this.random(4) }, () => this.member());
  }

  private score(): string {
    return this.pick(this.random(30) === 0 ? badNumbers : scores);
  }

  /** A limit of a range of scores. */
  private limit(): string {
    return this.pick(['', '', '(']) + this.pick(this.random(30) === 0 ? badNumbers : scores);
  }

  private name(): string {
    return this.pick(this.random(20) === 0 ? badNames : names);
  }

  private integer(): string {
    return this.pick(this.random(20) === 0 ? badIntegers : integers);
  }

  private pick<T>(from: readonly T[]): T {
    return from[this.random(from.length)]!;
  }
}
