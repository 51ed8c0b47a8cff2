/**
 * Pauses client operations during a leadership transfer, so that it doesn't leave any with an
 * unknown outcome. The node stops accepting operations, and answers the ones that it has accepted
 * before it asks another node to lead.
 */
import { assert } from '../../errors.js';
import type { Clock } from '../../ports.js';

/** The operations that can be paused. */
export interface Holdable {
  /**
   * Stops accepting operations. Clients don't get an error: their commands wait and are retried, as
   * they would be on an overloaded node.
   */
  hold(): void;
  /** Must be called once for each call of hold(). */
  release(): void;
  /** True if every accepted operation has been answered. */
  readonly isIdle: boolean;
}

export interface HoldsOptions {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly isIdle: () => boolean;
  readonly onRelease: () => void;
}

export class Holds implements Holdable {
  /** True while operations are paused. */
  isActive = false;
  private count = 0;
  private sinceMs = 0;
  private lastMs: number | null = null;

  constructor(private readonly options: HoldsOptions) {}

  get isIdle(): boolean {
    return this.options.isIdle();
  }

  /** The duration of the current or most recent pause, or null if there hasn't been one. */
  get heldMs(): number | null {
    return this.isActive ? this.options.clock.monotonicMs() - this.sinceMs : this.lastMs;
  }

  hold(): void {
    if (this.count === 0) this.sinceMs = this.options.clock.monotonicMs();
    this.count++;
    this.isActive = true;
  }

  release(): void {
    assert(this.count > 0, 'operations are released more often than they were held');
    this.count--;
    if (this.count > 0) return;
    this.isActive = false;
    this.lastMs = this.options.clock.monotonicMs() - this.sinceMs;
    this.options.onRelease();
  }
}
