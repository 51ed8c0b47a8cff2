/** Real nodes: the page on HTTP as it stands, and a node that joins. */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { full } from '../full.js';
import { waitFor } from '../system/harness.js';
import { type HttpCluster, startHttpCluster } from '../system/http-cluster.js';

let world: HttpCluster;
beforeAll(async () => {
  world = await startHttpCluster();
});
afterAll(() => world.cluster.destroy());

it('the commands of the page work as described', () => {
  const page = readFileSync(new URL('../../docs/http.md', import.meta.url), 'utf8');
  const [, commands] = /```sh\n(curl[^`]+)```/.exec(page) as unknown as readonly [string, string];
  const ports = ['n1', 'n2', 'n3'].map((id) => String(world.ports.get(id)));
  const fitted = commands.replace(/800([123])/g, (_, at) => ports[at - 1]!);
  const shell = spawnSync('sh', ['-ec', fitted], { encoding: 'utf8' });
  expect([shell.status, shell.stdout]).toEqual([0, 'Ann{"result":1}']);
  const [, program] = /```js\n(.+?)```/s.exec(page) as unknown as readonly [string, string];
  const run = () =>
    spawnSync(process.execPath, ['--input-type=module', '-e', program.replace('8001', ports[0]!)], {
      encoding: 'utf8',
    });
  expect(run().stdout).toBe('done\n');
});

it('counters never fall below what they were before a restart', async () => {
  const { cluster } = world;
  const keys = Array.from({ length: 5 }, (_, at) => `short-${at}`);
  for (const key of keys) await cluster.command(await cluster.leader(), 'SET', key, '1', 'PX', '1');
  const metrics = `${world.urlOf('n2')}/metrics`;
  const expired = async () => {
    const text = await (await fetch(metrics)).text();
    const [, total] = /^tgcache_expired_keys_total (\d+)$/m.exec(text) ?? [];
    return total === undefined ? null : Number(total);
  };
  const before = await waitFor('expired keys', async () => {
    const total = await expired();
    return total !== null && total >= keys.length ? total : null;
  });
  await cluster.kill('n2');
  cluster.restart('n2');
  const seen: (number | null)[] = [];
  await waitFor('n2 to be ready', async () => {
    seen.push(await expired().catch(() => null));
    return (await fetch(`${world.urlOf('n2')}/readyz`)).ok ? true : null;
  });
  seen.push(await expired());
  expect(seen.at(-1)).toBeGreaterThanOrEqual(before);
  expect(seen.filter((total) => total !== null && total < before)).toEqual([]);
});

it.runIf(full)('a node that joins returns 503 until it has caught up', async () => {
  const { cluster } = world;
  const leader = await cluster.leader();
  const keys = 20_000;
  const value = 'x'.repeat(500);
  for (let from = 0; from < keys; from += 1000) {
    const pairs = Array.from({ length: 1000 }, (_, at) => [`key-${from + at}`, value]);
    await cluster.command(leader, 'MSET', ...pairs.flat());
  }
  const node = await cluster.place('n4', cluster.joining());
  cluster.restart(node.id);
  const url = `${world.urlOf('n4')}/readyz`;
  const seen = new Set<number>();
  await waitFor('n4 to be ready', async () => {
    const { status } = await fetch(url);
    seen.add(status);
    return status === 200 ? true : null;
  });
  expect([...seen].sort()).toEqual([200, 503]);
  const held = await (await fetch(`${world.urlOf('n4')}/metrics`)).text();
  const all = await cluster.command(leader, 'DBSIZE');
  expect(held).toContain(`tgcache_keys{db="0"} ${all}\n`);
  const role = await fetch(`${url}?role=leader&verbose`);
  expect([role.status, await role.text()]).toEqual([503, expect.stringContaining('[-]leads')]);
});
