/**
 * Producers push jobs, and workers wait for them at all nodes of a cluster. JobHistory says what
 * must hold. Some workers use TGCACHE ONCE: they ask again for a lost answer, and none of their
 * jobs reaches two.
 */
import { type Disturbance, JobHistory } from '../../../jepsen-lite/job-history.js';
import { SimFailure } from '../failure.js';
import { Application, type Cluster } from '../linked/application.js';
import { stream } from '../profile.js';
import type { Scheduler } from '../scheduler.js';
import type { Wires } from '../wires.js';

export interface JobQueuesOptions {
  readonly seed: number;
  readonly workers: number;
  /** Mean time between two pushes of a producer in ms. */
  readonly thinkMs: number;
  /** The errors that a worker may get, or null if it must get none. */
  readonly refusals: RegExp | null;
}

type Random = (bound: number) => number;

/** See JobHistory. */
export const settleMs = 1000;
/**
 * For runs that have faults all the time: any job may be late, and may be repeated unless a worker
 * with numbers had it first.
 */
export const wholeRun: Disturbance = {
  ...{ node: '', isLeader: true, fromMs: 0, untilMs: Number.POSITIVE_INFINITY },
};
const foreverMs = 600_000;
const producers = 3;
const lists = ['jobs', 'others'];
/** A sorted set. The score of a job is the time of its push. */
const ranked = 'ranked';
const pushAll = "for _, job in ipairs(ARGV) do redis.call('rpush', KEYS[1], job) end";

export class JobQueues {
  private readonly jobs = new JobHistory(settleMs);
  private readonly scheduler: Scheduler;
  private healed: Cluster;
  private streams = 0;
  private isPushing = true;
  private isOver = false;

  constructor(
    private readonly wires: Wires,
    private readonly cluster: Cluster,
    private readonly options: JobQueuesOptions,
  ) {
    this.scheduler = wires.scheduler;
    this.healed = cluster;
    for (let at = 1; at <= producers; at++) this.begin((random) => this.push(`p${at}`, random));
    for (let at = 0; at < options.workers; at++) {
      this.begin((random) => this.work(random, random(2) === 0));
    }
  }

  /**
   * Moves the producers, and the workers without numbers. These may wait for ever where they are,
   * so one more worker begins. Those with numbers try all nodes, as any may still be the leader.
   */
  moveTo(cluster: Cluster): void {
    this.healed = cluster;
    this.begin((random) => this.work(random, true));
  }

  stopPushing(): void {
    this.isPushing = false;
  }

  /**
   * Lets time pass until each job has reached a worker, and checks their history. It fails if no
   * job does for `stallMsMax`.
   */
  async finish(disturbances: readonly Disturbance[], stallMsMax = 5000) {
    const { scheduler, jobs } = this;
    for (let left = jobs.missing(); left.length > 0; left = jobs.missing()) {
      const { size } = jobs;
      if (await scheduler.run(scheduler.now + stallMsMax, () => jobs.size > size)) continue;
      throw new SimFailure('queues', `${left.length} jobs reach no worker`, left.join());
    }
    this.isOver = true;
    const [problem] = jobs.problems(disturbances);
    if (problem !== undefined) throw new SimFailure('queues', problem);
    return { jobs: jobs.size, repeated: jobs.repeated };
  }

  private begin(run: (random: Random) => Promise<void>): void {
    const random = stream(this.options.seed, 70 + this.streams++);
    run(random).catch((error: unknown) => this.scheduler.fail(error));
  }

  private async push(name: string, random: Random): Promise<void> {
    const application = new Application(this.wires, random);
    for (let nth = 0; this.isPushing; nth++) {
      await application.sleep(random(2 * this.options.thinkMs));
      const queue = [...lists, ranked][random(lists.length + 1)]!;
      const jobs = Array.from({ length: 1 + random(3) }, (_, at) => `${name}-${nth}-${at}`);
      const fromMs = this.scheduler.now;
      const outcome = await application.ask(this.healed, pushOf(queue, jobs, fromMs, random));
      const untilMs = this.scheduler.now;
      if (outcome.kind === 'done') this.jobs.acknowledged(queue, jobs, { fromMs, untilMs });
    }
    application.close();
  }

  private async work(random: Random, isNumbered: boolean): Promise<void> {
    const application = new Application(this.wires, random);
    const session = isNumbered ? await this.openSession(application) : null;
    let number = 1;
    let wait = anyWait(random);
    // An attempt that was not answered may have taken the job.
    let fromMs = this.scheduler.now;
    while (!this.isOver) {
      const once = session === null ? [] : ['TGCACHE', 'ONCE', session, String(number)];
      // Without a number, a worker that gives up could lose a job that is on its way to it.
      const patienceMs = isNumbered ? 100 + random(1000) : foreverMs;
      const cluster = isNumbered ? this.cluster : this.healed;
      const outcome = await application.ask(cluster, [...once, ...wait], patienceMs);
      if (outcome.kind === 'refused' && this.options.refusals?.test(outcome.text) !== true) {
        throw new SimFailure('queues', `a worker got the error ${outcome.text}`);
      }
      if (outcome.kind !== 'done') {
        // A node that is cut off answers UNCERTAIN for ever.
        if (outcome.kind === 'unknown' && random(4) === 0) application.close();
        await application.sleep(5);
        continue;
      }
      number++;
      wait = anyWait(random);
      const time = { fromMs, untilMs: this.scheduler.now };
      fromMs = time.untilMs;
      if (outcome.reply === null) continue;
      const [, job] = (outcome.reply as readonly unknown[]).flat(2);
      this.jobs.delivered(String(job), application.node, time, isNumbered);
    }
    application.close();
  }

  private async openSession(application: Application): Promise<string> {
    for (;;) {
      const outcome = await application.ask(this.cluster, ['TGCACHE', 'SESSION']);
      if (outcome.kind === 'done') return String(outcome.reply);
      await application.sleep(5);
    }
  }
}

function pushOf(queue: string, jobs: readonly string[], nowMs: number, random: Random): string[] {
  if (queue === ranked) return ['ZADD', queue, ...jobs.flatMap((job) => [String(nowMs), job])];
  return random(3) === 0 ? ['EVAL', pushAll, '1', queue, ...jobs] : ['RPUSH', queue, ...jobs];
}

/** Returns a command that waits for the oldest job of a queue. */
function anyWait(random: Random): string[] {
  const names = random(2) === 0 ? lists : [...lists].reverse();
  const timeout = String(random(500) / 1000 + 0.001);
  return [
    ['BLPOP', ...names, timeout],
    ['BLPOP', ...names, timeout],
    ['BLMPOP', timeout, '2', ...names, 'LEFT'],
    ['BZPOPMIN', ranked, timeout],
    ['BZMPOP', timeout, '1', ranked, 'MIN'],
  ][random(5)]!;
}
