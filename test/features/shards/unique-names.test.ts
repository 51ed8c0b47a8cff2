/** No two shards keep the same name. */
import { expect, it } from 'vitest';
import { shards } from '../../../src/features/shards/feature.js';
import { ownShard } from '../../../src/statemachine/api/shards.js';
import { pass, startCluster } from '../../harness/scenario/index.js';
import { addShard, agreed, startShards, stateOf } from '../../harness/scenario/shards.js';

it('of two clusters that join at once with one name, one is refused', {
  tags: 'release',
}, async () => {
  const [a, b] = await startShards(2, { nodes: 1 });
  const c = await startCluster({ nodes: 1, seed: 3 });
  const d = await startCluster({ nodes: 1, seed: 4 });
  const errors = await Promise.all([
    addShard(a, c, 'c').catch(String),
    addShard(b, d, 'c').catch(String),
  ]);
  expect(errors.filter(Boolean)).toEqual([expect.stringContaining('is being added as c')]);
  await addShard(a, errors[0] ? c : d, 'd');
  await agreed([a, b, c, d]);
  expect(
    stateOf(a)
      .shards.map(({ name }) => name)
      .sort(),
  ).toEqual(['a', 'b', 'c', 'd']);
});

it('of two shards with one name, as older releases have left them, one takes another', async () => {
  const [a, b] = await startShards(2, { nodes: 1 });
  const facts = { ...ownShard(stateOf(b)), name: 'a' };
  await b.leader.use(shards).log.apply('describe', { facts });
  await pass(2000);
  for (const cluster of [a, b]) {
    expect(
      stateOf(cluster)
        .shards.map(({ name }) => name)
        .sort()
        .join(),
    ).toMatch(/^a,a-\w{8}$/);
  }
});
