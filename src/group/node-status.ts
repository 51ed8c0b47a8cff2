/**
 * What a node may do now, and why not, and which members can store entries. These are pure
 * functions, and no other code combines the conditions of a node. Their test lists all effects.
 */
import type { NodeHealth } from './node-reports.js';

/** The refusals that follow from the status of a node, whatever the command is (see Refusal). */
export type NodeRefusal =
  /** A check has found the data different: the client receives CLUSTERDOWN, and is closed. */
  | 'wrong-data'
  /** The same for a disk that has hung for seconds. */
  | 'stuck'
  /** The disk has just begun to hang: the command waits until it works or the node is stuck. */
  | 'hung-disk'
  /** Another node leads: the client receives MOVED. */
  | 'not-leader'
  /** The command waits for a short time, then the client receives LOADING. */
  | 'loading'
  /** The same with CLUSTERDOWN. */
  | 'no-leader'
  /** The same with TRYAGAIN, as for the rest. This leader has not applied the earlier log yet. */
  | 'new-leader'
  /** Another leader will follow, or may have been elected. */
  | 'changing-leader'
  /** The applied state is too old for the command. */
  | 'catching-up'
  /** A queue is full. */
  | 'overloaded';

/** The checks of `/readyz`. Their names are public. */
export const readinessChecks = ['loaded', 'leader-known', 'caught-up'] as const;
type ReadinessCheck = (typeof readinessChecks)[number];

/** A refusal is null if the node may do that. */
interface Effects {
  /** Reads that a leader or a lease confirms. */
  readonly reads: NodeRefusal | null;
  /** Reads that may be stale, where an operator has enabled them. */
  readonly localReads: NodeRefusal | null;
  /** Writes of the clients of this node. After `not-leader` they may be forwarded. */
  readonly writes: NodeRefusal | null;
  readonly forwarding: NodeRefusal | null;
  /** Writes that followers have forwarded to this node. A sick leader still logs them. */
  readonly batches: NodeRefusal | null;
  /** New readers of changes. */
  readonly feeds: NodeRefusal | null;
  /**
   * `confirmed` logins wait for the users of the leader, and `provisional` ones do not. `local`
   * ones are provisional too, but may see all that this node has (server/acl).
   */
  readonly logins: 'confirmed' | 'provisional' | 'local';
  /** True if it is no use to wait until this node has applied an entry. */
  readonly isStalled: boolean;
  /** The clients that are closed, so that they move. `waiting` includes subscribers. */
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

type Row = Partial<Effects> & { readonly fails?: ReadinessCheck };

const noReads = (why: NodeRefusal) => ({ reads: why, localReads: why });
const noWrites = (why: NodeRefusal) => ({ writes: why, batches: why });
const noClients = (why: NodeRefusal) => ({ ...noReads(why), writes: why, feeds: why });
const sick = { logins: 'provisional', isStalled: true, fails: 'caught-up' } as const;
const leaderless = { ...noWrites('no-leader'), logins: 'local', fails: 'leader-known' } as const;

/** The conditions in their order of precedence: the first one that names an effect decides it. */
const table = {
  /** From a check that has found the data different, until one finds it equal. */
  wrongData: { ...noClients('wrong-data'), ...sick, closes: 'all' },
  /** The node was left behind for seconds, or its disk hung for very long, until it catches up. */
  stuck: { ...noClients('stuck'), ...sick, closes: 'waiting' },
  /** The state from before the start is not restored yet. */
  loading: { ...noClients('loading'), batches: 'loading', fails: 'loaded' },
  /** The disk hangs, and a majority continues without it. */
  leftBehind: { reads: 'hung-disk', writes: 'hung-disk', feeds: 'hung-disk', ...sick },
  /** The disk hangs, but those of the others may too. */
  hungDisk: { logins: 'provisional', isStalled: true },
  noCluster: { ...noReads('no-leader'), ...leaderless },
  noLeader: { reads: 'no-leader', ...leaderless },
  /** The applied state has not been current since the start. */
  starting: { fails: 'caught-up' },
  /** The applied state of this follower has not been current for seconds. */
  lagging: { fails: 'caught-up' },
  /** Entries have waited for seconds and none is applied, whichever disk hangs. */
  stalled: { logins: 'provisional', isStalled: true },
  /** A snapshot of the leader is replacing the keys. */
  installing: { localReads: 'catching-up', forwarding: 'catching-up' },
  following: noWrites('not-leader'),
  /** This leader may lack the limits, the users or the time that earlier leaders have logged. */
  newLeader: noWrites('new-leader'),
  /** This leader prepares a transfer, was paused, or still has writes for the last leader. */
  held: { ...noReads('changing-leader'), ...noWrites('changing-leader') },
  transferring: noWrites('changing-leader'),
  /** The uncommitted entries have reached their limit. */
  fullLog: noWrites('overloaded'),
} as const satisfies Record<string, Row>;

export type Condition = keyof typeof table;
const allConditions = Object.keys(table) as readonly Condition[];

/** A set of conditions is the sum of their bits, so that each command can afford to make one. */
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
 * Returns whether a member that answers can store entries, and so counts towards a majority. One
 * that is slow, catches up or has wrong data can.
 */
export function canStore(health: Pick<NodeHealth, 'ailment'> | undefined): boolean {
  return health?.ailment !== 'hung-disk';
}

/** Returns those of the answering members that can store entries. */
export function storingMembers(
  answering: Iterable<string>,
  healthOf: (id: string) => Pick<NodeHealth, 'ailment'>,
): ReadonlySet<string> {
  return new Set([...answering].filter((id) => canStore(healthOf(id))));
}
