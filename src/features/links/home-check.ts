/**
 * Delays writes after all of this cluster's nodes were down, because another cluster may have
 * become the home of some of our prefixes in the meantime. The first leader only accepts writes to
 * those prefixes once it has heard from the linked clusters, or after a few seconds if they don't
 * answer. Until it has applied the entries that were in its log when it was elected, it doesn't
 * even know its homes and links, so it delays all writes.
 */
import type { Group } from '../../group/group.js';
import type { WriteGate, WriteHold } from '../../group/hooks.js';
import type { Clock } from '../../ports.js';
import type { Args } from '../../resp/args.js';
import { mayWriteCopied } from '../../statemachine/api/links.js';
import type { SpecBase } from '../../statemachine/api/specs.js';

/** Maximum delay once the homes are known. */
const withinMs = 3000;

export class HomeCheck implements WriteGate {
  /** Null unless writes are delayed. */
  private hold: WriteHold | null = null;
  private areHomesKnown = false;
  private cancelWait: () => void = () => {};
  private cancelTimer: () => void = () => {};

  constructor(
    private readonly group: Pick<Group, 'hooks' | 'state'>,
    private readonly clock: Pick<Clock, 'after'>,
  ) {
    group.hooks.onFirstElection((lastIndex) => this.begin(lastIndex));
  }

  get isActive(): boolean {
    return this.hold !== null;
  }

  private begin(lastIndex: number): void {
    const { hooks } = this.group;
    this.cancelWait();
    this.cancelTimer();
    this.areHomesKnown = false;
    const hold = this.hold ?? hooks.holdWrites(this);
    this.hold = hold;
    this.cancelWait = hooks.whenApplied(lastIndex, () => {
      this.areHomesKnown = true;
      this.cancelTimer = this.clock.after(withinMs, () => this.end());
      // Now only writes to linked keys must wait, so let the others continue.
      hold.loosened();
    });
  }

  /**
   * Releases the writes, because all linked clusters have answered or the time is up. It does
   * nothing until the homes are known, since there may be links that we haven't seen yet.
   */
  end(): void {
    const { hold } = this;
    if (hold === null || !this.areHomesKnown) return;
    this.cancelTimer();
    this.hold = null;
    hold.release();
  }

  holds(spec: SpecBase, args: Args): boolean {
    return !this.areHomesKnown || mayWriteCopied(this.group.state.homes, spec, args);
  }

  get mayHold(): boolean {
    return !this.areHomesKnown || this.group.state.homes.here.length > 0;
  }
}
