/**
 * The interface through which the server runs commands on the replicated keyspace. src/node
 * implements it, and tests of the server use a single-node implementation.
 */

import type { CommandMemory } from '../ports.js';
import type { Args } from '../resp/args.js';
import type { ReplySink } from '../resp/reply-sink.js';
import type { StreamedView } from '../statemachine/api/keys.js';
import type { KeyspaceSpec, ReadContext, SpecBase } from '../statemachine/api/specs.js';
import type { FeatureState } from '../statemachine/state-machine.js';
import type { ClusterNode, NodeAddress } from './cluster-node.js';
import type { GroupHooks } from './hooks.js';
import type { NodeHealth } from './node-reports.js';
import type { NodeRefusal, NodeStatus } from './node-status.js';
import type { Origin } from './origin.js';

/**
 * A read that needs more than the keyspace, such as WATCH, which also records versions in a
 * session.
 */
export interface SessionReadSpec extends SpecBase {
  readonly kind: 'session-read';
  /**
   * True if a write that depends on this read will follow. The read is then routed like a write.
   * Otherwise, a client might only get MOVED for the write, and resend it to the leader without its
   * WATCH.
   */
  readonly beforeWrite?: true;
  /** True if the read always needs a ReadIndex round, regardless of the settings. */
  readonly isAlwaysConfirmed?: true;
  /** Called on each attempt, before the read is submitted. Returns an error text, or null. */
  begin?(origin: Origin, args: Args): string | null;
  run(origin: Origin, context: ReadContext, args: Args, reply: ReplySink): void;
}

/**
 * The reason why an operation was not accepted. The operation certainly did not and will not
 * happen, so clients can safely retry it.
 */
export type Refusal =
  | NodeRefusal
  /** A WriteGate holds the write: it waits for a short time, then the client receives TRYAGAIN. */
  | 'held-write'
  /**
   * The command isn't allowed until the client's login is confirmed. It waits, like a held write.
   */
  | 'unconfirmed-login'
  /** A member runs a version that does not know the command. */
  | 'older-member'
  /** A member may not know the command, as it has not reported its version to this leader yet. */
  | 'unknown-member'
  /** The command needs a higher level, but the setting `auto-raise-level` is `no`. */
  | 'held-level'
  /** maxmemory is reached and no key may be evicted. */
  | 'out-of-memory'
  /** A majority of the disks are nearly full. */
  | 'full-disk'
  /** The value alone is larger than maxmemory, or than memory-limit allows. */
  | 'too-large';

/** Runs commands. The reply to an accepted one is written later, in order, to its origin. */
export interface Operations {
  /** Submits a write, which must have passed `spec.check`. `args` may be reused after the call. */
  write(origin: Origin, spec: KeyspaceSpec, args: Args): Refusal | null;
  /**
   * Like write(), but for a leader's decision that is only valid in its own term. The command is
   * never forwarded, and doesn't fire any WriteTrigger.
   */
  writeAsLeader(origin: Origin, spec: KeyspaceSpec, args: Args): Refusal | null;
  /**
   * Returns the reason why a write would be refused now. MULTI uses it to refuse commands while
   * they are queued.
   */
  writeRefusal(spec: SpecBase, args: Args, origin?: Origin): Refusal | null;
  /** Submits a read. It is answered immediately if that is safe, and otherwise once confirmed. */
  read(origin: Origin, spec: KeyspaceSpec | SessionReadSpec, args: Args): Refusal | null;
  /**
   * Queues a copy of an encoded reply behind the origin's pending operations. If there are none,
   * the reply is written immediately, without a call of `answered`.
   */
  defer(origin: Origin, bytes: Uint8Array): void;
  /**
   * Resolves to true when everything that was acknowledged before the call is applied here, and to
   * false if the index to wait for could not be learned in time. Calls in the same event loop
   * iteration share one round to the leader.
   */
  catchUp(): Promise<boolean>;
  /**
   * True if a lease proves that every acknowledged change of users or settings is applied here. A
   * login can then be checked without catchUp().
   */
  readonly hasCurrentSettingsByLease: boolean;
}

/** The state that this node has applied, and how current it is. */
export interface Applied {
  /** The level of the cluster (levels.ts). */
  readonly level: number;
  /** All entries up to this index are applied at this node; the next one may be in progress. */
  readonly appliedIndex: number;
  /**
   * Best estimate of the log's time now, in unix ms. The time of the keyspace is that of the newest
   * entry, which is many seconds old in an idle cluster.
   */
  readonly clockMs: number;
  /**
   * Returns the keys. A snapshot replaces the object, and a follower has no keys while it loads
   * one. So check `isReleased`, except in a read, in a KeyListener, or if catchUp() just succeeded.
   */
  keyspace(): StreamedView;
  /** True if a limit is reached and no key may be evicted. */
  readonly isFull: boolean;
  /** Resolves when keyspace() is not released. */
  untilKeys(): Promise<void>;
  /** The state in addition to the keys. A snapshot replaces the object. */
  readonly state: FeatureState;
  /** A fingerprint of the users, which is equal on nodes that have applied the same ones. */
  readonly usersMark: number;
  /**
   * True if the applied state was current at most half an election timeout ago, so the leader can't
   * have given up on this node yet. On a leader, it is only false after its process was paused for
   * so long that it may have been replaced.
   */
  readonly isCurrent: boolean;
  /** Returns whether the applied state was certainly current at most `ms` ago. */
  isFreshWithin(ms: number): boolean;
}

/** The members, and which of them leads. */
export interface Leadership {
  readonly isLeader: boolean;
  /** The leader as this node knows it; null if none is known. */
  leader(): NodeAddress | null;
  /** All members, this node included, ordered by id. */
  nodes(): readonly ClusterNode[];
  /**
   * Registers a callback for changes of the role, the term or the leader, and for other events that
   * may let a waiting command continue, such as space in the write queue or the end of loading.
   */
  onChange(run: () => void): void;
  /** Sends the followers their missing entries and the commit index now, not at the next tick. */
  replicateNow(): void;
  /** Calls replicateNow(), and resolves when any peer has responded. */
  replicaAnswer(): Promise<void>;
}

/** The memory that forwarded writes take on the leader, which limits what clients may send. */
export interface Forwarding {
  /** Size of the writes that followers have forwarded to this leader, until they are applied. */
  readonly forwardedBytes: number;
  /**
   * The newest entry with a batch from this node that fills the leader's backlog by itself, or 0.
   */
  readonly largeForwardIndex: number;
}

/** This node's health measurements (node/health). Use Group.status to make decisions. */
export interface OwnHealth {
  /** The sustained latency of log writes over the last several seconds, ignoring brief spikes. */
  readonly lastingDiskMs: number;
  /** Roughly how long an entry waits at this node between its commit and being applied. */
  readonly backlogMs: number;
  readonly own: NodeHealth;
  readonly space: {
    /** Whether this node's disk, or a majority of the disks, have no space left for new data. */
    readonly isFull: boolean;
    readonly isMajorityFull: boolean;
    /** `nodeCount` is the number of members on this node's disk, including this one. */
    readonly diskShare: { readonly nodeCount: number };
  };
}

export interface Group extends Operations, Applied, Leadership, Forwarding {
  readonly hooks: GroupHooks;
  readonly health: OwnHealth;
  /**
   * The memory into which large commands should be read, so that the log doesn't have to copy them.
   */
  readonly commandMemory: CommandMemory;
  readonly status: NodeStatus;
}
