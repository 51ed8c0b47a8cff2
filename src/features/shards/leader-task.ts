/**
 * Runs a background task on a shard's leader for as long as the task is needed. A run that fails is
 * retried after a delay that grows with each failure.
 */
import type { Faults } from '../../server/faults.js';
import type { ShardState } from '../../statemachine/api/shards.js';
import { shardLimits } from './limits.js';
import { ShardError, type ShardLog } from './shard-log.js';

export interface TaskParts {
  readonly log: ShardLog;
  readonly faults: Pick<Faults, 'reportPeriodic'>;
}

export interface Work {
  /** Describes the task in the node's log if it throws an unexpected error. */
  readonly name: string;
  isNeeded(state: ShardState): boolean;
  run(state: ShardState): Promise<unknown>;
  /** Called when the work is no longer needed. */
  end?(): void;
}

export class LeaderTask {
  /** The reason why the last run failed, or an empty string if it succeeded. */
  problem = '';
  private isRunning = false;

  constructor(
    private readonly parts: TaskParts,
    private readonly work: Work,
  ) {}

  /**
   * Starts the task if it is needed and isn't running. Call this whenever that may have changed.
   */
  check(): void {
    if (!this.isRunning && this.needed !== null) void this.repeat();
  }

  private get needed(): ShardState | null {
    const state = this.parts.log.asLeader;
    return state !== null && this.work.isNeeded(state) ? state : null;
  }

  private async repeat(): Promise<void> {
    const { log, faults } = this.parts;
    this.isRunning = true;
    // Defer the work, because the caller may be in the middle of applying entries.
    await Promise.resolve();
    for (let state = this.needed, failures = 0; state !== null; state = this.needed) {
      try {
        await this.work.run(state);
        [this.problem, failures] = ['', 0];
      } catch (error) {
        if (error instanceof ShardError) this.problem = error.reason;
        else faults.reportPeriodic(this.work.name, error);
        const pauseMs = failures++ * shardLimits.shardRetryMs;
        await log.nextChange(Math.min(pauseMs, shardLimits.newsIntervalMs));
      }
    }
    [this.problem, this.isRunning] = ['', false];
    this.work.end?.();
  }
}
