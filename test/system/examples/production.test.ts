/** Follows docs/operate/production.md on stand-ins for its machines, and loses one of them. */
import { afterEach, beforeEach, expect, it } from 'vitest';
import { TypedPage } from '../../docs/typed-page.js';
import type { Sandbox } from '../../harness/deployment/sandbox.js';
import { needs } from '../../harness/processes/tools.js';
import { Machine, openNetwork } from './machines.js';

/** Takes the place of Alertmanager. */
const alertmanager = `require('http').createServer((request, response) => {
  request.on('end', () => response.end()).pipe(process.stdout, { end: false });
}).listen(9093, '127.0.0.1');`;

let box: Sandbox;
beforeEach(async () => {
  box = await openNetwork();
});
afterEach(() => box.close());

const createMachines = (count: number, hostsOf = (_: number) => '') =>
  Promise.all(
    Array.from({ length: count }, (_, at) => Machine.create(box, at + 1, hostsOf(at + 1))),
  );

const rolesIn = (status: string) =>
  [...status.matchAll(/^n[-\d]\S* +(\w+) /gm)].map(([, role]) => role).sort();

/** Shortens the times, and nothing else. */
async function startPrometheus(machine: Machine): Promise<void> {
  const file = `${machine.name}/etc/prometheus/prometheus.yml`;
  box.write(file, machine.withOwnPaths(box.read(file)));
  box.write('alertmanager.cjs', alertmanager);
  const quicker = 's/_interval: 10s/_interval: 1s/; s/for: 1m/for: 1s/';
  await machine.run(`sed -i '${quicker}' /etc/prometheus/*.yml
    node alertmanager.cjs >alerts 2>&1 &
    prometheus --config.file=${file} --storage.tsdb.path=metrics \\
      --web.listen-address=127.0.0.1:9090 >prometheus.log 2>&1 &`);
}

it('leads to a cluster that survives the loss of a machine, and to an alert', async () => {
  needs('prometheus', 'redis-cli', 'curl', 'script');
  const [n1, n2, n3, n4, monitor] = await createMachines(5);
  const page = TypedPage.read('docs/operate/production.md');
  // .ci/install.mjs types these, which take minutes, and fails if it has left one out.
  const installing = TypedPage.read('docs/install.md').untaken;
  for (const part of ['npm pack', 'npm install']) {
    expect(installing).toContain(page.take(part).replace('sudo ', ''));
  }

  const [create, join] = [page.take('setup 10.'), page.take('--token')];
  const first = await n1!.attempt(create);
  expect(first.stderr).toContain('waiting for 10.0.0.2:17001, 10.0.0.3:17001');
  const token = first.stdout.trim();
  const pipe = `echo "$TOKEN" | ${join} 2>&1`;
  await expect(n2!.run(create)).rejects.toThrow('10.0.0.1 already runs a node');
  await expect(n4!.run(pipe, { TOKEN: token })).rejects.toThrow('has no leader yet');
  const paste = `{ until grep -qs Paste screen; do sleep 0.1; done; echo "$TOKEN"; } |
    script --quiet --flush --return --command '${join}' screen`;
  const screen = await n2!.run(paste, { TOKEN: token });
  expect(screen).toContain('waiting for 10.0.0.3:17001');
  expect(screen).not.toContain(token.slice(0, 20));
  const last = await n3!.run(`${join} 2>&1`, { TGCACHE_SETUP_TOKEN: token });
  expect(rolesIn(last)).toEqual(['follower', 'follower', 'leader']);
  expect(last).toContain('redis://:PASSWORD@10.0.0.3:7001');
  const status = page.take('cluster status');
  expect(rolesIn(await n2!.run(status))).toEqual(['follower', 'follower', 'leader']);
  expect(await n3!.run(create)).toBe(token);

  const login = page.take('export');
  await n1!.run(`${login}\n${page.take('acl setuser monitoring')}`);
  for (const part of ['prometheus.yml', 'alerts.yml', 'printf'])
    await monitor!.run(page.take(part));
  page.take('restart prometheus');
  await startPrometheus(monitor!);
  await monitor!.until(`curl -s '127.0.0.1:9090/api/v1/query?query=sum(up)' | grep '"3"'`);
  await n3!.run(page.take('systemctl stop'));
  expect(box.read('machine3/node.exit')).toBe('0\n');
  await box.until(`grep -E '"alertname":"TgcacheNodeDown"[^}]*"instance":"10.0.0.3:8001"' alerts`);
  expect(await n2!.run(`${login}\nredis-cli -e -h 10.0.0.2 -p 7001 set k v`)).toBe('OK');

  expect(await n4!.run(pipe, { TOKEN: token })).toMatch(/^n-10\.0\.0\.4 +spare /m);
  expect(await n4!.run('tgcache-node setup')).toBe(token);

  await n1!.run(`${page.take('disable')}\n${page.take('rm -rf')}`);
  await n3!.run('systemctl start tgcache');
  await n1!.run(pipe, { TOKEN: token });
  await n1!.until(`${status} | grep -E '^n1 +(follower|leader) '`);
  expect(await n1!.run(`${login}\nredis-cli -e -h 10.0.0.1 -p 7001 get k`)).toBe('v');
  expect(page.untaken).toEqual([]);
}, 300_000);

it('works with IPv6, and with names that a machine maps to its own loopback address', async () => {
  const hostsOf = (own: number) =>
    `${own === 2 ? '127.0.1.1' : '10.0.0.2'} two.example\nfd00::3 three.example`;
  const [n1, n2, n3, n4] = await createMachines(4, hostsOf);
  const token = await n1!.run('tgcache-node setup fd00::1 two.example three.example');
  for (const machine of [n2, n3, n4]) {
    await machine!.run('tgcache-node setup --token', { TGCACHE_SETUP_TOKEN: token });
  }
  for (const machine of [n1, n2, n3, n4]) {
    const status = await machine!.run('tgcache-node cluster status');
    expect(rolesIn(status)).toEqual(['follower', 'follower', 'leader', 'spare']);
    expect(await machine!.run('tgcache-node setup')).toBe(token);
  }
}, 300_000);

it('takes a rebuilt machine back as a spare, while the spare that replaced it leads', async () => {
  needs('redis-cli');
  const [n1, n2, n3, n4] = await createMachines(4);
  const token = { TGCACHE_SETUP_TOKEN: await n1!.run('tgcache-node setup 10.0.0.{1,2,3}') };
  for (const machine of [n2, n3, n4]) await machine!.run('tgcache-node setup --token', token);
  const page = TypedPage.read('docs/operate/production.md');
  await n1!.run(`${page.take('export')}
    redis-cli -e -h 10.0.0.1 -p 7001 config set replace-after 5
    ${page.take('disable')}
    ${page.take('rm -rf')}`);
  await n4!.until('tgcache-node member transfer-leader n-10.0.0.4');

  const status = await n1!.run('tgcache-node setup --token 2>&1', token);
  expect(status).toMatch(/^n-10\.0\.0\.4 +leader .*^n1 +spare /ms);
}, 300_000);

it('reports a node that fails to start', async () => {
  const [machine] = await createMachines(1);
  box.write('taken.cjs', "require('net').createServer().listen(8001, '10.0.0.1', console.log)");
  await machine!.run('node taken.cjs >taken 2>&1 & until [ -s taken ]; do sleep 0.1; done');
  const { code, stderr } = await machine!.attempt('tgcache-node setup 10.0.0.{1,2,3}');
  expect([code, stderr]).toEqual([1, expect.stringContaining('journalctl -u tgcache')]);
});
