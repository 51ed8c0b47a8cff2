/**
 * Random commands for HyperLogLogs. Redis stores the result of PFCOUNT with one key in the value,
 * and tgcache does not. So this happens only to keys of their own, whose other bytes are compared.
 */
import type { Random } from './command-generator.js';
import type { Command } from './resp-pipe.js';

const ownKeys = ['hll:1', 'hll:2', 'hll:3'] as const;
/** Bytes 8 to 15 contain the result. */
const ranges = [
  ['0', '7'],
  ['16', '-1'],
] as const;
const inspections = ['GETREG', 'decode', 'Encoding', 'TODENSE', 'other'] as const;

export class HyperLogLogCommandGenerator {
  constructor(
    private readonly random: Random,
    private readonly key: () => string,
  ) {}

  next(): Command {
    const own = () => this.pick(ownKeys);
    const key = this.random(4) === 0 ? this.key : own;
    const makers: readonly (() => Command)[] = [
      () => ['PFADD', key(), ...this.elements()],
      () => ['PFADD', key(), ...this.elements()],
      () => ['PFCOUNT', own()],
      () => ['PFCOUNT', key(), key()],
      () => ['PFMERGE', key(), key(), own()],
      () => ['PFDEBUG', this.pick(inspections), key()],
      () => ['GETRANGE', own(), ...this.pick(ranges)],
      () => ['GETRANGE', own(), ...this.pick(ranges)],
    ];
    return this.pick(makers)();
  }

  /** Sometimes so many that the value becomes dense. */
  private elements(): string[] {
    const count = this.random(30) === 0 ? 3000 : this.random(30);
    const from = this.random(1_000_000);
    return Array.from({ length: count }, (_, at) => 'element'.slice(0, at % 8) + (from + at));
  }

  private pick<T>(from: readonly T[]): T {
    return from[this.random(from.length)]!;
  }
}
