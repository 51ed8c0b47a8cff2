/**
 * Progress of a start, for INFO persistence and for clients that wait. The log is read and checked,
 * the snapshot is read, and then the log after the snapshot is applied. Progress is counted in
 * bytes, so that each step counts for about the time that it takes.
 */
import type { LoadingInfo } from '../../group/group.js';

export class Loading {
  private totalBytes = 0;
  private loadedBytes = 0;

  constructor(private readonly startedAtMs: number) {}

  expect(bytes: number): void {
    this.totalBytes += bytes;
  }

  took(bytes: number): void {
    this.loadedBytes += bytes;
  }

  info(): LoadingInfo {
    const { startedAtMs, totalBytes } = this;
    return { startedAtMs, totalBytes, loadedBytes: Math.min(this.loadedBytes, totalBytes) };
  }
}
