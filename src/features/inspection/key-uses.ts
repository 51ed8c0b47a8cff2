/**
 * Estimates how often each key is read and written at this node, from a random sample of the
 * commands. Each command runs at one node only, so the estimates of all nodes can be added.
 *
 * About the same number of commands is sampled in each second, however many run, so the cost stays
 * the same. Recent uses count more: a use counts half after 40 seconds, and little after some
 * minutes.
 */

import type { Origin } from '../../group/origin.js';
import type { Clock } from '../../ports.js';
import type { Args } from '../../resp/args.js';
import type { CommandSampler } from '../../server/metrics/usage.js';
import { isLibraryKey } from '../../statemachine/api/library-keys.js';
import { keyPositions, type SpecBase, useOfKey } from '../../statemachine/api/specs.js';
import { inspectionLimits } from './limits.js';

const readOnlyFlag = 'RO';

/** Number of uses per second. */
export interface UseRates {
  readonly reads: number;
  readonly writes: number;
}

/** The keys of one database that are used most at one node, as nodes report them to each other. */
export interface BusiestKeys extends UseRates {
  /** The key is latin1 text. The busiest one comes first. */
  readonly keys: readonly (UseRates & { readonly key: string })[];
}

interface Uses {
  reads: number;
  writes: number;
  /** The variance of `reads + writes`, which are estimated from a sample. */
  variance: number;
}

/** Time constant of the decay. */
const recentSeconds = 60;
/** Interval at which counts decay and the size of the sample is adjusted. */
const stepMs = 1000;
/** Keys with fewer uses than this are forgotten: one use, three minutes ago. */
const usesMin = 0.05;

const usesIn = ({ reads, writes }: UseRates) => reads + writes;

/**
 * Returns false if the estimate is within two standard deviations of zero, so that the key may only
 * have been sampled by chance.
 */
const isCertain = (uses: Uses) => usesIn(uses) >= 2 * Math.sqrt(uses.variance);

export class KeyUses implements CommandSampler {
  /** The first character of each name is the number of the database, the others are the key. */
  private readonly keys = new Map<string, Uses>();
  /** The uses of all keys, by database. */
  private readonly totals = new Map<number, Uses>();
  /** On average, one in this number of commands is sampled. */
  private every = 1;
  private untilNext = 1;
  /** The samples since the last step, and the number of commands that they represent. */
  private taken = 0;
  private represented = 0;
  /** The length of the period that the counts cover. It decays at the same rate as the counts. */
  private seconds = 0;
  private steppedAtMs: number;

  constructor(
    private readonly clock: Pick<Clock, 'monotonicMs'>,
    /** Returns a number in [0, 1). */
    private readonly random: () => number,
  ) {
    this.steppedAtMs = clock.monotonicMs();
  }

  isSampled(): boolean {
    return --this.untilNext <= 0;
  }

  add(origin: Pick<Origin, 'isOfConsole'>, spec: SpecBase, args: Args, database: number): void {
    const weight = this.every;
    this.represented += weight;
    this.taken++;
    if (this.taken >= inspectionLimits.keyUsesSampledPerSecond) {
      // The command rate has risen, so sample half as often until tick() recalculates the interval.
      this.taken = 0;
      this.every *= 2;
    }
    this.skip();
    const positions = keyPositions(spec, args);
    // If the command has many keys, only count one in every `step`, with `step` times the weight.
    const step = Math.ceil(positions.length / inspectionLimits.keyUsesPerCommandMax);
    for (let nth = Math.floor(this.random() * step); nth < positions.length; nth += step) {
      if (spec.keys.isFree?.(args, positions[nth]!)) continue;
      if (isLibraryKey(args, positions[nth]!)) continue;
      const isRead = useOfKey(spec, args, nth).startsWith(readOnlyFlag);
      // The console reads keys to show them, which does not make them busy.
      if (isRead && origin.isOfConsole === true) continue;
      this.count(database, args, positions[nth]!, isRead, weight * step);
    }
  }

  /**
   * Draws the number of commands until the next sample from a geometric distribution. That
   * distribution is memoryless, so redrawing at any time doesn't bias the sample.
   */
  private skip(): void {
    const share = 1 / this.every;
    this.untilNext =
      share === 1 ? 1 : 1 + Math.floor(Math.log(1 - this.random()) / Math.log(1 - share));
  }

  private count(database: number, args: Args, at: number, isRead: boolean, weight: number): void {
    const total = usesOf(this.totals, database);
    addTo(total, isRead, weight);
    if (args.length(at) > inspectionLimits.keyUsesNameBytesMax) return;
    addTo(usesOf(this.keys, String.fromCharCode(database) + args.text(at)), isRead, weight);
    if (this.keys.size > 2 * inspectionLimits.keyUsesKeysMax) this.dropIdlest();
  }

  /** Drops the least used keys. A busy key is never among them, so its count stays complete. */
  private dropIdlest(): void {
    const sorted = Float64Array.from(this.keys.values(), usesIn).sort();
    const least = sorted[sorted.length - inspectionLimits.keyUsesKeysMax]!;
    for (const [name, uses] of this.keys) {
      if (this.keys.size <= inspectionLimits.keyUsesKeysMax) return;
      if (usesIn(uses) <= least) this.keys.delete(name);
    }
  }

  /** Call it regularly. */
  tick(): void {
    const now = this.clock.monotonicMs();
    const passedMs = now - this.steppedAtMs;
    if (passedMs < stepMs) return;
    const seconds = passedMs / 1000;
    const fading = Math.exp(-seconds / recentSeconds);
    this.seconds = (this.seconds + seconds) * fading;
    this.steppedAtMs = now;
    this.every = Math.max(1, this.represented / seconds / inspectionLimits.keyUsesSampledPerSecond);
    this.taken = 0;
    this.represented = 0;
    this.skip();
    for (const uses of this.totals.values()) fade(uses, fading);
    for (const [name, uses] of this.keys) {
      fade(uses, fading);
      if (usesIn(uses) < usesMin) this.keys.delete(name);
    }
  }

  /** Answers the request of another node. Returns undefined if it is invalid. */
  answer(database: unknown): BusiestKeys | undefined {
    if (!Number.isInteger(database)) return undefined;
    const sinceStep = (this.clock.monotonicMs() - this.steppedAtMs) / 1000;
    const seconds = Math.max(1, this.seconds + sinceStep);
    const rates = ({ reads, writes }: UseRates) => ({
      reads: reads / seconds,
      writes: writes / seconds,
    });
    const prefix = String.fromCharCode(Number(database));
    const busiest = [...this.keys]
      .filter(([name, uses]) => name.startsWith(prefix) && isCertain(uses))
      .sort(([, one], [, other]) => usesIn(other) - usesIn(one))
      .slice(0, inspectionLimits.keyUsesReportedMax);
    return {
      ...rates(this.totals.get(Number(database)) ?? { reads: 0, writes: 0 }),
      keys: busiest.map(([name, uses]) => ({ key: name.slice(1), ...rates(uses) })),
    };
  }
}

function usesOf<T>(all: Map<T, Uses>, name: T): Uses {
  let uses = all.get(name);
  if (uses === undefined) {
    uses = { reads: 0, writes: 0, variance: 0 };
    all.set(name, uses);
  }
  return uses;
}

/**
 * Adds a sample that stands for `weight` uses. Each of those uses had a 1 in `weight` chance of
 * being counted `weight` times, so each adds `weight - 1` to the variance.
 */
function addTo(uses: Uses, isRead: boolean, weight: number): void {
  if (isRead) uses.reads += weight;
  else uses.writes += weight;
  uses.variance += weight * (weight - 1);
}

function fade(uses: Uses, fading: number): void {
  uses.reads *= fading;
  uses.writes *= fading;
  uses.variance *= fading * fading;
}
