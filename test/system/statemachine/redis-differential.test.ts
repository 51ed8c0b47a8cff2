/**
 * The same seeded random commands to a redis-server and to a cluster of one tgcache node, over
 * RESP2 and RESP3. DIFFERENTIAL_COMMANDS and DIFFERENTIAL_SEED make it a soak.
 */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { CommandGenerator, keyNames } from '../../harness/conformance/command-generator.js';
import { firstDifference, report, withPipes } from '../../harness/conformance/reply-difference.js';
import type { Command, RespPipe } from '../../harness/conformance/resp-pipe.js';
import { streamCommands } from '../../harness/conformance/stream-command-generator.js';
import { TestCluster } from '../../harness/processes/clusters.js';
import { RedisProcess, redisVersion } from '../../harness/processes/redis-process.js';
import { byTier } from '../../harness/tiers/by-tier.js';
import { random } from '../../statemachine/keyspace/keyspace-helpers.js';

const commandsWanted = Number(
  process.env.DIFFERENTIAL_COMMANDS ?? byTier({ usual: 10_000, full: 30_000 }),
);
const firstSeed = Number(process.env.DIFFERENTIAL_SEED ?? 1);
const sequenceLength = 100;
const version = redisVersion();

const generators: Readonly<Record<string, (seed: number) => readonly Command[]>> = {
  any(seed) {
    const generator = new CommandGenerator(random(Math.imul(seed, 2_654_435_761)));
    const commands: Command[] = [];
    while (commands.length < sequenceLength) commands.push(...generator.next());
    return commands;
  },
  stream: (seed) => streamCommands(seed, sequenceLength),
};

/** All keys that SCAN gives until its cursor is 0 again. */
async function fullScan(pipe: RespPipe, ...options: string[]): Promise<string[]> {
  const found = new Set<string>();
  let cursor = '0';
  do {
    const [reply] = await pipe.ask([['SCAN', cursor, ...options]]);
    const [next, keys] = reply!.elements!;
    cursor = next!.raw.split('\r\n')[1]!;
    for (const { raw } of keys!.elements!) found.add(raw);
  } while (cursor !== '0');
  return [...found].sort();
}

describe(`the same replies as Redis ${version}`, () => {
  let redis: RedisProcess;
  let cluster: TestCluster;

  beforeAll(async () => {
    redis = await RedisProcess.start();
    cluster = await TestCluster.start({ nodes: 1, set: ['durability=os'] });
  });
  afterAll(async () => {
    await cluster?.destroy();
    await redis?.stop();
  });

  const withPair = (protocol: 2 | 3, run: Parameters<typeof withPipes>[3]) =>
    withPipes(redis, cluster, protocol, run);

  it.each([
    [2, 'any'],
    [3, 'any'],
    [2, 'stream'],
    [3, 'stream'],
  ] as const)(
    'RESP%i: random commands for %s type',
    (protocol, kind) =>
      withPair(protocol, async (pair) => {
        const differences: string[] = [];
        let sent = 0;
        for (let seed = firstSeed + protocol - 2; sent < commandsWanted / 2; seed += 2) {
          const commands = generators[kind]!(seed);
          const found = await firstDifference(pair, commands);
          if (found !== null) differences.push(await report(pair, seed, commands, found));
          if (differences.length >= 5) break;
          sent += commands.length;
        }
        console.log(`RESP${protocol}, ${kind}: ${sent} commands compared with Redis ${version}`);
        expect(differences.join('\n\n')).toBe('');
      }),
    180_000 + commandsWanted,
  );

  it.each([
    { options: [] },
    { options: ['COUNT', '1'] },
    { options: ['COUNT', '7', 'MATCH', '*1*'] },
    { options: ['MATCH', 'key:[0-4]?', 'TYPE', 'STRING'] },
    { options: ['TYPE', 'list', 'COUNT', '100'] },
  ])('SCAN $options gives every key in the end', ({ options }) =>
    withPair(2, async (pair) => {
      const names = [...keyNames, ...Array.from({ length: 200 }, (_, at) => `key:${at}`)];
      const fill = [['FLUSHALL'], ['MSET', ...names.flatMap((name) => [name, 'v'])]];
      await Promise.all([pair.redis.ask(fill), pair.tgcache.ask(fill)]);
      expect(await fullScan(pair.tgcache, ...options)).toEqual(
        await fullScan(pair.redis, ...options),
      );
    }),
  );
});
