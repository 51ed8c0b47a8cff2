/** Runs the Docker README's commands against a real engine. */

import { afterAll, beforeAll, expect, it } from 'vitest';
import { blocksOf, TypedPage } from '../../docs/typed-page.js';
import { imageHealthCheck } from '../../harness/deployment/image.js';
import { firstStage, startDocker } from '../../harness/vm/engine.js';
import { reportFailures } from '../../harness/vm/failures.js';
import { eventually, Guest } from '../../harness/vm/guest.js';
import { Ledger, noDamage, untilServing, withServer } from '../../harness/vm/ledger.js';

const blocks = blocksOf(TypedPage.read('examples/docker/README.md').text, 'bash');
const blockWith = (part: string) => blocks.find((block) => block.includes(part))!;
const setUp = blockWith('export');
const backUp = blockWith('backup create');
const restore = `${blockWith('chown')}\n${blockWith('down --volumes')}`;

const names = ['n1', 'n2', 'n3'];
const password = /REQUIREPASS=(\S+)/.exec(setUp)![1]!;
const servers = [7001, 7002, 7003].map((port) => ({ host: '127.0.0.1', port, password }));
const ledger = new Ledger(servers, { pauseMs: 500 });
const limitMiB = 512;

let guest: Guest;
beforeAll(async () => {
  guest = await Guest.start();
  for (const { port } of servers) guest.forward(port);
  await startDocker(guest);
  const service = {
    build: { additional_contexts: { build: firstStage } },
    mem_limit: `${limitMiB}m`,
  };
  const override = { services: Object.fromEntries(names.map((name) => [name, service])) };
  await guest.write('examples/docker/compose.override.yaml', JSON.stringify(override));
});
afterAll(() => guest?.close());
reportFailures(() => guest, 'cd examples/docker; docker ps --all; docker compose logs --tail 20');

/** Like a terminal, this continues after a command has failed. */
const pasted = (block: string) => `set +e +o pipefail; cd examples/docker\n${block}`;
const paste = (block: string) => guest.run(pasted(block));
const inspect = (name: string, field: string) =>
  guest.run(`docker inspect --format '{{.${field}}}' tgcache-${name}-1`);
const untilAll = (field: string, value: string, some = names) =>
  eventually(`${field} to be ${value}`, async () => {
    for (const name of some) if ((await inspect(name, field)) !== value) return null;
    return true;
  });
const infoOf = async (at: number, field: string) => {
  const info = await withServer(servers[at]!, (redis) => redis.info());
  return new RegExp(`^${field}:(.*)\r$`, 'm').exec(info)?.[1];
};

it('keeps the name of an installation that already has volumes', async () => {
  await guest.run('cp -r examples /srv/earlier; docker volume create docker_n1');
  const script = `cd /srv/earlier/docker\n${setUp.replace(/ && docker compose up.*/, '')}`;
  expect(await guest.run(script)).toContain("project 'docker'");
  await guest.run('docker volume rm docker_n1');
});

it('builds the image, and starts a cluster that is healthy once it serves', async () => {
  await paste(setUp);
  await paste('docker compose up --wait');
  for (const [at, server] of servers.entries()) {
    expect(await withServer(server, (redis) => redis.incr('counter'))).toBe(at + 1);
  }
  expect(await guest.run('docker volume ls --quiet')).toBe('tgcache_n1\ntgcache_n2\ntgcache_n3');
});

it('survives an unrelated project in another directory named docker', async () => {
  const web = { image: 'node:24-bookworm-slim', command: 'true', network_mode: 'none' };
  await guest.write('/srv/shop/docker/compose.yaml', JSON.stringify({ services: { web } }));
  await guest.run('cd /srv/shop/docker; docker compose up --remove-orphans; docker compose down');
  for (const name of names) expect(await inspect(name, 'State.Status')).toBe('running');
});

it("fails over while the leader's container is down, and loses no write", async () => {
  const roles = await Promise.all(names.map((_, at) => infoOf(at, 'state')));
  const leader = roles.indexOf('leader');
  await ledger.during(async () => {
    await ledger.advance(20);
    await paste(`docker compose kill ${names[leader]}`);
    await ledger.advance(20);
    await paste(`docker compose start ${names[leader]}`);
    await untilServing(servers[leader]!);
  });
  expect(await ledger.check(servers[leader]!)).toEqual(noDamage);
});

it('evicts keys from a full cache, and stays within the memory limit', async () => {
  // SETRANGE makes large values from small commands, which spares the emulated network and disk.
  await withServer(servers[0]!, async (redis) => {
    await redis.config('SET', 'evict-prefixes', 'large:');
    for (let n = 0; n < limitMiB * 1.25; n++) await redis.setrange(`large:${n}`, 2 ** 20, 'x');
  });
  await Promise.all(servers.map((server) => withServer(server, (redis) => redis.save())));
  for (const [at, name] of names.entries()) {
    const cgroup = `/sys/fs/cgroup/system.slice/docker-${await inspect(name, 'Id')}.scope`;
    expect(await guest.run(`cat ${cgroup}/memory.max`)).toBe(String(limitMiB * 2 ** 20));
    expect(await guest.run(`cat ${cgroup}/memory.events`)).toMatch(/^oom_kill 0$/m);
    expect(await inspect(name, 'RestartCount')).toBe('0');
    expect(Number(await infoOf(at, 'evicted_keys'))).toBeGreaterThan(limitMiB / 2);
  }
  expect(await ledger.check(servers[0]!)).toEqual(noDamage);
  await withServer(servers[0]!, async (redis) => redis.del(await redis.keys('large:*')));
});

it("keeps the data if there's no usable backup to restore", async () => {
  await paste('echo nonsense > tgcache.backup');
  expect((await guest.attempt(pasted(restore))).code).not.toBe(0);
  expect(await ledger.check(servers[0]!)).toEqual(noDamage);
});

it('takes a backup in a shell without the passwords', async () => {
  await paste(backUp);
  await withServer(servers[0]!, (redis) => redis.set('later', 'yes'));
});

it('stops nodes cleanly, and reports the last one as unhealthy', async () => {
  await paste('docker compose stop n1 n2');
  for (const name of ['n1', 'n2']) expect(await inspect(name, 'State.ExitCode')).toBe('0');
  await untilAll('State.Health.Status', 'unhealthy', ['n3']);
});

it('restores the previous backup after a new one has failed', async () => {
  expect((await guest.attempt(pasted(backUp))).code).not.toBe(0);
  await paste(restore);
  await untilAll('State.Health.Status', 'healthy');
  await paste('docker compose up --detach --wait');
  for (const server of servers) expect(await ledger.check(server)).toEqual(noDamage);
  expect(await withServer(servers[0]!, (redis) => redis.exists('later'))).toBe(0);
  await paste('docker compose down');
});

const alone = '--network none -e TGCACHE_ID=a -e TGCACHE_INITIAL_CLUSTER=a=127.0.0.1:17001';

it.each([
  ['another user with a new volume', 'true', '--user 1234'],
  [
    'a prepared host directory',
    'install -d -o 1000 -g 1000 -m 700 /srv/data',
    '-v /srv/data:/data',
  ],
])("runs with %s, and passes the image's health check", async (_, prepare, options) => {
  await guest.run(`${prepare}; docker run --detach --name alone ${alone} ${options} tgcache-n1`);
  await guest.until('docker exec alone redis-cli -e -p 7001 set key value');
  await guest.until("docker inspect --format '{{.State.Health.Status}}' alone | grep -x healthy");
  const check = await guest.run(
    "docker inspect --format '{{json .Config.Healthcheck.Test}}' alone",
  );
  expect(JSON.parse(check)).toEqual(['CMD', ...imageHealthCheck()]);
  await guest.run('docker rm --force --volumes alone');
});

it('asks for the right owner if Docker creates the host directory for root', async () => {
  const { code, stderr } = await guest.attempt(
    `docker run --rm ${alone} -v /srv/new:/data tgcache-n1`,
  );
  expect([code, stderr]).toEqual([3, expect.stringContaining('owner')]);
});
