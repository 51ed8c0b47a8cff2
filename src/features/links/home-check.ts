/**
 * Delays writes after all nodes of this cluster were down. Meanwhile another cluster may have
 * become the home of keys that this one still takes for its own. So the first leader accepts writes
 * of such keys only when it has asked the linked clusters, or after a few seconds if they do not
 * answer. Until it has applied what was in its log at the election, it does not know its homes and
 * links either, and accepts no write at all.
 */
import type { Group, WriteGate, WriteHold } from '../../group/group.js';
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
      hold.loosened();
    });
  }

  /** Called when all linked clusters have answered. Without known homes there may be others. */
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
