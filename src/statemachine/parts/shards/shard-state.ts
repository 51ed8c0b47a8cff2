/**
 * What a shard has in its log about itself and the others. It is immutable JSON, which snapshots
 * contain and other shards read, so its fields keep their names.
 */
import { type Owners, slotsOf } from './owners.js';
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
  /** Number of times that a restored cluster has taken the place of the one before. */
  readonly repairs: number;
  /** Grows with each change of the facts in that cluster. */
  readonly version: number;
  readonly isRemoved: boolean;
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
}

export interface ShardState extends ShardNews {
  /** The secret of all shards that belong together. */
  readonly key: string;
  readonly moves: readonly Move[];
  /** The slots of other shards that may still have keys here. */
  readonly leftovers: SlotRanges;
  /** Those of them that are being deleted, and the next record to check. */
  readonly sweep: { readonly slots: SlotRanges; readonly at: number } | null;
}

export function newsOf(state: ShardState): ShardNews {
  const { id, shards, owners, steps, giving, taking, isRestored } = state;
  return { id, shards, owners, steps, giving, taking, isRestored };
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

export function isOpen(taking: Taking | undefined): boolean {
  return taking?.phase === 'copying' || taking?.phase === 'ready';
}

export function openTakings({ taking }: ShardNews): readonly Taking[] {
  return Object.values(taking).filter(isOpen);
}

/** What the rules know about the rest of the state. */
export interface RuleFacts {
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
