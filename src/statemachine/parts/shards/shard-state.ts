/**
 * The replicated state that a shard keeps about itself and the other shards. It is immutable JSON
 * that is stored in snapshots and sent to other shards, so its fields must not be renamed.
 * src/features/shards/README.md explains slot ownership, migration steps and repairs.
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
  /**
   * The IDs of the *silent* shards, which this node hasn't seen serving lately. Only leaders set
   * it.
   */
  readonly silent?: readonly string[];
}

/** What the leader of a shard reports about it. */
export interface ShardFacts {
  /** The cluster ID, which changes when the shard is restored from a backup. */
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
  /** Grows whenever a restored cluster replaces the one before. */
  readonly repairs: number;
  /**
   * Grows whenever the facts change. It is only comparable between entries with equal `repairs`.
   */
  readonly version: number;
  readonly isRemoved: boolean;
  /** The lowest epoch that the shard puts into fencing tokens. A repair sets it. */
  readonly epochMin?: number;
  /**
   * If both shards of a migration were lost or restored, no shard may remember the epoch that it
   * used. A repair therefore sets `epochMin` far above all known epochs. These are the IDs of the
   * lost and restored clusters that `epochMin` allows for, so that other shards don't skip again.
   */
  readonly skippedFor?: readonly string[];
}

/** A migration of slots from this shard to another. */
export interface Move {
  readonly name: string;
  readonly to: string;
  readonly slots: SlotRanges;
  /** The slots that the target hasn't taken yet. */
  readonly left: SlotRanges;
  /** Set when no further step will begin. */
  readonly outcome: 'success' | 'cancelled' | 'failed' | null;
  /**
   * True once the last step is closed too, and the migrated keys have been deleted from this shard.
   */
  readonly isOver: boolean;
  /** Explains why the migration was stopped. It is empty while it runs, and after a success. */
  readonly message: string;
  /** When the migration was requested and when it last made progress, as Unix times in ms. */
  readonly createdMs: number;
  readonly updatedMs: number;
  /** The size of the keys when the migration was requested, and of those in completed steps. */
  readonly bytes: number;
  readonly movedBytes: number;
  /** True if the target may evict keys to make space, including the arriving ones. */
  readonly mayEvict?: boolean;
}

/**
 * One attempt to migrate some slots. `Giving` is the source's view, and `Taking` is the target's.
 */
export interface Step {
  /**
   * The step's number. A source numbers its steps in increasing order, and has at most one open.
   */
  readonly step: number;
  readonly slots: SlotRanges;
  /** The epoch of the slots once the target has taken them. */
  readonly epoch: number;
}

export interface Giving extends Step {
  /** The name of the migration that the step belongs to. `to` is the target's ID. */
  readonly move: string;
  readonly to: string;
  /**
   * True once the source has stopped serving the slots. Only the target's answer can end the step
   * then.
   */
  readonly isGiven: boolean;
}

export interface Taking extends Step {
  /** In `ready`, commands for the slots wait on the target. `taken` and `refused` are final. */
  readonly phase: 'copying' | 'ready' | 'taken' | 'refused';
  /** The number of batches of keys that have been stored. */
  readonly batches: number;
  /**
   * The keyspace's eviction count and clock offset when the step began. If either changes, the copy
   * may lack keys or have wrong deadlines, so the step is refused.
   */
  readonly evicted: number;
  readonly wallAheadMs: number;
  /**
   * Set if the step may evict: `RuleFacts.protection` at its start, which is checked instead of
   * `evicted`.
   */
  readonly protection?: string;
}

/** The part of a shard's state that it sends to other shards. */
export interface ShardNews {
  readonly id: string;
  /** All known shards, including this one and those that were removed. */
  readonly shards: readonly Shard[];
  /** The slot map. Runs that this shard owns are authoritative, and the others are only hints. */
  readonly owners: Owners;
  /** The number of the latest step that this shard has begun as a source. */
  readonly steps: number;
  readonly giving: Giving | null;
  /** The latest step from each source, by the source's ID. */
  readonly taking: Readonly<Record<string, Taking>>;
  /** True from a restore until the repair. The shard serves nothing meanwhile. */
  readonly isRestored: boolean;
  /**
   * The slots whose keys this cluster has, if it replaced a shard without having any shard state of
   * its own. It stays set until the repair, and meanwhile all of `owners` are only hints.
   */
  readonly held?: SlotRanges | undefined;
  /** Set if all shards have the same users, tokens and settings. */
  readonly isShared?: true | undefined;
}

/**
 * A shard's full state. An unset field must be absent rather than undefined. A snapshot drops an
 * undefined field, so a node that loaded the snapshot would later add the field in another
 * position, and its state digest would differ from the other nodes'.
 */
export interface ShardState extends ShardNews {
  readonly held?: SlotRanges;
  readonly isShared?: true;
  /** The secret key with which the shards authenticate each other. */
  readonly key: string;
  readonly moves: readonly Move[];
  /**
   * Slots that we own, but to which another shard has a newer claim. Their keys stay until a
   * repair.
   */
  readonly contested?: SlotRanges;
  /** The slots of other shards that may still have keys here. */
  readonly leftovers: SlotRanges;
  /** The leftover slots whose keys are being deleted, and the next record to check. */
  readonly sweep: { readonly slots: SlotRanges; readonly at: number } | null;
}

export function newsOf(state: ShardState): ShardNews {
  const { id, shards, owners, steps, giving, taking, isRestored, held, isShared } = state;
  return { id, shards, owners, steps, giving, taking, isRestored, held, isShared };
}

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

/** Returns the slots that this shard owns, including those that an open step is giving away. */
export function ownSlots({ owners, id }: ShardNews): SlotRanges {
  return slotsOf(owners, id);
}

/** Returns the slots for which this shard has a complete set of keys, even if they are stale. */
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

/**
 * What the rules need to know about the keyspace. `evicted` is the number of keys evicted so far.
 */
export interface RuleFacts {
  readonly level: number;
  /** The settings that decide which keys may be evicted, joined into one string. */
  readonly protection: string;
  readonly unixMs: number;
  readonly evicted: number;
  readonly wallAheadMs: number;
}

/** The state after a rule, and the rule's answer. An answer that contains a space is an error. */
export type Ruling = readonly [state: ShardState, answer: string];

/** The answers that aren't errors. */
export const Answer = {
  ok: 'OK',
  /** The target can't begin the step yet, because it may still have keys in those slots. */
  busy: 'BUSY',
  /** The target took the slots, although it may have passed them on since. */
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
