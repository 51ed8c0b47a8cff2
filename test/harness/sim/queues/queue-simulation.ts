/**
 * Workers wait for jobs at all nodes of a cluster, with the real server for clients, while nodes
 * crash, stop, pause and are cut off. JobQueues has the clients, and says what must hold.
 */
import type { Disturbance } from '../../../../jepsen-lite/job-history.js';
import { agreedLimits } from '../../../../src/agreed-limits.js';
import { waitingLimits } from '../../../../src/features/waiting/limits.js';
import { limits } from '../../../../src/limits.js';
import { SimFailure } from '../failure.js';
import { forbidRealTime } from '../guard.js';
import type { LinkedProfile } from '../linked/linked-profile.js';
import { Region } from '../linked/region.js';
import { consistencies, stream, useLimits } from '../profile.js';
import { Scheduler } from '../scheduler.js';
import type { SimNode } from '../sim-node.js';
import { Wires } from '../wires.js';
import { habits, JobQueues, type JobQueuesOptions } from './job-queues.js';
import { someKinds } from './queue-kinds.js';
import { settleMs } from './waits.js';

export const queueFaults = [
  ...(['crash', 'crash', 'stop', 'pause', 'pause-others', 'isolate', 'replace-leader'] as const),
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

export interface QueueProfile extends Omit<JobQueuesOptions, 'refusals'> {
  readonly linked: LinkedProfile;
  /** Maximum delay of a message between nodes. */
  readonly delayMaxMs: number;
  readonly faults: readonly QueueFault[];
}

export interface QueueReport {
  readonly seed: number;
  readonly trace: string;
  readonly steps: number;
  readonly jobs: number;
  readonly waits: number;
  /** Number of jobs that reached two workers because of a fault. */
  readonly repeated: number;
  readonly faults: number;
}

const stepsMax = 3_000_000;
const beginMs = 10_000;
const faultsMs = 3000;

export function queueProfileOf(seed: number, reads = consistencies): QueueProfile {
  const random = stream(seed, 60);
  const pick = <T>(...values: readonly T[]) => values[random(values.length)]!;
  const drawn = habits.filter(() => random(2) === 0);
  // With `return-on-reset`, a worker that resets its connection gets the job again.
  const lostPops = drawn.includes('reset') ? 'return' : pick('return', 'return-on-reset');
  const timing = { 'election-timeout-ms': '100', 'heartbeat-interval-ms': '20' };
  const settings = { ...timing, 'lost-pops': lostPops, 'read-consistency': pick(...reads) };
  return {
    seed,
    linked: {
      seed,
      sizes: [3],
      isMesh: false,
      prefixes: [],
      settings: [settings],
      isEvicting: false,
      snapshotBytes: pick(2000, 20_000, 1_000_000),
      limits: {
        keyHistoryChangesMax: 16,
        logTailBytes: pick(0, 2000),
        waitMsMax: pick(150, limits.waitMsMax),
        endedWaitMsMax: pick(100, waitingLimits.endedWaitMsMax),
        onceBytesMax: pick(1, 500, agreedLimits.onceBytesMax),
        onceHeldBytesMax: pick(200, 1000, agreedLimits.onceHeldBytesMax),
      },
      delaysMs: [[2]],
      writers: 0,
      thinkMs: 0,
      faultsMs,
      faults: [],
    },
    kinds: someKinds(random),
    habits: drawn,
    delayMaxMs: pick(2, 2, 10),
    endlessPercent: pick(0, 2, 20),
    workers: 1 + random(8),
    numberedWorkers: random(5),
    thinkMs: 30 + random(120),
    faults: Array.from({ length: random(7) }, (_, number) => ({
      number,
      atMs: random(faultsMs),
      kind: queueFaults[random(queueFaults.length)]!,
      node: random(4),
      forMs: pick(random(50), random(400), random(2000)),
    })),
  };
}

/** Runs a seed, without some of its faults. Throws the error that a check has found. */
export async function simulateQueues(
  seed: number,
  without: ReadonlySet<number> = new Set(),
  profile = queueProfileOf(seed),
): Promise<QueueReport> {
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
  private readonly disturbances: Disturbance[] = [];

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
    region.network.delayMaxMs = profile.delayMaxMs;
    for (const node of region.nodes) node.start();
    if (!(await scheduler.run(beginMs, () => region.leader !== null))) {
      throw new SimFailure('queues', `no leader within ${beginMs} ms`);
    }
    const queues = new JobQueues(this.wires, region.nodes, { ...profile, refusals: null });
    const startMs = scheduler.now;
    for (const fault of faults) scheduler.at(startMs + fault.atMs, () => this.strike(fault));
    await scheduler.run(startMs + faultsMs);
    region.heal();
    await scheduler.run(scheduler.now + settleMs);
    queues.stopPushing();
    const counts = await queues.finish(this.disturbances);
    return {
      seed: profile.seed,
      trace: scheduler.traceHash,
      steps: scheduler.steps,
      ...counts,
      faults: faults.length,
    };
  }

  private strike({ kind, node: number, forMs }: QueueFault): void {
    const { region, scheduler } = this;
    const { leader, nodes } = region;
    const node = number === 0 ? (leader ?? nodes[0]!) : nodes[number - 1]!;
    const others = nodes.filter((other) => other !== node);
    const fromMs = scheduler.now;
    this.disturbances.push({
      node: node.id,
      fromMs,
      untilMs: fromMs + forMs,
      isLeader:
        node === leader || leader === null || kind === 'replace-leader' || kind === 'pause-others',
    });
    scheduler.trace(fromMs);
    const later = (run: () => void) => scheduler.after(forMs, run);
    if (kind === 'crash') node.crash(false);
    else if (kind === 'stop') node.stopGently();
    else if (kind === 'replace-leader') void node.membership?.transferLeadership(others[0]!.id);
    else if (kind === 'pause') node.pause();
    else if (kind === 'pause-others') for (const other of others) other.pause();
    else for (const other of others) this.cut(node, other);
    later(() => {
      if (kind === 'crash' || kind === 'stop') node.start();
      else if (kind === 'pause') node.resume();
      else if (kind === 'pause-others') for (const other of others) other.resume();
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
}
