/**
 * Clocks of all kinds go wrong for two minutes while keys are written, and leaders change. A minute
 * after the clocks are right again each key must have just the rest of its life before it: those
 * with a length by the time that really passed, those with a time of the wall clock by that.
 * Nothing is due meanwhile, so whatever is missing was ended too early: no fault while
 * most wall clocks were wrong, for a key that ends by them.
 */

import { SimFailure } from './failure.js';
import { quietProfile, stream } from './profile.js';
import { epochMs } from './sim-clock.js';
import type { SimNode } from './sim-node.js';
import { Simulation } from './simulation.js';

const hourMs = 3_600_000;
const faultsMs = 120_000;
const settledMs = 60_000;
const writeEveryMs = 2000;
/** The time in ms for which a wall clock must show a different time before the nodes accept it. */
const believedMs = 20_000;
/** The allowed difference in ms. Wall clocks that differ by two seconds count as correct. */
const toleranceMs = 3000;

interface Written {
  readonly key: string;
  readonly byWall: boolean;
  /** The time at which the key must expire, in ms of the simulation. */
  endMs: number;
  /**
   * True if most wall clocks were wrong during the lifetime of the key, so that it may have expired
   * early.
   */
  excused: boolean;
}

const kinds = [
  'step',
  'step',
  'step-all',
  'suspend',
  'suspend-all',
  'halt-all',
  'transfer',
  'crash-leader',
  'restart-all',
] as const;
type Kind = (typeof kinds)[number];

/** A run with this has only one fault, which hits the leader or all nodes. */
export interface ClockTrouble {
  readonly voters: number;
  readonly kind: Kind;
}

export class TtlClocks {
  readonly met = new Map<Kind, number>();
  readonly written: Written[] = [];
  private readonly simulation: Simulation;
  private readonly random: (bound: number) => number;

  constructor(
    seed: number,
    private readonly trouble: ClockTrouble | null = null,
  ) {
    const random = stream(seed, 7);
    this.random = random;
    const voters = trouble?.voters ?? [1, 3, 3, 5][random(4)]!;
    this.simulation = new Simulation({ ...quietProfile(seed), voters, driftPpm: 50 }, []);
  }

  async run(): Promise<void> {
    const { nodes, scheduler } = this.simulation;
    if (this.trouble === null) this.startWrong();
    for (const node of nodes) this.start(node);
    for (let at = 0; at < (this.trouble === null ? 8 : 1); at++) {
      scheduler.at(5000 + this.random(faultsMs - 30_000), () => this.strike());
    }
    // Pauses extend the phase.
    while (scheduler.now - this.stoodStillMs < faultsMs) {
      await scheduler.run(scheduler.now + writeEveryMs);
      this.write();
      this.excuse();
    }
    for (const node of nodes) node.wallOffsetMs = 0;
    await scheduler.run(scheduler.now + settledMs);
    this.write();
    await scheduler.run(scheduler.now + writeEveryMs);
    this.judge();
  }

  private stoodStillMs = 0;
  /**
   * The time in ms that the nodes could not measure, because all were down or one was suspended.
   */
  private unknownMs = 0;
  private downSinceMs: number | null = null;

  /**
   * Starts with wrong wall clocks: before the first synchronization, or with a wrong time zone on
   * one node.
   */
  private startWrong(): void {
    const { nodes, scheduler } = this.simulation;
    const wrong = [[], [nodes[0]!], nodes][this.random(3)]!;
    if (wrong.length * 2 < nodes.length || this.random(2) === 0) {
      const offMs = this.someHours();
      for (const node of wrong) node.wallOffsetMs = offMs;
    }
    scheduler.at(10_000 + this.random(20_000), () => {
      for (const node of wrong) node.wallOffsetMs = 0;
    });
  }

  private minutes(): number {
    return 300_000 + this.random(600_000);
  }

  private someHours(): number {
    const hours = 1 + this.random(400) / 100;
    return (this.random(2) === 0 ? -hours : hours) * hourMs;
  }

  private get leader(): SimNode | null {
    const { leader } = this.simulation.nemesis;
    return leader?.core?.readyToServe === true && !leader.paused ? leader : null;
  }

  private strike(): void {
    const { nodes } = this.simulation;
    const kind = this.trouble?.kind ?? kinds[this.random(kinds.length)]!;
    const node = (this.trouble && this.leader) ?? nodes[this.random(nodes.length)]!;
    const forMs = 1000 + this.random(40_000);
    this.met.set(kind, (this.met.get(kind) ?? 0) + 1);
    switch (kind) {
      case 'step':
        return this.step([this.random(2) === 0 ? node : (this.leader ?? node)], forMs + believedMs);
      case 'step-all':
        return this.step(nodes, forMs);
      case 'suspend':
        return this.suspend([node], forMs, this.random(2) === 0);
      case 'suspend-all':
        return this.suspend(nodes, this.minutes(), false);
      case 'halt-all':
        return this.suspend(nodes, this.minutes(), true);
      case 'transfer':
        return this.leader?.enter(() =>
          this.leader!.host!.driver!.act((core) => core.transferLeadership(node.id)),
        );
      case 'crash-leader':
        return this.restart(this.leader === null ? [] : [this.leader]);
      case 'restart-all':
        return this.restart(nodes);
    }
  }

  private step(some: readonly SimNode[], forMs: number): void {
    const byMs = this.someHours();
    for (const node of some) node.wallOffsetMs = byMs;
    this.simulation.scheduler.after(forMs, () => {
      for (const node of some) node.wallOffsetMs = 0;
    });
  }

  private restart(some: readonly SimNode[]): void {
    const { nodes, scheduler } = this.simulation;
    if (nodes.some(({ paused }) => paused)) return;
    const left = nodes.filter(({ up }) => up).length - some.length;
    if (left * 2 <= nodes.length) {
      // There is no leader until some nodes are back, and these cannot know how long they were
      // down.
      if (this.isUnsettled) return;
      this.downSinceMs ??= scheduler.now;
    }
    for (const node of some) node.crash(true);
    this.startLater(some, 500 + this.random(3000));
  }

  /** If most clocks are wrong, the nodes cannot know how long all of them were down. */
  private startLater(some: readonly SimNode[], delayMs: number): void {
    const { scheduler } = this.simulation;
    scheduler.after(delayMs, () => {
      if (this.mostAreWrong) return this.startLater(some, 1000);
      for (const node of some) this.start(node);
      if (this.downSinceMs !== null) this.unknownMs += scheduler.now - this.downSinceMs;
      this.downSinceMs = null;
    });
  }

  /** Clients may set TTLs before the node has contacted any other node. */
  private start(node: SimNode): void {
    node.start();
    for (const delayMs of [1, 10, 100])
      node.after(delayMs, () => void node.parts?.consensus.stamp());
  }

  private get mostAreWrong(): boolean {
    const { nodes } = this.simulation;
    return nodes.filter(({ wallOffsetMs }) => wallOffsetMs !== 0).length * 2 >= nodes.length;
  }

  private wrongUntilMs = Number.NEGATIVE_INFINITY;
  private sleptMs = 0;

  private get awakeMs(): number {
    return this.simulation.scheduler.now - this.sleptMs;
  }

  /**
   * True if most wall clocks are wrong or were a moment ago, so that the nodes had less than a
   * minute to notice.
   */
  private get isUnsettled(): boolean {
    if (this.mostAreWrong) this.wrongUntilMs = this.awakeMs + settledMs;
    return this.awakeMs <= this.wrongUntilMs;
  }

  private excuse(): void {
    if (!this.isUnsettled) return;
    for (const one of this.written) one.excused ||= one.byWall;
  }

  /**
   * Suspends machines. With `halted` all their clocks stop, as in a virtual machine that only gets
   * the time of its host.
   */
  private suspend(some: readonly SimNode[], forMs: number, halted: boolean): void {
    const { nodes, scheduler } = this.simulation;
    // Two nodes at once would be a majority of three.
    if (nodes.some(({ up, paused }) => !up || paused)) return;
    for (const node of some) node.pause();
    const fromMs = scheduler.now;
    if (some.length === nodes.length) {
      this.stoodStillMs += forMs;
      if (halted) this.countHalt(forMs);
    } else if (halted) {
      // The node may become the leader before it learns how late it is.
      this.unknownMs += forMs;
    }
    scheduler.after(forMs, () => {
      if (some.length === nodes.length) this.sleptMs += forMs;
      for (const node of some) {
        node.suspendedMs += (scheduler.now - fromMs) * node.rate;
        if (halted) node.lostMs += (scheduler.now - fromMs) * node.rate;
        node.resume();
      }
      // This restart comes before the leader would correct the wall clock.
      if (halted && some.length === nodes.length && this.random(4) > 0) {
        scheduler.after(1000 + this.random(believedMs - 1000), () => this.restart(nodes));
      }
    });
  }

  /** The nodes cannot know that time has passed for the TTLs while all of them were halted. */
  private countHalt(forMs: number): void {
    for (const one of this.written) if (!one.byWall) one.endMs += forMs;
  }

  private write(): void {
    const { leader } = this;
    if (leader === null) return;
    const nowMs = this.simulation.scheduler.now;
    const key = `k${this.written.length}`;
    const byWall = this.random(2) === 0;
    // Some keys expire at a time at which a clock that is wrong by hours would delete them at once.
    const leastMs = this.random(2) === 0 ? 2.5 * hourMs : 40 * hourMs;
    const lifeMs = leastMs + this.random(2 * hourMs);
    const time = byWall ? ['PXAT', String(epochMs + nowMs + lifeMs)] : ['PX', String(lifeMs)];
    this.simulation.pool.ask(leader, ['set', key, 'v', ...time], (reply) => {
      if (reply !== 'OK') return;
      this.written.push({ key, byWall, endMs: nowMs + lifeMs, excused: false });
    });
  }

  private judge(): void {
    const { leader, simulation } = this;
    if (leader === null) throw new SimFailure('liveness', 'no leader');
    const { state, consensus } = leader.parts!;
    const { machine } = state;
    const stampMs = consensus.stamp();
    for (const { key, byWall, endMs, excused } of this.written) {
      const bytes = Buffer.from(key);
      const slot = machine.keyspace.find(bytes, 0, bytes.length);
      const what = `${key}, ${byWall ? 'by the wall clock' : 'with a length of life'},`;
      if (slot < 0 && excused) continue;
      if (slot < 0) throw new SimFailure('lives', `${what} ended too early`);
      const offMs = machine.keyspace.dueMs(slot) - stampMs - (endMs - simulation.scheduler.now);
      const laterMs = byWall ? 0 : this.unknownMs;
      if (offMs >= -toleranceMs && offMs <= toleranceMs + laterMs) continue;
      const direction = offMs < 0 ? 'early' : 'late';
      throw new SimFailure(
        'lives',
        `${what} ends ${Math.abs(Math.round(offMs))} ms too ${direction}`,
      );
    }
  }
}
