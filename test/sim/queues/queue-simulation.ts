/**
 * Workers wait for jobs at all nodes of a cluster, with the real server for clients, while nodes
 * crash, stop, pause and are cut off. JobHistory says what must hold. Some workers use TGCACHE
 * ONCE: they ask again for a lost answer, and none of their jobs reaches two.
 */
import { type Disturbance, JobHistory } from '../../../jepsen-lite/job-history.js';
import { SimFailure } from '../failure.js';
import { forbidRealTime } from '../guard.js';
import { Application } from '../linked/application.js';
import type { LinkedProfile } from '../linked/linked-profile.js';
import { Region } from '../linked/region.js';
import { stream, useLimits } from '../profile.js';
import { Scheduler } from '../scheduler.js';
import type { SimNode } from '../sim-node.js';
import { Wires } from '../wires.js';

export const queueFaults = [
  ...(['crash', 'crash', 'stop', 'pause', 'isolate', 'replace-leader'] as const),
] as const;

/** A fault as plain data, like those of the other simulators. */
export interface QueueFault {
  readonly number: number;
  readonly atMs: number;
  readonly kind: (typeof queueFaults)[number];
  /** The affected node; 0 is the leader. */
  readonly node: number;
  readonly forMs: number;
}

export interface QueueProfile {
  readonly seed: number;
  readonly linked: LinkedProfile;
  readonly workers: number;
  readonly thinkMs: number;
  readonly faults: readonly QueueFault[];
}

export interface QueueReport {
  readonly seed: number;
  readonly trace: string;
  readonly steps: number;
  readonly jobs: number;
  /** Number of jobs that reached two workers because of a fault. */
  readonly repeated: number;
  readonly faults: number;
}

const stepsMax = 3_000_000;
const beginMs = 10_000;
const faultsMs = 4000;
const endMs = 60_000;
/** See JobHistory. */
const settleMs = 1000;
const queues = ['jobs', 'others'];

export function queueProfileOf(seed: number): QueueProfile {
  const random = stream(seed, 60);
  const pick = <T>(...values: readonly T[]) => values[random(values.length)]!;
  const settings = { 'election-timeout-ms': '100', 'heartbeat-interval-ms': '20' };
  return {
    seed,
    linked: {
      ...{ seed, sizes: [3], isMesh: false, prefixes: [], settings: [settings] },
      ...{ isEvicting: false, snapshotBytes: pick(2000, 20_000, 1_000_000) },
      limits: { keyHistoryChangesMax: 16, logTailBytes: pick(0, 2000) },
      ...{ delaysMs: [[2]], writers: 0, thinkMs: 0, faultsMs, faults: [] },
    },
    workers: 1 + random(6),
    thinkMs: 2 + random(30),
    faults: Array.from({ length: random(7) }, (_, number) => ({
      ...{ number, atMs: random(faultsMs), kind: queueFaults[random(queueFaults.length)]! },
      ...{ node: random(4), forMs: pick(random(50), random(400), random(2000)) },
    })),
  };
}

/** Runs a seed, without some of its faults. Throws the error that a check has found. */
export async function simulateQueues(
  seed: number,
  without: ReadonlySet<number> = new Set(),
): Promise<QueueReport> {
  const profile = queueProfileOf(seed);
  const faults = profile.faults.filter(({ number }) => !without.has(number));
  const scheduler = new Scheduler(stepsMax);
  const restoreTime = forbidRealTime();
  const restoreLimits = useLimits(profile.linked.limits);
  try {
    return await new QueueSimulation(profile, scheduler).run(faults);
  } finally {
    restoreLimits();
    restoreTime();
  }
}

class QueueSimulation {
  private readonly wires: Wires;
  private readonly region: Region;
  private readonly jobs = new JobHistory(settleMs);
  private readonly disturbances: Disturbance[] = [];
  private isPushing = true;
  private isOver = false;

  constructor(
    private readonly profile: QueueProfile,
    private readonly scheduler: Scheduler,
  ) {
    this.wires = new Wires(scheduler, () => 1);
    const { wires } = this;
    const world = { name: 'q', number: 0, profile: profile.linked, scheduler, wires };
    this.region = new Region({ ...world, onHomes: () => {} });
  }

  async run(faults: readonly QueueFault[]): Promise<QueueReport> {
    const { scheduler, region, profile } = this;
    for (const node of region.nodes) node.start();
    await this.until('leader', beginMs, () => region.leader !== null);
    const random = (at: number) => stream(profile.seed, 70 + at);
    const running = [
      ...region.nodes.map((node, at) => this.push(node, random(at))),
      ...Array.from({ length: profile.workers }, (_, at) => this.work(random(10 + at))),
    ];
    const all = Promise.all(running);
    all.catch((error: unknown) => scheduler.fail(error));
    const startMs = scheduler.now;
    for (const fault of faults) scheduler.at(startMs + fault.atMs, () => this.strike(fault));
    await scheduler.run(startMs + faultsMs);
    region.heal();
    await scheduler.run(scheduler.now + settleMs);
    this.isPushing = false;
    const { jobs } = this;
    await this.until(
      'last job',
      endMs,
      () => jobs.missing().length === 0,
      () => jobs.missing().join(),
    );
    this.isOver = true;
    const [problem] = jobs.problems(this.disturbances);
    if (problem !== undefined) throw new SimFailure('queues', problem);
    return {
      ...{ seed: profile.seed, trace: scheduler.traceHash, steps: scheduler.steps },
      ...{ jobs: jobs.size, repeated: jobs.repeated, faults: faults.length },
    };
  }

  private async until(
    what: string,
    withinMs: number,
    isTrue: () => boolean,
    details = () => '',
  ): Promise<void> {
    const { scheduler } = this;
    if (await scheduler.run(scheduler.now + withinMs, isTrue)) return;
    throw new SimFailure('queues', `no ${what} within ${withinMs} ms`, details());
  }

  private strike({ kind, node: number, forMs }: QueueFault): void {
    const { region, scheduler } = this;
    const { leader, nodes } = region;
    const node = number === 0 ? (leader ?? nodes[0]!) : nodes[number - 1]!;
    const others = nodes.filter((other) => other !== node);
    const fromMs = scheduler.now;
    this.disturbances.push({
      ...{ node: node.id, fromMs, untilMs: fromMs + forMs },
      isLeader: node === leader || leader === null || kind === 'replace-leader',
    });
    scheduler.trace(fromMs);
    const later = (run: () => void) => scheduler.after(forMs, run);
    if (kind === 'crash') node.crash(false);
    else if (kind === 'stop') node.stopGently();
    else if (kind === 'replace-leader') void node.membership?.transferLeadership(others[0]!.id);
    else if (kind === 'pause') node.pause();
    else for (const other of others) this.cut(node, other);
    later(() => {
      if (kind === 'crash' || kind === 'stop') node.start();
      else if (kind === 'pause') node.resume();
      else if (kind === 'isolate') for (const other of others) this.heal(node, other);
    });
  }

  private cut(one: SimNode, other: SimNode): void {
    this.region.network.cut(one.id, other.id);
    this.region.network.cut(other.id, one.id);
  }

  private heal(one: SimNode, other: SimNode): void {
    this.region.network.heal(one.id, other.id);
    this.region.network.heal(other.id, one.id);
  }

  private async push(node: SimNode, random: (bound: number) => number): Promise<void> {
    const application = new Application(this.wires, random);
    for (let nth = 0; this.isPushing; nth++) {
      await application.sleep(random(2 * this.profile.thinkMs));
      const queue = queues[random(queues.length)]!;
      const jobs = Array.from({ length: 1 + random(3) }, (_, at) => `${node.id}-${nth}-${at}`);
      const script = "for _, job in ipairs(ARGV) do redis.call('rpush', KEYS[1], job) end";
      const words =
        random(3) === 0 ? ['EVAL', script, '1', queue, ...jobs] : ['RPUSH', queue, ...jobs];
      const fromMs = this.scheduler.now;
      const outcome = await application.ask(this.region, words);
      const untilMs = this.scheduler.now;
      if (outcome.kind === 'done') this.jobs.acknowledged(queue, jobs, { fromMs, untilMs });
    }
    application.close();
  }

  private async work(random: (bound: number) => number): Promise<void> {
    const application = new Application(this.wires, random);
    const session = random(2) === 0 ? null : await this.openSession(application);
    let number = 1;
    // An attempt that was not answered may have taken the job.
    let fromMs = this.scheduler.now;
    while (!this.isOver) {
      const names = random(2) === 0 ? queues : [...queues].reverse();
      const timeout = String(random(500) / 1000 + 0.001);
      const once = session === null ? [] : ['TGCACHE', 'ONCE', session, String(number)];
      // Without a number, a worker that gives up could lose a job that is on its way to it.
      const patienceMs = session === null ? endMs : 100 + random(1000);
      const words = [...once, 'BLPOP', ...names, timeout];
      const outcome = await application.ask(this.region, words, patienceMs);
      if (outcome.kind === 'refused') {
        throw new SimFailure('queues', `a worker got the error ${outcome.text}`);
      }
      if (outcome.kind === 'unknown') {
        await application.sleep(5);
        continue;
      }
      number++;
      const time = { fromMs, untilMs: this.scheduler.now };
      fromMs = time.untilMs;
      if (outcome.reply === null) continue;
      const [, job] = outcome.reply as readonly unknown[];
      this.jobs.delivered(String(job), application.node, time, session !== null);
    }
    application.close();
  }

  private async openSession(application: Application): Promise<string> {
    for (;;) {
      const outcome = await application.ask(this.region, ['TGCACHE', 'SESSION']);
      if (outcome.kind === 'done') return String(outcome.reply);
      await application.sleep(5);
    }
  }
}
