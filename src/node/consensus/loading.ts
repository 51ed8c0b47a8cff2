/**
 * Progress of a start, for INFO persistence and for clients that wait. The tables are checked, the
 * log and the snapshot are read, and then the log after the snapshot is applied. Progress is
 * counted in bytes, so that each step counts for about the time that it takes.
 */
import type { LoadingInfo } from '../../group/group.js';

export class Loading {
  private tableBytes = 0;
  private contentBytes = 0;
  private loadedBytes = 0;
  /** Size of the chunks of a snapshot in a state machine that is not in use yet. */
  restoredBytes = 0;

  constructor(private readonly startedAtMs: number) {}

  /** Tables are checked, and their contents are read once more. */
  expectTables(bytes: number): void {
    this.tableBytes += bytes;
  }

  expect(bytes: number): void {
    this.contentBytes += bytes;
  }

  took(bytes: number): void {
    this.loadedBytes += bytes;
  }

  info(): LoadingInfo {
    const { startedAtMs, tableBytes } = this;
    const totalBytes = tableBytes + Math.max(tableBytes, this.contentBytes);
    return { startedAtMs, totalBytes, loadedBytes: Math.min(this.loadedBytes, totalBytes) };
  }
}
