/**
 * The requests that shards send each other, and their responses. They travel as JSON, and shards
 * that run different releases must understand each other.
 */
import type { SettingPairs } from '../../../group/shared-settings.js';
import type { Shard, ShardNews, Stamp, Standing } from '../../../statemachine/api/shards.js';
import type { Setup } from '../setup/own-setup.js';
import type { ShardReport } from '../shapes/shards.js';

/** How much more a shard can store. Null means no limit. */
export interface Space {
  readonly freeBytes: number | null;
  readonly freeKeys: number | null;
}

/** What a source must know about the target of a move. */
export interface TargetFacts extends Space {
  /** Maximum length of a batch that the node accepts. */
  readonly batchBytesMax: number;
  readonly level: number;
  /**
   * The highest level that all the target's nodes support, the nodes that haven't reported theirs,
   * and whether `auto-raise-level` is off.
   */
  readonly supportedLevel: number;
  readonly unreported: readonly string[];
  readonly holdsLevel: boolean;
  /**
   * The target's log time as a Unix time, and how far the wall clock is ahead of the log's clock.
   */
  readonly unixMs: number;
  readonly wallAheadMs: number;
  /** The settings that must match on both shards, because they affect how keys are treated. */
  readonly settings: SettingPairs;
}

/** The shared settings that have changed since a stamp, or all of them if `since` is null. */
export interface Update {
  readonly since: Stamp | null;
  readonly settings: SettingPairs;
}

export interface SharingMessage {
  readonly standing: Standing;
  /**
   * True if the users of a shard that was restored from a backup may be adopted. That is only so in
   * a repair, and for the command `TGCACHE SHARD SYNC`.
   */
  readonly isRepair: boolean;
  /** Null unless the sender knows that the receiver has an older state. */
  readonly update: Update | null;
}

/** The requests for shared users. */
interface SharingMethods {
  readonly sharing: { params: SharingMessage | null; result: SharingMessage };
  /**
   * Asks the ordering shard to log a change that was computed from the state `basis`. The resulting
   * stamp is null if that isn't the ordering shard's current state.
   */
  readonly order: {
    params: { basis: Stamp; pairs: SettingPairs };
    result: { stamp: Stamp | null } | { error: string };
  };
  /** Asks the ordering shard to pass its role to the shard with this ID. */
  readonly appoint: { params: string; result: Stamp };
  /**
   * Returns this shard's own users and settings, which it would lose if `TGCACHE SHARD SHARE`
   * turned on shared users. `requirepass` is a digest of that setting.
   */
  readonly unshared: {
    params: null;
    result: {
      standing: Standing;
      settings: SettingPairs;
      requirepass: string;
    };
  };
}

export interface ShardMethods extends SharingMethods {
  /**
   * Exchanges news. With null as the parameter, it only fetches the other shard's news.
   * `setupDigest` is a digest of that shard's functions and settings, for comparison with ours.
   */
  readonly news: { params: ShardNews | null; result: ShardNews & { setupDigest: string } };
  /** `users` pairs each user's name with a digest of its rules. */
  readonly report: {
    params: null;
    result: { report: ShardReport; users: SettingPairs; setup: Setup };
  };
  /** Returns the source code of the loaded scripts. */
  readonly scripts: { params: null; result: readonly string[] };
  /** Sends the IDs and expiry times of console logins that have logged out. */
  readonly logouts: { params: SettingPairs; result: true };
  /** Returns false if another shard has the name or has reserved it. */
  readonly reserveName: { params: Pick<Shard, 'id' | 'name' | 'cluster'>; result: boolean };
  readonly target: { params: null; result: TargetFacts };
  /** Asks a migration's target to raise its level to this one. */
  readonly reachLevel: { params: number; result: true };
  /** Returns the space that would be free if every evictable key were evicted. */
  readonly spaceAfterEviction: { params: null; result: Space };
  /** Returns what a joining shard copies. `settings` includes the users. */
  readonly setup: {
    params: null;
    result: {
      settings: SettingPairs;
      libraries: readonly string[];
      /** A digest for comparison, since `requirepass` can't be copied. Null if it has no effect. */
      requirepass: string | null;
    };
  };
}

export type ShardHandlers = {
  readonly [Name in keyof ShardMethods]: (
    params: ShardMethods[Name]['params'],
  ) => ShardMethods[Name]['result'] | Promise<ShardMethods[Name]['result']>;
};

/** The rules that another shard may ask this one to apply, during a migration or a repair. */
export const peerRules = ['expect', 'ready', 'take', 'settle', 'close'] as const;
export type PeerRule = (typeof peerRules)[number];
