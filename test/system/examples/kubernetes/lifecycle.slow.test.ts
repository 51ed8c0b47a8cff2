/** Follows the README of the chart from the installation to a restore, with pods as processes. */
import { expect, it } from 'vitest';
import { parse, stringify } from 'yaml';
import { blocksOf, commandsOf } from '../../../docs/typed-page.js';
import { startStore, storeVariables } from '../../../harness/deployment/object-store.js';
import { Installation, type Mode, readPage } from './installation.js';

const cache = new Installation();

it.each<[number, Mode[]]>([
  [1, ['plain', 'cluster', 'sentinel']],
  [2, ['cluster']],
])('keeps every key through an upgrade and a restore, with %i shards', async (shards, modes) => {
  const { box } = cache;
  const page = readPage();
  const type = (part: string) => cache.type(page.take(part));
  const values = { ...parse(blocksOf(page.text, 'yaml').join('')), shards, spares: 0 };
  await startStore(box);
  const variables = Object.entries(storeVariables).map((pair) => pair.join('='));
  box.write('store.env', variables.join('\n'));
  Object.assign(box.env, storeVariables, { CA: 'tls/ca.crt' });
  for (const part of [' certs ', 'generic tgcache-tls', 'generic tgcache-store']) await type(part);

  const upgrade = page.take('helm upgrade --install');
  box.write('values.yaml', stringify(values));
  await cache.type(upgrade);
  expect(await type('cluster status')).toContain('leader');
  await expectMetrics(shards === 1 ? 'tgcache-1' : 'tgcache-b-1');

  box.write('values.yaml', stringify({ ...values, image: 'tgcache:next' }));
  const keys = await cache.writeDuring(modes[0]!, () => cache.type(upgrade));
  const images = await box.run('kubectl get pods -l app -o jsonpath={..containers[0].image}');
  expect(images.split(' ')).toEqual(Array(3 * shards).fill('tgcache:next'));
  await cache.expectKeys(keys, ...modes);
  if (shards > 1) {
    const status = JSON.parse(await cache.admin('shard status --json'));
    expect(status.shards).toHaveLength(shards);
    for (const { report } of status.shards) expect(report.keys).toBeGreaterThan(keys / 4);
  }

  await type('create job');
  await type('kubectl wait');

  const restore = commandsOf(blocksOf(page.text, 'bash').find((each) => /restore/.test(each))!);
  expect(restore).toHaveLength(3);
  const [name] = (await type('rclone lsf')).split('/');
  await cache.type(page.take('rclone copy').replaceAll('NAME', name!));
  const check = page.take('backup check').replace('NAME', name!);
  await cache.type(shards === 1 ? check : check.replace('/tgcache.backup', ''));
  await cache.type(restore[0]!);
  await cache.type(restore[1]!);
  expect(await box.run('kubectl get pvc -o name')).toBe('');
  if (shards === 1) await cache.type(restore[2]!.replace('NAME', name!));
  else {
    // The name is mistyped at first, and the first pods are deleted as their log asks.
    await expect(cache.type(`${restore[2]} --timeout 5s`)).rejects.toThrow();
    const corrected = `test $(kubectl get sts -o yaml | grep -c 'value: ${name}') = 2`;
    await Promise.all([
      cache.type(`${upgrade} --set restore.from=${name}`),
      box.until(corrected).then(() => box.run('kubectl delete pod tgcache-0 tgcache-b-0')),
    ]);
  }
  await cache.expectKeys(keys, ...modes);

  // The value is left over, and its backup is deleted, when the first node loses its disk.
  await box.run('rm -r store/bucket/*; kubectl delete pvc/data-tgcache-0 pod/tgcache-0');
  await box.until('kubectl wait --for=condition=Ready pod/tgcache-0');
  await cache.expectKeys(keys, ...modes);
});

/** Reads the metrics of a pod as the PodMonitor says. */
async function expectMetrics(pod: string): Promise<void> {
  const { spec } = JSON.parse(await cache.box.run('kubectl get podmonitor tgcache -o json'));
  const [{ scheme, path, basicAuth, tlsConfig }] = spec.podMetricsEndpoints;
  const user = await cache.secret(basicAuth.username.name, basicAuth.username.key);
  const password = await cache.secret(basicAuth.password.name, basicAuth.password.key);
  const [address] = (await cache.box.run(`grep -F ' ${pod}.' hosts`)).split(' ');
  const host = `${tlsConfig.serverName}:8001`;
  const curl = `curl -s --cacert $CA -u ${user}:${password} --resolve ${host}:${address}`;
  expect(await cache.box.run(`${curl} ${scheme}://${host}${path}`)).toMatch(/^tgcache_raft_lead/m);
}
