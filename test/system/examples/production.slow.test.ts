/** Follows docs/operate/production.md on stand-ins for its machines, from the first day on. */
import { afterEach, beforeEach, expect, it } from 'vitest';
import { parseToken } from '../../../src/admin/setup/token.js';
import { blocksOf, TypedPage } from '../../docs/typed-page.js';
import type { Sandbox } from '../../harness/deployment/sandbox.js';
import { quote } from '../../harness/processes/shell.js';
import { needs, python } from '../../harness/processes/tools.js';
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

const cacheName = [1, 2, 3].map((number) => `10.0.0.${number} cache.example`).join('\n');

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

it('leads to a cluster that survives the loss of one machine, of all, and a leak', async () => {
  needs('prometheus', 'redis-py', 'curl', 'script');
  const [n1, n2, n3, n4, monitor] = await createMachines(5, () => cacheName);
  const page = TypedPage.read('docs/operate/production.md');
  // .ci/install.mjs types these, which take minutes, and fails if it has left one out.
  const installing = TypedPage.read('docs/install.md').untaken;
  for (const part of ['npm pack', 'npm install']) {
    expect(installing).toContain(page.take(part).replace('sudo ', ''));
  }

  const [create, join] = [page.take('setup 10.'), page.take('--token')];
  const first = await n1!.attempt(create);
  expect(first.stderr).toContain('waiting for 10.0.0.2:17001, 10.0.0.3:17001');
  expect(first.stderr).toContain('evicts only values from guarded fills');
  const token = first.stdout.trim();
  const pipe = `echo "$TOKEN" | ${join} 2>&1`;
  await expect(n2!.run(create)).rejects.toThrow('10.0.0.1 already runs a node');
  await expect(n4!.run(pipe, { TOKEN: token })).rejects.toThrow("hasn't formed yet");
  const paste = `{ until grep -qs Paste screen; do sleep 0.1; done; echo "$TOKEN"; } |
    script --quiet --flush --return --command '${join}' screen`;
  const screen = await n2!.run(paste, { TOKEN: token });
  expect(screen).toContain('waiting for 10.0.0.3:17001');
  expect(screen).not.toContain(token.slice(0, 20));
  const last = await n3!.run(`${join} 2>&1`, { TGCACHE_SETUP_TOKEN: token });
  expect(rolesIn(last)).toEqual(['follower', 'follower', 'leader']);
  expect(last).toContain('rediss://:PASSWORD@cache.example:7001');
  const status = page.take('cluster status');
  expect(rolesIn(await n2!.run(status))).toEqual(['follower', 'follower', 'leader']);
  expect(await n3!.run(create)).toBe(token);

  const createUser = `${page.take('read -rs')} <<<"$SECRET"\n${page.take('setuser app')}`;
  expect(await n1!.run(createUser, { SECRET: 'for-the-app' })).toBe('OK');
  expect(await n2!.run(page.take('evict-prefixes'))).toBe('OK');
  await n1!.run('cp /etc/tgcache/ca.crt .');
  const [example] = blocksOf(page.text, 'python');
  const program = `password = "for-the-app"\n${example}print(cache.incr("visits"))`;
  const visit = `${python} -c ${quote(program)}`;
  expect(await monitor!.run(visit)).toBe('1');

  const restart = page.take('tgcache-node restart');
  await Promise.all([n1, n2, n3].map((machine) => machine!.run(restart)));

  await n1!.run(page.take('acl setuser monitoring'));
  for (const part of ['prometheus.yml', 'alerts.yml', 'ca.crt', 'printf'])
    await monitor!.run(page.take(part));
  page.take('restart prometheus');
  await startPrometheus(monitor!);
  await monitor!.until(`curl -s '127.0.0.1:9090/api/v1/query?query=sum(up)' | grep '"3"'`);
  await n3!.run(page.take('systemctl stop'));
  expect(box.read('machine3/node.exit')).toBe('0\n');
  await box.until(`grep -E '"alertname":"TgcacheNodeDown"[^}]*"instance":"10.0.0.3:8001"' alerts`);
  expect(await n2!.run('tgcache-node send set k v')).toBe('OK');

  expect(await n4!.run(pipe, { TOKEN: token })).toMatch(/^n-10\.0\.0\.4 +spare /m);
  expect(await n4!.run('tgcache-node setup')).toBe(token);

  const undo = `${page.take('disable')}\n${page.take('rm -rf')}`;
  await n1!.run(undo);
  await n3!.run('systemctl start tgcache');
  await n1!.run(pipe, { TOKEN: token });
  await n1!.until(`${status} | grep -E '^n1 +(follower|leader) '`);
  expect(await n1!.run('tgcache-node send get k')).toBe('v');

  await n1!.run('tgcache-node backup create tgcache.backup');
  for (const machine of [n1, n2, n3, n4]) await machine!.run(undo);
  const withToken = { TGCACHE_SETUP_TOKEN: token };
  const restore = page.take('--restore');
  await expect(n2!.run(restore, withToken)).rejects.toThrow('spares of the old cluster gone');
  // It prints nothing, because the token stays the same.
  expect(await n2!.run(`${restore} --yes`, withToken)).toBe('');
  for (const machine of [n1, n3]) await machine!.run(join, withToken);
  expect(await monitor!.run(visit)).toBe('2');
  await expect(n2!.run(`${restore} --yes`, withToken)).rejects.toThrow('never deletes');
  expect(await n2!.run('ls /var/lib/tgcache')).not.toContain('founding');

  const oldLogin = `--cacert /etc/tgcache/ca.crt --password ${parseToken(token).password}`;
  const replaced = await n1!.run(`${page.take('--replace-secrets')} --yes`);
  expect(await n2!.run('tgcache-node send incr visits')).toBe('3');
  const follow = `${page.take('--replace-secrets --token')} --yes`;
  const withNewToken = { TGCACHE_SETUP_TOKEN: replaced };
  expect(await n2!.run(`${follow} 2>&1`, withNewToken)).toContain('the secrets on 10.0.0.3.');
  await n3!.run(follow, withNewToken);
  expect(rolesIn(await n1!.run(status))).toEqual(['follower', 'follower', 'leader']);
  await expect(monitor!.run(visit)).rejects.toThrow('CERTIFICATE_VERIFY_FAILED');
  await expect(n3!.run(`tgcache-node send ${oldLogin} ping`)).rejects.toThrow(
    '/etc/tgcache/secrets',
  );
  await expect(n4!.run(join, withToken)).rejects.toThrow("doesn't accept this one");
  await n1!.run('cp /etc/tgcache/ca.crt .');
  expect(await monitor!.run(visit)).toBe('4');
  expect(page.untaken).toEqual([]);
}, 900_000);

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
  const [n1, n2, n3, n4] = await createMachines(4);
  const token = { TGCACHE_SETUP_TOKEN: await n1!.run('tgcache-node setup 10.0.0.{1,2,3}') };
  for (const machine of [n2, n3, n4]) await machine!.run('tgcache-node setup --token', token);
  const page = TypedPage.read('docs/operate/production.md');
  await n1!.run(`tgcache-node send config set replace-after 5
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

it('waits for the operator after undoing only the first machine, or losing all data', async () => {
  const machines = await createMachines(3);
  const [n1, n2, n3] = machines;
  const page = TypedPage.read('docs/operate/production.md');
  const create = 'tgcache-node setup 10.0.0.{1,2,3} --set evict-prefixes=page:';
  const token = { TGCACHE_SETUP_TOKEN: await n1!.run(create) };
  await n2!.run('tgcache-node setup --token', token);
  await n1!.run(`${page.take('disable')}\n${page.take('rm -rf')}`);
  await n1!.run('tgcache-node setup --token', token);
  const last = await n3!.run('tgcache-node setup --token 2>&1', token);
  const [, afresh] = /To start afresh: +(.*)/.exec(last)!;
  await n3!.run(`${afresh} --yes`, token);
  expect(await n2!.run('tgcache-node send config get evict-prefixes')).toContain('page:');

  await n2!.run("tgcache-node send set k v; tgcache-node send config set requirepass 'the néw'");
  const outdated = await n1!.attempt('tgcache-node setup');
  expect(outdated).toMatchObject({ code: 1, stdout: '' });
  expect(outdated.stderr).toMatch(/edit TGCACHE_REQUIREPASS in that file/);
  await n1!.run("tgcache-node backup create b --password 'the néw'");

  for (const machine of machines)
    await machine.run('systemctl stop tgcache; rm -r /var/lib/tgcache');
  for (const machine of machines) await machine.run('systemctl start tgcache');
  for (const { name } of machines)
    await box.until(`tail -n 5 ${name}/node.log | grep 'to start afresh'`);
  expect(await n3!.run(`${create} 2>&1`)).toContain('never creates a cluster');

  const restore = 'tgcache-node setup --token --restore b --yes';
  await expect(n1!.run(restore, token)).rejects.toThrow('put the current one in');
  const current = await n1!.run(restore, { ...token, TGCACHE_REQUIREPASS: 'the néw' });
  expect(parseToken(current).password).toBe('the néw');
  expect(await n1!.run('tgcache-node send get k')).toBe('v');
}, 600_000);

it("keeps a backup's edited password, although most machines have the old token", async () => {
  const machines = await createMachines(3);
  const [n1, n2, n3] = machines;
  const token = {
    TGCACHE_SETUP_TOKEN: await n1!.run('tgcache-node setup --no-tls 10.0.0.{1,2,3}'),
  };
  for (const machine of [n2, n3]) await machine!.run('tgcache-node setup --token', token);
  for (const machine of machines) {
    await machine.run(`sed -i '/REQUIREPASS/s/=.*/=edited/' /etc/tgcache/secrets
      systemctl restart tgcache`);
    await machine.until(`curl --silent --fail 10.0.0.${machine.number}:8001/readyz`);
  }
  await n1!.until('tgcache-node backup create b && grep -qa configured-password b');
  const page = TypedPage.read('docs/operate/production.md');
  const undo = `${page.take('disable')}\n${page.take('rm -rf')}`;
  for (const machine of machines) await machine.run(undo);

  for (const machine of [n2, n3]) await machine!.run('tgcache-node setup --token', token);
  const restore = 'tgcache-node setup --token --restore b --yes';
  await n1!.run(restore, { ...token, TGCACHE_REQUIREPASS: 'edited' });
  await n1!.until('tgcache-node cluster status | grep requirepass');
  expect(await n2!.run('tgcache-node setup --token 2>&1', token)).toContain('refuses the password');
}, 600_000);

it("founds another shard with the first one's token", async () => {
  const machines = await createMachines(6);
  const tokenOf = async (first: number, flags: string, variables = {}) => {
    const hosts = `10.0.0.{${first}..${first + 2}}`;
    const token = await machines[first - 1]!.run(`tgcache-node setup ${hosts} ${flags}`, variables);
    for (const machine of machines.slice(first, first + 2)) {
      await machine.run('tgcache-node setup --token', { TGCACHE_SETUP_TOKEN: token });
    }
    return token;
  };
  const token = await tokenOf(1, '--set shard-name=a');
  await tokenOf(4, '--token --set shard-name=b', { TGCACHE_SETUP_TOKEN: token });
  await machines[0]!.run(
    'tgcache-node shard enable a --shared; tgcache-node shard add b=10.0.0.4:7001',
    { TGCACHE_REQUIREPASS: parseToken(token).password },
  );
  // The new shard has no slots, so it redirects the command.
  await machines[5]!.until('tgcache-node send set k v');
  expect(await machines[1]!.run('tgcache-node send get k')).toBe('v');
}, 600_000);
