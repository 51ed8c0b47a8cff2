/** A real API server accepts each kind of values, and the chart refuses harmful ones. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parseAllDocuments } from 'yaml';
import {
  apply,
  chart,
  createSecret,
  enterNamespace,
  openWithHelm,
  startControlPlane,
} from '../../../harness/deployment/control-plane.js';
import type { Sandbox } from '../../../harness/deployment/sandbox.js';

let box: Sandbox;
beforeAll(async () => {
  box = await openWithHelm();
  await startControlPlane(box);
});
afterAll(() => box.close());

// No pod runs in this file, so Helm would wait for the jobs of hooks forever.
const upgrade = (values: string) =>
  box.run(`helm upgrade --install tgcache ${chart} --no-hooks --set '${values}'`);
const waitForPods = (count: number) =>
  box.until(`test $(kubectl get pods -o name | wc -l) = ${count}`);
const admit = (spec: object) =>
  apply(box, { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'a' }, spec }, '--dry-run=server');
const passwords = { password: 'a-long-password', 'cluster-secret': 'another-long-secret' };
const backup = 'backup.remote=store:bucket,backup.secret=store';

it.each([
  ['defaults', 'voters=3', 3, 0],
  ['voters', 'voters=5', 5, 0],
  ['spares', 'spares=2', 5, 0],
  ['sizes', 'memory=4096Mi,disk=1024Gi,storageClass=ssd,cpu=1500m', 3, 0],
  ['fractions', 'memory=1.1Gi,disk=100G,nodeSelector.ssd=true,fullnameOverride=no', 3, 0],
  ['places', 'nodeSelector.pool=a,tolerations[0].operator=Exists,imagePullSecrets={r}', 3, 0],
  ['settings', 'settings.maxmemory-policy=noeviction,settings.io-processes=2', 3, 0],
  ['shards', 'shards=3', 9, 1],
  ['secret', 'existingSecret=own', 3, 0],
  ['tls', 'tls.secret=tls,clusterDomain=example', 3, 0],
  ['monitoring', 'monitoring.enabled=true,monitoring.labels.release=prometheus', 3, 1],
  ['backup', backup, 3, 1],
  ['restore', `${backup},restore.from=monday`, 3, 1],
  ['all', `${backup},restore.from=a,shards=2,spares=1,tls.secret=t,monitoring.enabled=true`, 8, 2],
])('installs and upgrades %s with restricted pods', async (name, values, pods, jobs) => {
  await enterNamespace(box, name);
  await createSecret(box, 'own', passwords);
  await upgrade(values);
  await waitForPods(pods);
  const secrets = 'kubectl get secrets --field-selector type=Opaque -o jsonpath={..data}';
  const before = await box.run(secrets);
  expect(await upgrade(`${values},image=tgcache:next`)).toContain('REVISION: 2');
  expect(await box.run(secrets)).toBe(before);

  const text = await box.run('helm get manifest tgcache; helm get hooks tgcache');
  const objects = parseAllDocuments(text).map((each) => each.toJS());
  const found = objects.filter((each) => each?.kind.endsWith('Job'));
  // Every revision also has the job that checks a rollback.
  expect(found).toHaveLength(jobs + 1);
  for (const job of found) {
    await apply(box, job, '--dry-run=server');
    await admit((job.spec.jobTemplate ?? job).spec.template.spec);
  }
});

it('refuses a rollout that would restart a pod of a bare majority', async () => {
  const setReady = async (...ready: number[]) => {
    for (const at of [0, 1, 2]) {
      const conditions = [{ type: 'Ready', status: ready.includes(at) ? 'True' : 'False' }];
      const patch = JSON.stringify({ status: { phase: 'Running', conditions } });
      await box.run(`kubectl patch pod tgcache-${at} --subresource status --patch '${patch}'`);
    }
  };
  const waitForLastPod = (image: string) =>
    box.until(`kubectl get pod tgcache-2 -o jsonpath={..image} | grep ${image}`);
  await enterNamespace(box, 'degraded');
  await upgrade('image=first');
  await waitForPods(3);
  await setReady(1, 2);
  await expect(upgrade('image=broken')).rejects.toThrow('tgcache-0 is not ready');
  await upgrade('image=broken,allowDowntime=true');
  await waitForLastPod('broken');

  // A rollout that is stuck at its first pod can be corrected.
  await setReady(0, 1);
  await upgrade('image=mended');
  await waitForLastPod('mended');
});

describe('an installation', () => {
  beforeAll(async () => {
    await enterNamespace(box, 'refusals');
    await createSecret(box, 'other', passwords);
    await createSecret(box, 'tls', { 'ca.crt': 'one' });
    await createSecret(box, 'other-ca', { 'ca.crt': 'two' });
    await upgrade(installed);
    await waitForPods(8);
  });
  const installed = 'shards=2,spares=1,tls.secret=tls';
  const change = (values: string) => upgrade(`${installed},${values}`);

  it('has a policy that refuses other pods', async () => {
    await expect(admit({ containers: [{ name: 'a', image: 'a' }] })).rejects.toThrow('restricted');
  });

  it.each([
    ['shards=1', 'the keys of the shard b would be lost'],
    ['voters=5', 'only without spares'],
    ['voters=5,spares=0', 'only without spares'],
    ['memory=2047Mi', 'less than 2Gi evicts'],
    ['settings.memory-limit=2G', 'a lower limit evicts'],
    ['memory=4Gi,settings.memory-limit=1000000000', 'a lower limit evicts'],
    ['resources.limits.memory=1.5Gi', 'less than 2Gi evicts'],
    ['settings.maxmemory=1289mb', 'set allowLessMemory'],
    ['settings.maxkeys=1000', 'set allowLessMemory'],
    ['settings.evict-prefixes=a:', "can't be checked while no pod"],
    ['settings.databases=4', 'cannot change'],
    ['fullnameOverride=other', 'would get empty disks'],
    ['disk=5Gi', 'cannot change'],
    ['storageClass=ssd', 'cannot change'],
    ['tls.secret=', 'with and without TLS'],
    ['tls.secret=other-ca', 'the same ca.crt'],
    ['clusterDomain=example', 'certificates'],
    ['existingSecret=other', 'the same cluster-secret'],
    ['existingSecret=other,monitoring.enabled=true', 'needs the key monitoring-password'],
  ])('refuses the change %s', async (values, error) => {
    await expect(change(values)).rejects.toThrow(error);
    expect(await box.run('helm status tgcache')).toContain('REVISION: 1');
  });

  it('takes harmless changes, and those that the operator has prepared', async () => {
    await change(`memory=3Gi,settings.memory-limit=2Gi,monitoring.enabled=true,${backup}`);
    await change('settings.maxmemory=1gb,allowLessMemory=true');
    await box.run('kubectl delete statefulset tgcache tgcache-b --cascade=orphan');
    expect(await change('disk=20Gi')).toContain('REVISION: 4');
  });

  it('takes a small memory reserve, and guards the way back', async () => {
    const lessData = 'disk=20Gi,allowLessMemory=true';
    await change('disk=20Gi,settings.memory-reserve=small');
    await expect(change('disk=20Gi')).rejects.toThrow('the normal reserve evicts');
    await change(lessData);
  });

  it('does not replace a secret that is missing', async () => {
    await box.run('kubectl delete secret tgcache');
    await expect(change('disk=20Gi')).rejects.toThrow('The secret tgcache is missing');
  });

  it('protects its disks after an uninstall', async () => {
    await box.run('helm uninstall tgcache');
    await expect(change('shards=1')).rejects.toThrow('would be lost');
    await expect(change('spares=0')).rejects.toThrow('leave out the disk data-tgcache-3');
    await expect(change(`${backup},restore.from=a`)).rejects.toThrow('needs empty disks');
    expect(await upgrade(installed)).toContain('REVISION: 1');
  });
});
