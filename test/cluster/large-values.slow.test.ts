/** Large values pass through reused buffers, which these tests overwrite once they are free. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { startCluster } from '../harness/scenario/index.js';
import { currentLimits, setLimits } from '../harness/set-limits.js';
import { byTier } from '../harness/tiers/by-tier.js';

const real = currentLimits();
beforeAll(() =>
  setLimits({
    entryPoisonBytes: Number.POSITIVE_INFINITY,
    entryPageBytes: 300_000,
    logWindowBytesMax: 300_000,
  }),
);
afterAll(() => setLimits(real));

const sizes = [40_000, 200_000, 270_000, 700_000];
const makeValue = (round: number, bytes: number) => `${round}:`.repeat(bytes).slice(0, bytes);

it.each(['n1', 'n2'])('large commands that are sent to %s keep their bytes', async (id) => {
  const cluster = await startCluster();
  const node = cluster.node(id);
  const [client, other, subscriber] = await Promise.all([0, 1, 2].map(() => node.connect()));
  await subscriber!.call('SUBSCRIBE', 'news');
  const expected = new Map<string, string>();
  for (const [round, bytes] of Array(byTier({ quick: 1, usual: 3 }))
    .fill(sizes)
    .flat()
    .entries()) {
    const value = makeValue(round, bytes);
    const popped = other!.call('BLPOP', 'jobs', 0);
    const replies = await Promise.all([
      client!.call('SET', `short${round}`, 'x'),
      client!.call('SET', `plain${round}`, value),
      client!.call('ECHO', value),
      client!.call('MULTI'),
      client!.call('SET', `queued${round}`, value),
      client!.call('PUBLISH', 'news', value),
      client!.call('EXEC'),
      client!.call('EVAL', 'return ARGV[1]', 0, value),
      client!.call('RPUSH', 'jobs', value),
    ]);
    const echoes = [replies[2], replies[7], ((await popped) as string[])[1]];
    expect(echoes.map((echo) => echo === value)).toEqual([true, true, true]);
    expected.set(`plain${round}`, value).set(`queued${round}`, value);
  }
  cluster.node('n3').crash();
  await cluster.node('n3').start();
  for (const each of ['n1', 'n2', 'n3']) {
    for (const [key, value] of expected) {
      expect((await cluster.node(each).command('GET', key)) === value, key).toBe(true);
    }
  }
});
