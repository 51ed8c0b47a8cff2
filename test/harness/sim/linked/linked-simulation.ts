/**
 * Runs several linked clusters in one simulation: first the links are made, then clients write and
 * read while faults strike, and finally everything is healed. Then all clusters must have the same
 * keys, with everything that a home has acknowledged.
 */
import { linkLimits } from '../../../../src/features/links/limits.js';
import { SimFailure } from '../failure.js';
import { forbidRealTime } from '../guard.js';
import { stream, useLimits } from '../profile.js';
import { Scheduler } from '../scheduler.js';
import { Wires } from '../wires.js';
import { Reader, textsOf, Writer } from './clients.js';
import { type LinkedFault, type LinkedProfile, linkedProfileOf } from './linked-profile.js';
import { Operator } from './operator.js';
import { LinkedPrefix } from './prefix.js';
import { Region } from './region.js';

export interface LinkedReport {
  readonly seed: number;
  readonly trace: string;
  readonly steps: number;
  readonly virtualMs: number;
  readonly operations: number;
  /** Number of keys whose contents were checked at the end. */
  readonly checked: number;
  /** How often another cluster had everything in time. */
  readonly waits: number;
  /** Number of faults of each kind. */
  readonly [fault: string]: number | string;
}

const stepsMax = 3_000_000;
const names = ['eu', 'us', 'ap'];
const beginMs = 30_000;
/** Clients still write for this time after the last fault. */
const calmMs = 300;
/** The longest TTL of a key that must be gone at the end. */
const briefMs = 1200;
/** A link tries again every five seconds at the latest, and notices a dead connection after ten. */
const agreementMs = 60_000;
const toleranceMs = 100;

/** Runs a seed, without some of its faults. Throws the error that a check has found. */
export async function simulateLinks(
  seed: number,
  without: ReadonlySet<number> = new Set(),
  profile = linkedProfileOf(seed),
): Promise<LinkedReport> {
  const faults = profile.faults.filter(({ number }) => !without.has(number));
  const scheduler = new Scheduler(stepsMax);
  const restoreTime = forbidRealTime();
  const restoreLimits = useLimits(profile.limits);
  try {
    return await new LinkedSimulation(profile, scheduler).run(faults);
  } finally {
    restoreLimits();
    restoreTime();
  }
}

class LinkedSimulation {
  private readonly wires: Wires;
  private readonly regions: readonly Region[];
  private readonly prefixes: readonly LinkedPrefix[];
  private readonly operator: Operator;

  constructor(
    private readonly profile: LinkedProfile,
    private readonly scheduler: Scheduler,
  ) {
    const { seed, delaysMs, sizes, isEvicting, isMesh } = profile;
    const random = stream(seed, 32);
    this.wires = new Wires(scheduler, (from, to) => {
      // Applications are near each cluster.
      const delayMs = delaysMs[names.indexOf(from)]?.[names.indexOf(to)] ?? 1;
      return delayMs * (0.5 + random(1000) / 2000);
    });
    this.regions = sizes.map(
      (_, number) =>
        new Region({
          name: names[number]!,
          number,
          profile,
          scheduler,
          wires: this.wires,
          onHomes: () => {
            for (const prefix of this.prefixes) prefix.check();
          },
        }),
    );
    this.prefixes = profile.prefixes.map(
      ([name, home]) => new LinkedPrefix(name, this.regions, this.regions[home]!, isEvicting),
    );
    const { wires, regions, prefixes } = this;
    this.operator = new Operator({ wires, regions, prefixes, isMesh, random: stream(seed, 33) });
  }

  async run(faults: readonly LinkedFault[]): Promise<LinkedReport> {
    const { scheduler, profile, operator } = this;
    for (const { nodes } of this.regions) for (const node of nodes) node.start();
    await this.finish('links', beginMs, operator.link());
    const clients = this.makeClients();
    const running = Promise.all(clients.map((client) => client.run()));
    running.catch((error: unknown) => scheduler.fail(error));
    operator.plan(faults);
    await scheduler.run(scheduler.now + profile.faultsMs);
    await this.finish('end of the faults', agreementMs, operator.heal());
    await scheduler.run(scheduler.now + calmMs);
    for (const client of clients) client.stop();
    await this.finish('answer to the last commands', agreementMs, running);
    await scheduler.run(scheduler.now + briefMs);
    if (profile.isEvicting) {
      await this.finish('change of all keys', agreementMs, operator.changeAll());
    }
    const operations = clients.reduce((sum, client) => sum + client.operations, 0);
    await this.agree(agreementMs + this.msToSend(operations));
    const checked = await this.finish('last reads', agreementMs, this.checkContents());
    return {
      seed: profile.seed,
      trace: scheduler.traceHash,
      steps: scheduler.steps,
      virtualMs: scheduler.now,
      operations,
      checked,
      waits: clients.reduce(
        (sum, client) => sum + (client instanceof Writer ? client.waits : 0),
        0,
      ),
      ...operator.met,
    };
  }

  private makeClients(): readonly (Writer | Reader)[] {
    const { wires, regions, prefixes, profile } = this;
    const { seed, writers, thinkMs } = profile;
    const world = { wires, regions, prefixes, thinkMs };
    return [
      ...Array.from(
        { length: writers },
        (_, at) => new Writer(String.fromCharCode(97 + at), world, stream(seed, 40 + at)),
      ),
      new Reader(world, stream(seed, 50)),
    ];
  }

  /** Runs the simulation until the promise is resolved. */
  private async finish<T>(what: string, withinMs: number, promise: Promise<T>): Promise<T> {
    const { scheduler } = this;
    let result: { readonly value: T } | null = null;
    promise.then(
      (value) => {
        result = { value };
      },
      (error: unknown) => scheduler.fail(error),
    );
    scheduler.settled();
    if (!(await scheduler.run(scheduler.now + withinMs, () => result !== null))) {
      throw new SimFailure('liveness', `no ${what} within ${withinMs} ms`, this.describe());
    }
    return result!.value;
  }

  /** With tiny bounds a link sends only one change in each round trip. */
  private msToSend(changes: number): number {
    const roundTripMs = 2 * Math.max(...this.profile.delaysMs.flat());
    return (changes * roundTripMs) / (linkLimits.linkBatchKeysMax * linkLimits.linkBatchesInFlight);
  }

  /** All clusters must come to the same keys. */
  private async agree(withinMs: number): Promise<void> {
    const { scheduler } = this;
    const untilMs = scheduler.now + withinMs;
    while (!(await this.areEqual())) {
      if (scheduler.now > untilMs) {
        throw new SimFailure('equal copies', await this.difference(), this.describe());
      }
      await scheduler.run(scheduler.now + 100);
    }
  }

  private async areEqual(): Promise<boolean> {
    for (const prefix of this.prefixes) {
      const digests: string[] = [];
      for (const region of this.regions) {
        const { machine } = region;
        if (machine === null || !prefix.isSettled) return false;
        const { keys, digest } = await region.digest(machine, prefix.name);
        digests.push(`${keys} ${digest}`);
      }
      if (new Set(digests).size > 1) return false;
      this.scheduler.traceText(digests[0]!);
    }
    return this.wrongDeadline() === null;
  }

  /** Describes the first keys that are not equal. */
  private async difference(): Promise<string> {
    const found: string[] = [];
    for (const prefix of this.prefixes) {
      if (!prefix.isSettled) found.push(`the home of ${prefix.name} is not the same everywhere`);
      const brief = [0, 1, 2, 3, 4].map((nth) => `${prefix.name}brief${nth}`);
      for (const key of [...brief, ...prefix.registers.map((register) => register.key)]) {
        const states: string[] = [];
        for (const region of this.regions) {
          const { machine } = region;
          if (machine === null) return `${region.name} has no leader`;
          const { keys, digest } = await region.digest(machine, key);
          states.push(`${region.name} ${keys === 0 ? 'nothing' : digest}`);
        }
        const isEqual = new Set(states.map((state) => state.slice(2))).size === 1;
        if (!isEqual) found.push(`${key}: ${states.join(', ')}`);
      }
    }
    if (found.length === 0) return this.wrongDeadline() ?? 'they became equal just now';
    return `${found.length} differences: ${found.slice(0, 3).join('; ')}`;
  }

  /**
   * Returns a key that expires at different times, or null. The clocks of clusters may differ a
   * little.
   */
  private wrongDeadline(): string | null {
    for (const { name } of this.prefixes) {
      const [first, ...others] = this.regions.map((region) =>
        region.deadlines(region.machine!, name),
      );
      for (const [key, dueMs] of first!) {
        const other = others.find((each) => Math.abs(each.get(key)! - dueMs) > toleranceMs);
        if (other !== undefined) return `${key} expires at ${dueMs} and at ${other.get(key)}`;
      }
    }
    return null;
  }

  /** Each home must have all writes that were acknowledged there or in earlier homes. */
  private async checkContents(): Promise<number> {
    let checked = 0;
    for (const prefix of this.prefixes) {
      for (const register of prefix.registers) {
        if (register.isExcused) continue;
        const reply = await this.operator.askHome(prefix, ...register.reading);
        const fault = register.fault(textsOf(reply));
        if (fault !== null) throw new SimFailure('acknowledged writes', fault, this.describe());
        checked++;
      }
    }
    return checked;
  }

  private describe(): string {
    return this.regions.map((region) => region.describe()).join('\n');
  }
}
