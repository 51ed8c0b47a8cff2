/** Checks where commands go, and what they send, on a machine that has a node in /etc/tgcache. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { formatToken } from '../../../src/admin/setup/token.js';
import type { Sandbox } from '../../harness/deployment/sandbox.js';
import { Machine, openNetwork } from '../examples/machines.js';

let box: Sandbox;
let machine: Machine;

const configure = (...lines: string[]) =>
  box.write(
    'machine1/etc/tgcache/node.yaml',
    ['id: own', 'data-dir: data', 'initial-cluster: own=10.0.0.1:17001', ...lines].join('\n'),
  );

beforeAll(async () => {
  box = await openNetwork();
  machine = await Machine.create(box, 1);
  configure('client-listen: 10.0.0.1:7001');
  const secrets = 'TGCACHE_REQUIREPASS=hush-password\nTGCACHE_CLUSTER_SECRET=hush-secret-of-nodes';
  box.write('machine1/etc/tgcache/secrets', secrets);
  await machine.run(`install -D examples/systemd/tgcache.service /etc/systemd/system/tgcache.service
    systemctl start tgcache`);
  await machine.until('tgcache-node cluster status');
});
afterAll(() => box.close());

it('uses the node and its password, unless the operator names a directory or a login', async () => {
  expect(await machine.run('tgcache-node member list')).toMatch(/^own +leader/m);
  const errorOf = async (command: string) => (await machine.attempt(command)).stderr;
  expect(await errorOf('tgcache-node cluster status --dir ./tgcache-data')).toContain('no cluster');
  expect(await errorOf('tgcache-node member list --connect 10.0.0.1:7001')).toMatch(/password/);
  expect(await errorOf('TGCACHE_REQUIREPASS=other tgcache-node member list')).toMatch(/password/);
});

it('hides a backup that the shell has created readable by everyone', async () => {
  const modeWith = (umask: string) =>
    machine.run(`umask ${umask}; tgcache-node backup create - >${umask}; stat -c %a ${umask}`);
  expect([await modeWith('022'), await modeWith('027')]).toEqual(['600', '640']);
});

it('logs each way of downloading all keys, whatever the log level', async () => {
  await machine.run(`export REDISCLI_AUTH=hush-password
    redis-cli -e -h 10.0.0.1 -p 7001 config set loglevel nothing
    redis-cli -h 10.0.0.1 -p 7001 --rdb all.rdb
    tgcache-node shard enable a
    tgcache-node shard backup all`);
  const lines = box.read('machine1/node.log').match(/^.*"security".*/gm)!;
  const started = (by: string) => ({ security: 'export-started', user: 'default', by });
  expect(lines.slice(-4).map((line) => JSON.parse(line))).toMatchObject([
    started('backup'),
    { security: 'settings-changed', settings: { loglevel: 'nothing' } },
    started('sync'),
    started('shard-backup'),
  ]);
});

it.each(['add 10.0.0.9:7001', 'repair --via 10.0.0.9:7001'])(
  "doesn't take the password to another cluster in 'shard %s'",
  async (words) => {
    const { code, stderr } = await machine.attempt(`tgcache-node shard ${words}`);
    expect([code, stderr]).toEqual([2, expect.stringContaining('logs in to other clusters')]);
  },
);

it('prefers a local cluster, and then 127.0.0.1:7001, and sends neither the password', async () => {
  // This cluster would accept the password, if it were sent.
  await machine.run(`mkdir project; cd project
    tgcache-node cluster start --nodes 1 --detach --set requirepass=hush-password`);
  expect(await machine.run('cd project; tgcache-node member list')).toMatch(/^n1 +leader/m);
  const { code, stderr } = await machine.attempt('tgcache-node member list');
  expect([code, stderr]).toEqual([1, expect.stringMatching(/Using 127.0.0.1:7001.*password/s)]);
  const list = 'tgcache-node member list --password hush-password';
  expect(await machine.run(list)).toMatch(/^n1 +leader/m);
  await machine.run('cd project; tgcache-node cluster stop');
});

it('connects to a node that listens on all interfaces, with TLS only', async () => {
  await machine.run('systemctl stop tgcache; tgcache-node certs own=10.0.0.1');
  const files = ['ca-cert-file: ca.crt', 'cert-file: own.crt', 'key-file: own.key'];
  configure(
    'client-listen: 0.0.0.0:7001',
    'tls-port: 7001',
    'tls-auth-clients-user: CN',
    ...files.map((line) => `tls-${line.replace(' ', ` ${box.dir}/tls/`)}`),
  );
  await machine.run('systemctl start tgcache');
  expect(await machine.until('tgcache-node member list')).toMatch(/^own +leader/m);
});

it("doesn't add the password to a certificate that names a user", async () => {
  const tls = '--tls --cacert tls/ca.crt --cert tls/client.crt --key tls/client.key';
  await machine.run(`redis-cli -h 10.0.0.1 -p 7001 ${tls} -a hush-password \\
    acl setuser client on +ping`);
  expect((await machine.attempt(`tgcache-node member list ${tls}`)).stderr).toMatch(/permission/);
});

it('stays on loopback for a node without a password, because of protected mode', async () => {
  await machine.run('systemctl stop tgcache; rm -r machine1/data');
  configure('client-listen: 0.0.0.0:7001');
  box.write('machine1/etc/tgcache/secrets', 'TGCACHE_CLUSTER_SECRET=hush-secret-of-nodes');
  await machine.run('systemctl start tgcache');
  expect(await machine.until('tgcache-node member list')).toMatch(/^own +leader/m);
});

it('refuses a token in an argument without repeating it, and reads one from a pipe', async () => {
  const hosts = ['10.0.0.2', '10.0.0.1', '10.0.0.3'];
  const token = formatToken({
    hosts,
    password: 'hush',
    clusterSecret: 'hush-secret-of-nodes',
    tls: null,
    settings: {},
  });
  for (const words of [token, `--token ${token}`]) {
    const { code, stderr } = await machine.attempt(`tgcache-node setup --dry-run ${words}`);
    expect([code, stderr.includes(token)]).toEqual([2, false]);
  }
  const files = await machine.run(`echo ${token} | tgcache-node setup --token --dry-run`);
  expect(files).toContain('id: n2');
});
