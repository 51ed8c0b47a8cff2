/** Changes a running installation, with pods as processes. */
import { expect, it } from 'vitest';
import { chart, createSecret, enterNamespace } from '../../../harness/deployment/control-plane.js';
import { startStore, storeVariables } from '../../../harness/deployment/object-store.js';
import { extractReleased, releasedFile, releaseFolder } from '../../cluster/upgrade/releases.js';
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
  cache.box.write('released.yaml', releasedFile('examples/kubernetes/tgcache.yaml'));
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
  await upgrade(`${values},restore.from=$(ls store/bucket)`);
  await cache.expectKeys(keys, 'cluster');
});

it('upgrades from the last release, and applies only the shared settings that change', async () => {
  const { box } = cache;
  const setting = async (name: string) => (await cache.ask(`config get ${name}`)).split('\n')[1];
  const program = box.read('bin/tgcache-node');
  const released = `${releaseFolder()}/dist/cmd/tgcache-node.js`;
  extractReleased('examples', `${box.dir}/released`);
  box.write('bin/tgcache-node', `#!/bin/sh\nexec node '${released}' "$@"\n`);
  await box.run(`helm install tgcache released/${chart} --wait --set settings.max-ttl=9000`);
  box.write('bin/tgcache-node', program);
  await cache.ask('config set max-ttl 8000 keep-prefixes jobs:');

  await expect(upgrade('fullnameOverride=other')).rejects.toThrow('would get empty disks');
  await expect(upgrade('settings.keep-prefixes=lock:')).rejects.toThrow('tgcache-prepare');
  expect(await box.run('cat logs/tgcache-prepare-*')).toContain('set allowLessMemory');
  const keys = await cache.writeDuring('plain', () =>
    upgrade(`"settings.keep-prefixes=job it's" --reuse-values`),
  );
  expect([await setting('keep-prefixes'), await setting('max-ttl')]).toEqual(["job it's", '8000']);
  await cache.expectKeys(keys, 'plain', 'cluster', 'sentinel');

  await upgrade('settings.maxmemory=0.5Gi,allowLessMemory=true --wait=hookOnly');
  const values = await Promise.all(['maxmemory', 'keep-prefixes', 'max-ttl'].map(setting));
  expect(values).toEqual([String(2 ** 29), undefined, '0']);
});

it('guards against evictions in upgrades and rollbacks', async () => {
  const { box } = cache;
  const setting = async (name: string) => (await cache.ask(`config get ${name}`)).split('\n')[1];
  const rollBack = (flags: string) => box.run(`helm rollback tgcache ${flags} --wait`);
  const first = 'settings.maxmemory=100mb,settings.evict-prefixes=c:';
  await box.run(`helm install tgcache ${chart} --wait --set ${first}`);
  for (const more of ['maxmemory-policy=volatile-ttl', 'evict-prefixes=c'])
    await expect(upgrade(`${first},settings.${more}`)).rejects.toThrow('tgcache-prepare');

  const second = 'settings.maxmemory=200mb,settings.evict-prefixes=c:1';
  await upgrade(second);
  const revision = JSON.parse(await box.run('helm status tgcache -o json')).version;
  await expect(rollBack('1')).rejects.toThrow('tgcache-rollback');
  expect(await box.run('cat logs/tgcache-rollback-*')).toContain('roll back with --no-hooks');
  // The rollback doesn't change maxmemory, so it neither checks nor overrides this value.
  await cache.ask('config set maxmemory 300mb');
  await rollBack(revision);
  expect(await setting('maxmemory')).toBe(String(300 * 2 ** 20));

  await rollBack('1 --no-hooks');
  await box.run('kubectl rollout status statefulset tgcache');
  expect(await setting('maxmemory')).toBe(String(100 * 2 ** 20));
  expect(await setting('evict-prefixes')).toBe('c:');
});

it("rolls a setting back even if the pods' majority never had the newer value", async () => {
  const { box } = cache;
  const maxTtl = async () => (await cache.ask('config get max-ttl')).split('\n')[1];
  await box.run(`helm install tgcache ${chart} --wait --set settings.max-ttl=1000`);
  // As in a rollout that gets stuck, no pod is restarted.
  await box.run(`kubectl patch statefulset tgcache \
    --patch '{"spec": {"updateStrategy": {"rollingUpdate": {"partition": 3}}}}'`);
  await box.run(`helm upgrade tgcache ${chart} --set settings.max-ttl=5`);
  expect(await maxTtl()).toBe('5');
  await box.run('helm rollback tgcache 1');
  expect(await maxTtl()).toBe('1000');
});

it('installs as a dependency under a quota, without a fixed user and with only IPv6', async () => {
  const { box } = cache;
  await enterNamespace(box, 'ipv6');
  const tgcache = {
    enabled: true,
    resources: { limits: { cpu: 1 } },
    podSecurityContext: { runAsUser: null, runAsGroup: null, fsGroup: null },
    serviceAccount: { create: true },
    monitoring: { enabled: true },
  };
  box.write(
    'values.json',
    JSON.stringify({ fullnameOverride: 'tgcache', replicaCount: 0, tgcache }),
  );
  await box.run(`helm create shop; cp -rL ${chart} shop/charts/tgcache
    echo 'dependencies: [{ name: tgcache, version: "*", condition: tgcache.enabled }]' \
      >>shop/Chart.yaml
    kubectl create quota all --hard limits.cpu=4,cpu=4,limits.memory=7Gi,memory=7Gi`);
  await box.until('kubectl get quota all -o jsonpath={.status.used} | grep cpu');
  await box.run(
    'helm install tgcache shop --values values.json; kubectl rollout status sts tgcache',
  );
  expect(await box.run('kubectl get service tgcache -o jsonpath={..port}')).toBe('80');
  expect(await box.run('kubectl get pods -o json')).not.toMatch(/runAsUser|fsGroup/);
  cache.service = 'tgcache-tgcache.ipv6';
  const keys = await cache.writeDuring('plain', () => cache.admin('cluster verify'));
  await cache.expectKeys(keys, 'plain', 'cluster', 'sentinel');
  expect(await cache.ask('client info')).toContain('laddr=[fd00::');
});
