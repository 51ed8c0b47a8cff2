/**
 * Delays writes after all nodes of this cluster were down. Meanwhile another cluster may have
 * become the home of keys that this one still takes for its own. So the first leader accepts writes
 * of such keys only when it has asked the linked clusters, or after a few seconds if they do not
 * answer. Until it has applied what was in its log at the election, it does not know its homes and
 * links either, and accepts no write at all.
 */
import type { Clock } from '../../ports.js';
import type { RaftCore } from '../../raft/raft.js';
import type { LogIndex } from '../../raft/types.js';
import type { Args } from '../../resp/args.js';
import type { SpecBase } from '../../statemachine/command-spec.js';
import { mayWriteCopied } from '../../statemachine/links/home-rules.js';
import type { StateMachine } from '../../statemachine/state-machine.js';

/** Maximum delay once the homes are known. */
const withinMs = 3000;

export interface HomeCheckOptions {
  readonly clock: Pick<Clock, 'after'>;
  readonly state: { readonly machine: StateMachine };
  /** Called when writes are accepted again. */
  readonly onEnd: () => void;
}

export class HomeCheck {
  isActive = false;
  /** The last log index at the election; null when it is applied. */
  private floor: LogIndex | null = null;
  private cancel: () => void = () => {};

  constructor(private readonly options: HomeCheckOptions) {}

  /** Called when this node leads and no other node has led since it started. */
  begin({ lastLogIndex, lastApplied }: Pick<RaftCore, 'lastLogIndex' | 'lastApplied'>): void {
    this.cancel();
    this.isActive = true;
    this.floor = lastLogIndex;
    this.appliedThrough(lastApplied);
  }

  /** Returns true if the homes are known with this index. */
  appliedThrough(index: LogIndex): boolean {
    if (this.floor === null || index < this.floor) return false;
    this.floor = null;
    this.cancel = this.options.clock.after(withinMs, () => this.end());
    return true;
  }

  /** Called when all linked clusters have answered. Without known homes there may be others. */
  end(): void {
    if (!this.isActive || this.floor !== null) return;
    this.cancel();
    this.isActive = false;
    this.options.onEnd();
  }

  /** Returns whether the command has to wait. */
  holds(spec: SpecBase, args: Args): boolean {
    if (!this.isActive) return false;
    return this.floor !== null || mayWriteCopied(this.options.state.machine.homes, spec, args);
  }

  /** Returns whether commands must wait that nobody looks at. */
  get holdsUnseen(): boolean {
    return (
      this.isActive && (this.floor !== null || this.options.state.machine.homes.here.length > 0)
    );
  }
}
