/** Counters for INFO. */
import type { Clock } from '../../ports.js';
import { LoopDelay } from './loop-delay.js';
import { usedBytes } from './memory.js';

/** Number of samples over which instantaneous_ops_per_sec is calculated. */
const samplesMax = 16;
/** Scripts can invent error codes, so new ones aren't counted once there are this many. */
const errorCodesMax = 128;
/** The error codes of the server itself, which are always counted. */
const ownErrorCodes: ReadonlySet<string> = new Set(
  `BUSYGROUP BUSYKEY CHANGED CLUSTERDOWN CROSSSLOT DENIED DONE ERR EXECABORT FORGOTTEN
  INVALIDOBJ LOADING MISPAIRED MOVED NOAUTH NOGROUP NOPERM NOPROTO NOQUORUM NOSCRIPT NOSESSION
  NOTBUSY NOTHOME OOM OTHERBATCH SESSIONGAP REOPEN SESSIONPAST TOOOLD TRYAGAIN UNBLOCKED UNCERTAIN
  UNPAIRED WRONGPASS WRONGTYPE`.split(/\s+/),
);
/** Matches the refusals of writes that do not fit. Reads and limits of commands also use `OOM`. */
const fullMemoryError = /^(EXECABORT [^:]*: )?OOM (command not allowed|allow-oom flag)/;

interface Sample {
  readonly atMs: number;
  readonly commands: number;
  readonly inputBytes: number;
  readonly outputBytes: number;
}

export class ServerStats {
  readonly startedAtMs: number;
  connections = 0;
  rejectedConnections = 0;
  /** Clients that were refused or closed because `memory-limit` had no space for them. */
  clientsOverMemory = 0;
  commands = 0;
  inputBytes = 0;
  outputBytes = 0;
  errors = 0;
  /** The number of errors that a script caught, so that no client received them. */
  caughtErrors = 0;
  /** Number of writes that were refused because the data would not fit. */
  refusedWrites = 0;
  /** Numbers of clients that were closed at the limits for their output and their input. */
  outputDisconnections = 0;
  inputDisconnections = 0;
  /** Number of clients that were closed at `maxmemory-clients`. */
  evictedClients = 0;
  /** Number of errors by code, for INFO errorstats. */
  readonly errorsByCode = new Map<string, number>();
  readonly loopDelay: LoopDelay;
  /** The memory that V8 used at startup, and its peak so far, in bytes. */
  readonly startupBytes = usedBytes();
  peakBytes = this.startupBytes;
  /** Maximum size of keys and values so far, in bytes. */
  peakDatasetBytes = 0;
  /** Number of reads from and writes to the connections of clients. */
  reads = 0;
  writes = 0;
  private samplesTaken = 0;
  private readonly samples: Sample[] = [];

  constructor(clock: Pick<Clock, 'every' | 'monotonicMs' | 'wallMs'>) {
    this.startedAtMs = clock.wallMs();
    this.loopDelay = new LoopDelay(clock);
  }

  /** `text` begins with the error code, as in "ERR syntax error". */
  noteError(text: string): void {
    this.errors++;
    this.countCode(text);
  }

  noteCaughtError(text: string): void {
    this.caughtErrors++;
    this.countCode(text);
  }

  private countCode(text: string): void {
    const space = text.indexOf(' ');
    const code = space < 0 ? text : text.slice(0, space);
    const count = this.errorsByCode.get(code);
    if (fullMemoryError.test(text)) this.refusedWrites++;
    const isFull = count === undefined && this.errorsByCode.size >= errorCodesMax;
    if (isFull && !ownErrorCodes.has(code)) return;
    this.errorsByCode.set(code, (count ?? 0) + 1);
  }

  /** Call this periodically. */
  sample(nowMs: number, datasetBytes: number, untouchedBytes: number): void {
    const { commands, inputBytes, outputBytes } = this;
    this.loopDelay.watch(commands !== this.samples.at(-1)?.commands);
    this.samples.push({ atMs: nowMs, commands, inputBytes, outputBytes });
    if (this.samples.length > samplesMax) this.samples.shift();
    this.peakDatasetBytes = Math.max(this.peakDatasetBytes, datasetBytes);
    // V8's memory statistics are expensive to read.
    if (this.samplesTaken++ % samplesMax === 0) this.notePeak(usedBytes() - untouchedBytes);
  }

  notePeak(bytes: number): void {
    this.peakBytes = Math.max(this.peakBytes, bytes);
  }

  /** Returns the rate per second over the last `samplesMax` samples (1.5 s under load). */
  rate(counter: 'commands' | 'inputBytes' | 'outputBytes'): number {
    const first = this.samples[0];
    const last = this.samples.at(-1);
    if (first === undefined || last === undefined || last.atMs <= first.atMs) return 0;
    return ((last[counter] - first[counter]) * 1000) / (last.atMs - first.atMs);
  }

  /** Resets the counters for CONFIG RESETSTAT. */
  reset(): void {
    this.connections = 0;
    this.rejectedConnections = 0;
    this.commands = 0;
    this.inputBytes = 0;
    this.outputBytes = 0;
    this.reads = 0;
    this.writes = 0;
    this.errors = 0;
    this.caughtErrors = 0;
    this.outputDisconnections = 0;
    this.inputDisconnections = 0;
    this.evictedClients = 0;
    this.errorsByCode.clear();
    this.samples.length = 0;
    this.loopDelay.reset();
  }
}
