/**
 * Limits the memory of a copy-on-write view while a slow store writes it. If clients change data
 * faster than the store reads the view, the view ends up holding a second copy of everything.
 * Before that happens, the unread chunks are moved to a temporary file, the spool, at about a MiB
 * per ms. The store then reads them from there.
 */
import type { Clock, SnapshotSpool } from '../../ports.js';
import type { StateView } from '../../statemachine/state-machine.js';
import { nodeLimits } from '../limits.js';

export interface SpooledViewOptions {
  readonly view: StateView;
  readonly clock: Pick<Clock, 'nextIteration' | 'monotonicMs'>;
  readonly openSpool: () => Promise<SnapshotSpool | null>;
  /** Returns the approximate size of the data that has changed since the view was opened. */
  readonly changedBytes: () => number;
  /** How much data may change before the whole view must have been read or spooled. */
  readonly changedBytesMax: number;
  /** The approximate size of all chunks. */
  readonly viewBytes: number;
}

export class SpooledView {
  /** Null until spooling begins. Resolves when it is complete, or if no spool could be opened. */
  private spooled: Promise<void> | null = null;
  private spool: SnapshotSpool | null = null;
  private isClosed = false;
  private buffer = new Uint8Array(0);
  /**
   * Spooling begins once this much has changed. It is infinite if a copy of the whole view fits.
   */
  private readonly spoolFromBytes: number;
  /** Size of the chunks that the view has returned. */
  private readBytes = 0;
  /**
   * How many bytes must be spooled per byte that changes. It is 0 unless spooling is in progress.
   */
  private speed = 0;
  /** The size of a large entry that is about to be applied, or 0. */
  private comingBytes = 0;
  private spoolingFrom = { readBytes: 0, changedBytes: 0 };

  constructor(private readonly options: SpooledViewOptions) {
    const { changedBytesMax: limitBytes, viewBytes } = options;
    // This is how much data may change while the spool is being filled.
    const meanwhile = Math.min(limitBytes / 2, viewBytes / nodeLimits.spoolSpeedMin);
    this.spoolFromBytes =
      viewBytes > limitBytes ? limitBytes - meanwhile : Number.POSITIVE_INFINITY;
  }

  /**
   * Returns whether the next entry must wait for the spool. A large one counts in advance, because
   * it could take the view far beyond its limit in one step.
   */
  mustDelayEntry(entryBytes: number): boolean {
    this.comingBytes = entryBytes > nodeLimits.spoolLeadBytesMax ? entryBytes : 0;
    this.spoolIfDue();
    return this.isBehind;
  }

  private get changedBytes(): number {
    return this.options.changedBytes() + this.comingBytes;
  }

  /** True while data has changed faster than the spool could follow. */
  get isBehind(): boolean {
    return this.speed > 0 && this.owedBytes > this.speed * nodeLimits.spoolLeadBytesMax;
  }

  /** True if the view would have to be spooled if it were read as slowly as so far. */
  get isLate(): boolean {
    const { changedBytes, viewBytes } = this.options;
    const usedShare = changedBytes() / this.spoolFromBytes;
    return this.spooled === null && usedShare * viewBytes > this.readBytes;
  }

  /** How many more bytes should have been spooled by now to keep up with `speed`. */
  private get owedBytes(): number {
    const { readBytes, changedBytes } = this.spoolingFrom;
    return (this.changedBytes - changedBytes) * this.speed - (this.readBytes - readBytes);
  }

  private next(): Uint8Array | null {
    const chunk = this.options.view.next();
    this.readBytes += chunk?.length ?? 0;
    return chunk;
  }

  /** Call it for each applied entry. */
  check(): void {
    this.comingBytes = 0;
    this.spoolIfDue();
  }

  private spoolIfDue(): void {
    if (this.spooled !== null || this.isClosed || this.changedBytes <= this.spoolFromBytes) return;
    this.spooled = this.spoolRest().finally(() => {
      this.speed = 0;
    });
    // Avoid an unhandled rejection. chunks() throws the error if the store asks for another chunk.
    this.spooled.catch(() => {});
  }

  async *chunks(): AsyncGenerator<Uint8Array> {
    for (;;) {
      if (this.spooled !== null) await this.spooled;
      if (this.spool !== null) return yield* this.spool.read();
      const chunk = this.next();
      if (chunk === null) return;
      yield this.keep(chunk);
    }
  }

  /** The view reuses its buffer, and may be spooled while the store still needs this chunk. */
  private keep(chunk: Uint8Array): Uint8Array {
    if (this.spoolFromBytes === Number.POSITIVE_INFINITY) return chunk;
    if (this.buffer.length < chunk.length) this.buffer = new Uint8Array(chunk.length);
    this.buffer.set(chunk);
    return this.buffer.subarray(0, chunk.length);
  }

  private async spoolRest(): Promise<void> {
    const { view, clock, openSpool, changedBytesMax, viewBytes } = this.options;
    const { readBytes } = this;
    const needed = (viewBytes - readBytes) / (changedBytesMax - this.spoolFromBytes);
    this.speed = Math.max(nodeLimits.spoolSpeedMin, needed);
    // One entry may have changed far more than it took to get here. That counts as a lag, so that
    // the next entry waits instead of copying as much again.
    this.spoolingFrom = { readBytes, changedBytes: this.spoolFromBytes };
    this.spool = await openSpool();
    if (this.spool === null) return;
    while (!this.isClosed) {
      if (!this.spoolSome(this.spool)) {
        this.speed = 0;
        return closeView(view, clock);
      }
      await new Promise<void>((resolve) => clock.nextIteration(resolve));
    }
  }

  /** Does the work of one event loop iteration. Returns false after the last chunk. */
  private spoolSome(spool: SnapshotSpool): boolean {
    const { clock } = this.options;
    const begunMs = clock.monotonicMs();
    do {
      const chunk = this.next();
      if (chunk === null) return false;
      spool.add(chunk);
    } while (this.owedBytes > 0 && clock.monotonicMs() - begunMs < nodeLimits.spoolStepMsMax);
    return true;
  }

  /** Releases the view and the spool. */
  async close(): Promise<void> {
    this.isClosed = true;
    await Promise.allSettled([this.spooled]);
    await closeView(this.options.view, this.options.clock);
    await this.spool?.remove();
  }
}

/** Closes a view and releases its memory step by step, so that the event loop is not blocked. */
export async function closeView(
  view: StateView,
  clock: Pick<Clock, 'nextIteration'>,
): Promise<void> {
  view.close();
  while (view.giveBack()) await new Promise<void>((resolve) => clock.nextIteration(resolve));
}
