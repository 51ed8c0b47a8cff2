/**
 * What a shard has in its log about itself and the others. It is immutable JSON, which snapshots
 * contain and other shards read, so its fields keep their names.
 */
import { highestEpoch, type Owners, runOf, slotsOf } from './owners.js';
import type { SlotRanges } from './slot-ranges.js';

export interface ShardNode {
  readonly id: string;
  readonly host: string;
  readonly port: number;
  /** The address for clients with TLS, or null. */
  readonly tls: { readonly host: string; readonly port: number } | null;
  readonly peerPort: number;
  readonly httpAddress: string | null;
  readonly zone: string | null;
  /** False if the leader has no connection to it. */
  readonly connected: boolean;
  /** The ids of the shards that do not serve, as far as this node can tell. Only leaders check. */
  readonly silent?: readonly string[];
}

/** What the leader of a shard reports about it. */
export interface ShardFacts {
  /** The id of the cluster, which changes at a restore. */
  readonly cluster: string;
  /** The leader comes first. */
  readonly nodes: readonly ShardNode[];
  /** A digest of all users. */
  readonly users: string;
}

export interface Shard extends ShardFacts {
  /** Random, and never used again. */
  readonly id: string;
  readonly name: string;
  /** Grows whenever a restored cluster takes the place of the one before. */
  readonly repairs: number;
  /** Grows with each change of the facts in that cluster. */
  readonly version: number;
  readonly isRemoved: boolean;
  /** The lowest epoch of its fencing tokens since its last repair. */
  readonly epochMin?: number;
  /** The ids of the restored and lost clusters for whose forgotten epochs `epochMin` allows. */
  readonly skippedFor?: readonly string[];
}

/** An order to move slots from this shard to another. */
export interface Move {
  readonly name: string;
  readonly to: string;
  readonly slots: SlotRanges;
  /** The slots that the target has not taken. */
  readonly left: SlotRanges;
  /** Set when no further step will begin. */
  readonly outcome: 'success' | 'cancelled' | 'failed' | null;
  /** True when its last step is closed too, and the keys that have left are deleted here. */
  readonly isOver: boolean;
  readonly message: string;
  /** Unix time in ms of the order, and of the last progress. */
  readonly createdMs: number;
  readonly updatedMs: number;
  /** Size of the keys at the time of the order, and of those in the steps that were taken. */
  readonly bytes: number;
  readonly movedBytes: number;
  /** True if the target may evict keys to make space, also those that arrive. */
  readonly mayEvict?: boolean;
}

/** One attempt to move some slots. */
export interface Step {
  /** The source numbers its steps, and has at most one open. */
  readonly step: number;
  readonly slots: SlotRanges;
  /** The epoch of the slots once the target has taken them. */
  readonly epoch: number;
}

export interface Giving extends Step {
  readonly move: string;
  readonly to: string;
  /** True once the source no longer serves the slots. Only the target's answer ends that. */
  readonly isGiven: boolean;
}

export interface Taking extends Step {
  /** From `ready` on, commands for the slots wait here. The last two are final. */
  readonly phase: 'copying' | 'ready' | 'taken' | 'refused';
  /** Number of batches of keys that are stored. */
  readonly batches: number;
  /** What the keyspace had when the step began. The copy is void if one of them changes. */
  readonly evicted: number;
  readonly wallAheadMs: number;
  /** Set if the step may evict. Then this must stay the same, instead of `evicted`. */
  readonly protection?: string;
}

/** What other shards learn. */
export interface ShardNews {
  readonly id: string;
  /** All shards, also this one and those that were removed. */
  readonly shards: readonly Shard[];
  /** A run that names this shard is certain. The others are hints. */
  readonly owners: Owners;
  /** The number of the newest step that has begun here. */
  readonly steps: number;
  readonly giving: Giving | null;
  /** The newest step of each source, by its id. */
  readonly taking: Readonly<Record<string, Taking>>;
  /** True from a restore until the repair. The shard serves nothing meanwhile. */
  readonly isRestored: boolean;
  /**
   * Set until the repair of a cluster that had no state of a shard: the slots whose keys it has.
   * All of its owners are hints meanwhile.
   */
  readonly held?: SlotRanges | undefined;
  /** Set if all shards have the same users, tokens and settings. */
  readonly isShared?: true | undefined;
}

/**
 * An unset field must be absent rather than undefined. A snapshot drops an undefined field, so a
 * restored node would later add it in another position, and get another digest.
 */
export interface ShardState extends ShardNews {
  readonly held?: SlotRanges;
  readonly isShared?: true;
  /** The secret of all shards that belong together. */
  readonly key: string;
  readonly moves: readonly Move[];
  /** Own slots to which another shard has a newer claim. Their keys stay until a repair. */
  readonly contested?: SlotRanges;
  /** The slots of other shards that may still have keys here. */
  readonly leftovers: SlotRanges;
  /** Those of them that are being deleted, and the next record to check. */
  readonly sweep: { readonly slots: SlotRanges; readonly at: number } | null;
}

export function newsOf(state: ShardState): ShardNews {
  const { id, shards, owners, steps, giving, taking, isRestored, held, isShared } = state;
  return { id, shards, owners, steps, giving, taking, isRestored, held, isShared };
}

/** Returns true if the cluster is a shard that shares users, tokens and settings with all. */
export function sharesUsers(state: ShardNews | null): boolean {
  return state?.isShared === true;
}

export function shardOf({ shards }: ShardNews, id: string): Shard | null {
  return shards.find((shard) => shard.id === id) ?? null;
}

export function ownShard(state: ShardNews): Shard {
  return shardOf(state, state.id)!;
}

/** Returns the other shards, without those that were removed. */
export function otherShards({ shards, id }: ShardNews): readonly Shard[] {
  return shards.filter((shard) => shard.id !== id && !shard.isRemoved);
}

/** Returns the slots whose keys belong here, including those of an open step. */
export function ownSlots({ owners, id }: ShardNews): SlotRanges {
  return slotsOf(owners, id);
}

/** Returns the slots of which this shard has a complete set of keys, however old. */
export function heldSlots(news: ShardNews): SlotRanges {
  return news.held ?? ownSlots(news);
}

/** Returns the ids of the other shards that did not serve when the leader last checked. */
export function silentShards(state: ShardNews): readonly string[] {
  return ownShard(state).nodes[0]?.silent ?? [];
}

/** Returns the other shards without the silent ones. */
export function answeringShards(state: ShardState): readonly Shard[] {
  return otherShards(state).filter(({ id }) => !silentShards(state).includes(id));
}

/** Returns the epoch in the fencing tokens of a slot that this shard serves. */
export function tokenEpoch(state: ShardNews, slot: number): number {
  return Math.max(runOf(state.owners, slot)[2], ownShard(state).epochMin ?? 0);
}

/** Returns the highest epoch that any shard may have used, as far as this one knows. */
export function topEpoch({ owners, shards, giving }: ShardNews): number {
  const minimums = shards.map(({ epochMin = 0 }) => epochMin);
  return Math.max(highestEpoch(owners), giving?.epoch ?? 0, ...minimums);
}

export function isOpen(taking: Taking | undefined): boolean {
  return taking?.phase === 'copying' || taking?.phase === 'ready';
}

export function openTakings({ taking }: ShardNews): readonly Taking[] {
  return Object.values(taking).filter(isOpen);
}

/** What the rules know about the rest of the state. */
export interface RuleFacts {
  readonly level: number;
  /** The settings that decide which keys may be evicted, as one text. */
  readonly protection: string;
  readonly unixMs: number;
  readonly evicted: number;
  readonly wallAheadMs: number;
}

/** The state after a rule, and its answer. An answer of several words is an error. */
export type Ruling = readonly [state: ShardState, answer: string];

/** The answers that are no errors. */
export const Answer = {
  ok: 'OK',
  /** The target cannot begin the step yet. */
  busy: 'BUSY',
  /** The target has the slots, or has had them. */
  taken: 'TAKEN',
  /** The step will never be taken. */
  refused: 'REFUSED',
  /** Like `refused`, for lack of memory. */
  full: 'FULL',
  /** The step is no longer the newest one, so its source has closed it. */
  outdated: 'OUTDATED',
} as const;

export const restoredError =
  "ERR this shard was restored, and may own other slots by now: run 'tgcache-node shard repair'";
export const contestedError =
  "ERR another shard claims slots of this one: run 'tgcache-node shard repair'";
