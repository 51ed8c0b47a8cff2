/** The CPU time that this process uses, and the space on the disk with its data. */
import type { DiskSpace } from '../../group/node-reports.js';

/** Minimum measurement period. In a shorter one, one slow command would look like a busy node. */
const cpuMsMin = 4000;
const diskEveryMs = 10_000;

interface CpuTime {
  readonly atMs: number;
  readonly usedMs: number;
}

export class MachineUsage {
  /** CPU time in relation to the time that passed. 1 is one busy core. Null before it is known. */
  cpuShare: number | null = null;
  /** Null before it is known, and if the file system does not report it. */
  disk: DiskSpace | null = null;
  private since: CpuTime | null = null;
  private diskAtMs = Number.NEGATIVE_INFINITY;
  private hasDiskFailed = false;

  constructor(
    private readonly readDisk: () => Promise<DiskSpace | null>,
    private readonly onWarning: (fields: Record<string, unknown>, text: string) => void,
  ) {}

  /** Called at least once a second. */
  sample(nowMs: number): void {
    this.sampleCpu(nowMs);
    if (nowMs - this.diskAtMs < diskEveryMs) return;
    this.diskAtMs = nowMs;
    void this.sampleDisk();
  }

  /** Warns once for each series of failures. */
  private async sampleDisk(): Promise<void> {
    try {
      this.disk = await this.readDisk();
      this.hasDiskFailed = false;
    } catch (error) {
      this.disk = null;
      if (this.hasDiskFailed) return;
      this.hasDiskFailed = true;
      const text =
        "Can't determine the free disk space. Until that works again, the node can't warn about " +
        "a full disk, and doesn't extend its journal under heavy load.";
      this.onWarning({ error: String(error) }, text);
    }
  }

  private sampleCpu(atMs: number): void {
    const { since } = this;
    if (since !== null && atMs - since.atMs < cpuMsMin) return;
    const { user, system } = process.cpuUsage();
    const usedMs = (user + system) / 1000;
    if (since !== null) this.cpuShare = (usedMs - since.usedMs) / (atMs - since.atMs);
    this.since = { atMs, usedMs };
  }
}
