/** Random commands for sets, with few members, so that the commands meet. */
import type { Random } from './command-generator.js';
import type { Values } from './hash-command-generator.js';
import type { Command } from './resp-pipe.js';

const members = ['a', 'b', 'c', '1', '2', '3', '-5', '70000', '5000000000', '', 'm'.repeat(64)];
const longMember = 'm'.repeat(65);
const counts = ['0', '1', '-1', '3', '-3', '20', 'x', '', '9223372036854775807'];

export class SetCommandGenerator {
  constructor(
    private readonly random: Random,
    private readonly from: Pick<Values, 'key' | 'integer'>,
  ) {}

  next(): Command {
    const { key } = this.from;
    const makers: readonly (() => Command)[] = [
      () => ['SADD', key(), ...this.members()],
      () => ['SADD', key(), ...this.members()],
      () => ['SADD', key(), ...this.members()],
      () => ['SADD', key(), this.from.integer()],
      () => ['SREM', key(), ...this.members()],
      () => ['SMOVE', key(), key(), this.member()],
      () => [this.pick(['SCARD', 'SMEMBERS', 'DUMP']), key()],
      () => ['SISMEMBER', key(), this.member()],
      () => ['SMISMEMBER', key(), ...this.members()],
      () => [this.pick(['SINTER', 'SUNION', 'SDIFF']), ...this.keys()],
      () => [this.pick(['SINTERSTORE', 'SUNIONSTORE', 'SDIFFSTORE']), key(), ...this.keys()],
      () => this.card(),
      () => ['SRANDMEMBER', key(), ...this.pick([[], [this.pick(counts)], ['1', '2']])],
      // Another number of members would leave another set than in Redis.
      () => ['SPOP', key(), this.pick(['0', '1000', '-1', 'x', '9223372036854775807'])],
      () => ['SSCAN', key(), this.pick(['0', '0', 'x']), ...this.scanOptions(), 'COUNT', '5000'],
    ];
    return this.pick(makers)();
  }

  private member(): string {
    return this.random(60) === 0 ? longMember : this.pick(members);
  }

  private members(): string[] {
    return Array.from({ length: 1 + this.random(4) }, () => this.member());
  }

  private keys(): string[] {
    return Array.from({ length: 1 + this.random(3) }, () => this.from.key());
  }

  private card(): Command {
    const keys = this.keys();
    const count = this.random(6) === 0 ? this.pick(['0', '-1', 'x', '9']) : String(keys.length);
    const limit = this.pick([[], [], ['LIMIT', '1'], ['limit', '0'], ['LIMIT', '-1'], ['LIMIT']]);
    return ['SINTERCARD', count, ...keys, ...limit];
  }

  private scanOptions(): string[] {
    return this.pick([[], ['MATCH', '*'], ['MATCH', '[a-b]'], ['COUNT', '0'], ['TYPE', 'set']]);
  }

  private pick<T>(from: readonly T[]): T {
    return from[this.random(from.length)]!;
  }
}
