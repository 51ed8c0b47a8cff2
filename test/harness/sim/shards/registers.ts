/** Clients whose reads and writes of a few keys must be linearizable, wherever these keys are. */
import type { Kind, Operation } from '../operations.js';
import { isError } from '../queues/queue-client.js';
import { pick } from '../queues/queue-kinds.js';
import { plain, transaction } from '../requests.js';
import type { Command } from '../resp.js';
import type { RoutedClient, World } from './routed-client.js';
import { cachedKey, keptKey, movingSlots } from './shards-profile.js';

const names = ['value', 'counter', 'text', 'brief', 'cached'] as const;
const registers = names.map((name, at) => {
  const slot = 1 + (at % movingSlots);
  return { name, slot, key: name === 'cached' ? cachedKey(slot, name) : keptKey(slot, name) };
});
type Register = (typeof registers)[number];

/** The time of a log lags, most of all at a failover, and the clocks of shards differ. */
const earlyMs = 460;
const lateMs = 160;
const callScript = 'return redis.call(ARGV[1], KEYS[1], unpack(ARGV, 2))';

export class Registers {
  private written = 0;

  constructor(private readonly world: World) {}

  async run(): Promise<void> {
    const { world } = this;
    const loops = [true, true, false, false].map(async (writes) => {
      const client = world.newClient();
      while (!world.isEnding) {
        const register = pick(client.random, registers);
        await (writes ? this.write(client, register) : this.read(client, register));
        await client.think();
      }
    });
    await Promise.all(loops);
  }

  async finish(): Promise<void> {
    const client = this.world.newClient();
    for (const register of registers) await this.read(client, register);
  }

  private get now(): number {
    return this.world.wires.scheduler.now;
  }

  private record(kind: Kind, key: string, value = '', more: Partial<Operation> = {}): Operation {
    const { history } = this.world;
    const open = { call: this.now, return: null, expected: '', result: null };
    return history.add({ process: history.nextProcess++, kind, key, value, ...open, ...more });
  }

  private async read(client: RoutedClient, { slot, key }: Register): Promise<void> {
    const operation = this.record('read', key);
    const command = client.random(6) > 0 ? ['GET', key] : ['EVAL_RO', callScript, '1', key, 'GET'];
    operation.result = plain(await client.insist(slot, command));
    operation.return = this.now;
  }

  private async write(client: RoutedClient, { name, slot, key }: Register): Promise<void> {
    const { random } = client;
    const { isEvicting, isFull, wildWalls } = this.world.profile;
    const value = name === 'counter' ? '1' : `v${this.written++};`;
    const vanishes = (call: number, until: number | null) =>
      this.record('expire', key, value, { process: -1, call, return: until });
    const run = async (kind: Kind, command: string, ...more: Command) => {
      const words = [command, key, value, ...more];
      const script = ['EVAL', callScript, '1', key, command, value, ...more];
      const commands = pick(random, [[words], [words], [script], transaction(words)]);
      const operation = this.record(kind, key, value);
      const reply = await (random(2) ? client.once(slot, commands) : client.send(slot, commands));
      if (isError(reply)) return false;
      [operation.result, operation.return] = [plain([reply].flat()[0]!), this.now];
      return true;
    };
    if (name === 'counter') await run('incr', 'INCRBY');
    else if (name === 'text') await run('sappend', 'APPEND');
    else if (name === 'value') await run('getset', 'GETSET');
    else if (name === 'brief') {
      const ttlMs = 1 + random(pick(random, [60, 800]));
      vanishes(this.now + (wildWalls ? 0 : Math.max(0, ttlMs - earlyMs)), null);
      const isDone = await run('write', 'SET', 'PX', String(ttlMs));
      if (isDone && !wildWalls) vanishes(this.now, this.now + ttlMs + lateMs);
    } else {
      if (isEvicting) vanishes(this.now, null);
      await run('write', 'SET');
      if (isEvicting && !isFull) await this.fill(client);
    }
  }

  private async fill(client: RoutedClient): Promise<void> {
    const slot = client.random(movingSlots + 1);
    const keys = Array.from({ length: 6 }, () => cachedKey(slot, String(client.random(20))));
    await client.send(slot, [['MSET', ...keys.flatMap((key) => [key, 'filler'])]]);
  }
}
