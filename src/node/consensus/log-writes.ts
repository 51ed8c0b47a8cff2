/**
 * Passes the Raft core's log writes to the store, and checks that only appends overlap. Any other
 * write must run alone. While a received snapshot is replacing the log, new writes are held back.
 */

import { assert } from '../../errors.js';
import { limits } from '../../limits.js';
import type { Clock, LogStore } from '../../ports.js';
import type { LogWrite } from '../../raft/effects.js';
import type { DiskWatch } from '../health/disk-watch.js';
import type { RunSkippedTicks } from '../time/ticker.js';

export interface LogWritesOptions {
  readonly logStore: Pick<LogStore, 'write'>;
  readonly clock: Pick<Clock, 'monotonicMs' | 'promptly'>;
  readonly disk: Pick<DiskWatch, 'begin' | 'end'>;
  /** Needed because disk latency is measured in ticks. */
  readonly wake: RunSkippedTicks;
  /** Called in order when a write is durable, with the monotonic time at which it began. */
  readonly onWritten: (write: LogWrite, begunMs: number) => void;
  readonly onFailed: (error: unknown) => void;
}

export class LogWrites {
  /** The number of writes in progress, up to limits.logWritesMax. */
  private inFlight = 0;
  /** True if the write in flight does more than append. */
  private isAlone = false;
  private isHeld = false;
  private readonly held: LogWrite[] = [];
  private readonly waiting: (() => void)[] = [];

  constructor(private readonly options: LogWritesOptions) {}

  start(write: LogWrite): void {
    if (this.isHeld) {
      assert(this.held.length < limits.logWritesMax, 'too many log writes are held');
      this.held.push(write);
      return;
    }
    const joins = write.appends && !this.isAlone;
    assert(this.inFlight === 0 || joins, 'a log write that must be alone is not');
    this.inFlight++;
    this.isAlone = !write.appends;
    const { logStore, clock, disk, wake, onWritten, onFailed } = this.options;
    const begunMs = clock.monotonicMs();
    const bytes = write.entries.reduce((sum, { data }) => sum + data.length, 0);
    const begun = disk.begin(bytes);
    logStore.write(write).then(
      () => {
        this.end();
        clock.promptly(() => {
          wake();
          disk.end(begun, write.sync, bytes);
          onWritten(write, begunMs);
        });
      },
      (error: unknown) => {
        this.end();
        onFailed(error);
      },
    );
  }

  get isIdle(): boolean {
    return this.inFlight === 0;
  }

  /** Resolves when no write is in flight. Another one may have started by then. */
  idle(): Promise<void> {
    if (this.isIdle) return Promise.resolve();
    return new Promise((resolve) => {
      this.waiting.push(resolve);
    });
  }

  /** Makes new writes wait until release(). */
  hold(): void {
    this.isHeld = true;
  }

  /** Starts the writes that waited. After a failure of the node they are dropped. */
  release(isFailed: boolean): void {
    this.isHeld = false;
    for (const write of this.held.splice(0)) if (!isFailed) this.start(write);
  }

  private end(): void {
    this.inFlight--;
    if (this.inFlight > 0 || this.waiting.length === 0) return;
    for (const resolve of this.waiting.splice(0)) resolve();
  }
}
