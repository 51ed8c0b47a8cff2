/**
 * The chunks of a view, for a store that may be much slower than the writes of clients. The view
 * would then come to hold all data a second time. So its rest can be moved to a temporary file,
 * which takes about a ms per MiB, and the store gets the chunks from there.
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
  readonly changedBytesMax: number;
}

export class SpooledView {
  /** Resolves when the rest of the view is in the spool, or if there is none. */
  private spooled: Promise<void> | null = null;
  private spool: SnapshotSpool | null = null;
  private isClosed = false;
  private buffer = new Uint8Array(0);

  constructor(private readonly options: SpooledViewOptions) {}

  /** Call it for each applied entry. */
  check(): void {
    const { changedBytes, changedBytesMax } = this.options;
    if (this.spooled !== null || this.isClosed || changedBytes() <= changedBytesMax) return;
    this.spooled = this.spoolRest();
    // chunks() reports the error, unless it needs no further chunk.
    this.spooled.catch(() => {});
  }

  /** Each chunk is valid until the next one. */
  async *chunks(): AsyncGenerator<Uint8Array> {
    for (;;) {
      if (this.spooled !== null) await this.spooled;
      if (this.spool !== null) return yield* this.spool.read();
      const chunk = this.options.view.next();
      if (chunk === null) return;
      yield this.keep(chunk);
    }
  }

  /** The view reuses its buffer, and may be spooled while the store still needs this chunk. */
  private keep(chunk: Uint8Array): Uint8Array {
    if (this.options.changedBytesMax === Number.POSITIVE_INFINITY) return chunk;
    if (this.buffer.length < chunk.length) this.buffer = new Uint8Array(chunk.length);
    this.buffer.set(chunk);
    return this.buffer.subarray(0, chunk.length);
  }

  private async spoolRest(): Promise<void> {
    const { view, clock, openSpool, changedBytes } = this.options;
    this.spool = await openSpool();
    if (this.spool === null) return;
    let changedBefore = changedBytes();
    while (!this.isClosed) {
      const leastBytes = (changedBytes() - changedBefore) * nodeLimits.spoolSpeedMin;
      if (!this.spoolSome(this.spool, leastBytes)) return closeView(view, clock);
      changedBefore = changedBytes();
      await new Promise<void>((resolve) => clock.nextIteration(resolve));
    }
  }

  /** Does the work of one event loop iteration. Returns false after the last chunk. */
  private spoolSome(spool: SnapshotSpool, leastBytes: number): boolean {
    const { view, clock } = this.options;
    const begunMs = clock.monotonicMs();
    let bytes = 0;
    do {
      const chunk = view.next();
      if (chunk === null) return false;
      spool.add(chunk);
      bytes += chunk.length;
    } while (bytes < leastBytes && clock.monotonicMs() - begunMs < nodeLimits.spoolStepMsMax);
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
