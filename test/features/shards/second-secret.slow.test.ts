/** Shards reach each other at every step of a change of the cluster secret. */
import { expect, it } from 'vitest';
import { pass } from '../../harness/scenario/index.js';
import { startShards } from '../../harness/scenario/shards.js';
import { restartWith } from '../../harness/scenario/situations.js';

it('shards accept the second secret, and show who uses it', async () => {
  const [old, next] = ['the first secret of all', 'the second secret of all'];
  const set = { 'cluster-secret': old };
  const [a, b] = await startShards(2, { nodes: 1, isShared: true, isSpread: true, set });
  const shown: unknown[] = [];
  for (const [own, second] of [
    [old, next],
    [next, old],
    [next, ''],
  ] as const) {
    for (const { leader } of [a, b]) {
      await restartWith(leader, { 'cluster-secret': own, 'second-cluster-secret': second });
      await pass(2000);
      expect((await a.leader.http('PUT', '/v1/keys/foo', { body: '1' })).status).toBe(204);
      expect(await b.leader.command('ACL', 'SETUSER', 'app')).toBe('OK');
      shown.push((await a.leader.info('raft')).get('second_secret_shards'));
    }
  }
  expect(shown).toEqual(['', '', 'b', '', '', '']);
  await restartWith(b.leader, set);
  await expect(a.leader.command('ACL', 'SETUSER', 'app')).rejects.toThrow('another cluster-secret');
});
