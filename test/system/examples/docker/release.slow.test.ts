/** Builds a release from the files that Docker would get, with the commands of the Dockerfile. */
import { exec } from 'node:child_process';
import { cpSync, readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { version } from '../../../../src/version.js';
import { chart, openWithHelm } from '../../../harness/deployment/control-plane.js';
import { dockerfile } from '../../../harness/deployment/image.js';
import { root, type Sandbox } from '../../../harness/deployment/sandbox.js';
import { helm } from '../../../harness/processes/tools.js';

let box: Sandbox;
beforeAll(async () => {
  box = await openWithHelm();
  for (const [, name] of readFileSync(`${root}/.dockerignore`, 'utf8').matchAll(/^!(.*)$/gm)) {
    const options = { recursive: true, verbatimSymlinks: true };
    cpSync(`${root}/${name}`, `${box.dir}/source/${name}`, options);
  }
  const variables = `HOME=${box.dir} KUBECONFIG=${box.env.KUBECONFIG}`;
  const line = `exec unshare --map-root-user --net env -i ${variables} '${helm}' "$@"`;
  box.write('isolated/helm', `#!/bin/sh\n${line}\n`, 0o755);
});
afterAll(() => box.close());

/** npm needs its registry, so of these commands only helm runs without a network. */
function build(command: string) {
  const PATH = `${box.dir}/isolated:${process.env.PATH}`;
  const env = { ...process.env, PATH, npm_config_prefer_offline: 'true' };
  return promisify(exec)(command, { cwd: `${box.dir}/source`, env });
}

it('the image gets a program that runs, with the locked version of each dependency', async () => {
  const [, command] = /^RUN ((?:.*\\\n)*.*)$/m.exec(dockerfile)!;
  expect(command).toContain('--prefix /installed');
  await build(command!.replace('/installed', `${box.dir}/installed`));
  const { packages } = JSON.parse(box.read('source/package-lock.json'));
  for (const name of Object.keys(packages).filter((each) => !packages[each].dev)) {
    const found = JSON.parse(box.read(`installed/lib/node_modules/tgcache/${name}/package.json`));
    expect(found.version, name).toBe(packages[name].version);
  }
  const program = 'installed/bin/tgcache-node';
  await box.run(`${program} cluster start --nodes 1 --base-port 7001 --tls --detach`);
  expect(await box.run(`${program} cluster status`)).toContain('leader');
});

it('one command writes the packages, the chart and their checksums', async () => {
  await build('npm run release');
  const archive = `tgcache-${version}.tgz`;
  expect(await box.run('cd source/release; sha256sum --check SHA256SUMS')).toBe(
    `chart-${archive}: OK\n${archive}: OK\ntgcache-client-${version}.tgz: OK`,
  );
  const render = (from: string) =>
    box.run(`helm template tgcache ${from} --set existingSecret=own,monitoring.enabled=true`);
  expect(await render(`source/release/chart-${archive}`)).toBe(await render(chart));
});
