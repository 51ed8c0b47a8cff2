/**
 * Computes the digest of this node's state at a check's index, in the background. It reads a
 * copy-on-write view of the state, which uses the memory that is budgeted for snapshots. So if the
 * state is large, a digest and a snapshot can't run at the same time.
 */
import { createCipheriv } from 'node:crypto';
import type { Clock, SnapshotSpool, Trust } from '../../ports.js';
import type { LogIndex } from '../../raft/types.js';
import type { AppliedState } from '../consensus/applied-state.js';
import { nodeLimits } from '../limits.js';
import type { Snapshotter } from '../snapshots/snapshotter.js';
import type { SpooledView } from '../snapshots/spooled-view.js';
import type { ViewLimiter } from '../snapshots/view-limiter.js';
import type { Digest } from './verdict.js';

export interface OwnDigestOptions {
  readonly state: Pick<AppliedState, 'machine'>;
  readonly memory: { readonly cowBytesMax: number };
  readonly snapshotter: Pick<Snapshotter, 'isSaving' | 'reserve'>;
  readonly viewLimiter: Pick<ViewLimiter, 'limit'>;
  readonly clock: Pick<Clock, 'after' | 'monotonicMs' | 'nextIteration'>;
}

/**
 * A spool that discards its input. When a view uses too much memory, it spools its remaining
 * chunks, and here they are hashed as they are read, so nothing needs to be stored.
 */
const nowhere: SnapshotSpool = { add() {}, async *read() {}, async remove() {} };

/**
 * Returns a 128-bit hash: GMAC with a fixed key. It only has to detect accidents, not forgeries.
 * SHA-1 takes up to nine times as long, which clients notice when their writes force the view to be
 * read at full speed.
 */
function createGmac() {
  const cipher = createCipheriv('aes-128-gcm', Buffer.alloc(16), Buffer.alloc(12));
  return {
    update: (bytes: Uint8Array) => void cipher.setAAD(bytes),
    digest(): string {
      cipher.final();
      return cipher.getAuthTag().toString('hex');
    },
  };
}

export class OwnDigest {
  /** The newest check that this process has applied. `found` is as in DigestAnswer. */
  last: { readonly index: LogIndex; found: Digest | string | null } | null = null;
  view: SpooledView | null = null;
  private endReservation: (() => void) | null = null;

  constructor(private readonly options: OwnDigestOptions) {}

  /**
   * True if no snapshot is being written, or if there is enough memory for both its view and the
   * digest's view to copy the whole state.
   */
  private get hasMemory(): boolean {
    const { state, memory, snapshotter } = this.options;
    return (
      !snapshotter.isSaving || 2 * state.machine.keyspace.stats.snapshotBytes <= memory.cowBytesMax
    );
  }

  /** Postpones snapshots for `forMs`, and returns whether a digest could start now. */
  prepare(forMs: number): boolean {
    const { snapshotter, clock } = this.options;
    this.endReservation?.();
    const release = snapshotter.reserve();
    const cancel = clock.after(forMs, () => this.endReservation?.());
    this.endReservation = () => {
      cancel();
      release();
      this.endReservation = null;
    };
    return this.view === null && this.hasMemory;
  }

  /** Starts computing the digest. Call it immediately after applying a check's entry. */
  begin({ copiedIndex, copiedFrom }: Trust): void {
    const check: OwnDigest['last'] = {
      index: this.options.state.machine.appliedIndex,
      found: null,
    };
    this.last = check;
    this.compute().then(
      (digest) => Object.assign(check, { found: { digest, copiedIndex, copiedFrom } }),
      (error: Error) => Object.assign(check, { found: error.message }),
    );
    this.endReservation?.();
  }

  stop(): void {
    this.last = null;
    this.endReservation?.();
  }

  private async compute(): Promise<string> {
    const { state, snapshotter, viewLimiter } = this.options;
    if (this.view !== null) throw new Error('it was busy with an earlier check');
    const { last } = this;
    const { machine } = state;
    const hash = createGmac();
    const plain = machine.openSnapshot();
    const next = () => {
      if (this.last !== last) throw new Error('another check has begun');
      if (machine.keyspace.isReleased) throw new Error('it has loaded a snapshot');
      if (!this.hasMemory) throw new Error('it needed its memory for a snapshot');
      const chunk = plain.next();
      if (chunk !== null) hash.update(chunk);
      return chunk;
    };
    const view = viewLimiter.limit({ ...plain, next }, async () => nowhere);
    this.view = view;
    const release = snapshotter.reserve();
    try {
      await this.readSlowly(view);
    } finally {
      await view.close();
      this.view = null;
      release();
    }
    return hash.digest();
  }

  /** Reads the view with pauses, leaving most of the time for clients, as a snapshot does. */
  private async readSlowly(view: SpooledView): Promise<void> {
    const { clock } = this.options;
    let restMs = 0;
    let fromMs = clock.monotonicMs();
    for await (const _ of view.chunks()) {
      restMs += view.isLate ? 0 : (clock.monotonicMs() - fromMs) * nodeLimits.snapshotPauseFactor;
      // Timers can't be shorter than 1 ms, so shorter pauses are accumulated.
      if (restMs < 1) await new Promise<void>((resolve) => clock.nextIteration(resolve));
      else {
        const ms = Math.min(nodeLimits.snapshotRestMsMax, restMs);
        await new Promise<void>((resolve) => clock.after(ms, resolve));
        restMs = 0;
      }
      fromMs = clock.monotonicMs();
    }
  }
}
