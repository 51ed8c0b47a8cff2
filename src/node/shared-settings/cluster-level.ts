/**
 * The feature level of the cluster and when it rises (levels.ts). A higher level is logged when all
 * members know it and one of its features is first requested, or when no older member was seen for
 * an hour. Until then every node can return to its previous version. Only the log decides, so nodes
 * need not agree on anything here. A leader with `auto-raise-level no` waits for TGCACHE
 * RAISE-LEVEL instead.
 */
import type { Refusal, SettingPairs, SharedSettings } from '../../group/group.js';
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
  /** What a node said last, be it down by now; null: nothing since this one started. */
  readonly levelOf: (id: NodeId) => number | null;
  /** Returns the setting `auto-raise-level`. */
  readonly risesByItself: () => boolean;
  readonly leads: () => boolean;
  /** Returns the newest configuration of the log, or null before there is one. */
  readonly configuration: () => Configuration | null;
  /** Returns the logged level, as far as the log is applied here. */
  readonly logged: () => number;
  readonly clock: Pick<Clock, 'monotonicMs'>;
}

/** Time for which nodes can return to the older version after the last one was upgraded. */
const downgradeMs = 60 * 60 * 1000;

export class ClusterLevel {
  /** Level of this build. */
  readonly own: number;
  private lowestSeen = 0;
  private lowestSinceMs = 0;
  /** 0 in a cluster that an older release has formed. */
  private formedLevel = 0;

  constructor(private readonly options: ClusterLevelOptions) {
    this.own = options.own;
  }

  get logged(): number {
    return this.options.logged();
  }

  /**
   * The lowest level of all members, including learners. The leader assumes the logged level for
   * members that have not reported theirs. Other nodes leave this decision to the leader.
   */
  get lowest(): number {
    return this.lowestWith(this.options.leads() ? this.logged : this.own);
  }

  /** The highest level that may be logged without an order of the operator. */
  get reachable(): number {
    if (this.options.risesByItself()) return this.lowest;
    return Math.min(this.lowest, Math.max(this.logged, this.formedLevel));
  }

  /** The lowest level of the members that have reported theirs. */
  get lowestKnown(): number {
    return this.lowestWith(this.own);
  }

  /** `unheard` is the level that counts for members that have not reported theirs. */
  private lowestWith(unheard: number): number {
    const { levelOf } = this.options;
    let lowest = this.own;
    for (const id of this.others()) lowest = Math.min(lowest, levelOf(id) ?? unheard);
    return lowest;
  }

  /**
   * Returns a reason if a member may not know the command. It must then neither be logged nor sent
   * there.
   */
  refusal(spec: SpecBase, args: Args): 'older-member' | 'unknown-member' | null {
    const { logged } = this;
    if (logged === this.own) return null;
    const needed = neededLevel(spec, args);
    if (needed <= logged || needed <= this.lowest) return null;
    return needed > this.lowestKnown ? 'older-member' : 'unknown-member';
  }

  /** Like refusal(), for a command that is about to be logged. */
  writeRefusal(spec: SpecBase, args: Args): Refusal | null {
    const refusal = this.refusal(spec, args);
    if (refusal !== null || this.options.risesByItself()) return refusal;
    const needed = neededLevel(spec, args);
    const isHeld = needed > this.logged && needed > this.reachable;
    return isHeld && !isOrderToRaise(spec, args) ? 'held-level' : null;
  }

  settingsChanged(settings: Pick<SharedSettings, 'clusterSetting'>): void {
    this.formedLevel = Number(settings.clusterSetting(formedSetting) ?? 0);
  }

  /** What the first leader of a new cluster adds to its settings. */
  get formedSettings(): SettingPairs {
    return [[formedSetting, String(this.lowestKnown)]];
  }

  /**
   * True if the first leader had not heard of an older member. `formedSettings` must then be logged
   * again, or that member could not return after its upgrade.
   */
  get isFormedTooHigh(): boolean {
    const { formedLevel } = this;
    return formedLevel > this.logged && formedLevel > this.lowestKnown;
  }

  /**
   * Returns the level to log now, or null. Called on every node, so that a new leader can continue.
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
    const due = hasWaited ? this.reachable : Math.min(lowest, this.formedLevel);
    return due > logged ? due : null;
  }

  /**
   * Returns the other members without those that have never connected, because these have no data
   * of an older version.
   */
  private others(): NodeId[] {
    const { self, configuration } = this.options;
    const members = configuration()?.members ?? [];
    return members.flatMap(({ id, incarnation }) =>
      incarnation === '' || id === self ? [] : [id],
    );
  }
}
