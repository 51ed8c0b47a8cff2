/**
 * Schedules one index's searches. They run one at a time, because rows must not change during a
 * scan. When a backlog builds up, we use highest-response-ratio-next scheduling: the next search is
 * the one that has waited longest relative to its estimated cost. So cheap searches overtake slow
 * ones, but slow ones don't starve.
 */
import type { Clock } from '../../../ports.js';
import { searchLimits } from '../limits.js';
import { SearchError, TimeIsOver } from '../search-error.js';
import type { Steps } from '../steps.js';
import type { SearchIndex } from './search-index.js';

export interface Work<Result> {
  readonly steps: Steps<Result>;
  /** Estimates the cost, in the units of `Estimate.work`. If omitted, the work counts as cheap. */
  readonly estimate?: Steps<number> | undefined;
}

export interface Task extends Work<unknown> {
  /** The monotonic time at which the task was queued. */
  readonly sinceMs: number;
  /** The result of the estimate, or null before that is known. */
  work: number | null;
  /** The monotonic time at which the task times out. */
  readonly untilMs: number;
  /** Approximate memory of its command. */
  readonly bytes: number;
  readonly client: { readonly closed: boolean; readonly hasEndedInput: boolean };
  resolve(result: unknown): void;
  reject(error: unknown): void;
}

/** The base cost of a search, even one that finds nothing. */
const LEAST_WORK = 5000;

export class TaskQueue {
  /** The sum of the tasks' `bytes`. */
  bytes = 0;
  private tasks: Task[] = [];
  /** The task that is currently running or being estimated. */
  private running: Task | null = null;
  /**
   * When we started estimating costs, or null if we aren't. Tasks that arrive later are left out of
   * this choice, so that new arrivals can't delay it forever.
   */
  private choosingMs: number | null = null;

  constructor(
    readonly index: SearchIndex,
    private readonly clock: Pick<Clock, 'monotonicMs'>,
  ) {}

  get isEmpty(): boolean {
    return this.tasks.length === 0;
  }

  get hasWork(): boolean {
    return (this.tasks.length > 0 || this.index.isBehind) && !this.index.isStalled;
  }

  /** True if a connected client is waiting for one of the tasks. */
  get isAwaited(): boolean {
    return this.tasks.some(({ client }) => !client.closed);
  }

  add(task: Task): void {
    this.tasks.push(task);
    this.bytes += task.bytes;
  }

  /** Throws only after a bug, which may have damaged the index. */
  step(): void {
    if (this.isEmpty) return this.index.step();
    this.running ??= this.choose();
    const task = this.running;
    try {
      if (this.choosingMs !== null) return this.estimate(task);
      const { done, value } = task.steps.next();
      if (!done) return;
      task.resolve(value);
    } catch (error) {
      if (!(error instanceof SearchError)) throw error;
      task.reject(error);
    }
    this.running = null;
    this.tasks.splice(this.tasks.indexOf(task), 1);
    this.bytes -= task.bytes;
    this.index.copiedBytes = 0;
  }

  /** Fails the tasks that have timed out, or whose client has disconnected. */
  endLate(nowMs: number): void {
    this.end(({ client }) => client.closed, 'ERR the client has gone');
    this.end(({ untilMs }) => nowMs >= untilMs, this.whyLate, TimeIsOver);
    if (this.tasks.length < 2) return;
    this.end(
      ({ client, sinceMs }) =>
        client.hasEndedInput && nowMs - sinceMs >= searchLimits.searchAbandonedMs,
      'TRYAGAIN the client has closed its side of the connection, and other searches wait',
    );
  }

  endRunning(error: string): void {
    const { running } = this;
    this.end((task) => task === running, error);
  }

  endAll(error: string): void {
    this.end(() => true, error);
  }

  /** Returns the task to run, or sets `choosingMs` and returns one that needs an estimate. */
  private choose(): Task {
    const { tasks } = this;
    const nowMs = this.clock.monotonicMs();
    const untilMs = this.choosingMs ?? nowMs;
    this.choosingMs = null;
    let best = tasks[0]!;
    if (tasks.length === 1 || nowMs - best.sinceMs < searchLimits.searchInOrderMs) return best;
    const urgency = ({ sinceMs, work }: Task) => (nowMs - sinceMs + 1) / (work! + LEAST_WORK);
    for (const task of tasks) {
      if (task.sinceMs > untilMs) break;
      if (task.work === null) {
        this.choosingMs = untilMs;
        return task;
      }
      if (urgency(task) > urgency(best)) best = task;
    }
    return best;
  }

  private estimate(task: Task): void {
    const step = task.estimate?.next();
    if (step !== undefined && !step.done) return;
    task.work = step?.value ?? 0;
    this.running = null;
  }

  /** The error message for a search that times out now. */
  private get whyLate(): string {
    if (this.index.lacksMemory) return 'OOM the index does not fit into maxmemory';
    if (this.index.isWalking) return 'LOADING the index is being built';
    return this.index.isBehind
      ? 'TRYAGAIN the search did not catch up with the writes in time'
      : 'Timeout limit was reached';
  }

  private end(isEnded: (task: Task) => boolean, error: string, Kind = SearchError): void {
    const ended = this.tasks.filter(isEnded);
    if (ended.length === 0) return;
    if (this.running !== null && isEnded(this.running)) {
      this.running = null;
      this.index.copiedBytes = 0;
    }
    this.tasks = this.tasks.filter((task) => !isEnded(task));
    const reason = new Kind(error);
    for (const task of ended) {
      this.bytes -= task.bytes;
      task.steps.return(undefined);
      task.reject(reason);
    }
  }
}
