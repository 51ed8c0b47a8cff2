/** Shards of one real node each, in the process of the test. */
import { HASH_SLOTS } from '../../../src/statemachine/api/shards.js';
import { waitFor } from '../processes/clusters.js';
import { startRealNode } from './real-node.js';

export type RealShard = Awaited<ReturnType<typeof startRealNode>>;

/** Starts the shards a, b and so on, with equal parts of the slots. The caller stops them. */
export async function startRealShards(count: number, isShared: boolean): Promise<RealShard[]> {
  const nodes: RealShard[] = [];
  for (let nth = 0; nth < count; nth++) nodes.push(await startRealNode());
  const [first, ...others] = nodes as [RealShard, ...RealShard[]];
  const state = () => first.machine.shards.state!;
  await first.command('TGCACHE', 'SHARD', 'ENABLE', 'a', ...(isShared ? ['SHARED'] : []));
  for (const [at, node] of others.entries()) {
    const invitation = String(await first.command('TGCACHE', 'SHARD', 'INVITE'));
    await node.command('TGCACHE', 'SHARD', 'JOIN', String.fromCharCode(98 + at), invitation);
    await waitFor('the new shard', () => state().shards[at + 1] ?? null);
    const [from, to] = [at + 1, at + 2].map((nth) => Math.floor((nth * HASH_SLOTS) / count));
    const id = String(await node.command('CLUSTER', 'MYID'));
    await first.command('CLUSTER', 'MIGRATESLOTS', 'SLOTSRANGE', from!, to! - 1, 'NODE', id);
    await waitFor('the end of the move', () => state().moves[at]?.isOver || null);
  }
  const viewOf = ({ machine }: RealShard) => String(machine.shards.state!.owners);
  await waitFor('the same owners everywhere', () => new Set(nodes.map(viewOf)).size === 1 || null);
  return nodes;
}
