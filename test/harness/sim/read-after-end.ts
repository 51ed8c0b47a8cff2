/**
 * Keys expire while the cluster cannot commit anything, and there are no later writes, so reads
 * alone must not find them. Each round writes keys with short TTLs, makes a majority, all nodes or
 * the leader unavailable for a while, and then reads through every node. A read that is sent later
 * than the documented limit must not return a key, and none may return a key that an earlier read
 * has reported as expired.
 */
import { SimFailure } from './failure.js';
import { consistencies, type Profile, quietProfile, stream } from './profile.js';
import type { SimNode } from './sim-node.js';
import { Simulation } from './simulation.js';

/** docs/guarantees.md */
const lateMsMax = (lifeMs: number) => 0.01 * lifeMs + 50;
const rounds = 4;
const keysPerRound = 3;
const readEveryMs = 6;
const readForMs = 250;
const getScript = "return redis.call('get', KEYS[1])";

interface Written {
  readonly name: string;
  /** The expiry time in ms of the simulation, as the client measures it. */
  readonly endMs: number;
  readonly lifeMs: number;
  /** The time at which a read was answered that did not find the key. */
  goneMs: number;
}

export class ReadsAfterEnd {
  /** Counts the reads that found a key and those that did not. */
  readonly answers = { found: 0, gone: 0 };
  worstMs = 0;
  private readonly simulation: Simulation;
  private readonly random: (bound: number) => number;
  private written: Written[] = [];

  constructor(seed: number) {
    const random = stream(seed, 8);
    this.random = random;
    const consistency = consistencies[random(consistencies.length)]!;
    const quiet: Profile = {
      ...quietProfile(seed),
      voters: [3, 3, 5][random(3)]!,
      driftPpm: 50,
      settings: {
        'election-timeout-ms': '100',
        'heartbeat-interval-ms': '20',
        'read-consistency': consistency,
      },
    };
    this.simulation = new Simulation(quiet, []);
  }

  async run(): Promise<void> {
    const { nodes, scheduler } = this.simulation;
    for (const node of nodes) node.start();
    for (let round = 0; round < rounds; round++) {
      await this.write(round);
      await scheduler.run(scheduler.now + this.random(200));
      const heal = this.strike();
      await scheduler.run(scheduler.now + 100 + this.random(2500));
      const untilMs = scheduler.now + readForMs;
      // Some reads are sent before the nodes are back.
      this.readOn(untilMs);
      await scheduler.run(scheduler.now + this.random(20));
      heal();
      await scheduler.run(untilMs + 300);
    }
  }

  private async write(round: number): Promise<void> {
    const { nemesis, scheduler, pool } = this.simulation;
    this.written = [];
    const isDone = () => this.written.length === keysPerRound;
    const from = scheduler.now;
    while (!isDone()) {
      if (scheduler.now - from > 10_000)
        throw new SimFailure('liveness', 'no node accepts a write');
      const name = `${round}:${this.written.length}`;
      const lifeMs = 50 + this.random(1500);
      const { leader } = nemesis;
      let isAnswered = leader === null;
      if (leader !== null) {
        pool.ask(leader, ['set', name, 'v', 'PX', String(lifeMs)], (reply) => {
          isAnswered = true;
          if (reply !== 'OK') return;
          const endMs = scheduler.now + lifeMs;
          this.written.push({ name, endMs, lifeMs, goneMs: Number.POSITIVE_INFINITY });
        });
      }
      await scheduler.run(scheduler.now + 20);
      await scheduler.run(from + 10_001, () => isAnswered);
    }
  }

  /** Causes a fault and returns a function that heals it. */
  private strike(): () => void {
    const { nodes, nemesis } = this.simulation;
    const { leader } = nemesis;
    const others = nodes.filter((node) => node !== leader);
    const most = Math.floor(nodes.length / 2) + 1;
    const some = [
      others.slice(0, most),
      nodes.filter((node) => node === leader || others.indexOf(node) < most - 1),
      nodes,
      nodes.filter((node) => node === leader),
    ][this.random(4)]!;
    if (this.random(2) === 0) {
      for (const node of some) node.pause();
      return () => {
        for (const node of some) node.resume();
      };
    }
    for (const node of some) node.crash(true);
    return () => {
      for (const node of some) node.start();
    };
  }

  private readOn(untilMs: number): void {
    const { nodes, scheduler } = this.simulation;
    if (scheduler.now > untilMs) return;
    for (const node of nodes) {
      if (node.up && !node.paused) for (const key of this.written) this.read(node, key);
    }
    scheduler.after(readEveryMs, () => this.readOn(untilMs));
  }

  private read(node: SimNode, key: Written): void {
    const { scheduler, pool } = this.simulation;
    const sentMs = scheduler.now;
    const words = this.random(3) === 0 ? ['eval_ro', getScript, '1', key.name] : ['get', key.name];
    pool.ask(node, words, (reply) => {
      if (reply === null) {
        this.answers.gone++;
        key.goneMs = Math.min(key.goneMs, scheduler.now);
      } else if (reply === 'v') this.found(key, sentMs);
    });
  }

  private found({ name, endMs, lifeMs, goneMs }: Written, sentMs: number): void {
    this.answers.found++;
    const lateMs = sentMs - endMs;
    this.worstMs = Math.max(this.worstMs, lateMs);
    const fail = (text: string) =>
      this.simulation.scheduler.fail(new SimFailure('expiry', `${name} ${text}`));
    if (lateMs > lateMsMax(lifeMs)) fail(`was read ${Math.round(lateMs)} ms after its end`);
    if (sentMs > goneMs) fail('was read after it had been found gone');
  }
}
