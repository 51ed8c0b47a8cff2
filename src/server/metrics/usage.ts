/**
 * Measures the cost of commands at this node: how often each one ran, how long it took, and how
 * often it failed (INFO commandstats, latencystats). Reading the clock twice takes about a
 * twentieth of the time of a small command. So of short commands that run often, only a sample is
 * measured and represents the others.
 */

import type { Group } from '../../group/group.js';
import type { ExecutionMeter } from '../../group/hooks.js';
import { LatencyHistogram } from '../../group/latency-histogram.js';
import type { Origin } from '../../group/origin.js';
import type { Clock } from '../../ports.js';
import type { Args } from '../../resp/args.js';
import {
  conditionSpec,
  forEachQueued,
  isExec,
  specByOpcode,
} from '../../statemachine/api/commands.js';
import { fullName, type SpecBase } from '../../statemachine/api/specs.js';
import { Client } from '../clients/client.js';
import { mayBeSlow } from '../clients/slow-specs.js';
import type { CommandTable } from '../command-table.js';
import type { LiveSettings } from '../live-settings.js';
import type { LatencyEvents } from './latency-events.js';
import { slowLogArguments } from './redacted-arguments.js';
import { slowCauseOf } from './slow-cause.js';
import type { SlowLog } from './slow-log.js';
import type { ServerStats } from './stats.js';

/** The initial value of `CommandUsage.exactThrough`. */
const exactCalls = 1000;
/** After `exactCalls` calls, only one call in this many is measured. It must be a power of two. */
const sampleEvery = 16;
/** Commands with more bytes of arguments than this are always measured. */
const shortBytesMax = 4096;
/**
 * If the threshold of the slow log is lower than this, in microseconds, all commands are measured.
 */
const preciseBelowUs = 1000;
/** What begin() returns instead of a start time if the call isn't measured. */
const untimed = -1;
/** A call that takes this long counts as slow, even if its command is usually fast. */
const slowCallMs = 1;
/** The time assumed for a command that may be slow and has never run on this node. */
const unknownMs = 5;

/** How a command uses keys; null if it does not. */
export type CommandUse = 'read' | 'write' | null;

function useOf({ flags }: SpecBase): CommandUse {
  if (flags.includes('write')) return 'write';
  return flags.includes('readonly') ? 'read' : null;
}

export class CommandUsage {
  calls = 0;
  rejected = 0;
  failed = 0;
  histogram: LatencyHistogram | null = null;
  /** Every call up to this one is measured. */
  exactThrough = exactCalls;
  private timedMs = 0;
  private weight = 0;

  /** `isLong` is the result of mayBeSlow(). Every call of such a command is measured. */
  constructor(
    readonly isLong: boolean,
    readonly use: CommandUse,
  ) {}

  note(ms: number, weight: number): void {
    this.timedMs += ms * weight;
    this.weight += weight;
  }

  /** The average time of a call, or null if none has been measured. */
  get averageMs(): number | null {
    return this.weight === 0 ? null : this.timedMs / this.weight;
  }

  /** The estimated total time of all calls, in microseconds. */
  get microseconds(): number {
    return (this.averageMs ?? 0) * this.calls * 1000;
  }
}

export interface UsageParts {
  readonly stats: ServerStats;
  readonly live: LiveSettings;
  readonly slowLog: SlowLog;
  readonly latency: LatencyEvents;
  readonly clock: Clock;
  readonly group: Group;
  readonly table: Pick<CommandTable, 'named'>;
}

/** Looks at some of the commands that ran. */
export interface CommandSampler {
  /** Called once for each command. Returns whether to pass it to add(). */
  isSampled(): boolean;
  add(origin: Origin, spec: SpecBase, args: Args, database: number): void;
}

export class UsageMeter implements ExecutionMeter {
  sampler: CommandSampler | null = null;
  private bySpec = new Map<SpecBase, CommandUsage>();
  /**
   * Specs with the same name share their counters. For example, EXEC has one spec for the client's
   * command, and another for the transaction in the log.
   */
  private byName = new Map<string, CommandUsage>();
  private current = new CommandUsage(false, null);
  /** Caches the last lookup, because the next command is usually the same. */
  private lastSpec: SpecBase | null = null;
  private lastUsage = this.current;
  private errorsBefore = 0;

  private readonly stats: ServerStats;
  private readonly live: LiveSettings;

  constructor(private readonly parts: UsageParts) {
    this.stats = parts.stats;
    this.live = parts.live;
  }

  of(spec: SpecBase): CommandUsage {
    if (spec === this.lastSpec) return this.lastUsage;
    this.lastUsage = this.find(spec);
    this.lastSpec = spec;
    return this.lastUsage;
  }

  private find(spec: SpecBase): CommandUsage {
    const cached = this.bySpec.get(spec);
    if (cached !== undefined) return cached;
    const name = fullName(spec);
    const isLong = mayBeSlow(spec);
    const usage = this.byName.get(name) ?? new CommandUsage(isLong, useOf(spec));
    this.bySpec.set(spec, usage);
    this.byName.set(name, usage);
    return usage;
  }

  /**
   * All commands that were called or refused, by full name. The nodes' internal commands are left
   * out. Otherwise, one BLPOP would also count as the internal HAND-OUT that pops its element, and
   * the SETTLE that confirms the delivery.
   */
  get all(): ReadonlyMap<string, CommandUsage> {
    return new Map([...this.byName].filter(([name]) => this.parts.table.named(name) !== null));
  }

  /** Counts a call, and returns the start time that must be passed to end(). */
  begin(spec: SpecBase, args: Args): number {
    const usage = this.of(spec);
    usage.calls++;
    this.current = usage;
    this.errorsBefore = this.stats.errors;
    return this.weightOf(usage, args) === 0 ? untimed : this.parts.clock.monotonicMs();
  }

  /**
   * Reverts begin(), for a command that stalled and will be retried, or for one of the web
   * console's own reads, which don't count in the statistics.
   */
  undoBegin(): void {
    this.current.calls--;
  }

  end(origin: Origin, spec: SpecBase, args: Args, begun: number): void {
    const { live, sampler } = this;
    if (this.stats.errors !== this.errorsBefore) this.current.failed++;
    if (isExec(spec)) this.countQueued(origin, args);
    else if (sampler?.isSampled()) sampler.add(origin, spec, args, origin.database);
    if (begun === untimed) return;
    if (!this.bySpec.has(spec)) this.countAgain(spec);
    const ms = this.parts.clock.monotonicMs() - begun;
    const { current } = this;
    const weight = this.weightOf(current, args);
    current.note(ms, weight);
    if (current.isLong || ms >= slowCallMs) this.charge(origin, spec, ms);
    if (live.latencyTracking) {
      current.histogram ??= new LatencyHistogram();
      current.histogram.note(ms * 1000, weight);
    }
    if (live.latencyThresholdMs > 0 && ms >= live.latencyThresholdMs) this.noteLate(spec, ms);
    if (live.slowlogUs >= 0 && ms * 1000 >= live.slowlogUs) this.noteSlow(origin, spec, args, ms);
  }

  /** Counts a command toward its client's time budget. */
  private charge(origin: Origin, spec: SpecBase, ms: number): void {
    const { current } = this;
    // Sampling would miss further slow calls, so measure each of the next few.
    current.exactThrough = Math.max(current.exactThrough, current.calls + sampleEvery);
    if (!(origin instanceof Client)) return;
    // Only commands that go through the group are ever pending, and those have an opcode.
    if (current.isLong && 'opcode' in spec) origin.time.settle(ms);
    origin.time.spend(ms);
  }

  /** Returns how long the command usually takes on this node. */
  usualMs(spec: SpecBase): number {
    return this.bySpec.get(spec)?.averageMs ?? unknownMs;
  }

  /** Records the command for LATENCY. */
  private noteLate(spec: SpecBase, ms: number): void {
    const event = spec.flags.includes('fast') ? 'fast-command' : 'command';
    this.parts.latency.note(event, this.seconds, Math.round(ms));
  }

  /** Records the command for SLOWLOG. */
  private noteSlow(origin: Origin, spec: SpecBase, args: Args, ms: number): void {
    if (spec.flags.includes('skip_slowlog')) return;
    // A command that another node forwarded has no client here.
    const isClient = origin instanceof Client;
    this.parts.slowLog.add({
      atSeconds: this.seconds,
      microseconds: Math.round(ms * 1000),
      args: slowLogArguments(spec, args),
      address: isClient ? origin.address : '',
      clientName: isClient ? origin.session.name : '',
      cause: slowCauseOf(origin, spec, args, this.parts.group.keyspace()),
    });
  }

  /** Adds a blocking command to the slow log if serving it took too long, not counting its wait. */
  served(client: Client, spec: SpecBase, args: Args, ms: number): void {
    const { slowlogUs } = this.live;
    if (slowlogUs >= 0 && ms * 1000 >= slowlogUs) this.noteSlow(client, spec, args, ms);
  }

  private get seconds(): number {
    return Math.floor(this.parts.clock.wallMs() / 1000);
  }

  /** Counts a command that was refused before it ran. */
  rejected(spec: SpecBase): void {
    this.of(spec).rejected++;
  }

  /** Counts a command that failed while it ran. */
  failed(spec: SpecBase): void {
    const usage = this.of(spec);
    usage.calls++;
    usage.failed++;
  }

  /** Counts the failure of a command that has waited, and was counted when it began. */
  failedLate(spec: SpecBase): void {
    this.of(spec).failed++;
  }

  /** Counts CONFIG RESETSTAT again, because it has just deleted its own entry. */
  private countAgain(spec: SpecBase): void {
    this.current = this.of(spec);
    this.current.calls++;
  }

  reset(): void {
    this.bySpec = new Map();
    this.byName = new Map();
    this.lastSpec = null;
  }

  /** Returns the number of calls that this one represents, or 0 if it is not measured. */
  private weightOf(usage: CommandUsage, args: Args): number {
    const { calls } = usage;
    if (calls <= usage.exactThrough || usage.isLong || this.isPrecise) return 1;
    if (args.byteLength > shortBytesMax) return 1;
    return (calls & (sampleEvery - 1)) === 0 ? sampleEvery : 0;
  }

  private get isPrecise(): boolean {
    const { slowlogUs } = this.live;
    return slowlogUs >= 0 && slowlogUs < preciseBelowUs;
  }

  private countQueued(origin: Origin, args: Args): void {
    const { sampler } = this;
    forEachQueued(args, (opcode, queued, database) => {
      const spec = specByOpcode(opcode);
      if (spec === conditionSpec) return;
      this.of(spec).calls++;
      if (sampler?.isSampled()) sampler.add(origin, spec, queued, database);
    });
  }
}
