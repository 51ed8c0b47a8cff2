/** Changes a running installation, with pods as processes. */
import { expect, it } from 'vitest';
import { chart, createSecret } from '../../../harness/deployment/control-plane.js';
import { startStore, storeVariables } from '../../../harness/deployment/object-store.js';
import { releasedFile } from '../../cluster/upgrade/releases.js';
import { Installation, readPage } from './installation.js';

const cache = new Installation();
const upgrade = (values: string) =>
  cache.box.run(`helm upgrade --install tgcache ${chart} --wait --set ${values}`);
const expectInfo = (line: string) =>
  cache.box.until(
    `exec/tgcache-0 sh -c 'REDISCLI_AUTH=$TGCACHE_REQUIREPASS \
      redis-cli -h tgcache -p 7001 info raft' | grep -x '${line}.'`,
  );

it('applies the plain manifest over the released one, and then adopts it', async () => {
  const page = readPage();
  const rollout = 'kubectl rollout status statefulset tgcache';
  cache.box.write('released.yaml', releasedFile('0.7.0', 'examples/kubernetes/tgcache.yaml'));
  await cache.type(page.take('--from-literal=password'));
  await cache.type(`kubectl apply --filename released.yaml; ${rollout}`);
  const keys = await cache.writeDuring('plain', () =>
    cache.type(`${page.take('kubectl apply')}; ${rollout}`),
  );
  await cache.expectKeys(keys, 'plain', 'cluster', 'sentinel');
  await cache.type(page.take('--take-ownership'));
  await upgrade('existingSecret=tgcache,spares=1');
  await expectInfo('spares:tgcache-3');
  await cache.expectKeys(keys, 'plain');
});

it('grows to five voters, and shrinks only after their members are removed', async () => {
  await cache.type(readPage().take('helm install'));
  const keys = await cache.writeDuring('plain', async () => {
    await upgrade('voters=5');
    await expectInfo('voters:tgcache-0,tgcache-1,tgcache-2,tgcache-3,tgcache-4');
    await expect(upgrade('voters=3')).rejects.toThrow('tgcache-prepare');
  });
  expect(await cache.box.run('cat logs/tgcache-prepare-*')).toContain('-3 is still a member');
  expect(await cache.box.run('kubectl get sts tgcache -o jsonpath={.spec.replicas}')).toBe('5');
  for (const id of ['tgcache-4', 'tgcache-3']) await cache.admin(`member remove ${id}`);
  await upgrade('voters=3');
  await expectInfo('voters:tgcache-0,tgcache-1,tgcache-2');
  await cache.expectKeys(keys, 'plain');
});

it('grows to two shards, and shrinks only after one is removed', async () => {
  const page = readPage();
  await upgrade('shards=1');
  const keys = await cache.writeDuring('cluster', () => upgrade('shards=2'));
  const { shards } = JSON.parse(await cache.admin('shard status --json'));
  expect(shards).toHaveLength(2);
  for (const { report } of shards) expect(report.keys).toBeGreaterThan(keys / 4);
  await expect(upgrade('shards=1')).rejects.toThrow('the keys of the shard b would be lost');
  await cache.type(page.take('shard remove'));
  await cache.type(page.take('delete statefulset,pvc'));
  await upgrade('shards=1');
  await cache.expectKeys(keys, 'plain', 'cluster', 'sentinel');
});

it('restores one of two shards', async () => {
  const page = readPage();
  const values = 'shards=2,backup.remote=store:bucket,backup.secret=store';
  await startStore(cache.box);
  await createSecret(cache.box, 'store', storeVariables);
  await upgrade(values);
  const keys = await cache.writeDuring('cluster', () => cache.admin('shard status'));
  for (const part of ['create job', 'kubectl wait', 'delete statefulset,pvc']) {
    await cache.type(page.take(part));
  }
  await upgrade(`${values},restore.from=$(ls store/bucket) --no-hooks`);
  await cache.admin('shard repair');
  await cache.expectKeys(keys, 'cluster');
});
