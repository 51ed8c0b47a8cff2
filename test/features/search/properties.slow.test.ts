/** Each reply equals a plain reading of all keys at the moment at which the search has ended. */
import { expect, it, vi } from 'vitest';
import { search } from '../../../src/features/search/feature.js';
import {
  type Cluster,
  pass,
  type ScenarioNode,
  startCluster,
} from '../../harness/scenario/index.js';
import { setLimits } from '../../harness/set-limits.js';
import { byTier } from '../../harness/tiers/by-tier.js';
import { definitionOf, drawPut, drawSearch, type KeyType, readAll } from './plain-search.js';
import { Dice, slowDown, times, useLimits } from './searches.js';

const types = ['HASH', 'JSON'] as const;
const ended = (call: string) => `redis.call(${call}) while true do redis.call('PING') end`;

function drawWrite(dice: Dice): (string | number)[] {
  const { below, pick } = dice;
  const number = below(150);
  const [key, other] = [`k:${number}`, `${pick(['k', 'other'])}:${below(150)}`];
  if (below(3) > 0) return drawPut(dice, key, types[number % 2]!);
  if (below(40) === 0)
    return pick([
      ['SWAPDB', 0, 1],
      ['EVAL', ended("'FLUSHALL'"), 0],
    ]);
  return pick([
    ['DEL', key, other],
    ['SET', key, 'text', 'PX', 50],
    ['PEXPIRE', key, 1 + below(40)],
    ['HPEXPIRE', key, 1 + below(40), 'FIELDS', 2, 'x', pick(['t', 'g', 'n', 'p', 'v'])],
    ['JSON.DEL', key, pick(['$.t', '$.g[0]', '$.n', '$.p', '$.v'])],
    ['RENAME', key, other],
    ['COPY', key, other, 'REPLACE'],
    ['MOVE', key, 1],
    ['EVAL', ended("'DEL', KEYS[1]"), 1, key],
  ]);
}

/** Returns true if keys have changed during the search. */
async function compare(cluster: Cluster, node: ScenarioNode, type: KeyType, dice: Dice) {
  const { args, answer } = drawSearch(dice);
  const { queue } = node.use(search).indexes.find(type)!;
  const add = queue.add.bind(queue);
  let expected: unknown;
  let hasChanged = false;
  const spy = vi.spyOn(queue, 'add').mockImplementation((task) => {
    const { changes } = node.machine.keyspace;
    const resolve = (result: unknown) => {
      expected = answer(readAll(node, type));
      hasChanged = node.machine.keyspace.changes !== changes;
      task.resolve(result);
    };
    add({ ...task, resolve });
  });
  setLimits({ searchStepsPerMs: dice.pick([1, 4, 30]) });
  const writer = await cluster.leader.connect();
  const reply = node.command('FT.SEARCH', type, ...args);
  for (let left = dice.below(6); left > 0; left--) {
    await writer.pipeline(times(dice.pick([1, 3, 30]), () => drawWrite(dice)));
    await pass(dice.below(15));
  }
  expect(await reply, args.join(' ')).toEqual(expected);
  spy.mockRestore();
  writer.close();
  return hasChanged;
}

const seeds = times(byTier({ quick: 1, usual: 4, full: 60 }), (nth) => nth + 1);

it.each(seeds)('seed %i', { timeout: 60_000 }, async (seed) => {
  useLimits({ scriptCallStepsMax: 300, searchSpareHits: 1 });
  const dice = new Dice(seed);
  const cluster = await startCluster();
  const client = await cluster.leader.connect();
  const write = (count: number) => client.pipeline(times(count, () => drawWrite(dice)));
  const follower = cluster.node('n3');
  for (const node of cluster.nodes) slowDown(node);
  const events = {
    async flush() {
      await client.call('FLUSHALL');
      await write(300);
      for (const type of types) await client.call(...definitionOf(type));
    },
    async eviction() {
      await client.call('CONFIG', 'SET', 'maxmemory-policy', 'allkeys-tlru', 'maxkeys', 90);
    },
    async snapshot() {
      await write(50);
      follower.server.report.reload();
    },
    async restart() {
      await follower.command('SAVE');
      follower.crash();
      await write(50);
      await follower.start();
      await cluster.ready();
      slowDown(follower);
    },
  };
  let overlaps = 0;
  for (const event of [...Object.values(events), events.flush]) {
    await event();
    for (const node of cluster.nodes) expect(await node.command('FT._LIST')).toEqual(types);
    for (let round = 0; round < byTier({ quick: 6, usual: 30 }); round++) {
      const node = round < 2 ? follower : dice.pick(cluster.nodes);
      overlaps += Number(await compare(cluster, node, dice.pick(types), dice));
    }
  }
  expect(overlaps).toBeGreaterThan(5);
  expect(follower.machine.keyspace.stats.evicted).toBeGreaterThan(0);
  await cluster.equalDigest();
});
