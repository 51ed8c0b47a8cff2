/**
 * The waits of all workers, and what must hold for their replies. JobHistory adds what must hold
 * for the jobs.
 */
import { type Disturbance, JobHistory } from '../../../../jepsen-lite/job-history.js';
import type { Connection } from '../connection.js';
import { SimFailure } from '../failure.js';
import { clientPort } from '../node-config.js';
import type { Reply } from '../resp.js';
import type { Wires } from '../wires.js';
import { jobsByQueue, type Queue, type Take } from './queue-kinds.js';
import type { QueueStates } from './queue-states.js';

/** See JobHistory. */
export const settleMs = 1000;

/** A command of a worker, with all attempts if it has a number. */
export interface Wait {
  readonly take: Take;
  readonly isNumbered: boolean;
  readonly fromMs: number;
  /** The connection of the last attempt. */
  connection: Connection;
  /** What the worker was told that it has taken, or null if it does not know. */
  told: ReadonlyMap<Queue, readonly string[]> | null;
  /** True if the worker has closed its connection instead of waiting for the reply. */
  isAbandoned: boolean;
  /** The time at which CLIENT KILL has reported that the worker is ended, or null. */
  killedMs: number | null;
}

/** A job has a name of its own in each queue that gets it. */
const nameIn = ({ name }: Queue, job: string) => `${name}/${job}`;

function failure(checker: string, { take, fromMs, connection }: Wait, what: string): SimFailure {
  const since = `since ${Math.round(fromMs)} ms at ${connection.node.id}`;
  return new SimFailure(checker, `${take.words.join(' ')} ${since} ${what}`);
}

export class Waits {
  readonly all: Wait[] = [];
  /** The connections for which CLIENT UNBLOCK was sent. */
  readonly unblocked = new Set<Connection>();
  private readonly jobs = new JobHistory(settleMs);
  /** The time at which the push of each job began. */
  private readonly pushedMs = new Map<string, number>();
  /** The last reply that a node has sent to each port. */
  private readonly lastSent = new Map<number, Buffer>();

  constructor(
    private readonly wires: Wires,
    private readonly states: QueueStates,
  ) {
    wires.onSent = ({ localPort, remotePort }, bytes) => {
      if (localPort === clientPort) this.lastSent.set(remotePort, bytes);
    };
  }

  private get now(): number {
    return this.wires.scheduler.now;
  }

  acknowledged(queue: Queue, jobs: readonly string[], fromMs: number): void {
    const names = jobs.map((job) => nameIn(queue, job));
    this.jobs.acknowledged(queue.name, names, { fromMs, untilMs: this.now });
    for (const job of jobs) this.pushedMs.set(job, fromMs);
  }

  /** Call when a worker gets a reply that is no error. */
  answered(wait: Wait, reply: Reply): void {
    const { take, fromMs, connection, isNumbered } = wait;
    const told = reply === null ? new Map<Queue, string[]>() : jobsByQueue(take, reply);
    wait.told = told;
    if (reply === null) return this.checkNil(wait);
    for (const [queue, jobs] of told) {
      if (jobs.length === 0 || jobs.length > take.count) {
        throw failure('replies', wait, `got ${JSON.stringify(reply)}`);
      }
      const time = { fromMs, untilMs: this.now };
      for (const job of jobs) {
        this.jobs.delivered(nameIn(queue, job), connection.node.id, time, isNumbered);
      }
      const skipped = take.queues.find((other) => this.isSkipped(wait, queue, other));
      if (skipped !== undefined) {
        throw failure('order of keys', wait, `got ${jobs} although ${skipped.name} had jobs`);
      }
    }
  }

  /** A pop takes from the first key that has jobs, and XREADGROUP from all that have some. */
  private isSkipped({ take, told, fromMs }: Wait, taken: Queue, other: Queue): boolean {
    if (told!.has(other)) return false;
    if (other.group !== null) return this.states.isFilledSince(other, fromMs);
    const isEarlier = take.queues.indexOf(other) < take.queues.indexOf(taken);
    return isEarlier && !this.states.wasTakenBesideEmpty(taken, other, fromMs);
  }

  private checkNil(wait: Wait): void {
    const { take, fromMs, connection } = wait;
    if (this.unblocked.has(connection)) return;
    if (take.timeoutMs === 0) throw failure('nil', wait, 'got nil without a time-out');
    const filled = take.queues.find((queue) => this.states.isFilledSince(queue, fromMs));
    if (filled === undefined) return;
    throw failure('nil', wait, `got nil although ${filled.name} had jobs all the time`);
  }

  /**
   * Returns the acknowledged jobs that no worker has received, except those that the manual allows
   * to stay behind or to be lost with the reply to a command without a number.
   */
  missing(): string[] {
    const missing = new Set(this.jobs.missing());
    const unknown = this.all.filter(({ told, isNumbered }) => told === null && !isNumbered);
    for (const { take, isAbandoned, connection } of unknown) {
      const sent = isAbandoned ? (this.lastSent.get(connection.port)?.toString() ?? '') : '';
      for (const queue of take.queues) {
        const jobs = [...this.states.keptFor(take, queue), ...sent.split('\r\n')];
        for (const job of jobs) missing.delete(nameIn(queue, job));
      }
    }
    // Nothing shows which jobs a command with NOACK has taken.
    for (const { take } of unknown.filter(({ take }) => take.jobsAre === 'lost')) {
      for (const queue of take.queues) {
        const jobs = [...missing].filter((job) => job.startsWith(nameIn(queue, '')));
        for (const job of jobs.slice(0, take.count)) missing.delete(job);
      }
    }
    return [...missing];
  }

  /** Checks what commands have left in their lists and for their consumers. */
  checkKept(disturbances: readonly Disturbance[]): void {
    for (const wait of this.all) {
      const { take, told, killedMs } = wait;
      if (take.jobsAre !== 'moved' && take.jobsAre !== 'pending') continue;
      for (const queue of take.queues) {
        const kept = this.states.keptFor(take, queue);
        const got = told?.get(queue) ?? [];
        if (told !== null && kept.join() !== got.join()) {
          throw failure(told.size === 0 ? 'nil' : 'queues', wait, `got [${got}], and took ${kept}`);
        }
        if (killedMs === null || disturbances.some((each) => isNear(each, killedMs))) continue;
        const late = kept.find((job) => (this.pushedMs.get(job) ?? 0) >= killedMs);
        if (late !== undefined)
          throw failure('killed workers', wait, `was killed, and took ${late}`);
      }
    }
  }

  /** Checks that no job reached two workers or overtook another one without a reason. */
  checkJobs(disturbances: readonly Disturbance[]) {
    // The job of a worker that is gone returns, and is then later than others.
    const departures = this.all
      .filter(({ told }) => told === null)
      .map(({ fromMs, take }) => ({ fromMs, untilMs: fromMs + (take.timeoutMs || this.now) }))
      .map((time) => ({ ...time, node: '', isLeader: false }));
    const [problem] = this.jobs.problems([...disturbances, ...departures]);
    if (problem !== undefined) throw new SimFailure('queues', problem);
    return { jobs: this.jobs.size, repeated: this.jobs.repeated, waits: this.all.length };
  }
}

/** A node may still be the leader for another one some time after a fault. */
function isNear({ fromMs, untilMs }: Disturbance, timeMs: number): boolean {
  return fromMs <= timeMs && timeMs <= untilMs + settleMs;
}
