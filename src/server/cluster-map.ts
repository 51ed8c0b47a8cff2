/**
 * The cluster as Redis Cluster clients see it: the leader is the master of all slots, and the other
 * nodes are its replicas. While no leader is known, the last one remains the master, as in Redis,
 * because some clients that find no master do not refresh their map.
 *
 * Some clients know only masters, so they lose the connection to the cluster with the only master.
 * For them, each node can present itself as the master of a share of the slots (`cluster-masters
 * all`). This works where followers forward commands, because each node then serves every key.
 */
import type { ClusterNode, Group } from '../group/group.js';
import type { GroupView } from '../group/nodes.js';
import type { LiveSettings } from './live-settings.js';

export const slots = 16_384;

export interface Shard {
  readonly master: ClusterNode;
  /** The first and the last slot; null if the master has none. */
  readonly slots: readonly [number, number] | null;
  readonly replicas: readonly ClusterNode[];
}

export class ClusterMap {
  /** The id of the current or last leader; null if none was known since this node started. */
  private lastLeader: string | null = null;

  constructor(
    private readonly group: Group,
    private readonly live: Pick<LiveSettings, 'spreadsMasters'>,
  ) {
    group.onChange(() => this.check());
  }

  /**
   * Returns the masters with their slots and replicas. Before the first leader is known, all
   * members are masters without slots, as new nodes of Redis Cluster are. `group` has the addresses
   * for the client.
   */
  shards(group: GroupView = this.group): readonly Shard[] {
    this.check();
    const members = group.nodes();
    const leader = members.find(({ id }) => id === this.lastLeader);
    if (leader === undefined) return members.map((node) => masterOf(node, null));
    if (this.live.spreadsMasters) return spread(members, leader);
    return [{ ...masterOf(leader, allSlots), replicas: members.filter((node) => node !== leader) }];
  }

  /** Returns whether this node was the last leader and no new leader is known. */
  hasFailed(node: ClusterNode): boolean {
    return !node.self && node.id === this.lastLeader && this.group.leader() === null;
  }

  private check(): void {
    this.lastLeader = this.group.leader()?.id ?? this.lastLeader;
  }
}

const allSlots = [0, slots - 1] as const;

function masterOf(master: ClusterNode, of: Shard['slots']): Shard {
  return { master, slots: of, replicas: [] };
}

/**
 * Gives each voting member a share of the slots. Members that this node cannot reach get none if it
 * reaches a majority. Otherwise this node is probably the one that is disconnected, so all members
 * keep their share.
 */
function spread(members: readonly ClusterNode[], leader: ClusterNode): readonly Shard[] {
  const voters = members.filter(({ role }) => role !== 'learner');
  const learners = members.filter(({ role }) => role === 'learner');
  const reached = voters.filter(isReachable);
  const serving = 2 * reached.length > voters.length ? reached : voters;
  const first = (at: number) => Math.floor((at * slots) / serving.length);
  return voters.map((node) => {
    const at = serving.indexOf(node);
    const shard = masterOf(node, at < 0 ? null : [first(at), first(at + 1) - 1]);
    return node === leader ? { ...shard, replicas: learners } : shard;
  });
}

export function isReachable(node: ClusterNode): boolean {
  return node.self || node.connected;
}
