/**
 * Watches the entries whose work can be far larger than their size. Their time makes a snapshot
 * due. They can also end the process without an exception, so the next start names the one that was
 * being applied.
 */

import { adviceForEntry } from '../../errors.js';
import type { Logger } from '../../log.js';
import type { Clock, LogStore } from '../../ports.js';
import type { Entry, LogIndex } from '../../raft/types.js';
import { listCommands } from '../../statemachine/api/entries.js';
import { fewArguments, isAlwaysQuick, type KeyspaceSpec } from '../../statemachine/api/specs.js';
import { nodeLimits } from '../limits.js';

export interface SlowEntriesOptions {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly logStore: Pick<LogStore, 'applying' | 'recordApplying'>;
  readonly logger: Pick<Logger, 'warn'>;
}

export class SlowEntries {
  /**
   * The time that such entries have taken since this process started. What is usual for their
   * size counts little, because the size of the log makes a snapshot due anyway.
   */
  totalMs = 0;
  /** The part of the usual time that recent entries have left. It covers pauses of the process. */
  private spareMs = 0;
  private entryBytes = 0;
  private readonly diedAt: LogIndex;
  private index: LogIndex = 0;
  /** Null unless the current entry has a command that may be slow. */
  private begunMs: number | null = null;
  private readonly isQuickByOpcode: boolean[] = [];

  constructor(private readonly options: SlowEntriesOptions) {
    this.diedAt = options.logStore.applying ?? 0;
  }

  beginEntry({ index, data }: Entry): void {
    this.index = index;
    this.entryBytes = data.length;
    if (index !== this.diedAt) return;
    const names = [...new Set(listCommands(data).map(({ command }) => command))].join(', ');
    this.options.logger.warn(
      { index },
      `this node last exited while applying entry ${index} (${names}), and is now applying ` +
        `it again. If that crashes or blocks every node, ${adviceForEntry(index)}`,
    );
  }

  /** `count` is the number of arguments. */
  beginCommand(spec: KeyspaceSpec, count: number): void {
    if (this.begunMs !== null) return;
    this.isQuickByOpcode[spec.opcode] ??= isAlwaysQuick(spec, 1);
    if (this.isQuickByOpcode[spec.opcode] && count <= fewArguments) return;
    this.record(this.index);
    this.begunMs = this.options.clock.monotonicMs();
  }

  endEntry(): void {
    if (this.begunMs === null) return;
    const tookMs = this.options.clock.monotonicMs() - this.begunMs;
    const leftMs = this.spareMs + this.entryBytes / nodeLimits.usualEntryBytesPerMs - tookMs;
    const slowMs = Math.max(0, -leftMs);
    this.totalMs += slowMs + (tookMs - slowMs) * nodeLimits.usualTimeWeight;
    this.spareMs = Math.min(Math.max(0, leftMs), nodeLimits.slowLogMsMin);
    this.begunMs = null;
    this.record(0);
  }

  /** The entries before the one of the last death have been applied once, and leave its mark. */
  private record(applying: LogIndex): void {
    if (this.index >= this.diedAt) this.options.logStore.recordApplying?.(applying);
  }
}
