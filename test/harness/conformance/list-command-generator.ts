/** Random commands for lists, with few elements, so that the commands meet, and SORT. */
import type { Random } from './command-generator.js';
import type { Values } from './hash-command-generator.js';
import type { Command } from './resp-pipe.js';

const elements = ['a', 'b', 'c', '1', '2', '10', '-5', '70000', '5000000000', '', 'm'.repeat(70)];
const indexes = ['0', '1', '-1', '2', '-2', '3', '-4', '100', '-100'];
const badIntegers = ['x', '', '1.5', '9223372036854775808', '01'];
const counts = ['0', '1', '2', '-1', '3', '100', '9223372036854775807'];
const ends = ['LEFT', 'RIGHT', 'left', 'Right'];

export class ListCommandGenerator {
  constructor(
    private readonly random: Random,
    private readonly from: Pick<Values, 'key' | 'value' | 'float'>,
  ) {}

  next(): Command {
    const { key } = this.from;
    const makers: readonly (() => Command)[] = [
      () => [this.pick(['LPUSH', 'RPUSH']), key(), ...this.elements()],
      () => [this.pick(['LPUSH', 'RPUSH']), key(), ...this.elements()],
      () => [this.pick(['LPUSH', 'RPUSH']), key(), this.from.value(), this.from.float()],
      () => [this.pick(['LPUSHX', 'RPUSHX']), key(), ...this.elements()],
      () => [this.pick(['LPOP', 'RPOP']), key(), ...this.pick([[], [], [this.count()]])],
      () => [this.pick(['LLEN', 'DUMP', 'TYPE']), key()],
      () => ['LRANGE', key(), this.index(), this.index()],
      () => ['LRANGE', key(), '0', '-1'],
      () => ['LINDEX', key(), this.index()],
      () => ['LSET', key(), this.index(), this.element()],
      () => ['LINSERT', key(), this.pick(['BEFORE', 'after', 'AT']), this.element(), 'new'],
      () => ['LREM', key(), this.count(), this.element()],
      () => ['LTRIM', key(), this.index(), this.index()],
      () => ['LPOS', key(), this.element(), ...this.searchOptions()],
      () => ['LMOVE', key(), key(), this.end(), this.end()],
      () => ['RPOPLPUSH', key(), key()],
      () => this.multiplePop(),
    ];
    return this.pick(makers)();
  }

  sort(): Command {
    const { key } = this.from;
    const name = this.pick(['SORT', 'SORT', 'SORT_RO']);
    const words = [name, key()];
    for (let left = this.random(4); left > 0; left--) words.push(...this.sortOption());
    // The order of elements with the same weight differs, which later commands would show.
    const hasTies = words.includes('BY') && words.some((word) => /^alpha$/i.test(word));
    if (!hasTies && this.random(4) === 0) words.push('STORE', key());
    return words;
  }

  private sortOption(): string[] {
    const { key } = this.from;
    const pattern = () => this.pick(['*', 'a*', '*b', 'nosort', '*->f', '#', 'a*->', '', '**']);
    return this.pick([
      ['ALPHA'],
      ['alpha'],
      ['DESC'],
      ['ASC'],
      ['LIMIT', this.pick(counts), this.pick(counts)],
      ['LIMIT', '0', this.pick(badIntegers)],
      ['GET', pattern()],
      ['GET', '#'],
      ['BY', pattern()],
      ['BY'],
      [key()],
    ]);
  }

  private element(): string {
    return this.pick(elements);
  }

  private elements(): string[] {
    return Array.from({ length: 1 + this.random(4) }, () => this.element());
  }

  private index(): string {
    return this.pick(this.random(20) === 0 ? badIntegers : indexes);
  }

  private count(): string {
    return this.pick(this.random(12) === 0 ? badIntegers : counts);
  }

  private end(): string {
    return this.random(30) === 0 ? 'MIDDLE' : this.pick(ends);
  }

  private searchOptions(): string[] {
    const words: string[] = [];
    for (let left = this.random(3); left > 0; left--) {
      const name = this.pick(['RANK', 'RANK', 'COUNT', 'count', 'MAXLEN', 'FOO']);
      words.push(name, ...(this.random(20) === 0 ? [] : [this.count()]));
    }
    return words;
  }

  private multiplePop(): Command {
    const keys = Array.from({ length: 1 + this.random(3) }, () => this.from.key());
    const count = this.random(8) === 0 ? this.pick(['0', '-1', 'x', '9']) : String(keys.length);
    const more = this.pick([[], ['COUNT', this.count()], ['count'], ['COUNT', '1', 'COUNT', '1']]);
    return ['LMPOP', count, ...keys, this.end(), ...more];
  }

  private pick<T>(from: readonly T[]): T {
    return from[this.random(from.length)]!;
  }
}
