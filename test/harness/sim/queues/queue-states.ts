/**
 * What the queues really contain. They are inspected after each command of the log, at the node
 * that applies it first. No client can know of a command earlier, so that is when it takes effect.
 */
import { ReplyBuffer } from '../../../../src/resp/reply-buffer.js';
import { StateMachine } from '../../../../src/statemachine/state-machine.js';
import { argsOf, specOf } from '../../../statemachine/words.js';
import { readReply } from '../../conformance/resp-pipe.js';
import { decode, type Reply } from '../resp.js';
import type { Scheduler } from '../scheduler.js';
import type { SimNode } from '../sim-node.js';
import { jobsIn, type Queue, type Take } from './queue-kinds.js';

/** The states of the newest run. One run follows the other, and each has its own nodes. */
let current: QueueStates | null = null;

const { apply } = StateMachine.prototype;
StateMachine.prototype.apply = function (...args) {
  apply.apply(this, args);
  current?.applied(this);
};

interface State {
  /** The number of jobs; for a stream it is at most 1. */
  length: number;
  /** The time since which it has had jobs without a pause. */
  filledSinceMs: number;
  /** The last time at which it lost a job, by each other queue that was empty then. */
  readonly takenBesideEmpty: Map<Queue, number>;
}

export class QueueStates {
  private readonly states: ReadonlyMap<Queue, State>;
  private readonly reply = new ReplyBuffer();
  /** The state that has applied most, and its applied index during its last command. */
  private newest: StateMachine | null = null;
  private index = -1;

  constructor(
    private readonly scheduler: Scheduler,
    private readonly nodes: readonly SimNode[],
    queues: readonly Queue[],
  ) {
    const empty = () => ({ length: 0, filledSinceMs: 0, takenBesideEmpty: new Map() });
    this.states = new Map(queues.map((queue) => [queue, empty()]));
    current = this;
  }

  /** Returns true if the queue has had jobs all the time from before `fromMs` until now. */
  isFilledSince(queue: Queue, fromMs: number): boolean {
    const { length, filledSinceMs } = this.states.get(queue)!;
    return length > 0 && filledSinceMs < fromMs;
  }

  /** Returns true if a job has left `queue` since `fromMs` at a moment when `other` was empty. */
  wasTakenBesideEmpty(queue: Queue, other: Queue, fromMs: number): boolean {
    return (this.states.get(queue)!.takenBesideEmpty.get(other) ?? -1) >= fromMs;
  }

  /** Returns the jobs that are in the list of a command, or pending for its consumer. */
  keptFor({ jobsAre, name }: Take, { key, group }: Queue): string[] {
    if (jobsAre === 'moved') return jobsIn(this.read('lrange', name, '0', '-1'));
    if (jobsAre !== 'pending') return [];
    const pending = this.read('xpending', key, group!, '-', '+', '100', name) as string[][];
    return pending.flatMap(([id]) => jobsIn(this.read('xrange', key, id!, id!)));
  }

  applied(machine: StateMachine): void {
    if (machine !== this.newest) {
      const isOurs = this.nodes.some(({ parts }) => parts?.state.machine === machine);
      if (machine.appliedIndex <= this.index || !isOurs) return;
      this.newest = machine;
    }
    this.index = machine.appliedIndex;
    const { now } = this.scheduler;
    const lengths = [...this.states.keys()].map((queue) => [queue, this.lengthOf(queue)] as const);
    for (const [queue, length] of lengths) {
      const state = this.states.get(queue)!;
      if (state.length === 0) state.filledSinceMs = now;
      if (length < state.length) {
        for (const [other, left] of lengths) if (left === 0) state.takenBesideEmpty.set(other, now);
      }
      state.length = length;
    }
  }

  private lengthOf({ key, group }: Queue): number {
    if (group === null) {
      return Number(this.read(this.read('type', key) === 'list' ? 'llen' : 'zcard', key));
    }
    if (this.read('exists', key) === '0') return 0;
    const groups = this.read('xinfo|groups', key) as string[][];
    const fields = groups.find(([, name]) => name === group);
    if (fields === undefined) return 0;
    const lastId = fields[fields.indexOf('last-delivered-id') + 1]!;
    return jobsIn(this.read('xrange', key, `(${lastId}`, '+', 'COUNT', '1')).length;
  }

  /** Runs a read that leaves no trace in the node. */
  private read(name: string, ...words: string[]): Reply {
    const machine = this.newest!;
    const spec = specOf(name);
    if (spec.kind !== 'read') throw new Error(`${name} is no read`);
    const context = machine.silentContext(machine.nowMs, () => 0, 0);
    const { keyspace } = machine;
    const { listener } = keyspace;
    keyspace.listener = null;
    spec.read(context, argsOf(...name.split('|'), ...words), this.reply);
    keyspace.listener = listener;
    return decode(readReply(this.reply.take()!.toString('latin1'), 0)!.reply);
  }
}
