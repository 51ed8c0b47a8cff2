/**
 * All nodes are down for seconds or days, and return one after the other, with wall clocks that
 * disagree. Nodes stall while they meet, and the first leader may die before its first timestamp.
 * Reads at all nodes are compared with the true time: no key ends early, and none stays. The only
 * exception is a cluster that gives up waiting for a slow node, and goes by a wrong clock.
 */
import { SimFailure } from './failure.js';
import { forbidRealTime } from './guard.js';
import { consistencies, type Profile, quietProfile, stream } from './profile.js';
import type { SimNode } from './sim-node.js';
import { Simulation } from './simulation.js';

const hourMs = 3_600_000;
const dayMs = 24 * hourMs;
/** The error that the manual allows for any TTL. */
const toleranceMs = 50;
const readEveryMs = 100;
/** Time for which reads continue after each outage, once all nodes are back. */
const readForMs = 1500;
/** A majority waits ten election timeouts for the other clocks, which may stall for three. */
const clocksAwaitedMs = 7000;

interface Outage {
  readonly number: number;
  readonly downMs: number;
  /** True if one follower misses the last writes before the outage. */
  readonly oneLags: boolean;
  /** Time after its election at which the first leader dies, or null if it does not. */
  readonly leaderDiesMs: number | null;
  /** The time that each node needs to load its data. Empty if all start quickly. */
  readonly loadsMs: readonly number[];
  readonly nodes: readonly {
    readonly wallOffsetMs: number;
    readonly startMs: number;
    /** Counts from the start of the last node, or from the first election. */
    readonly stall: { readonly atElection: boolean; readonly atMs: number; readonly forMs: number };
  }[];
}

interface OutageProfile {
  readonly cluster: Profile;
  readonly faults: readonly Outage[];
}

type Random = (bound: number) => number;

export function outageProfileOf(
  seed: number,
  reads: readonly string[] = consistencies,
): OutageProfile {
  const random = stream(seed, 9);
  const voters = [1, 3, 3, 3, 3, 5][random(6)]!;
  const settings = {
    'election-timeout-ms': '1000',
    'heartbeat-interval-ms': '100',
    'read-consistency': reads[random(reads.length)]!,
  };
  // With other rates the wall clocks would all be wrong after days.
  const cluster = { ...quietProfile(seed), voters, driftPpm: 0, settings };
  const outages = [0, 1].map((number) => outageOf(number, voters, random));
  return {
    cluster,
    faults: outages.map((each) => ({ ...each, loadsMs: loadsOf(voters, random) })),
  };
}

/** After one of eight outages, starts take up to three minutes, as those of large nodes do. */
function loadsOf(voters: number, random: Random): number[] {
  const length = random(8) === 0 ? voters : 0;
  return Array.from({ length }, () => random([5000, 180_000][random(2)]!));
}

function outageOf(number: number, voters: number, random: Random): Omit<Outage, 'loadsMs'> {
  const spreadMs = [1, 100, 3000][random(3)]!;
  return {
    number,
    downMs: 3000 + random([10_000, 60_000, hourMs, 5 * dayMs][random(4)]!),
    oneLags: voters > 1 && random(2) === 0,
    leaderDiesMs: random(2) === 0 ? null : random([10, 40, 400][random(3)]!),
    nodes: wallOffsetsOf(voters, random).map((wallOffsetMs) => ({
      wallOffsetMs,
      startMs: random(spreadMs),
      stall: {
        atElection: random(2) === 0,
        atMs: random([15, 150][random(2)]!),
        forMs: random(2) === 0 ? 0 : 600 + random(2400),
      },
    })),
  };
}

/** A minority of the clocks may be ahead and another one behind, so the middle one is right. */
function wallOffsetsOf(voters: number, random: Random): number[] {
  const errorMs = () => 2500 + random([2000, 60_000, hourMs, 3650 * dayMs][random(4)]!);
  const offsets = [0];
  for (let at = 1; at < voters; at++) {
    const offsetMs = random(2) === 0 ? 0 : (-1) ** at * errorMs();
    offsets.splice(random(at + 1), 0, offsetMs);
  }
  return offsets;
}

/** How far the cluster's time may be from the true time. */
interface TimeError {
  readonly aheadMs: number;
  readonly behindMs: number;
}

const noTimeError: TimeError = { aheadMs: 0, behindMs: 0 };

/**
 * Without the slowest nodes, the cluster may go by a clock that is behind. It only goes by one that
 * is ahead if it has ignored another for being behind the last timestamp.
 */
function timeErrorAfter({ nodes, loadsMs, downMs }: Outage): TimeError {
  const upMs = nodes.map(({ startMs }, at) => startMs + (loadsMs[at] ?? 0)).sort((a, b) => a - b);
  const majorityUpMs = upMs[Math.floor(nodes.length / 2)]!;
  if (upMs.at(-1)! - majorityUpMs <= clocksAwaitedMs) return noTimeError;
  const offsetsMs = nodes.map(({ wallOffsetMs }) => wallOffsetMs);
  const behindMs = -Math.min(...offsetsMs);
  return { aheadMs: behindMs > downMs ? Math.max(...offsetsMs) : 0, behindMs };
}

export async function simulateOutages(
  seed: number,
  without: ReadonlySet<number> = new Set(),
  profile = outageProfileOf(seed),
): Promise<object> {
  const restoreTime = forbidRealTime();
  try {
    const outages = profile.faults.filter(({ number }) => !without.has(number));
    return await new Outages(profile.cluster).run(outages);
  } finally {
    restoreTime();
  }
}

interface Written {
  readonly name: string;
  /** The key must end between these times of the simulation. */
  earliestMs: number;
  latestMs: number;
  readonly writtenMs: number;
  /** Time for which the cluster has been down since, in which no clock drifts. */
  downMs: number;
}

class Outages {
  private readonly simulation: Simulation;
  private readonly random: Random;
  private readonly written: Written[] = [];
  private readonly counts = { outages: 0, stalls: 0, deadLeaders: 0, found: 0, expired: 0 };
  private names = 0;
  /** The time until which the slowest node is loading. */
  private loadedMs = 0;
  private timeError = noTimeError;

  constructor(profile: Profile) {
    this.simulation = new Simulation(profile, []);
    this.random = stream(profile.seed, 10);
  }

  async run(outages: readonly Outage[]): Promise<object> {
    const { nodes, scheduler } = this.simulation;
    for (const node of nodes) node.start();
    await this.serve();
    for (const outage of outages) {
      await this.goDown(outage);
      this.changeTimeError(timeErrorAfter(outage));
      await this.comeBack(outage);
      this.counts.outages++;
    }
    return { steps: scheduler.steps, ...this.counts };
  }

  /** Writes keys that end during the outage, soon after it and long after it. */
  private async goDown({ downMs, oneLags }: Outage): Promise<void> {
    const { nodes, nemesis, scheduler, links } = this.simulation;
    if (oneLags) nodes.find((node) => node !== nemesis.leader)!.crash(true);
    const soon = Array.from({ length: 6 }, () => downMs + this.random(8000));
    for (const ttlMs of [1500, ...soon, downMs + 100_000]) this.write(ttlMs);
    await scheduler.run(scheduler.now + 600);
    for (const node of nodes) node.crash(true);
    links.idleUntil = scheduler.now + downMs;
    await scheduler.run(links.idleUntil);
    for (const key of this.written) key.downMs += downMs;
  }

  /** A restart may remove the old error and add the new one. Each moves the existing deadlines. */
  private changeTimeError(next: TimeError): void {
    for (const key of this.written) {
      key.earliestMs -= this.timeError.behindMs + next.aheadMs;
      key.latestMs += this.timeError.aheadMs + next.behindMs;
    }
    this.timeError = next;
  }

  private async comeBack({ nodes: plans, leaderDiesMs, loadsMs }: Outage): Promise<void> {
    const { nodes, nemesis, scheduler } = this.simulation;
    this.loadedMs = scheduler.now + Math.max(0, ...loadsMs);
    let isOver = false;
    const use = () => {
      if (isOver) return;
      for (const node of nodes) if (node.up && !node.paused) this.read(node);
      if (this.random(8) === 0) this.write(500 + this.random(4000));
      const everyMs = Math.max(readEveryMs, (this.loadedMs - scheduler.now) / 20);
      scheduler.after(1 + this.random(2 * Math.floor(everyMs)), use);
    };
    use();
    const lastStartMs = Math.max(...plans.map(({ startMs }) => startMs));
    for (const [at, { wallOffsetMs, startMs, stall }] of plans.entries()) {
      nodes[at]!.wallOffsetMs = wallOffsetMs;
      nodes[at]!.disk.nextLoadMs = loadsMs[at] ?? 0;
      scheduler.after(startMs, () => nodes[at]!.start());
      if (!stall.atElection) this.stall(nodes[at]!, lastStartMs + stall.atMs, stall.forMs);
    }
    await this.reach('leader', () => nemesis.leader !== null);
    for (const [at, { stall }] of plans.entries()) {
      if (stall.atElection) this.stall(nodes[at]!, stall.atMs, stall.forMs);
    }
    if (leaderDiesMs !== null) {
      const leader = nemesis.leader!;
      await scheduler.run(scheduler.now + leaderDiesMs);
      leader.crash(true);
      this.counts.deadLeaders++;
      scheduler.after(this.random(3000), () => leader.start());
    }
    await this.reach('end of the faults', () => nodes.every(({ up }) => up));
    await scheduler.run(scheduler.now + 200);
    await this.serve();
    const before = this.counts.found + this.counts.expired;
    await scheduler.run(scheduler.now + readForMs);
    await this.reach('answer', () => this.counts.found + this.counts.expired > before);
    isOver = true;
  }

  private stall(node: SimNode, inMs: number, forMs: number): void {
    if (forMs === 0) return;
    this.counts.stalls++;
    this.simulation.scheduler.after(inMs, () => node.pause());
    this.simulation.scheduler.after(inMs + forMs, () => node.resume());
  }

  private serve(): Promise<void> {
    const { nodes, nemesis } = this.simulation;
    const serves = ({ paused, core }: SimNode) =>
      !paused && core?.leader === nemesis.leader?.id && core?.lastApplied === core?.lastLogIndex;
    return this.reach('service', () => !!nemesis.leader?.core?.readyToServe && nodes.every(serves));
  }

  private async reach(what: string, isReached: () => boolean): Promise<void> {
    const loadingMs = Math.max(0, this.loadedMs - this.simulation.scheduler.now);
    if (await this.simulation.waitFor(loadingMs + 20_000, isReached)) return;
    throw new SimFailure('liveness', `no ${what} within 20 seconds`);
  }

  private write(ttlMs: number): void {
    const { nemesis, pool, scheduler } = this.simulation;
    if (nemesis.leader === null) return;
    const name = `k${this.names++}`;
    const writtenMs = scheduler.now;
    pool.ask(nemesis.leader, ['set', name, 'v', 'PX', String(ttlMs)], (reply) => {
      const end = { earliestMs: writtenMs + ttlMs, latestMs: scheduler.now + ttlMs };
      if (reply === 'OK') this.written.push({ name, writtenMs, downMs: 0, ...end });
    });
  }

  private read(node: SimNode): void {
    const { pool, scheduler } = this.simulation;
    const keys = [...this.written];
    const sentMs = scheduler.now;
    pool.ask(node, ['mget', ...keys.map(({ name }) => name)], (reply) => {
      if (!Array.isArray(reply)) return;
      for (const [at, key] of keys.entries()) this.judge(key, reply[at] !== null, sentMs);
    });
  }

  private judge(key: Written, isFound: boolean, sentMs: number): void {
    const { scheduler } = this.simulation;
    this.counts[isFound ? 'found' : 'expired']++;
    const offMs = isFound ? sentMs - key.latestMs : key.earliestMs - scheduler.now;
    if (offMs <= toleranceMs + 0.01 * (scheduler.now - key.writtenMs - key.downMs)) return;
    const ms = Math.round(offMs);
    const what = isFound ? `was read ${ms} ms after` : `was missing ${ms} ms before`;
    scheduler.fail(new SimFailure('expiry', `${key.name} ${what} its end`));
  }
}
