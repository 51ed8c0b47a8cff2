/** Random commands for hashes, with few fields, so that the commands meet. */
import type { Random } from './command-generator.js';
import type { Command } from './resp-pipe.js';

const fields = ['f', 'g', 'h', '7', '', '-300', 'field\r\n', 'f'.repeat(64)] as const;
const longField = 'f'.repeat(65);
const counts = ['0', '1', '-1', '3', '-3', '10', 'x', '', '9223372036854775807'];
/** Not the number between these two: Redis would repeat fields for ever. */
const badCounts = ['-9223372036854775808', '9223372036854775808'];

export interface Values {
  readonly key: () => string;
  readonly value: () => string;
  readonly integer: () => string;
  readonly float: () => string;
}

export class HashCommandGenerator {
  constructor(
    private readonly random: Random,
    private readonly from: Values,
  ) {}

  next(): Command {
    const { key, value, integer, float } = this.from;
    const field = () => this.field();
    const makers: readonly (() => Command)[] = [
      () => [this.pick(['HSET', 'HMSET']), key(), ...this.pairs()],
      () => [this.pick(['HSET', 'HMSET']), key(), ...this.pairs()],
      () => ['HSET', key(), field(), value()],
      () => ['HSETNX', key(), field(), value()],
      () => ['HSET', key(), field(), this.random(2) === 0 ? integer() : float()],
      () => [this.pick(['HGET', 'HSTRLEN', 'HEXISTS']), key(), field()],
      () => ['HMGET', key(), ...this.fields()],
      () => [this.pick(['HGETALL', 'HKEYS', 'HVALS', 'HLEN']), key()],
      () => [this.pick(['HGETALL', 'DUMP', 'TYPE']), key()],
      () => ['HDEL', key(), ...this.fields()],
      () => ['HINCRBY', key(), field(), integer()],
      () => ['HINCRBYFLOAT', key(), field(), float()],
      () => ['HRANDFIELD', key(), ...this.randomOptions()],
      () => this.scan(),
    ];
    return this.pick(makers)();
  }

  private field(): string {
    return this.random(60) === 0 ? longField : this.pick(fields);
  }

  private fields(): string[] {
    return Array.from({ length: 1 + this.random(4) }, () => this.field());
  }

  private pairs(): string[] {
    const pairs = this.fields().flatMap((field) => [field, this.from.value()]);
    return this.random(20) === 0 ? pairs.slice(1) : pairs;
  }

  private randomOptions(): string[] {
    const kind = this.random(6);
    if (kind === 0) return [];
    const count = this.pick(this.random(8) === 0 ? badCounts : counts);
    if (kind < 3) return [count];
    return [count, this.pick(['WITHVALUES', 'WITHVALUES', 'withvalues', 'FOO', ''])];
  }

  private scan(): Command {
    const words = ['HSCAN', this.from.key(), this.pick(['0', '0', '0', 'x', '', '1x'])];
    for (let left = this.random(3); left > 0; left--) {
      words.push(
        ...this.pick([
          ['MATCH', '*'],
          ['match', 'f*'],
          ['MATCH', '[^f]'],
          ['COUNT', '0'],
          ['COUNT', 'x'],
          ['TYPE', 'hash'],
          ['NOVALUES'],
        ]),
      );
    }
    return this.random(12) === 0 ? words : [...words, 'COUNT', '5000'];
  }

  private pick<T>(from: readonly T[]): T {
    return from[this.random(from.length)]!;
  }
}
