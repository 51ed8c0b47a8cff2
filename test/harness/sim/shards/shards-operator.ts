/** Joins the shards, orders and cancels moves, and causes the faults. */
import { nodeOfShard, redisNodeId } from '../../../../src/group/nodes.js';
import { ownShard, runOf } from '../../../../src/statemachine/api/shards.js';
import { isError, QueueClient } from '../queues/queue-client.js';
import { pick, type Random } from '../queues/queue-kinds.js';
import type { World } from './routed-client.js';
import { movingSlots, type ShardsFault } from './shards-profile.js';
import type { SimShard } from './sim-shard.js';

export class ShardsOperator {
  /** The faults that wait for a hand-over. */
  private readonly aimed: ShardsFault[] = [];

  constructor(
    private readonly world: World,
    private readonly random: Random,
  ) {}

  async join(): Promise<void> {
    const [first, ...others] = this.world.shards;
    const client = new QueueClient(this.world.wires, this.random);
    const order = ({ nodes }: SimShard, ...words: string[]) =>
      client.insist(() => nodes, ['TGCACHE', 'SHARD', ...words], /is a shard already/);
    const { sharesUsers, seed } = this.world.profile;
    await order(first!, 'ENABLE', first!.name, ...(sharesUsers && seed % 4 < 2 ? ['SHARED'] : []));
    const invitation = String(await order(first!, 'INVITE'));
    for (const shard of others) await order(shard, 'JOIN', shard.name, invitation);
  }

  /** Each shard gives its slots away again and again, so that moves cross. */
  async moveFrom(source: SimShard): Promise<void> {
    const { world, random } = this;
    const client = new QueueClient(world.wires, random);
    const ask = (...words: string[]) => client.ask(source.nodes, [['CLUSTER', ...words]], 300);
    const others = world.shards.filter((shard) => shard !== source);
    for (; !world.isEnding && others.length > 0; await client.sleep(random(200))) {
      const { owners, id, moves } = source.state!;
      const slots = Array.from({ length: movingSlots }, (_, at) => at + 1).filter(
        (slot) => runOf(owners, slot)[3] === id && random(3) > 0,
      );
      if (slots.length === 0 || moves.filter(({ isOver }) => !isOver).length > 1) continue;
      const target = ownShard(pick(random, others).state!);
      const node = redisNodeId(nodeOfShard(target.id, target.nodes[0]!.id));
      const ranges = slots.flatMap((slot) => [String(slot), String(slot)]);
      const evict = world.profile.isFull && random(8) > 0 ? ['EVICT'] : [];
      const reply = await ask('MIGRATESLOTS', 'SLOTSRANGE', ...ranges, 'NODE', node, ...evict);
      if (isError(reply)) client.close();
      else if (random(5) === 0) {
        await client.sleep(random(100));
        await ask('CANCELSLOTMIGRATIONS');
      }
    }
  }

  plan(faults: readonly ShardsFault[]): void {
    const { shards, wires } = this.world;
    const nth = (number: number) => shards[number % shards.length]!;
    for (const fault of faults) {
      wires.scheduler.after(fault.atMs, () => {
        if (fault.isAimed) this.aimed.push(fault);
        else this.strike(fault, nth(fault.shard), nth(fault.shard + 1));
      });
    }
  }

  dropAimedFaults(): void {
    this.aimed.length = 0;
  }

  /** Call it when a source has given slots. */
  given(source: SimShard, target: SimShard): void {
    const fault = this.aimed.shift();
    if (fault === undefined || this.world.isEnding) return;
    const { wires, profile } = this.world;
    const [hit, other] = fault.shard % 2 === 0 ? [source, target] : [target, source];
    this.world.count('faultsInHandOvers');
    wires.scheduler.after(fault.amount % (5 + profile.delayMs), () =>
      this.strike(fault, hit, other),
    );
  }

  private strike(fault: ShardsFault, { name, nemesis }: SimShard, other: SimShard): void {
    const { wires } = this.world;
    const { kind } = fault;
    if (kind === 'reset-shards') wires.reset(name, other.name);
    else if (kind === 'cut-shards' || kind === 'mute-shard') {
      wires.cut(name, other.name);
      if (kind === 'cut-shards') wires.cut(other.name, name);
      wires.scheduler.after(2 * fault.forMs, () => {
        wires.heal(name, other.name);
        wires.heal(other.name, name);
      });
    } else return nemesis.plan([{ ...fault, kind, atMs: wires.scheduler.now }]);
    this.world.count('faultsBetweenShards');
  }
}
