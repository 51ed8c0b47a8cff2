/**
 * The same seeded random commands to a redis-server and to a node: both must publish the same
 * keyspace notifications. Without "expired": Redis finds out when it looks at a key.
 */

import net from 'node:net';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { CommandGenerator } from '../../../harness/conformance/command-generator.js';
import { type Command, RespPipe, readReply } from '../../../harness/conformance/resp-pipe.js';
import { TestCluster } from '../../../harness/processes/clusters.js';
import { RedisProcess, redisVersion } from '../../../harness/processes/redis-process.js';
import { Client } from '../../../harness/scenario/client.js';
import { byTier } from '../../../harness/tiers/by-tier.js';
import { random } from '../../../statemachine/keyspace/keyspace-helpers.js';

const commandsWanted = Number(
  process.env.DIFFERENTIAL_COMMANDS ?? byTier({ usual: 3000, full: 10_000 }),
);
const firstSeed = Number(process.env.DIFFERENTIAL_SEED ?? 1);
const flags = 'Eg$lhszntm';
const version = redisVersion();

/** Sends commands to one server, and listens to it. */
class Watched {
  private constructor(
    private readonly pipe: RespPipe,
    private readonly listener: Client,
  ) {}

  static async open(port: number): Promise<Watched> {
    const pipe = await RespPipe.open(port, 2);
    await pipe.ask([['CONFIG', 'SET', 'notify-keyspace-events', flags]]);
    const listener = await Client.on(net.connect(port, '127.0.0.1'));
    listener.send('PSUBSCRIBE __keyevent*\r\nSUBSCRIBE end\r\n');
    await listener.until(() => listener.received.endsWith(':2\r\n'));
    return new Watched(pipe, listener);
  }

  /** The events of all commands in order. */
  async run(commands: readonly Command[]): Promise<string[]> {
    const { listener, pipe } = this;
    listener.received = '';
    await pipe.ask([...commands, ['DISCARD'], ['PUBLISH', 'end', 'of']]);
    await listener.until(() => listener.received.endsWith('$3\r\nend\r\n$2\r\nof\r\n'));
    const events: string[] = [];
    for (let at = 0; at < listener.received.length; ) {
      const { reply, end } = readReply(listener.received, at)!;
      const [kind, , channel, key] = reply.elements!.map(({ raw }) => raw);
      if (kind!.includes('pmessage')) events.push(`${channel}${key}`.replaceAll('\r\n', ' '));
      at = end;
    }
    return events;
  }

  close(): void {
    this.pipe.close();
    this.listener.close();
  }
}

/**
 * Exceptions: Redis' SCAN with TYPE misses keys that it has not found to be expired, and its SORT
 * BY looks for the keys of unsorted members in the order of a hash table. Since Redis 7.2, a
 * consumer is created even if there is nothing for it. Wrong IDs are refused before the lookup.
 */
function isComparable([name = '', ...words]: Command): boolean {
  if (/^x(readgroup|claim|autoclaim|ack)$/i.test(name)) return false;
  return !/^scan$/i.test(name) && !(/^sort/i.test(name) && words.includes('BY'));
}

interface Difference {
  readonly commands: readonly Command[];
  readonly them: readonly string[];
  readonly us: readonly string[];
}

const prelude: readonly Command[] = [['DISCARD'], ['UNWATCH'], ['FLUSHALL'], ['SELECT', '0']];

describe(`the same notifications as Redis ${version}`, () => {
  let redis: RedisProcess;
  let cluster: TestCluster;
  let theirs: Watched;
  let ours: Watched;

  beforeAll(async () => {
    redis = await RedisProcess.start();
    cluster = await TestCluster.start({ nodes: 1, set: ['durability=os'] });
    theirs = await Watched.open(redis.port);
    ours = await Watched.open(cluster.port('n1'));
  });
  afterAll(async () => {
    theirs?.close();
    ours?.close();
    await cluster?.destroy();
    await redis?.stop();
  });

  /** Returns null if both servers publish the same events. */
  async function differenceIn(commands: readonly Command[]): Promise<Difference | null> {
    const all = [...prelude, ...commands];
    const [them, us] = await Promise.all([theirs.run(all), ours.run(all)]);
    return them.join() === us.join() ? null : { commands, them, us };
  }

  /** Leaves out what the difference does not need. */
  async function shrink(found: Difference): Promise<Difference> {
    let shortest = found;
    for (let size = shortest.commands.length >> 1; size > 0; size >>= 1) {
      for (let from = 0; from + size <= shortest.commands.length; ) {
        const fewer = shortest.commands.filter((_, at) => at < from || at >= from + size);
        const shorter = await differenceIn(fewer);
        if (shorter === null) from += size;
        else shortest = shorter;
      }
    }
    return shortest;
  }

  it(
    'random commands',
    async () => {
      let sent = 0;
      for (let seed = firstSeed; sent < commandsWanted; seed++) {
        const generator = new CommandGenerator(random(Math.imul(seed, 2_654_435_761)));
        const commands: Command[] = [];
        while (commands.length < 100) commands.push(...generator.next().filter(isComparable));
        sent += commands.length;
        const found = await differenceIn(commands);
        if (found === null) continue;
        const shortest = await shrink(found);
        const message = `seed ${seed}: ${JSON.stringify(shortest.commands)}`;
        expect(shortest.us, message).toEqual(shortest.them);
      }
      console.log(`notifications of ${sent} commands compared with Redis ${version}`);
    },
    180_000 + commandsWanted * 2,
  );
});
