/** Lets restored shards serve again, and gives the slots of lost ones to another shard. */
import { setTimeout as sleep } from 'node:timers/promises';
import { formatHostPort, type HostPort } from '../../net/host-port.js';
import { type SlotRanges, unite } from '../../statemachine/api/slots.js';
import type { NodeFinder } from '../client/nodes.js';
import { CommandError } from '../command-error.js';
import {
  askedShard,
  nodesAt,
  nodesOfShards,
  pollMs,
  type ShardRow,
  settleMs,
  shardOrder,
  shardStatus,
  statusWhen,
  troubleOf,
} from './shards.js';

export interface RepairOrder {
  /** The names of shards that will never run again. */
  readonly lost: readonly string[];
  /** Nodes of shards whose addresses the others do not know. */
  readonly via: readonly HostPort[];
}

export interface Repaired {
  readonly name: string;
  /** The slots that it has got without their keys, and those whose keys it deletes. */
  emptySlots: SlotRanges;
  droppedSlots: SlotRanges;
}

/** Calls `onResult` with what has changed, also if the repair then fails. */
export async function repairShards(
  nodes: NodeFinder,
  { lost, via }: RepairOrder,
  onResult: (shards: readonly Repaired[]) => void,
): Promise<void> {
  const shards = await runningShards(nodes, { lost, via });
  const addresses = shards.map((shard) => nodesOfShards(nodes, shard).find().addresses[0]!);
  const words = [
    ...lost.flatMap((name) => ['LOST', name]),
    ...addresses.flatMap((address) => ['VIA', formatHostPort(address)]),
  ];
  const results = shards.map(({ name }): Repaired => ({ name, emptySlots: [], droppedSlots: [] }));
  const round = async () => {
    let waiting: string | null = null;
    for (const [at, result] of results.entries()) {
      const reply = await shardOrder(nodesOfShards(nodes, shards[at]!), 'REPAIR', ...words);
      const { emptySlots, droppedSlots, waitsFor } = JSON.parse(reply);
      result.emptySlots = unite(result.emptySlots, emptySlots);
      result.droppedSlots = unite(result.droppedSlots, droppedSlots);
      if (waitsFor !== null) waiting = `the shard ${result.name} waits: ${waitsFor}`;
    }
    return waiting;
  };
  try {
    let waiting = await round();
    for (const untilMs = performance.now() + settleMs; waiting !== null; waiting = await round()) {
      if (performance.now() > untilMs) throw new CommandError(`${waiting}; repeat the command`);
      await sleep(pollMs);
    }
  } finally {
    onResult(results);
  }
  for (const shard of shards) {
    await statusWhen(nodesOfShards(nodes, shard), (status) => troubleOf(status.shards));
  }
}

/** Returns each shard as it describes itself, because a restored one knows only the past. */
async function runningShards(nodes: NodeFinder, { lost, via }: RepairOrder): Promise<ShardRow[]> {
  const found = new Map<string, ShardRow>();
  const waiting = [nodes, ...via.map((address) => nodesAt(nodes, [address]))];
  const known = new Set<string>();
  const needed: ShardRow[] = [];
  for (const next of waiting) {
    const status = await shardStatus(next);
    if (!found.has(status.self)) found.set(status.self, askedShard(status));
    if (askedShard(status).report?.isRestored === false) needed.push(...status.shards);
    known.add(status.self);
    for (const shard of status.shards.filter(({ id, report }) => report && !known.has(id))) {
      known.add(shard.id);
      waiting.push(nodesOfShards(nodes, shard));
    }
  }
  const silent = needed.find(({ id, name }) => !found.has(id) && !lost.includes(name));
  if (silent !== undefined) {
    throw new CommandError(
      `${silent.error}: start it, name its new address with --via, or give up its keys with ` +
        `--lost ${silent.name}`,
    );
  }
  return [...found.values()].filter(({ isRemoved }) => !isRemoved);
}
