/**
 * Tracks entries that can take far more work than their size suggests, such as scripts. Replaying
 * them would slow down a restart, so the more time they take, the sooner the node writes its next
 * snapshot. They can also kill the process without an exception, so the log store records which one
 * is being applied, and the next start reports it.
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
   * The time that such entries have taken since this process started. Time that is normal for an
   * entry's size is discounted, because large entries trigger a snapshot anyway by making
   * the log grow.
   */
  totalMs = 0;
  /**
   * The time left over from recent entries that were quicker than their size allows. A later entry
   * may use it up, so that a chance delay, such as a garbage collection, doesn't count as slow.
   */
  private spareMs = 0;
  private entryBytes = 0;
  /** The entry that the previous process was applying when it exited, or 0. */
  private readonly diedAt: LogIndex;
  private index: LogIndex = 0;
  /** Null unless the current entry has a command that may be slow. */
  private begunMs: number | null = null;
  /** Caches, by a command's number in the log, whether it is always quick with few arguments. */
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
    // The spare time is capped at the least time that can trigger a snapshot.
    this.spareMs = Math.min(Math.max(0, leftMs), nodeLimits.slowLogMsMin);
    this.begunMs = null;
    this.record(0);
  }

  /**
   * Records which entry is being applied, or 0 for none. Entries before `diedAt` have already been
   * applied successfully once, so replaying them must not overwrite that index.
   */
  private record(applying: LogIndex): void {
    if (this.index >= this.diedAt) this.options.logStore.recordApplying?.(applying);
  }
}
