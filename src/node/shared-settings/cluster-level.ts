/**
 * Decides when to raise the cluster's feature level (levels.ts). Once all members support a higher
 * level, it is logged when one of its features is first used, or when no older member has been seen
 * for an hour. Until then, any node can be downgraded to its previous version. Only the logged
 * level counts, so nodes don't have to agree on anything in this file. With `auto-raise-level no`,
 * the leader waits for TGCACHE RAISE-LEVEL instead.
 *
 * Old data is the exception. It is raised to the oldest peer's level without waiting for anything,
 * because nodes serve no clients below that level, and refuse any peer that doesn't support it.
 */
import type { Refusal } from '../../group/group.js';
import type { SettingPairs, SharedSettings } from '../../group/shared-settings.js';
import type { Clock } from '../../ports.js';
import type { Configuration, NodeId } from '../../raft/types.js';
import type { Args } from '../../resp/args.js';
import { isOrderToRaise } from '../../statemachine/api/commands.js';
import { formedSetting } from '../../statemachine/api/entries.js';
import { neededLevel, type SpecBase } from '../../statemachine/api/specs.js';

export interface ClusterLevelOptions {
  readonly self: NodeId;
  /** Level of this build. */
  readonly own: number;
  /** Level of the oldest release that is accepted as a peer. */
  readonly oldest: number;
  readonly levelOf: (id: NodeId) => number | null;
  /** Returns the setting `auto-raise-level`. */
  readonly risesByItself: () => boolean;
  readonly leads: () => boolean;
  /** Returns the newest configuration of the log, or null before there is one. */
  readonly configuration: () => Configuration | null;
  /** Returns the level in the state that this node has applied. */
  readonly logged: () => number;
  readonly clock: Pick<Clock, 'monotonicMs'>;
}

/** How long a downgrade stays possible after the last node has been upgraded. */
const downgradeMs = 60 * 60 * 1000;

export class ClusterLevel {
  readonly own: number;
  /** The last value of `lowest`, and since when it has had that value. */
  private lowestSeen = 0;
  private lowestSinceMs = 0;
  /** The members' level when the cluster was formed, or 0 if an older release didn't record it. */
  private formedLevel = 0;

  constructor(private readonly options: ClusterLevelOptions) {
    this.own = options.own;
  }

  get logged(): number {
    return this.options.logged();
  }

  /**
   * The lowest level of all members, including learners. The leader assumes the lowest possible
   * level for members that have not reported theirs. Any other node assumes its own level for them,
   * so it doesn't refuse a command on their account and leaves that to the leader.
   */
  get lowest(): number {
    const { leads, oldest } = this.options;
    return this.lowestWith(leads() ? Math.max(this.logged, oldest) : this.own);
  }

  /** The highest level that may be logged without an operator's TGCACHE RAISE-LEVEL. */
  get reachable(): number {
    if (this.options.risesByItself()) return this.lowest;
    return Math.min(this.lowest, Math.max(this.logged, this.formedLevel));
  }

  /** The lowest level of the members that have reported theirs. */
  get lowestKnown(): number {
    return this.lowestWith(this.own);
  }

  /** `unheard` is the level to assume for members that haven't reported theirs. */
  private lowestWith(unheard: number): number {
    const { levelOf } = this.options;
    let lowest = this.own;
    for (const id of this.others()) lowest = Math.min(lowest, levelOf(id) ?? unheard);
    return lowest;
  }

  /**
   * Returns a refusal if some member may not support the command, which must then not be logged or
   * sent to that member.
   */
  refusal(spec: SpecBase, args: Args): 'older-member' | 'unknown-member' | null {
    const { logged } = this;
    if (logged === this.own) return null;
    const needed = neededLevel(spec, args);
    if (needed <= logged || needed <= this.lowest) return null;
    return needed > this.lowestKnown ? 'older-member' : 'unknown-member';
  }

  /**
   * Like refusal(), for a command that is about to be logged. Also honors `auto-raise-level no`.
   */
  writeRefusal(spec: SpecBase, args: Args): Refusal | null {
    const refusal = this.refusal(spec, args);
    if (refusal !== null || this.options.risesByItself()) return refusal;
    const needed = neededLevel(spec, args);
    const isHeld = needed > this.logged && needed > this.reachable;
    // TGCACHE RAISE-LEVEL is let through, because it is the operator's way to raise a held level.
    return isHeld && !isOrderToRaise(spec, args) ? 'held-level' : null;
  }

  settingsChanged(settings: Pick<SharedSettings, 'clusterSetting'>): void {
    this.formedLevel = Number(settings.clusterSetting(formedSetting) ?? 0);
  }

  /** The setting in which a new cluster's first leader records its members' level. */
  get formedSettings(): SettingPairs {
    return [[formedSetting, String(this.lowestKnown)]];
  }

  /**
   * True if the first leader recorded too high a level, because it hadn't heard from an older
   * member. `formedSettings` must then be logged again, or that member couldn't be downgraded after
   * its upgrade.
   */
  get isFormedTooHigh(): boolean {
    const { formedLevel } = this;
    return formedLevel > this.logged && formedLevel > this.lowestKnown;
  }

  /**
   * Returns the level to log now, or null. Every node calls this, so that the hour's wait doesn't
   * restart under a new leader.
   */
  due(): number | null {
    const { logged, own, options } = this;
    if (logged === own) return null;
    const { lowest } = this;
    const nowMs = options.clock.monotonicMs();
    if (lowest !== this.lowestSeen) {
      this.lowestSeen = lowest;
      this.lowestSinceMs = nowMs;
    }
    const hasWaited = nowMs - this.lowestSinceMs >= downgradeMs;
    const agreed = hasWaited ? this.reachable : Math.min(lowest, this.formedLevel);
    const due = Math.max(agreed, options.oldest);
    return due > logged ? due : null;
  }

  /**
   * Returns the other members, except those that have never connected and so can't have data from
   * an older version.
   */
  private others(): NodeId[] {
    const { self, configuration } = this.options;
    const members = configuration()?.members ?? [];
    return members.flatMap(({ id, incarnation }) =>
      incarnation === '' || id === self ? [] : [id],
    );
  }
}
