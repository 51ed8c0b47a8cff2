/** Runs the Docker README's commands against a stand-in for Docker. */
import { cpSync } from 'node:fs';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { blocksOf, commandsOf, TypedPage } from '../../../docs/typed-page.js';
import { root, Sandbox, type Variables } from '../../../harness/deployment/sandbox.js';
import { compiled } from '../../../harness/processes/shared/compiled.js';
import { needs } from '../../../harness/processes/tools.js';

const blocks = blocksOf(TypedPage.read('examples/docker/README.md').text, 'bash');
const blockWith = (part: string) => blocks.find((block) => block.includes(part))!;
const setUp = blockWith('export');
const backUp = blockWith('backup create');
const restore = blockWith('down --volumes');
const passwords = {
  TGCACHE_REQUIREPASS: 'a-long-password',
  TGCACHE_CLUSTER_SECRET: 'another-long-secret',
};

let box: Sandbox;
beforeEach(async () => {
  needs('compose', 'redis-cli');
  box = await Sandbox.open();
  const docker = compiled('test/harness/deployment/docker.js');
  box.write('bin/docker', `#!/bin/sh\nexec node '${docker}' "$@"\n`, 0o755);
  // A developer's clone may contain a real installation's passwords and backups.
  const filter = (file: string) => !/\.(env|backup)$/.test(file);
  cpSync(`${root}/examples/docker`, `${box.dir}/docker`, { recursive: true, filter });
});
afterEach(() => box.close());

/** Like a terminal, this continues after a command has failed. */
const paste = (block: string, env: Variables = {}) =>
  box.attempt(`set +e +o pipefail; cd docker\n${block}`, env);
const succeed = async (block: string, env: Variables = {}) => {
  const { code, stdout, stderr } = await paste(block, env);
  expect(code, stderr).toBe(0);
  return stdout;
};
const ask = (words: string, password = passwords.TGCACHE_REQUIREPASS) =>
  box.until(`redis-cli -e -p 7001 ${words}`, { REDISCLI_AUTH: password });

it('keeps the data if the backup is unusable, and the backup if a new one fails', async () => {
  await succeed(setUp);
  await ask('set key first');
  for (const damage of ['true', 'echo nonsense > tgcache.backup']) {
    expect((await paste(`${damage}\n${restore}`, passwords)).code).not.toBe(0);
    expect(await ask('get key')).toBe('first');
  }

  await succeed(backUp, passwords);
  await ask('set key second');
  await succeed('docker compose down', passwords);
  expect((await paste(backUp, passwords)).code).not.toBe(0);
  await succeed(restore, passwords);
  expect(await ask('get key')).toBe('first');
});

it("keeps the previous compressed backup if the manual's pipe fails", async () => {
  const commands = blocksOf(TypedPage.read('docs/operate/backups.md').text, 'sh');
  const pipe = commands.flatMap(commandsOf).find((command) => command.includes('gzip'))!;
  await succeed(setUp);
  await ask('set key first');
  await succeed(pipe, passwords);
  expect((await paste(pipe, { TGCACHE_REQUIREPASS: 'wrong' })).code).not.toBe(0);
  await succeed('tgcache-node backup check tgcache.backup.gz');
});
