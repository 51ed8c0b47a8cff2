/** The result of one run of a load. */
import { readFileSync } from 'node:fs';
import { createHistogram, type RecordableHistogram } from 'node:perf_hooks';

export interface LoadResult {
  /** All answered operations, also those of the warm-up. */
  readonly answered: number;
  readonly opsPerSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly p999Ms: number;
  readonly maxMs: number;
  /** CPU seconds of all processes of the peer per million operations. */
  readonly cpuSecondsPerMillion: number;
  /** The same for each of them. */
  readonly cpuSecondsByProcess: readonly number[];
  /** The same for this process, which makes the load. If it is higher, it may limit the rate. */
  readonly loadCpuSecondsPerMillion: number;
  /** The SETs that other clients have sent meanwhile. */
  readonly otherSets?: LoadResult;
}

/** The measurements of one thread of a load. */
export interface Recorded {
  readonly answered: number;
  readonly operations: number;
  readonly seconds: number;
  /** The latencies in nanoseconds. */
  readonly histogram: RecordableHistogram;
}

/** Records latencies while it is active. */
export class Recorder {
  private readonly histogram = createHistogram();
  private answered = 0;
  private operations = 0;
  private startedAt = 0;
  private on = false;

  start(): void {
    this.on = true;
    this.startedAt = performance.now();
  }

  /** `latencyMs` of a round trip that carried `operations`. */
  record(latencyMs: number, operations: number): void {
    this.answered += operations;
    if (!this.on) return;
    this.histogram.record(Math.max(1, Math.round(latencyMs * 1e6)));
    this.operations += operations;
  }

  stop(): Recorded {
    this.on = false;
    const seconds = (performance.now() - this.startedAt) / 1000;
    return {
      answered: this.answered,
      operations: this.operations,
      seconds,
      histogram: this.histogram,
    };
  }
}

/** The CPU seconds that each process of the peer and this process have used. */
export interface CpuUse {
  readonly peer: readonly number[];
  readonly load: number;
}

/** Returns a function that tells the use from now on. */
export function watchCpu(pids: readonly number[]): () => CpuUse {
  const [peer, load] = [pids.map((pid) => cpuSeconds([pid])), cpuSeconds([process.pid])];
  return () => ({
    peer: pids.map((pid, nth) => cpuSeconds([pid]) - peer[nth]!),
    load: cpuSeconds([process.pid]) - load,
  });
}

/** A recorder that also looks at what the peer takes. */
export class Measurement extends Recorder {
  private cpuUse = watchCpu([]);

  constructor(private readonly pids: readonly number[]) {
    super();
  }

  override start(): void {
    super.start();
    this.cpuUse = watchCpu(this.pids);
  }

  result(): LoadResult {
    return loadResult([this.stop()], this.cpuUse());
  }
}

export function loadResult(threads: readonly Recorded[], cpuUse: CpuUse): LoadResult {
  const histogram = createHistogram();
  let operations = 0;
  let opsPerSecond = 0;
  for (const thread of threads) {
    histogram.add(thread.histogram);
    operations += thread.operations;
    opsPerSecond += thread.operations / thread.seconds;
  }
  if (operations === 0) throw new Error('no operation was answered');
  const percentile = (p: number) => histogram.percentile(p) / 1e6;
  const cpuSecondsByProcess = cpuUse.peer.map((used) => (used * 1e6) / operations);
  return {
    answered: threads.reduce((sum, { answered }) => sum + answered, 0),
    opsPerSecond,
    p50Ms: percentile(50),
    p99Ms: percentile(99),
    p999Ms: percentile(99.9),
    maxMs: histogram.max / 1e6,
    cpuSecondsPerMillion: cpuSecondsByProcess.reduce((sum, used) => sum + used, 0),
    cpuSecondsByProcess,
    loadCpuSecondsPerMillion: (cpuUse.load * 1e6) / operations,
  };
}

const ticksPerSecond = 100;

/** User and system time of processes, from Linux' /proc; NaN elsewhere. */
export function cpuSeconds(pids: readonly number[], withEndedChildren = false): number {
  let ticks = 0;
  for (const pid of pids) {
    try {
      const fields = readFileSync(`/proc/${pid}/stat`, 'latin1').split(') ')[1]!.split(' ');
      for (const field of fields.slice(11, withEndedChildren ? 15 : 13)) ticks += Number(field);
    } catch {
      return Number.NaN;
    }
  }
  return ticks / ticksPerSecond;
}

/** What processes have written to disk, without files that were deleted before they reached it. */
export function writtenBytes(pids: readonly number[]): number {
  let bytes = 0;
  for (const pid of pids) {
    const text = readFileSync(`/proc/${pid}/io`, 'latin1');
    const [, written, cancelled] = /^write_bytes: (\d+)\ncancelled_write_bytes: (\d+)/m.exec(text)!;
    bytes += Number(written) - Number(cancelled);
  }
  return bytes;
}

export function coresOf({ cpuSecondsPerMillion, opsPerSecond }: LoadResult): number {
  return (cpuSecondsPerMillion * opsPerSecond) / 1e6;
}

export function median(values: readonly number[]): number {
  const sorted = [...values].sort((a, b) => a - b);
  return sorted[Math.floor(sorted.length / 2)]!;
}

/** Returns the median of each measurement separately. */
export function medianResult(results: readonly LoadResult[]): LoadResult {
  const of = (pick: (result: LoadResult) => number) => median(results.map(pick));
  return {
    answered: of((r) => r.answered),
    opsPerSecond: of((r) => r.opsPerSecond),
    p50Ms: of((r) => r.p50Ms),
    p99Ms: of((r) => r.p99Ms),
    p999Ms: of((r) => r.p999Ms),
    maxMs: of((r) => r.maxMs),
    cpuSecondsPerMillion: of((r) => r.cpuSecondsPerMillion),
    cpuSecondsByProcess: results[0]!.cpuSecondsByProcess.map((_, nth) =>
      of((r) => r.cpuSecondsByProcess[nth]!),
    ),
    loadCpuSecondsPerMillion: of((r) => r.loadCpuSecondsPerMillion),
  };
}
