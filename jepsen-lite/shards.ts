/**
 * The `shards` workload makes the cluster under test one of two shards. The other workloads' slots
 * migrate back and forth continuously, so each nemesis hits the cluster both as a migration's
 * source and as its target.
 */

import path from 'node:path';
import { tagOfSlot } from '../src/statemachine/api/slots.js';
import { NodeCluster } from '../test/harness/processes/shared/node-cluster.js';
import { waitFor } from '../test/harness/processes/shared/wait-for.js';
import { pause } from './client.js';
import { Connection, type Reply } from './connection.js';
import type { FaultTargets } from './nemesis.js';
import type { MakeWorkload, WorkloadContext } from './workload.js';

/** The reply timeout for commands to a shard, such as a request to migrate a slot. */
const orderMsMax = 1500;
/** The pause between migration requests. */
const betweenOrdersMs = 100;

/** Starts a second shard of one node, which has no slots yet and gets no faults. */
export async function startOtherShard({ cluster, surprises }: FaultTargets): Promise<NodeCluster> {
  const other = await NodeCluster.start({
    nodes: 1,
    dir: path.join(cluster.dir, 'other-shard'),
    onSurprise: (text) => surprises.push(`in the other shard, ${text}`),
  });
  const order = async (shard: NodeCluster, ...words: string[]) =>
    String(await shard.command(await shard.leader(), 'TGCACHE', 'SHARD', ...words));
  try {
    // The cluster under test becomes the first shard, named `hurt` because it gets the faults.
    await order(cluster, 'ENABLE', 'hurt');
    const invitation = await order(cluster, 'INVITE');
    await waitFor('the second shard', () => order(other, 'JOIN', 'other', invitation));
    return other;
  } catch (error) {
    await other.killAll();
    throw error;
  }
}

/** Puts each workload's keys in a separate slot, and adds a workload that migrates these slots. */
export function inMovingSlots(workloads: readonly MakeWorkload[]): MakeWorkload[] {
  // Workloads include `phase` in their key names. Putting a hash tag such as `{42}` in front of it
  // moves all keys of the nth workload to slot n.
  const tagged = workloads.map(
    (make, slot): MakeWorkload =>
      (context) =>
        make({ ...context, phase: `${tagOfSlot(slot)}${context.phase}` }),
  );
  // `SlotMoves` comes first, so that it brings the slots back before the others' final reads.
  return [(context) => new SlotMoves(context, workloads.length), ...tagged];
}

class SlotMoves {
  readonly name = 'shards';
  readonly steps = [() => this.moveOne()];
  private readonly other: NodeCluster;
  /** For each slot, the shard that accepted the last migration request, and so owned it then. */
  private readonly owners: NodeCluster[];
  private moves = 0;

  constructor(
    private readonly context: WorkloadContext,
    slots: number,
  ) {
    this.other = context.otherShard!;
    this.owners = Array.from({ length: slots }, () => context.cluster);
  }

  private async moveOne(): Promise<void> {
    const { cluster, random } = this.context;
    const slot = random.next() % this.owners.length;
    if (!(await this.order(slot, this.other, cluster))) await this.order(slot, cluster, this.other);
    if (random.next() % 10 === 0) await this.ask(cluster, 'CLUSTER', 'CANCELSLOTMIGRATIONS');
    await pause(betweenOrdersMs);
  }

  /** Requests a slot migration. Returns false if it was refused or a shard didn't reply. */
  private async order(slot: number, from: NodeCluster, to: NodeCluster): Promise<boolean> {
    const id = await this.ask(to, 'CLUSTER', 'MYID');
    if (typeof id !== 'string') return false;
    const words = ['SLOTSRANGE', String(slot), String(slot), 'NODE', id];
    if ((await this.ask(from, 'CLUSTER', 'MIGRATESLOTS', ...words)) !== 'OK') return false;
    // If the owner has changed since the last request, that request's migration has completed.
    if (this.owners[slot] !== from) this.moves++;
    this.owners[slot] = from;
    return true;
  }

  private async ask({ addresses }: NodeCluster, ...words: string[]): Promise<Reply | undefined> {
    const address = addresses[this.context.random.next() % addresses.length]!;
    const connection = await Connection.open(address);
    const replies = await connection?.ask([words], orderMsMax);
    connection?.close();
    return replies?.[0];
  }

  /** Returns true if the shard reports that none of its migrations is running. */
  private async rests(shard: NodeCluster): Promise<boolean> {
    const moves = await this.ask(shard, 'CLUSTER', 'GETSLOTMIGRATIONS');
    return Array.isArray(moves) && !moves.flat().includes('running');
  }

  /** Migrates all slots back. Every migration must finish and leave no key in the other shard. */
  async finish(): Promise<void> {
    const { other, context } = this;
    const { cluster } = context;
    await waitFor('the end of all moves, and an empty second shard', async () => {
      if (!(await this.rests(cluster)) || !(await this.rests(other))) return null;
      let areHome = true;
      for (const slot of this.owners.keys()) {
        // The bare hash tag is an unused key in the slot, for which only the slot's owner replies
        // 0.
        if ((await this.ask(cluster, 'EXISTS', tagOfSlot(slot))) === 0) continue;
        areHome = false;
        await this.order(slot, other, cluster);
      }
      return (areHome && (await this.ask(other, 'DBSIZE')) === 0) || null;
    });
    // Wait until all nodes have the same data.
    await cluster.equalDigest();
  }

  measurements(): readonly string[] {
    return [`${this.moves} moves of slots`];
  }

  close(): void {}
}
