/** What shards send each other. It is JSON, which two releases must both understand. */
import type { SettingPairs } from '../../../group/group.js';
import type { Shard, ShardNews, Stamp, Standing } from '../../../statemachine/api/shards.js';
import type { Setup } from '../setup/own-setup.js';
import type { ShardReport } from '../shapes/shards.js';

/** Null means no limit. */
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
   * The highest level that its nodes know, the nodes that have not reported theirs, and whether a
   * rise needs an order. Known from 0.8.0 on.
   */
  readonly supportedLevel?: number;
  readonly unreported?: readonly string[];
  readonly holdsLevel?: boolean;
  /** The time in its log by the wall clock, and how far that is ahead of the log's time. */
  readonly unixMs: number;
  readonly wallAheadMs: number;
  /** The settings that must be equal, because keys would be treated differently. */
  readonly settings: SettingPairs;
}

/** The settings that have changed since a stamp, or without one all that are shared. */
export interface Update {
  readonly since: Stamp | null;
  readonly settings: SettingPairs;
}

export interface SharingMessage {
  readonly standing: Standing;
  /** True if the states of restored shards count. */
  readonly isRepair: boolean;
  /** Null unless the sender knows that the receiver has an older state. */
  readonly update: Update | null;
}

/** The methods for shared users have existed since level 8. */
interface SharingMethods {
  readonly sharing: { params: SharingMessage | null; result: SharingMessage };
  /** Asks the ordering shard for a change. The stamp is null if `basis` is not its state. */
  readonly order: {
    params: { basis: Stamp; pairs: SettingPairs };
    result: { stamp: Stamp | null } | { error: string };
  };
  /** Has the ordering shard pass its role to the shard with this id. */
  readonly appoint: { params: string; result: Stamp };
  /** What sharing would replace. `requirepass` is a digest. */
  readonly unshared: {
    params: null;
    result: {
      standing: Standing;
      settings: SettingPairs;
      requirepass: string;
      olderNodes: readonly string[];
    };
  };
  readonly raiseLevel: { params: null; result: { level: number } };
}

export interface ShardMethods extends SharingMethods {
  /** Sends the own news, unless it is null, and gets that of the other shard. */
  readonly news: { params: ShardNews | null; result: ShardNews & { setupDigest?: string } };
  /** `users` has a digest for each name. Older releases leave `setup` out. */
  readonly report: {
    params: null;
    result: { report: ShardReport; users: SettingPairs; setup?: Setup };
  };
  /** The sources of the loaded scripts. Known from level 8 on. */
  readonly scripts: { params: null; result: readonly string[] };
  /** The ids of ended logins of the console, with their expiry. Known from 0.8.0 on. */
  readonly logouts: { params: SettingPairs; result: true };
  /** The answer is false if another shard has the name, or will. Known from 0.8.0 on. */
  readonly reserveName: { params: Pick<Shard, 'id' | 'name' | 'cluster'>; result: boolean };
  readonly target: { params: null; result: TargetFacts };
  /** Has the target of a move raise its level to this one. Known from 0.8.0 on. */
  readonly reachLevel: { params: number; result: true };
  /** What would be free if all keys were evicted that may be. Known from level 8 on. */
  readonly spaceAfterEviction: { params: null; result: Space };
  /** What a new shard copies: shared settings with the users, and the sources of functions. */
  readonly setup: {
    /** Older releases send null. */
    params: { canShare: true } | null;
    result: {
      settings: SettingPairs;
      libraries: readonly string[];
      /** A digest of this setting, which cannot be copied. Null if it has no effect. */
      requirepass: string | null;
    };
  };
}

export type ShardHandlers = {
  readonly [Name in keyof ShardMethods]: (
    params: ShardMethods[Name]['params'],
  ) => ShardMethods[Name]['result'] | Promise<ShardMethods[Name]['result']>;
};

/** The rules that a source may have its target apply, and a repair any shard. */
export const peerRules = ['expect', 'ready', 'take', 'settle', 'close'] as const;
export type PeerRule = (typeof peerRules)[number];
