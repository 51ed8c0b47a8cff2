/**
 * The last part of a run: while slots move, some shards are restored, recovered, emptied or lost.
 * An operator repairs them. No slot may end without its keys if an owner's copy has them.
 */
import { heldSlots } from '../../../../src/statemachine/api/shards.js';
import { servedSlots } from '../../../../src/statemachine/parts/shards/giving.js';
import { hasSlot } from '../../../../src/statemachine/parts/shards/slot-ranges.js';
import type { StateMachine } from '../../../../src/statemachine/state-machine.js';
import { backupOf, restoreOn } from '../backups.js';
import { SimFailure } from '../failure.js';
import { clientPort } from '../node-config.js';
import { isError, QueueClient } from '../queues/queue-client.js';
import { pick, type Random } from '../queues/queue-kinds.js';
import { meaningOf } from '../refusals.js';
import { markerKey, usedRecords } from './full-cache.js';
import type { World } from './routed-client.js';
import type { SimShard } from './sim-shard.js';

export class Disaster {
  private readonly backups = new Map<string, StateMachine>();
  private readonly client: QueueClient;
  private readonly lost: string[] = [];
  /** The ids of the shards that begin without a state, by their names. */
  private readonly emptied = new Map<string, string>();
  private readonly surviving = new Set<number>();

  constructor(
    private readonly world: World,
    private readonly random: Random,
  ) {
    this.client = new QueueClient(world.wires, random);
  }

  /** Takes a backup of each shard now, and perhaps a later one in its place. */
  planBackups(): void {
    const { shards, wires, profile } = this.world;
    for (const shard of shards) {
      this.backUp(shard);
      wires.scheduler.after(this.random(profile.faultsMs), () => this.backUp(shard));
    }
  }

  private backUp({ name, nodes }: SimShard): void {
    const isNewer = ({ appliedIndex }: StateMachine) =>
      appliedIndex >= (this.backups.get(name)?.appliedIndex ?? 0);
    const node = nodes.find(
      ({ core, parts }) =>
        core?.role === 'leader' &&
        core.lastApplied === core.commitIndex &&
        isNewer(parts!.state.machine),
    );
    if (node !== undefined) this.backups.set(name, backupOf(node));
  }

  /** Returns the shards that run afterwards. One of them is always restored or recovered. */
  async strike(): Promise<readonly SimShard[]> {
    const { world, random } = this;
    for (const shard of world.shards) shard.refresh();
    const certain = pick(random, world.shards);
    const next: SimShard[] = [];
    for (const shard of world.shards) {
      const kinds = ['restored', 'restored', 'recovered', 'emptied', 'lost', 'intact', 'intact'];
      const kind = pick(random, shard === certain ? kinds.slice(0, 3) : kinds);
      world.count(`${kind}Shards`);
      if (kind === 'intact') {
        next.push(shard);
        continue;
      }
      if (kind === 'recovered') this.backUp(shard);
      if (kind === 'emptied') this.emptied.set(shard.name, shard.state!.id);
      const successor = shard.replace();
      const node = successor.nodes[0]!;
      if (kind === 'lost') this.lost.push(shard.name);
      else next.push(successor);
      if (kind === 'lost' || kind === 'emptied') continue;
      const backup = this.backups.get(shard.name)!;
      for (const slot of usedRecords)
        if (hasSlot(heldSlots(backup.shards.state!), slot)) this.surviving.add(slot);
      await restoreOn(node, backup, `${node.id}:1`);
    }
    // An intact source keeps the keys of its slots unless they have reached a damaged shard.
    for (const { state } of next) {
      for (const slot of usedRecords)
        if (state !== null && hasSlot(servedSlots(state), slot)) this.surviving.add(slot);
    }
    return next;
  }

  /** Does what `tgcache-node shard repair` does, but with the shards in any order. */
  async repair(): Promise<void> {
    const { client, world, random } = this;
    const order = async ({ nodes }: SimShard, ...words: string[]) => {
      for (; ; await client.recover()) {
        const reply = await client.ask(nodes, [['TGCACHE', 'SHARD', ...words]], 10_000);
        if (!isError(reply) || reply.text.endsWith('a shard already')) return String(reply);
        meaningOf(reply);
      }
    };
    const inviter = world.shards.find(({ name }) => !this.emptied.has(name))!;
    for (const shard of world.shards) {
      const id = this.emptied.get(shard.name);
      if (id !== undefined)
        await order(shard, 'REJOIN', id, await order(inviter, 'INVITE', 'REPAIR'));
    }
    const words = [
      ...this.lost.flatMap((name) => ['LOST', name]),
      ...world.shards.flatMap(({ nemesis }) => ['VIA', `${nemesis.leader!.id}:${clientPort}`]),
    ];
    for (const waiting = new Set(world.shards); waiting.size > 0; await client.sleep(random(30))) {
      const shard = pick(random, [...waiting]);
      if (random(6) === 0) {
        // A repair can be repeated after any interruption.
        world.wires.scheduler.after(random(60), () => shard.nemesis.leader?.crash(true));
      }
      if (JSON.parse(await order(shard, 'REPAIR', ...words)).waitsFor === null)
        waiting.delete(shard);
    }
  }

  async check(): Promise<void> {
    const client = this.world.newClient();
    for (const slot of usedRecords) {
      const isThere = (await client.insist(slot, ['GET', markerKey(slot)])) !== null;
      this.world.count(isThere ? 'repairedSlots' : 'emptySlots');
      if (isThere || !this.surviving.has(slot)) continue;
      throw new SimFailure('protected keys', `the repair has dropped the keys of the slot ${slot}`);
    }
  }
}
