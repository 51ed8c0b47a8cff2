/**
 * Decides what a node may do right now and why, given conditions such as "loading" or "no leader".
 * It also decides which members can store entries. These are pure functions, and no other code
 * combines a node's conditions. Their test lists all the effects.
 */
import type { NodeHealth } from './node-reports.js';

/** The refusals that depend only on the node's status, not on the command (see Refusal). */
export type NodeRefusal =
  /** A consistency check found different data. The client gets CLUSTERDOWN, and is disconnected. */
  | 'wrong-data'
  /** The disk has hung for seconds. The client gets CLUSTERDOWN, and is disconnected. */
  | 'stuck'
  /**
   * The disk has just started to hang. The command waits until it recovers or the node is stuck.
   */
  | 'hung-disk'
  /** Another node leads: the client receives MOVED. */
  | 'not-leader'
  /** The command waits for a short time, then the client receives LOADING. */
  | 'loading'
  /** The command waits for a short time, then the client receives CLUSTERDOWN. */
  | 'no-leader'
  /**
   * This leader hasn't applied the earlier log yet. For this refusal and the ones below, the
   * command waits for a short time, then the client receives TRYAGAIN.
   */
  | 'new-leader'
  /** Leadership is being transferred, or another leader may already have been elected. */
  | 'changing-leader'
  /** The applied state is too old for the command. */
  | 'catching-up'
  /** A queue is full. */
  | 'overloaded';

/** The checks of `/readyz`. Their names are public. */
export const readinessChecks = ['loaded', 'leader-known', 'caught-up'] as const;
type ReadinessCheck = (typeof readinessChecks)[number];

/** What a node's conditions mean for its work. A null refusal means that the work is allowed. */
interface Effects {
  /** Reads that a leader or a lease confirms. */
  readonly reads: NodeRefusal | null;
  /** Reads that may be stale, where an operator has enabled them. */
  readonly localReads: NodeRefusal | null;
  /** Writes of the clients of this node. After `not-leader` they may be forwarded. */
  readonly writes: NodeRefusal | null;
  /** Forwarding this node's clients' writes to the leader. */
  readonly forwarding: NodeRefusal | null;
  /** Writes that followers have forwarded to this node. An unhealthy leader still logs them. */
  readonly batches: NodeRefusal | null;
  /** New change feeds. */
  readonly feeds: NodeRefusal | null;
  /**
   * `confirmed` logins wait to be checked against the leader's users. `provisional` ones are
   * decided by the users that this node knows, which may be outdated. `local` ones are provisional
   * too, on a node that only lacks a leader, and may do a little more (server/acl/provisional.ts).
   */
  readonly logins: 'confirmed' | 'provisional' | 'local';
  /** True if there is no point in waiting for this node to apply an entry. */
  readonly isStalled: boolean;
  /**
   * Which clients are disconnected, so that they reconnect to another node. `waiting` means
   * subscribers and clients in a blocking command.
   */
  readonly closes: 'none' | 'waiting' | 'all';
}

const healthy: Effects = {
  reads: null,
  localReads: null,
  writes: null,
  forwarding: null,
  batches: null,
  feeds: null,
  logins: 'confirmed',
  isStalled: false,
  closes: 'none',
};

/** The effects that one condition overrides, and the readiness check that it fails. */
type Row = Partial<Effects> & { readonly fails?: ReadinessCheck };

const noReads = (why: NodeRefusal) => ({ reads: why, localReads: why });
const noWrites = (why: NodeRefusal) => ({ writes: why, batches: why });
const noClients = (why: NodeRefusal) => ({ ...noReads(why), writes: why, feeds: why });
const sick = { logins: 'provisional', isStalled: true, fails: 'caught-up' } as const;
const leaderless = { ...noWrites('no-leader'), logins: 'local', fails: 'leader-known' } as const;

/** The conditions in order of precedence. The first active one that sets an effect decides it. */
const table = {
  /**
   * Lasts from a consistency check that finds this node's data different until one finds it equal.
   */
  wrongData: { ...noClients('wrong-data'), ...sick, closes: 'all' },
  /**
   * The node has been `leftBehind` (see below) for seconds, or its disk has hung for a long time.
   * This lasts until it catches up.
   */
  stuck: { ...noClients('stuck'), ...sick, closes: 'waiting' },
  /** The node is still loading its state from disk. */
  loading: { ...noClients('loading'), batches: 'loading', fails: 'loaded' },
  /** The disk hangs, and a majority continues without it. */
  leftBehind: { reads: 'hung-disk', writes: 'hung-disk', feeds: 'hung-disk', ...sick },
  /** The disk hangs, but the other nodes' disks may be hanging too. */
  hungDisk: { logins: 'provisional', isStalled: true },
  /** This node hasn't formed or joined a cluster yet. */
  noCluster: { ...noReads('no-leader'), ...leaderless },
  noLeader: { reads: 'no-leader', ...leaderless },
  /**
   * The applied state is below the oldest level that this release serves (`oldestPeer`). The leader
   * raises it immediately, unless it runs the previous release.
   */
  oldLevel: { ...noClients('loading'), batches: 'loading', fails: 'caught-up' },
  /** The applied state has not been current since the start. */
  starting: { fails: 'caught-up' },
  /** The applied state of this follower has not been current for seconds. */
  lagging: { fails: 'caught-up' },
  /**
   * Entries have been waiting for seconds and none has been applied, whoever's disk is at fault.
   */
  stalled: { logins: 'provisional', isStalled: true },
  /** A snapshot of the leader is replacing the keys. */
  installing: { localReads: 'catching-up', forwarding: 'catching-up' },
  following: noWrites('not-leader'),
  /**
   * This leader hasn't applied its predecessors' entries yet, so it may not know the current shared
   * settings (such as `maxmemory`), the ACL users or the log's time.
   */
  newLeader: noWrites('new-leader'),
  /**
   * This leader is preparing a leadership transfer, or its process was paused and it may have been
   * replaced. Or it has just been elected, and doesn't know the outcome yet of the writes that it
   * forwarded to the previous leader, which later writes must not overtake.
   */
  held: { ...noReads('changing-leader'), ...noWrites('changing-leader') },
  transferring: noWrites('changing-leader'),
  /** The uncommitted entries have reached their limit. */
  fullLog: noWrites('overloaded'),
} as const satisfies Record<string, Row>;

export type Condition = keyof typeof table;
const allConditions = Object.keys(table) as readonly Condition[];

/** A set of conditions is a bitmask, which is cheap enough to compute for every command. */
export const conditionBits = Object.fromEntries(
  allConditions.map((name, at) => [name, 1 << at]),
) as Readonly<Record<Condition, number>>;

export interface NodeStatus extends Effects {
  /** The conditions that hold, in their order of precedence. */
  readonly conditions: readonly Condition[];
  /** Empty if the node is ready. */
  readonly failedChecks: readonly ReadinessCheck[];
}

export function statusOf(bits: number): NodeStatus {
  const conditions = allConditions.filter((name) => (bits & conditionBits[name]) !== 0);
  const rows = conditions.map((name): Row => table[name]);
  const failedChecks = readinessChecks.filter((check) => rows.some(({ fails }) => fails === check));
  const status = { conditions, failedChecks, ...healthy };
  for (const { fails: _, ...effects } of rows.reverse()) Object.assign(status, effects);
  return status;
}

/**
 * Returns whether a responsive member can store entries, and so counts toward a majority. It can
 * even if it is slow, is catching up or has wrong data.
 */
export function canStore(health: Pick<NodeHealth, 'ailment'> | undefined): boolean {
  return health?.ailment !== 'hung-disk';
}

/** Returns whether a member has reported that it is loading or behind. */
export function isCatchingUp(health: Pick<NodeHealth, 'readiness'> | undefined): boolean {
  return health?.readiness === 'loading' || health?.readiness === 'behind';
}

/** Filters the responsive members down to the ones that can store entries. */
export function storingMembers(
  answering: Iterable<string>,
  healthOf: (id: string) => Pick<NodeHealth, 'ailment'>,
): ReadonlySet<string> {
  return new Set([...answering].filter((id) => canStore(healthOf(id))));
}
