/** Runs the Docker README's commands against a stand-in for Docker. */
import { execSync } from 'node:child_process';
import { cpSync, existsSync, readFileSync, statSync } from 'node:fs';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { blocksOf, commandsOf, TypedPage } from '../../../docs/typed-page.js';
import { dockerfile } from '../../../harness/deployment/image.js';
import { root, Sandbox, type Variables } from '../../../harness/deployment/sandbox.js';
import { compiled } from '../../../harness/processes/shared/compiled.js';
import { needs } from '../../../harness/processes/tools.js';
import { makeAuthority } from '../../../net/certificates.js';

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

  // This is a new shell, which doesn't have the passwords.
  await succeed(backUp);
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

describe("the project's name", () => {
  const resolve = async () => JSON.parse(await succeed('docker compose config --format json'));

  it('is tgcache for a new installation, whose .env is private and never overwritten', async () => {
    const password = 'a $b #c "d" `e`';
    await box.run('mkdir -p volumes/docker_database');
    await succeed('sh setup.sh', { ...passwords, TGCACHE_REQUIREPASS: password });
    expect(statSync(`${box.dir}/docker/.env`).mode & 0o777).toBe(0o600);
    await succeed('sh setup.sh', passwords);
    const { name, volumes, services } = await resolve();
    expect([name, volumes.n1.name]).toEqual(['tgcache', 'tgcache_n1']);
    // Compose prints each dollar sign twice.
    expect(services.n1.environment.TGCACHE_REQUIREPASS.replace('$$', '$')).toBe(password);
  });

  it('stays, with the data, if an installation without .env repeats the setup', async () => {
    await succeed('docker compose up --detach', passwords);
    await ask('set key kept');
    await succeed(`docker compose down\n${setUp}`, passwords);
    expect(await ask('get key')).toBe('kept');
    expect((await resolve()).name).toBe('docker');
    expect(await box.run('ls volumes')).toBe('docker_n1');
  });

  it.each([
    [
      'has containers but no volumes',
      'mkdir ../containers; touch ../containers/docker-n1',
      'docker',
    ],
    ['set it in an override file', "echo 'name: shop' > compose.override.yaml", 'shop'],
    ['exported it', 'export COMPOSE_PROJECT_NAME=shop', 'shop'],
  ])('stays for an installation that %s', async (_, prepare, name) => {
    await succeed(`${prepare}\nsh setup.sh`, passwords);
    expect((await resolve()).name).toBe(name);
  });

  it.each([
    ['Docker cannot list its volumes', 'touch ../volumes'],
    ['both names are in use', 'mkdir -p ../volumes/docker_n1 ../volumes/tgcache_n1'],
    ['a password is missing', 'unset TGCACHE_REQUIREPASS'],
    ['a password cannot be quoted', `TGCACHE_REQUIREPASS="it's"`],
  ])('is not chosen if %s', async (_, prepare) => {
    expect((await paste(`${prepare}\nsh setup.sh`, passwords)).code).not.toBe(0);
    expect(existsSync(`${box.dir}/docker/.env`)).toBe(false);
  });
});

it('keeps passwords and backups out of Git and the package', async () => {
  cpSync(`${root}/.gitignore`, `${box.dir}/clone/.gitignore`);
  cpSync(`${box.dir}/docker`, `${box.dir}/clone/examples/docker`, { recursive: true });
  const { files } = JSON.parse(readFileSync(`${root}/package.json`, 'utf8'));
  box.write('clone/package.json', JSON.stringify({ name: 'clone', version: '1.0.0', files }));
  for (const name of ['.env', 'tgcache.backup']) box.write(`clone/examples/docker/${name}`, 'x');
  const options = { cwd: `${box.dir}/clone`, encoding: 'utf8', stdio: 'pipe' } as const;
  for (const command of ['git init --quiet && git status -uall', 'npm pack --dry-run --json']) {
    const listed = execSync(command, options);
    expect(listed).toContain('compose.yaml');
    expect(listed).not.toMatch(/\.env|\.backup/);
  }
});

it.each([
  ['no', 'no'],
  ['yes', 'yes'],
  ['yes', 'True'],
  ['yes', 'auto'],
])(
  'reports a node as healthy only while it can serve (http-tls: %s, its variable: %s)',
  async (tls, variable) => {
    const { services } = JSON.parse(
      await succeed('docker compose config --format json', passwords),
    );
    const [form, shell, flag, script] = services.n1.healthcheck.test;
    expect(form).toBe('CMD');
    const env = { SCRIPT: script.replaceAll('$$', '$'), TGCACHE_HTTP_TLS: variable };
    const check = `${shell} ${flag} "$SCRIPT"`;
    expect((await box.attempt(check, env)).code).toBe(1);

    const { cert, key } = await (await makeAuthority()).issue();
    box.write('node.crt', String(cert));
    box.write('node.key', String(key));
    const start = (nth: number) =>
      box.start(`n${nth}`, [
        `tgcache-node start --id n${nth} --data-dir n${nth} --client-listen 127.0.0.1:700${nth}`,
        '--initial-cluster n1=127.0.0.1:17001,n2=127.0.0.1:17002 --set listen-when-ready=yes',
        `--set http-tls=${tls} --set tls-cert-file=node.crt --set tls-key-file=node.key`,
      ]);
    await start(1);
    await box.until('grep "waiting for the other" n1.log');
    expect((await box.attempt(check, env)).code).toBe(1);
    await start(2);
    await box.until(check, env);
    expect(await box.run('redis-cli -e -p 7001 set key value')).toBe('OK');
  },
);

describe('a user who does not own /data', () => {
  const start = 'tgcache-node start --id n1 --data-dir data --initial-cluster n1=127.0.0.1:17001';

  it('can write to it through the group root, and a node keeps it that way', async () => {
    const [, mode] = /install -d -o node -g root -m (77\d) \/data/.exec(dockerfile) ?? [];
    await box.run(`install -d -m ${mode} data`);
    await box.start('n1', [start]);
    await box.until('redis-cli -e -p 7001 set key value');
    expect(await box.run('stat -c %a data')).toBe('770');
    expect(box.read('n1.log')).not.toContain('other users');
  });

  it.each(['000', '500'])(
    'is told to change the owner if it gets the permissions %s',
    async (mode) => {
      const { code, stderr } = await box.attempt(
        `install -d -m ${mode} data; setpriv --bounding-set=-all ${start}`,
      );
      await box.run('chmod 700 data');
      expect([code, stderr]).toEqual([3, expect.stringContaining('the node the owner of')]);
    },
  );
});
