/** Several clusters of a scenario as shards, and what an operator does with them. */
import type { MoveStatus, ShardsStatus } from '../../../src/features/shards/shapes/shards.js';
import {
  HASH_SLOTS,
  runOf,
  type ShardState,
  type SlotRange,
  slotOf,
} from '../../../src/statemachine/api/shards.js';
import type { StateMachine } from '../../../src/statemachine/state-machine.js';
import { restoreOn } from '../sim/backups.js';
import { type Cluster, type ClusterOptions, startCluster } from './cluster.js';
import { until, waitFor } from './scenario.js';
import type { ScenarioNode } from './scenario-node.js';
import type { Given } from './test-node.js';

export function slotOfKey(key: string): number {
  const bytes = Buffer.from(key);
  return slotOf(bytes, 0, bytes.length);
}

/** Returns the range with only the slot of this key. */
export const rangeOfKey = (key: string): SlotRange => [slotOfKey(key), slotOfKey(key)];

export const stateOf = (cluster: Cluster): ShardState => cluster.leader.machine.shards.state!;

async function order(node: ScenarioNode, ...words: (string | number)[]): Promise<string> {
  return String(await node.command(...words));
}

/** Starts the shards a, b and so on. The first has all slots, unless `isSpread` divides them. */
export async function startShards(
  count: number,
  options: ClusterOptions & { readonly isSpread?: boolean; readonly isShared?: boolean } = {},
): Promise<[Cluster, Cluster, Cluster, Cluster]> {
  const clusters: Cluster[] = [];
  const shared = options.isShared ? ['SHARED'] : [];
  for (let nth = 0; nth < count; nth++) {
    const cluster = await startCluster({ ...options, seed: (options.seed ?? 1) * 10 + nth });
    if (nth === 0) await order(cluster.leader, 'TGCACHE', 'SHARD', 'ENABLE', 'a', ...shared);
    else await addShard(clusters[0]!, cluster, String.fromCharCode(97 + nth));
    clusters.push(cluster);
  }
  await agreed(clusters);
  const first = (nth: number) => Math.floor((nth * HASH_SLOTS) / count);
  for (let nth = 1; options.isSpread && nth < count; nth++) {
    await moveSlots(clusters[0]!, clusters[nth]!, [first(nth), first(nth + 1) - 1]);
  }
  await agreed(clusters);
  return clusters as [Cluster, Cluster, Cluster, Cluster];
}

export async function addShard(known: Cluster, added: Cluster, name: string): Promise<void> {
  const invitation = await order(known.leader, 'TGCACHE', 'SHARD', 'INVITE');
  await order(added.leader, 'TGCACHE', 'SHARD', 'JOIN', name, invitation);
}

/** Waits until all running nodes know the same shards and owners. */
export function agreed(clusters: readonly Cluster[]): Promise<void> {
  return until(() => {
    const nodes = clusters.flatMap(({ nodes }) => nodes.filter(({ isRunning }) => isRunning));
    const views = nodes.map(({ machine }) => {
      const { owners, shards = [] } = machine.shards.state ?? {};
      const known = shards.map(({ id, version, isRemoved }) => [id, version, isRemoved]).sort();
      return String([owners, known]);
    });
    return new Set(views).size === 1;
  });
}

export async function statusAt(node: ScenarioNode): Promise<ShardsStatus> {
  return JSON.parse(await order(node, 'TGCACHE', 'SHARD', 'STATUS'));
}

export async function beginMove(from: Cluster, to: Cluster, ...ranges: SlotRange[]): Promise<void> {
  const id = await order(to.leader, 'CLUSTER', 'MYID');
  await order(from.leader, 'CLUSTER', 'MIGRATESLOTS', 'SLOTSRANGE', ...ranges.flat(), 'NODE', id);
}

/** Waits for the end of the newest move from this shard. */
export async function endOfMove(from: Cluster): Promise<Pick<MoveStatus, 'state' | 'message'>> {
  return waitFor('the end of the move', () => {
    const { isOver, outcome, message } = stateOf(from).moves.at(-1)!;
    return isOver ? { state: outcome!, message } : null;
  });
}

export async function moveSlots(from: Cluster, to: Cluster, ...ranges: SlotRange[]): Promise<void> {
  await beginMove(from, to, ...ranges);
  const { state, message } = await endOfMove(from);
  if (state !== 'success') throw new Error(`the move has ended as ${state}: ${message}`);
}

/** Replaces a cluster of one node by a restored one, or by an empty one if `backup` is null. */
export async function restart(
  cluster: Cluster,
  backup: StateMachine | null,
  given: Given = {},
): Promise<void> {
  const node = cluster.nodes[0]!;
  if (backup === null) node.wipe();
  else await restoreOn(node.sim, backup, node.peerAddress);
  node.given = { ...node.given, ...given };
  await node.start();
  await cluster.ready();
}

export function ownerOf(clusters: readonly Cluster[], key: string): Cluster {
  const owns = ({ owners, id }: ShardState) => runOf(owners, slotOfKey(key))[3] === id;
  return clusters.find((cluster) => owns(stateOf(cluster)))!;
}
