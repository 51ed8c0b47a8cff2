/**
 * Lets a client change the shared users and settings through any node, because Redis clients expect
 * to configure the server that they are connected to. Only the leader can log a change, so
 * followers forward it. A change that definitely wasn't logged is retried briefly, so that a leader
 * change doesn't cause an error.
 */

import {
  decodeSharedChange,
  decodeSharedChanged,
  encodeSharedChange,
  encodeSharedChanged,
  type SendToPeer,
} from '../../codec/application.js';
import { type ByteReader, damaged } from '../../codec/byte-cursor.js';
import type { SettingOutcome, SettingPairs, SharedSettings } from '../../group/shared-settings.js';
import { limits } from '../../limits.js';
import type { Clock } from '../../ports.js';
import type { NodeId } from '../../raft/types.js';
import type { AppliedState } from '../consensus/applied-state.js';
import type { Consensus } from '../consensus/consensus.js';
import type { Holds } from '../members/hold.js';
import type { CurrentUsers } from './current-users.js';

/** The type of Operations.catchUp(). */
export type CatchUp = () => Promise<boolean>;

export interface SharedChangesOptions {
  readonly clock: Pick<Clock, 'monotonicMs' | 'after'>;
  readonly consensus: Pick<Consensus, 'leader' | 'isLeader'>;
  readonly state: Pick<AppliedState, 'hasOldLevel'>;
  readonly holds: Pick<Holds, 'isActive'>;
  readonly catchUp: CatchUp;
  /** The settings that this node has applied. */
  readonly settings: Pick<SharedSettings, 'clusterSetting'>;
  readonly propose: (pairs: SettingPairs) => Promise<SettingOutcome>;
  /** The users that this node checks commands against. */
  readonly users: Pick<CurrentUsers, 'mark'>;
  readonly send: SendToPeer;
  /** How many calls to tick() a request to the leader may take before its outcome is `unknown`. */
  readonly timeoutTicks: number;
}

/** A request to the leader that is waiting for its answer. */
interface Asked {
  readonly leader: NodeId;
  readonly sinceTick: number;
  readonly done: (outcome: SettingOutcome) => void;
}

/**
 * An outcome is sent as its index in this list. Any other outcome is sent as `overloaded`, which
 * also means that nothing was changed.
 */
const outcomes: readonly SettingOutcome[] = [null, 'unknown', 'overloaded', 'outdated'];

export class SharedChanges {
  private readonly asked = new Map<number, Asked>();
  private readonly waiting = new Set<() => void>();
  private nextId = 1;
  private ticks = 0;
  /** The number of changes that this leader has proposed but not yet applied. */
  private proposedCount = 0;

  constructor(private readonly options: SharedChangesOptions) {}

  /** Implements SharedSettings.changeSettings(). */
  async change(pairs: SettingPairs, fromKnown: boolean): Promise<SettingOutcome> {
    const { clock } = this.options;
    const basis = fromKnown ? pairs.map(([name]) => this.textOf(name)) : null;
    const untilMs = clock.monotonicMs() + limits.waitMsMax;
    for (;;) {
      const outcome = await this.attempt(pairs, basis);
      const mayPass = outcome === 'no-leader' || outcome === 'loading' || outcome === 'overloaded';
      if (!mayPass || clock.monotonicMs() >= untilMs) return outcome;
      await this.waitForChange(untilMs - clock.monotonicMs());
    }
  }

  /**
   * Retries waiting changes. Call it when this node's role or the leader may have changed, or when
   * an overloaded node may be able to accept operations again.
   */
  readonly changed = () => {
    for (const retry of [...this.waiting]) retry();
  };

  private waitForChange(leftMs: number): Promise<void> {
    return new Promise((resolve) => {
      const retry = () => {
        this.waiting.delete(retry);
        cancel();
        resolve();
      };
      const cancel = this.options.clock.after(leftMs, retry);
      this.waiting.add(retry);
    });
  }

  private async attempt(
    pairs: SettingPairs,
    basis: readonly string[] | null,
  ): Promise<SettingOutcome> {
    const { options } = this;
    const leader = options.consensus.leader;
    if (leader === null) return 'no-leader';
    if (options.state.hasOldLevel) return 'loading';
    if (options.consensus.isLeader) return this.runOnLeader(pairs, basis);
    if (pairs.length === 0) return (await options.catchUp()) ? null : 'no-leader';
    const outcome = await this.ask(leader, pairs, basis);
    // Make sure that this node's clients see the change.
    if (outcome === null) await options.catchUp();
    return outcome;
  }

  /**
   * Runs a change on the leader. `basis` holds the expected values for a compare-and-set. For a
   * forwarded change, `usersMark` is the CurrentUsers.mark of the node that checked the client's
   * permissions. The result is `outdated` if either differs from the leader's current state.
   */
  private async runOnLeader(
    pairs: SettingPairs,
    basis: readonly string[] | null,
    usersMark: number | null = null,
  ): Promise<SettingOutcome> {
    const { options } = this;
    // Comparisons need the current settings. So log an empty change as a barrier, and repeat that
    // until no other change is waiting to be applied.
    if (pairs.length === 0 || basis !== null || usersMark !== null) {
      do {
        const barrierOutcome = await options.propose([]);
        // That entry was only a barrier, so the change itself definitely hasn't happened.
        if (barrierOutcome !== null)
          return barrierOutcome === 'unknown' ? 'overloaded' : barrierOutcome;
      } while (this.proposedCount > 0);
      const isSame = basis?.every((text, at) => text === this.textOf(pairs[at]![0])) ?? true;
      if (!isSame || (usersMark ?? options.users.mark) !== options.users.mark) return 'outdated';
    }
    if (pairs.length === 0) return null;
    this.proposedCount++;
    const outcome = await options.propose(pairs);
    this.proposedCount--;
    return outcome;
  }

  private textOf(name: string): string {
    return this.options.settings.clusterSetting(name) ?? '';
  }

  private ask(
    leader: NodeId,
    pairs: SettingPairs,
    basis: readonly string[] | null,
  ): Promise<SettingOutcome> {
    const { options, asked } = this;
    if (asked.size >= limits.aclChangesMax) return Promise.resolve('overloaded');
    const id = this.nextId;
    this.nextId = (id + 1) >>> 0;
    const request = encodeSharedChange({ id, usersMark: options.users.mark, pairs, basis });
    if (!options.send(leader, request)) return Promise.resolve('no-leader');
    const sinceTick = this.ticks;
    return new Promise((done) => asked.set(id, { leader, sinceTick, done }));
  }

  /**
   * Handles a request that a follower sent with ask(). @throws TgError PROTOCOL if it is damaged.
   */
  requested(from: NodeId, reader: ByteReader): void {
    const { id, usersMark, pairs, basis } = decodeSharedChange(reader);
    const takes = this.options.consensus.isLeader && !this.options.holds.isActive;
    const completed = takes
      ? this.runOnLeader(pairs, basis, usersMark)
      : Promise.resolve('overloaded' as const);
    void completed.then((outcome) => {
      const code = outcomes.indexOf(outcome);
      const answer = encodeSharedChanged(id, code < 0 ? outcomes.indexOf('overloaded') : code);
      this.options.send(from, answer);
    });
  }

  /** Handles the leader's answer to a request. @throws TgError PROTOCOL if it is damaged. */
  answered(from: NodeId, reader: ByteReader): void {
    const { id, outcome: code } = decodeSharedChanged(reader);
    const outcome = outcomes[code];
    if (outcome === undefined) damaged('an outcome that does not exist');
    const asked = this.asked.get(id);
    if (asked?.leader === from) this.end(id, outcome);
  }

  peerDown(peer: NodeId): void {
    for (const [id, { leader }] of this.asked) if (leader === peer) this.end(id, 'unknown');
  }

  /** Times out requests. Call it on every tick in which a working leader could have answered. */
  tick(): void {
    this.ticks++;
    for (const [id, { sinceTick }] of this.asked) {
      if (this.ticks - sinceTick > this.options.timeoutTicks) this.end(id, 'unknown');
    }
  }

  private end(id: number, outcome: SettingOutcome): void {
    this.asked.get(id)!.done(outcome);
    this.asked.delete(id);
  }
}
