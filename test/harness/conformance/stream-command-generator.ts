/**
 * Random commands for streams and consumer groups, with few IDs, so that the commands meet. IDs are
 * never made from the clock.
 */
import { random } from '../../statemachine/keyspace/keyspace-helpers.js';
import type { Random } from './command-generator.js';
import type { Command } from './resp-pipe.js';
import { isCoarseTrim } from './stream-replies.js';

const badIds = ['x', '', '1-', '-1', '1-x', '18446744073709551616', '5-*', '*-1', '1-1-1', '>'];
const rareIds = [
  '0',
  '0-0',
  '18446744073709551615-18446744073709551615',
  '7',
  '9-18446744073709551615',
];
const counts = ['0', '1', '2', '3', '10', '-1', '9223372036854775807'];
const groups = ['g', 'g', 'h', ''];
const consumers = ['alice', 'bob', 'alice\x00x'];

const references = ['KEEPREF', 'DELREF', 'ACKED'];

/**
 * Returns commands for three keys. With other types under the same keys, few commands would meet a
 * group with pending entries.
 */
export function streamCommands(seed: number, length: number, release = 7): Command[] {
  const draw = random(Math.imul(seed, 2_654_435_761));
  const key = () => ['a', 'b', 'c'][draw(3)]!;
  const value = () => ['x', '', '12'][draw(3)]!;
  const generator = new StreamCommandGenerator(draw, key, value, release);
  const others = [() => ['DEL', key()], () => ['COPY', key(), key(), 'REPLACE']];
  const next = () => (draw(30) === 0 ? others[draw(2)]!() : generator.next());
  return Array.from({ length }, next).flatMap(withExactTrim);
}

/**
 * With `~`, a server may keep any number of the entries that an exact trim removes: that depends on
 * its blocks. So the exact trim follows, after which both must have the same entries again.
 */
export function withExactTrim(command: Command): Command[] {
  if (!isCoarseTrim(command)) return [command];
  const at = command.indexOf('~');
  const [strategy, , threshold = ''] = command.slice(at - 1);
  const kept = command.filter((word) => references.includes(word)).slice(-1);
  return [command, ['XTRIM', command[1]!, strategy!, '=', threshold, ...kept]];
}

export class StreamCommandGenerator {
  /** Grows, so that most new entries have higher IDs. */
  private time = 1;
  /**
   * Trimming with DELREF also deletes references to entries that were deleted earlier, which Redis
   * keeps. So a sequence has either that or such deletions.
   */
  private readonly mayLeaveReferences: boolean;

  constructor(
    private readonly random: Random,
    private readonly key: () => string,
    private readonly value: () => string,
    /** Version of Redis, such as 7.4, whose commands are known to both. */
    private readonly release = 7,
  ) {
    this.mayLeaveReferences = !this.hasReferences || random(2) === 0;
  }

  next(): Command {
    const { key } = this;
    const makers: readonly (() => Command)[] = [
      ...Array<() => Command>(6).fill(() => this.add()),
      // Redis 8.6 has another format.
      () => [this.pick(['XLEN', this.release < 8 ? 'DUMP' : 'EXISTS', 'TYPE']), key()],
      () => ['XRANGE', key(), this.start(), this.end(), ...this.count()],
      () => ['XREVRANGE', key(), this.end(), this.start(), ...this.count()],
      () => ['XRANGE', key(), '-', '+'],
      () => (this.mayLeaveReferences ? ['XDEL', key(), ...this.ids()] : this.deletion()),
      () => ['XTRIM', key(), ...this.trim(), ...this.trim()],
      () => ['XSETID', key(), this.id(), ...this.setIdOptions()],
      () => this.read(),
      () => this.readGroup(),
      () => this.readGroup(),
      () => this.readGroup(),
      () => ['XGROUP', 'CREATE', key(), this.group(), this.pick(['0', '$', this.id()]), 'MKSTREAM'],
      () => ['XGROUP', 'CREATE', key(), this.group(), this.pick(['0', '$', this.id()])],
      () => ['XGROUP', 'SETID', key(), this.group(), this.pick(['0', '$', '-', '+', this.id()])],
      () => [
        'XGROUP',
        this.pick(['CREATECONSUMER', 'delconsumer']),
        key(),
        this.group(),
        this.consumer(),
      ],
      () => (this.random(4) === 0 ? ['XGROUP', 'DESTROY', key(), this.group()] : this.readGroup()),
      () => ['XACK', key(), this.group(), ...this.ids()],
      () => ['XACK', key(), this.group(), ...this.ids()],
      () => ['XPENDING', key(), this.group(), ...this.pendingRange()],
      () => ['XPENDING', key(), this.group(), ...this.pendingRange()],
      () => this.claim(),
      () => this.autoClaim(),
      () => ['XINFO', this.pick(['STREAM', 'GROUPS']), key()],
      () => ['XINFO', 'CONSUMERS', key(), this.group()],
      // Redis 7.0 creates consumers later.
      ...(this.release < 7.2 ? [] : [() => ['XINFO', 'STREAM', key(), 'FULL', ...this.count()]]),
      ...(this.hasReferences ? [() => this.deletion(), () => this.deletion()] : []),
    ];
    return this.pick(makers)();
  }

  private add(): Command {
    this.time += this.random(3);
    const id =
      this.random(15) === 0
        ? this.id()
        : this.pick([`${this.time}-*`, `${this.time}-${this.random(3)}`]);
    const fields = this.pick([
      ['f', this.value()],
      ['f', '1', 'g', this.value()],
      ['f', this.value()],
      ['f'],
    ]);
    const more = this.random(4) === 0 ? this.trim() : [];
    return [
      'XADD',
      this.key(),
      ...(this.random(12) === 0 ? ['NOMKSTREAM'] : []),
      ...more,
      id,
      ...fields,
    ];
  }

  /** XDELEX and XACKDEL. */
  private deletion(): Command {
    const ids = this.ids();
    const count = this.random(20) === 0 ? this.pick(counts) : String(ids.length);
    const kept = this.mayLeaveReferences ? references : references.slice(1);
    const options = [this.pick(kept), 'IDS', count, ...ids];
    if (this.random(2) === 0) return ['XDELEX', this.key(), ...options];
    return ['XACKDEL', this.key(), this.group(), ...options];
  }

  private get hasReferences(): boolean {
    return this.release >= 8.2;
  }

  /** What happens to references when entries are trimmed. Blocks, which LIMIT counts, differ. */
  private references(hasLimit: boolean): string[] {
    if (!this.hasReferences || hasLimit || this.random(4) > 0) return [];
    return [this.pick(this.mayLeaveReferences ? ['KEEPREF', 'ACKED'] : references)];
  }

  private trim(): string[] {
    const mark = this.pick([[], [], ['='], ['~']]);
    const limit = this.random(8) === 0 ? ['LIMIT', this.pick(counts)] : [];
    const more = [...limit, ...this.references(limit.length > 0)];
    if (this.random(3) > 0) return ['MAXLEN', ...mark, this.pick(counts), ...more];
    return this.random(2) === 0 ? ['minid', ...mark, this.id(), ...more] : [];
  }

  private id(): string {
    const chance = this.random(40);
    if (chance === 0) return this.pick(badIds);
    if (chance === 1) return this.pick(rareIds);
    const time = Math.max(0, this.time - this.random(8));
    return this.random(3) === 0 ? String(time) : `${time}-${this.random(3)}`;
  }

  private ids(): string[] {
    return Array.from({ length: 1 + this.random(4) }, () => this.id());
  }

  private start(): string {
    return this.pick(['-', '-', this.id(), `(${this.id()}`, '+', '(-']);
  }

  private end(): string {
    return this.pick(['+', '+', this.id(), `(${this.id()}`, '-', '(+']);
  }

  private count(): string[] {
    return this.random(2) === 0 ? [] : ['COUNT', this.random(15) === 0 ? 'x' : this.pick(counts)];
  }

  private setIdOptions(): string[] {
    if (this.random(3) > 0) return [];
    return this.pick([['ENTRIESADDED', this.pick(counts)], ['MAXDELETEDID', this.id()], ['FOO']]);
  }

  private read(): Command {
    const keys = Array.from({ length: 1 + this.random(3) }, () => this.key());
    const ids = keys.map(() => this.pick(['0', this.id(), this.id(), '$']));
    return ['XREAD', ...this.count(), 'STREAMS', ...keys, ...ids];
  }

  private readGroup(): Command {
    const keys = Array.from({ length: 1 + (this.random(6) === 0 ? 1 : 0) }, () => this.key());
    const ids = keys.map(() => this.pick(['>', '>', '>', '0', this.id()]));
    const noAck = this.random(6) === 0 ? ['NOACK'] : [];
    const options = [...this.count(), ...noAck, 'STREAMS', ...keys, ...ids];
    return ['XREADGROUP', 'GROUP', this.group(), this.consumer(), ...options];
  }

  private pendingRange(): string[] {
    if (this.random(3) === 0) return [];
    const idle = this.random(5) === 0 ? ['IDLE', this.pick(['0', '1000000'])] : [];
    const consumer = this.random(3) === 0 ? [this.consumer()] : [];
    return [...idle, this.start(), this.end(), this.pick(counts), ...consumer];
  }

  private claim(): Command {
    const options: string[] = [];
    for (let left = this.random(3); left > 0; left--) {
      const valued = [
        ['IDLE', '1000000'],
        ['TIME', '1000'],
        ['RETRYCOUNT', '7'],
        ['LASTID', this.id()],
      ];
      options.push(...this.pick([['FORCE'], ['JUSTID'], ...valued, ['FOO']]));
    }
    const idle = this.pick(['0', '0', '500000', '-1']);
    return ['XCLAIM', this.key(), this.group(), this.consumer(), idle, ...this.ids(), ...options];
  }

  private autoClaim(): Command {
    const options = [...this.count(), ...(this.random(3) === 0 ? ['JUSTID'] : [])];
    const idle = this.pick(['0', '0', '500000']);
    return [
      'XAUTOCLAIM',
      this.key(),
      this.group(),
      this.consumer(),
      idle,
      this.start(),
      ...options,
    ];
  }

  private group(): string {
    return this.pick(groups);
  }

  private consumer(): string {
    return this.pick(consumers);
  }

  private pick<T>(from: readonly T[]): T {
    return from[this.random(from.length)]!;
  }
}
