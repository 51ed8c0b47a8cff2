/** A queue in a slot that moves. No job is lost, and with TGCACHE ONCE none comes twice. */
import { SimFailure } from '../failure.js';
import { jobMark, jobsIn, pick } from '../queues/queue-kinds.js';
import type { Command } from '../resp.js';
import type { RoutedClient, World } from './routed-client.js';
import { keptKey, movingSlots } from './shards-profile.js';

export class MovingQueue {
  private readonly producer: RoutedClient;
  private readonly slot: number;
  private readonly key: string;
  private readonly type: 'list' | 'zset' | 'stream';
  private readonly missing = new Set<string>();
  private readonly workers: RoutedClient[] = [];
  private isOver = false;

  constructor(
    private readonly world: World,
    private readonly isNumbered: boolean,
  ) {
    this.producer = world.newClient();
    const { random } = this.producer;
    this.slot = 1 + random(movingSlots);
    this.key = keptKey(this.slot, isNumbered ? 'numbered' : 'queue');
    this.type = pick(random, ['list', 'zset', isNumbered ? 'stream' : 'list'] as const);
  }

  async run(): Promise<void> {
    const { producer, world, slot, key, type } = this;
    if (type === 'stream')
      await producer.once(slot, [['XGROUP', 'CREATE', key, 'g', '0', 'MKSTREAM']]);
    this.addWorker();
    this.addWorker();
    for (let rank = 0; !world.isEnding; rank++) {
      const job = `${jobMark}${rank}`;
      const push = {
        list: ['RPUSH', key, job],
        zset: ['ZADD', key, String(rank), job],
        stream: ['XADD', key, '*', 'job', job],
      };
      this.missing.add(job);
      await producer.once(slot, [push[type]]);
      await producer.think();
      await producer.think();
    }
  }

  async finish(): Promise<void> {
    const { scheduler } = this.world.wires;
    for (const untilMs = scheduler.now + 15_000; this.missing.size > 0; ) {
      if (scheduler.now > untilMs) {
        throw new SimFailure('queues', `${[...this.missing]} of ${this.key} reach no worker`);
      }
      await this.producer.think();
    }
    this.isOver = true;
    for (const worker of this.workers) worker.end();
  }

  private addWorker(): void {
    const { world } = this;
    const client = world.newClient();
    this.workers.push(client);
    this.work(client).catch((error: unknown) => world.wires.scheduler.fail(error));
  }

  private take(timeoutMs: number): Command {
    const { key, type } = this;
    if (type !== 'stream')
      return [type === 'list' ? 'BLPOP' : 'BZPOPMIN', key, `${timeoutMs / 1000}`];
    return ['XREADGROUP', 'GROUP', 'g', 'c', 'BLOCK', `${timeoutMs}`, 'STREAMS', key, '>'];
  }

  private async work(client: RoutedClient): Promise<void> {
    const { slot, isNumbered } = this;
    while (!this.isOver) {
      const take = [this.take(pick(client.random, [0, 0, 20, 200]))];
      // A worker without numbers never gives up, as it could lose a job that is on its way.
      const reply = await (isNumbered
        ? client.once(slot, take)
        : client.send(slot, take, Number.POSITIVE_INFINITY));
      for (const job of jobsIn(reply)) {
        if (this.missing.delete(job)) this.world.count('jobs');
        else if (isNumbered) throw new SimFailure('queues', `${job} has reached two workers`);
      }
      await client.think();
    }
  }
}
