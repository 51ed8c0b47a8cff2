/** The page on HTTP as it is typed, and the metrics as Prometheus checks them. */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { type HttpCluster, startHttpCluster } from '../../../harness/processes/http-cluster.js';
import { needs } from '../../../harness/processes/tools.js';

let world: HttpCluster;
beforeAll(async () => {
  world = await startHttpCluster();
});
afterAll(() => world.cluster.destroy());

it('the commands of the page work as described', () => {
  const page = readFileSync(new URL('../../../../docs/develop/http.md', import.meta.url), 'utf8');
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

it('promtool accepts the metrics', async () => {
  needs('promtool');
  const { body } = await world.send('n1', 'GET', '/metrics');
  expect(body.toString()).toContain('# TYPE tgcache_command_duration_seconds histogram');
  const checked = spawnSync('promtool', ['check', 'metrics'], { input: body, encoding: 'utf8' });
  expect([checked.status, checked.stdout, checked.stderr]).toEqual([0, '', '']);
});
