/**
 * Tracks how far a starting node has loaded its data, for INFO persistence and for waiting clients.
 * The node verifies LevelDB's table files, reads the log and the snapshot, and then applies the
 * entries after the snapshot. Progress is counted in bytes, so that each step's weight roughly
 * matches its duration.
 */
import type { LoadingInfo } from '../../group/group-report.js';

export class Loading {
  private tableBytes = 0;
  private contentBytes = 0;
  private loadedBytes = 0;
  /** How much of a snapshot has been loaded into a state machine that isn't in use yet. */
  restoredBytes = 0;

  constructor(private readonly startedAtMs: number) {}

  /**
   * Adds table files to the total. They count twice: once to verify them, and once to read them.
   */
  expectTables(bytes: number): void {
    this.tableBytes += bytes;
  }

  /** Adds bytes of the snapshot or the log to the total that must be loaded. */
  expect(bytes: number): void {
    this.contentBytes += bytes;
  }

  /** Adds bytes to the part of the total that is finished. */
  addLoaded(bytes: number): void {
    this.loadedBytes += bytes;
  }

  info(): LoadingInfo {
    const { startedAtMs, tableBytes } = this;
    // The first term is for verifying the tables, and the second for loading the data. The
    // content's size only becomes known as the log is read, so the tables' size serves as a lower
    // bound.
    const totalBytes = tableBytes + Math.max(tableBytes, this.contentBytes);
    return { startedAtMs, totalBytes, loadedBytes: Math.min(this.loadedBytes, totalBytes) };
  }
}
