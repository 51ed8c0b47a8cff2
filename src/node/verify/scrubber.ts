/**
 * Slowly reads this node's snapshot and log, to find damage while the data is still in memory. A
 * new snapshot then replaces both. Otherwise, the damage would only be found at the next start,
 * when the node would refuse to load the files.
 */
import { diskErrorKind, isCorruption } from '../../errors.js';
import type { DamageReport } from '../../group/group-report.js';
import type { Logger } from '../../log.js';
import type { Clock, LogStore, SnapshotStore } from '../../ports.js';
import type { RaftDriver } from '../consensus/raft-driver.js';
import { nodeLimits } from '../limits.js';
import type { Snapshotter } from '../snapshots/snapshotter.js';
import { readLog } from '../snapshots/stored-log.js';

export interface ScrubberOptions {
  readonly driver: RaftDriver;
  readonly snapshotter: Pick<Snapshotter, 'replaceFiles' | 'isSaving'>;
  readonly logStore: LogStore;
  readonly snapshotStore: SnapshotStore;
  readonly clock: Pick<Clock, 'after' | 'monotonicMs' | 'wallMs'>;
  readonly logger: Pick<Logger, 'error' | 'warn' | 'info'>;
  readonly verifyIntervalMs: () => number;
}

export class Scrubber {
  /** The last damage that this process has found. */
  damage: DamageReport | null = null;
  private scrubbedMs: number;
  private isBusy = false;
  private isRepairDue = false;
  /** The earliest time for another repair, so that a bad disk can't cause endless rewrites. */
  private repairsFromMs = Number.NEGATIVE_INFINITY;

  constructor(private readonly options: ScrubberOptions) {
    this.scrubbedMs = options.clock.monotonicMs();
  }

  /** Reports damage that was found by the scrubber, a snapshot transfer or a backup. */
  found(error: Error): void {
    const { logger, clock } = this.options;
    if (this.damage?.isRepaired !== false)
      logger.error({ error: error.message }, 'a file is damaged: writing a new snapshot');
    this.damage = { atMs: clock.wallMs(), isRepaired: false };
    this.isRepairDue = true;
  }

  /** Call it regularly, once the node has loaded its data. */
  check(): void {
    const { clock, verifyIntervalMs, snapshotter } = this.options;
    if (this.isBusy || snapshotter.isSaving) return;
    const nowMs = clock.monotonicMs();
    const intervalMs = verifyIntervalMs() || Number.POSITIVE_INFINITY;
    if (nowMs < (this.isRepairDue ? this.repairsFromMs : this.scrubbedMs + intervalMs)) return;
    this.isBusy = true;
    this.scrubbedMs = nowMs;
    void (this.isRepairDue ? this.repair() : this.scrub()).then(() => {
      this.isBusy = false;
    });
  }

  private async repair(): Promise<void> {
    const { snapshotter, clock, logger } = this.options;
    const isWritten = await snapshotter.replaceFiles();
    this.repairsFromMs = clock.monotonicMs() + nodeLimits.checkGapMs;
    if (!isWritten) return;
    this.isRepairDue = false;
    await this.scrub();
    if (this.damage!.isRepaired)
      return logger.warn({}, 'replaced the damaged file with a new snapshot');
    // The damage is in a file that snapshots don't replace. The next scrub will try again.
    this.isRepairDue = false;
  }

  private async scrub(): Promise<void> {
    const { logStore, snapshotStore, driver, clock, logger } = this.options;
    const fromMs = clock.monotonicMs();
    try {
      // Verify the files' checksums before reading records through LevelDB. It doesn't verify them
      // itself, so a damaged file could make it return wrong data or abort the process.
      await snapshotStore.checkFiles?.(this.rest);
      await logStore.checkFiles?.(this.rest);
      if (await this.readRecords()) {
        const ms = Math.round(clock.monotonicMs() - fromMs);
        logger.info({ ms }, "checked this node's snapshot and log, and found no damage");
      }
      if (this.damage !== null && !this.isRepairDue)
        this.damage = { ...this.damage, isRepaired: true };
    } catch (error) {
      if (driver.stopped || this.isRepairDue) return;
      if (isCorruption(error) || diskErrorKind(error) === 'device') this.found(error as Error);
      else logger.warn({ error: String(error) }, "failed to check this node's files");
    }
  }

  /**
   * Reads the whole snapshot and log. Gives up and returns false if a new snapshot starts to
   * replace them, because reads could then miss records.
   */
  private async readRecords(): Promise<boolean> {
    const { logStore, snapshotStore, snapshotter, driver } = this.options;
    const { core } = driver;
    const { snapshotIndex, lastApplied } = core.status();
    const isOutdated = () => snapshotter.isSaving || core.status().snapshotIndex !== snapshotIndex;
    try {
      const meta = await snapshotStore.latest();
      for await (const { length } of meta === null
        ? []
        : snapshotStore.read(meta, { reusesMemory: true })) {
        if (isOutdated()) return false;
        await this.rest(length);
      }
      for await (const entries of readLog(logStore, core.firstIndexOnDisk, lastApplied)) {
        if (isOutdated()) return false;
        await this.rest(entries.reduce((sum, { data }) => sum + data.length, 0));
      }
    } catch (error) {
      if (!isOutdated()) throw error;
    }
    return !isOutdated();
  }

  /** Pauses in proportion to the bytes just read, and throws if the scrub should stop. */
  private readonly rest = async (bytes: number): Promise<void> => {
    const { clock, driver } = this.options;
    await new Promise<void>((done) => clock.after(bytes / nodeLimits.scrubBytesPerMs, done));
    if (driver.stopped || this.isRepairDue) throw new Error('the scrub is no longer needed');
  };
}
