/**
 * Creates a log with everything that affects the state: each write command, limits, expiry,
 * touches.
 */
import { firstLevel, Level } from '../../src/levels.js';
import { keyspaceSpecs } from '../../src/statemachine/commands/client-commands.js';
import { TransactionBuilder } from '../../src/statemachine/commands/transaction.js';
import {
  encodeLevel,
  encodePulse,
  encodeSettings,
  encodeTouchEntry,
} from '../../src/statemachine/entries/batch-format.js';
import { encodeTouches } from '../../src/statemachine/entries/touches.js';
import { neededLevel } from '../../src/statemachine/specs/command-spec.js';
import { CommandMachine, digestOf } from './command-machine.js';
import { argsOf, specOf } from './words.js';
import { Draw, sampleLibrary, writeSamples } from './write-samples.js';

const entryCount = 2500;
/** These commands would keep the keyspace empty, so they are rare, and take turns. */
const rare = ['flushall', 'flushdb'];

/** Returns the write commands that a cluster of this level accepts. */
export function writesOf(level: number): string[] {
  const specs = keyspaceSpecs.filter((spec) => spec.kind === 'write' && (spec.level ?? 1) <= level);
  return specs.map(({ name }) => name);
}

/**
 * Each element applies to a part of the log: no limit, few keys, little memory, TTLs from settings.
 */
const settings: readonly (readonly [string, string])[][] = [
  [
    ['maxmemory-policy', 'allkeys-tlru'],
    ['maxmemory', '0'],
  ],
  [['maxkeys', '30']],
  [
    ['maxkeys', '0'],
    ['maxmemory', '20000'],
    // Members below level 5 ignore this one.
    ['keep-prefixes', 'k1 %6b2'],
    ['maxmemory-policy', 'volatile-tlru'],
  ],
  [
    ['maxmemory-policy', 'tlru-due'],
    ['default-ttl', '3'],
    ['max-ttl', '9'],
  ],
  [
    ['maxmemory-policy', 'noeviction'],
    ['default-ttl', '0'],
  ],
];

export class LogMaker {
  readonly machine = new CommandMachine();
  readonly digests: string[] = [];
  /** Number of keys evicted before each change of the settings. */
  readonly evicted: number[] = [];
  /** Commands that succeeded at least once. */
  readonly succeeded = new Set<string>();
  private readonly draw: Draw;
  private readonly usual: readonly string[];
  private rareCount = 0;

  constructor(
    private readonly level: number,
    seed = 20_261_121,
    /**
     * Number of entries per digest, because computing a digest costs more than applying entries.
     */
    private readonly digestEvery = 1,
  ) {
    this.draw = new Draw(seed);
    this.usual = writesOf(level).filter((name) => !rare.includes(name));
  }

  make(): void {
    if (this.level > firstLevel) {
      this.machine.replay(encodeLevel(this.machine.nowMs, this.seed(), this.level));
      this.look();
    }
    if (this.level >= 3) {
      this.machine.runSub('function|load', sampleLibrary);
      this.look();
    }
    const each = Math.ceil(entryCount / settings.length);
    for (let at = 0; at < entryCount; at++) {
      this.machine.nowMs += this.draw.below(60);
      if (at % each === 0) this.change(settings[at / each]!);
      else this.entry();
      this.look();
    }
  }

  /** Continues the log without a limit for memory, until each write has succeeded at least once. */
  completeWrites(): void {
    this.change([['maxmemory', '0']]);
    this.look();
    for (let round = 0; round < entryCount; round++) {
      const missing = writesOf(this.level).find((name) => !this.succeeded.has(name));
      if (missing === undefined) return;
      // Other commands create the values that it needs.
      this.command(round % 2 === 0 ? missing : this.draw.of(this.usual));
      this.look();
    }
  }

  private look(): void {
    const { machine, digests, digestEvery } = this;
    if (machine.entries.length % digestEvery === 0) digests.push(digestOf(machine));
  }

  private entry(): void {
    const kind = this.draw.below(40);
    if (kind === 0) this.machine.replay(encodePulse(this.machine.nowMs, this.seed()));
    else if (kind === 1) this.touches();
    else if (kind <= 3) this.transaction();
    else this.command(this.name());
  }

  private name(): string {
    if (this.draw.below(300) > 0) return this.draw.of(this.usual);
    return rare[this.rareCount++ % rare.length]!;
  }

  private command(name: string): void {
    const database = this.database();
    const words = this.words(name);
    const isAlone = this.level < Level.onceSessions || this.draw.below(4) > 0;
    const reply = isAlone ? this.machine.runIn(database, ...words) : this.once(database, words);
    if (!reply.startsWith('-')) this.succeeded.add(name);
  }

  /** Some numbers are repeated, usually with another command. */
  private once(database: number, words: readonly string[]): string {
    const { machine, draw } = this;
    if (draw.below(20) === 0) {
      machine.openSession();
      this.look();
    }
    const session = `${1 + draw.below(10)}-secret`;
    return machine.onceIn(database, session, 1 + draw.below(100), ...words);
  }

  private database(): number {
    return this.draw.of([0, 0, 0, 1, 2]);
  }

  private words(name: string): string[] {
    const words = [name, ...writeSamples[name]!(this.draw, this.machine.nowMs)];
    const fits = neededLevel(specOf(name), argsOf(...words)) <= this.level;
    return fits ? words : this.words(name);
  }

  private transaction(): void {
    const builder = new TransactionBuilder();
    for (let count = this.draw.below(4); count >= 0; count--) {
      const words = this.words(this.draw.of(this.usual));
      builder.queue(specOf(words[0]!), argsOf(...words), this.database());
    }
    this.machine.exec(builder.build());
  }

  private touches(): void {
    const slots = Int32Array.from([0, 3, 5 + this.draw.below(20)]);
    const validAt = this.machine.machine.keyspace.changes;
    const { nowMs } = this.machine;
    this.machine.replay(
      encodeTouchEntry(nowMs, this.seed(), encodeTouches({ validAt, records: slots })),
    );
  }

  private change(pairs: readonly (readonly [string, string])[]): void {
    this.evicted.push(this.machine.machine.keyspace.stats.evicted);
    this.machine.replay(encodeSettings(this.machine.nowMs, this.seed(), pairs));
  }

  private seed(): number {
    return this.draw.below(2 ** 32);
  }
}
