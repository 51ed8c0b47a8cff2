/** The searches of one index. They take turns, because the rows must not change during a scan. */
import { SearchError, TimeIsOver } from '../search-error.js';
import type { Steps } from '../steps.js';
import type { SearchIndex } from './search-index.js';

export interface Task {
  readonly steps: Steps<unknown>;
  /** The monotonic time at which it ends with an error. */
  readonly untilMs: number;
  /** Approximate memory of its command. */
  readonly bytes: number;
  readonly client: { readonly closed: boolean };
  resolve(result: unknown): void;
  reject(error: unknown): void;
}

export class TaskQueue {
  /** Approximate memory of the commands of all tasks. */
  bytes = 0;
  private tasks: Task[] = [];

  constructor(readonly index: SearchIndex) {}

  get hasWork(): boolean {
    return (this.tasks.length > 0 || this.index.isBehind) && !this.index.isStalled;
  }

  get isAwaited(): boolean {
    return this.tasks.some(({ client }) => !client.closed);
  }

  add(task: Task): void {
    this.tasks.push(task);
    this.bytes += task.bytes;
  }

  /** Throws only after a bug, which may have damaged the index. */
  step(): void {
    const task = this.tasks[0];
    if (task === undefined) return this.index.step();
    try {
      const { done, value } = task.steps.next();
      if (!done) return;
      task.resolve(value);
    } catch (error) {
      if (!(error instanceof SearchError)) throw error;
      task.reject(error);
    }
    this.tasks.shift();
    this.bytes -= task.bytes;
    this.index.copiedBytes = 0;
  }

  /** Ends the tasks whose time is over, or whose client has gone. */
  endLate(nowMs: number): void {
    this.end(({ client }) => client.closed, 'ERR the client has gone');
    this.end(({ untilMs }) => nowMs >= untilMs, this.whyLate, TimeIsOver);
  }

  endRunning(error: string): void {
    const [running] = this.tasks;
    this.end((task) => task === running, error);
  }

  endAll(error: string): void {
    this.end(() => true, error);
  }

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
    if (ended[0] === this.tasks[0]) this.index.copiedBytes = 0;
    this.tasks = this.tasks.filter((task) => !isEnded(task));
    const reason = new Kind(error);
    for (const task of ended) {
      this.bytes -= task.bytes;
      task.steps.return(undefined);
      task.reject(reason);
    }
  }
}
