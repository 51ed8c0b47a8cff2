/** Follows the production guide and the backup guide under real systemd. */
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { formatToken, parseToken } from '../../../src/admin/setup/token.js';
import { TypedPage } from '../../docs/typed-page.js';
import { startStore, storeVariables } from '../../harness/deployment/object-store.js';
import { Sandbox } from '../../harness/deployment/sandbox.js';
import { PostgresServer } from '../../harness/processes/shared/postgres.js';
import { reportFailures } from '../../harness/vm/failures.js';
import { eventually, Guest, hostAddress } from '../../harness/vm/guest.js';
import { Ledger, noDamage, untilServing, withServer } from '../../harness/vm/ledger.js';
import { Machine } from '../../harness/vm/machine.js';

let guest: Guest;
let n1: Machine, n2: Machine, n3: Machine, n4: Machine;
let voters: Machine[];
let token: string;
/** The client's copy of ca.crt. */
let ca: string;
let ledger: Ledger;

beforeAll(async () => {
  guest = await Guest.start();
  const machine = (number: number) => new Machine(guest, number);
  [n1, n2, n3, n4] = [machine(1), machine(2), machine(3), machine(4)];
  voters = [n1, n2, n3];
});
afterAll(() => guest?.close());
reportFailures(
  () => guest,
  `journalctl --lines 20 --unit 'machine*'
  for dir in /srv/machine*; do journalctl --root $dir/tree --lines 30 --unit 'tgcache*'; done`,
);

/** The guide's addresses belong to the guest, so the machines have others. */
const withOwnAddresses = (text: string) => text.replace(/\b10\.0\.0\.(?=\d\b)/g, '10.0.0.1');
const guide = (part: string) =>
  withOwnAddresses(TypedPage.read('docs/operate/production.md').take(part));

const serverOf = ({ address }: Machine) => ({
  host: address,
  port: 7001,
  password: parseToken(token).password,
  tls: { ca },
});
const show = (machine: Machine, property: string) =>
  machine.run(`systemctl show --value --property ${property} tgcache`);
const logOf = (machine: Machine) => machine.run('journalctl --output cat --unit tgcache');
const raftOf = (machine: Machine) => withServer(serverOf(machine), (redis) => redis.info('raft'));
const join = (machine: Machine, text = token) => machine.run(`${guide('--token')} 2>&1`, text);

const capture = '/var/tmp/capture';
const applicationPassword = 'a-password-for-the-application';
const value = 'a-value-that-nobody-may-overhear';

/** Checks all traffic so far, except that of SSH and of the test's object store and database. */
async function expectNothingOverheard(): Promise<void> {
  const { password, clusterSecret } = parseToken(token);
  const login = Buffer.from(`default:${password}`).toString('base64');
  await n2.run(`tgcache-node send set secret-key ${value}
    curl -fsS --cacert /etc/tgcache/ca.crt -u default:${password} \\
      https://${n1.address}:8001/v1/keys/secret-key | grep ${value}`);
  // Plain text does show up, and so has everything before it.
  const marker = `plain-marker-${performance.now()}`;
  await n2.run(`echo ${marker} > /dev/tcp/${n1.address}/7001`);
  await guest.until(`grep -aq ${marker} ${capture}`);
  for (const port of [7001, 8001, 17001]) {
    const packets = `tcpdump -nr ${capture} -c 1 'port ${port} and greater 200' | wc -l`;
    expect(await guest.run(packets)).toBe('1');
  }
  const secrets = [
    password,
    clusterSecret,
    login,
    applicationPassword,
    value,
    'secret-key',
    'ledger:',
  ];
  const found = `grep -aoF ${secrets.map((each) => `-e ${each}`).join(' ')} ${capture} || true`;
  expect(await guest.run(found)).toBe('');
}

function findLeader(): Promise<Machine> {
  return eventually('a leader', async () => {
    for (const machine of voters) if (/^state:leader/m.test(await raftOf(machine))) return machine;
    return null;
  });
}

it('forms a cluster after the commands in the production guide', async () => {
  // npm is very slow under emulation, so it has installed the package on the host. Each machine's
  // disk starts as a copy of the guest's.
  await guest.run('ln -s /srv/package/installed/bin/tgcache-node /usr/local/bin');
  for (const machine of voters) await machine.create();
  await n2.run('ln -sf /opt/node-20/bin/node /usr/local/bin/node');
  const limit = '/etc/systemd/system/tgcache.service.d/limit.conf';
  await n3.run(`install -D -m 644 /dev/stdin ${limit}`, '[Service]\nMemoryMax=800M\n');

  const others = 'tcp and not port 22 and not port 9000 and not port 5432';
  await guest.run(`systemd-run --unit capture tcpdump -U -Z root -i any -w ${capture} '${others}'`);
  await guest.until(`ls ${capture}`);

  const first = await n1.attempt(`umask 077; ${guide('setup 10.')}`);
  expect([first.code, first.stderr]).toEqual([
    0,
    expect.stringContaining(`waiting for ${n2.address}:17001, ${n3.address}:17001`),
  ]);
  token = first.stdout;
  ca = await n1.run('cat /etc/tgcache/ca.crt');
  expect(await join(n2)).toContain(`waiting for ${n3.address}:17001`);
  expect(await join(n3)).toMatch(/^n\d +leader /m);

  const status = await n2.run(guide('cluster status'));
  expect(status.match(/^n\d +(leader|follower) /gm)).toHaveLength(3);
  for (const machine of voters) expect(await show(machine, 'NRestarts')).toBe('0');
  ledger = new Ledger(voters.map(serverOf), { pauseMs: 500 });
});

it('encrypts all three ports', async () => {
  await n1.run(`${guide('read -rs')}\n${guide('setuser app')}`, `${applicationPassword}\n`);
  const application = { ...serverOf(n3), username: 'app', password: applicationPassword };
  expect(await withServer(application, (redis) => redis.set('secret-key', value))).toBe('OK');
  await expectNothingOverheard();
});

it('changes nothing when setup runs again, and keeps the secrets from other users', async () => {
  const state = async () => [await show(n1, 'MainPID'), await n1.run('ls -li /etc/tgcache')];
  const before = await state();
  expect(await n1.run(guide('setup 10.'))).toBe(token.trim());
  expect(await state()).toEqual(before);

  const { code, stderr } = await n1.attempt('sudo -u tgcache tgcache-node member list');
  expect([code, stderr]).toEqual([1, expect.stringContaining("Can't read the password")]);
  expect((await n1.attempt('sudo -u tgcache cat /etc/tgcache/ca.key')).code).toBe(1);
  const { password, clusterSecret } = parseToken(token);
  expect(await n1.run('journalctl')).not.toMatch(new RegExp(`${password}|${clusterSecret}`));
});

it("runs Node.js 20 and 26 under the unit's system call filter", async () => {
  const programOf = async (machine: Machine) =>
    machine.run(`readlink /proc/${await show(machine, 'MainPID')}/exe`);
  expect(await programOf(n1)).toContain('node-26');
  expect(await programOf(n2)).toContain('node-20');
  // A node copies files where it can't link them, and that calls the filtered fchown.
  const filter = "$(sed -n 's/^SystemCall\\S*$/-p &/p' examples/systemd/tgcache.service)";
  const copy = `node -e 'fs.copyFileSync("/etc/hostname", "/tmp/copy")'`;
  await n1.run(`systemd-run --wait --uid tgcache ${filter} ${copy}; cmp /etc/hostname /tmp/copy`);
});

it("warns only where memory-limit exceeds the unit's real limit", async () => {
  expect(await logOf(n3)).toMatch(/"level":40.*memory-limit/);
  expect(await logOf(n1)).not.toMatch(/"level":40.*memory-limit/);
});

it('restarts a killed leader, and loses no write', async () => {
  const leader = await findLeader();
  await ledger.during(async () => {
    await ledger.advance(20);
    await leader.run('systemctl kill --signal KILL tgcache');
    await eventually('a restart', async () => (await show(leader, 'NRestarts')) === '1' || null);
    await untilServing(serverOf(leader));
    await ledger.advance(20);
  });
  expect(await ledger.check(serverOf(leader))).toEqual(noDamage);
});

it('comes back with every write after all machines reboot', async () => {
  await Promise.all(voters.map((machine) => machine.reboot()));
  for (const machine of voters) await untilServing(serverOf(machine));
  expect(await ledger.check(serverOf(n1))).toEqual(noDamage);
});

it('writes regular backups on every machine', async () => {
  const backups = '/var/lib/tgcache-backups/*.backup';
  for (const machine of voters) await machine.until(`ls ${backups}`);
  await n1.run(`tgcache-node backup check ${backups}`);
});

it('refuses a node without the secret, and accepts it as a spare with the token', async () => {
  await n4.create();
  const clusterSecret = 'not-the-secret-of-this-cluster';
  const wrong = formatToken({ ...parseToken(token), clusterSecret });
  await expect(join(n4, wrong)).rejects.toThrow(/doesn't accept this one.*secret/);
  expect(await raftOf(await findLeader())).not.toContain(n4.address);

  expect(await join(n4)).toMatch(/^n-10\.0\.0\.14 +spare /m);
  // The spare would take over from the machines that the following tests stop.
  await n4.destroy();
  await n1.run('tgcache-node member remove n-10.0.0.14');
});

it('replaces a lost first machine with the token, but not with a new cluster', async () => {
  await n1.destroy();
  await n1.create();
  const { code, stderr } = await n1.attempt(guide('setup 10.'));
  expect([code, stderr]).toEqual([2, expect.stringContaining('already runs a node')]);

  await join(n1);
  const hasVote = async () => /^voters:.*\bn1\b/m.test(await raftOf(await findLeader()));
  await eventually('its vote', async () => (await hasVote()) || null);
  expect(await ledger.check(serverOf(n1))).toEqual(noDamage);
  await expectNothingOverheard();
});

it('rebuilds a cluster that has lost all machines, and the client keeps its settings', async () => {
  await n1.run('tgcache-node backup create /var/tgcache.backup');
  const pathOn = ({ name }: Machine) => `/srv/${name}/tree/var/tgcache.backup`;
  await guest.run(`cp ${pathOn(n1)} /var/tmp`);
  for (const machine of voters) await machine.destroy();
  for (const machine of voters) await machine.create();
  await guest.run(`cp /var/tmp/tgcache.backup ${pathOn(n2)}`);

  await join(n1);
  await n2.run(`cd /var; umask 077; ${guide('--restore')} --yes`, token);
  expect(await join(n3)).toMatch(/^n\d +leader /m);
  await ledger.during(() => ledger.advance(20));
  expect(await ledger.check(serverOf(n1))).toEqual(noDamage);
  expect(await n2.run('ls /var/lib/tgcache')).not.toContain('founding');
  await expectNothingOverheard();
});

it('restarts all nodes in turn', async () => {
  const processes = () => Promise.all(voters.map((machine) => show(machine, 'MainPID')));
  const before = await processes();
  await Promise.all(voters.map((machine) => machine.run(guide('tgcache-node restart'))));
  for (const [at, id] of (await processes()).entries()) expect(id).not.toBe(before[at]);
  expect(await ledger.check(serverOf(n1))).toEqual(noDamage);
});

it("deletes a changed row's key through the relay unit", async () => {
  const postgres = await PostgresServer.create();
  const forwarder = createServer((socket) => {
    const server = connect(postgres.port, '127.0.0.1');
    for (const each of [socket, server]) each.on('error', () => socket.destroy());
    socket.pipe(server).pipe(socket);
  }).listen(5432, hostAddress);
  try {
    await once(forwarder, 'listening');
    const sql = (text: string) => postgres.run('psql', ...postgres.flags, '-c', text);
    const url = `postgres://postgres@${hostAddress}/postgres`;
    await n1.run(`DATABASE_URL=${url} tgcache-node relay install`);
    await sql(`CREATE TABLE products (id int PRIMARY KEY);
      SELECT tgcache.watch('products', 'shop:', ARRAY['product:{id}'], ARRAY[]::text[])`);
    const unit = 'examples/systemd/tgcache-relay.service';
    const options = withOwnAddresses(await n1.run(`grep -o 'RELAY_OPTIONS=.*' ${unit}`));
    const variables = `DATABASE_URL=${url}\nTGCACHE_REQUIREPASS=${parseToken(token).password}`;
    await n1.run('install -m 600 /dev/stdin /etc/tgcache/relay', `${variables}\n${options}\n`);
    await n1.run(`cp ${unit} /etc/systemd/system; systemctl enable --now tgcache-relay`);

    const key = 'shop:product:7';
    const isCached = () => withServer(serverOf(n2), (redis) => redis.exists(key));
    const fill = async () => {
      await withServer(serverOf(n2), async (redis) => {
        const [position] = (await redis.call('TGCACHE', 'GET', key)) as [string];
        await redis.call('SET', key, value, 'IFUNCHANGED', position, 'RELAYED');
      });
      return (await isCached()) === 1 || null;
    };
    await eventually('a relayed fill', fill);
    await sql('INSERT INTO products VALUES (7)');
    await eventually('the invalidation', async () => (await isCached()) === 0 || null);
    // The key would also be missing if the relay had failed.
    await eventually('another fill', fill);
    expect(await n1.run('systemctl show --value -p NRestarts tgcache-relay')).toBe('0');
    await n1.run('systemctl disable --now tgcache-relay');
  } finally {
    forwarder.close();
    await postgres.remove();
  }
});

it('uploads a backup through the backup unit, and enables its timer', async () => {
  const page = TypedPage.read('examples/rclone/README.md');
  const box = await Sandbox.open({ sharesNetwork: true });
  try {
    await startStore(box, 9000, `--addr ${hostAddress}:9000`);
    for (const step of ['bin/', '.service', '.timer', '/backup']) await n1.run(page.take(step));
    const endpoint = `s|https://s3.example|http://${hostAddress}:9000|`;
    const { password } = parseToken(token);
    const secrets = `/^RCLONE/s/change-this/test/; s/change-this-password/${password}/`;
    const addresses = '/^CONNECT/s/10.0.0./&1/g';
    await n1.run(`sed -i '${endpoint}; ${secrets}; ${addresses}' /etc/tgcache/backup`);
    // An emulated guest's clock falls behind, and S3 only tolerates a difference of 15 minutes.
    await guest.run(`date --set ${new Date().toISOString()}`);
    for (const step of ['daemon-reload', 'start', 'enable']) await n1.run(page.take(step));
    expect(await n1.run('systemctl is-active tgcache-backup.timer')).toBe('active');

    const [name] = (await box.run(page.take('rclone lsf'), storeVariables)).split('/complete');
    await box.run(page.take('rclone copy').replace('NAME', name!), storeVariables);
    const keys = await withServer(serverOf(n1), (redis) => redis.dbsize());
    expect(await box.run(page.take('backup check'))).toMatch(
      new RegExp(`^keys +db0: ${keys}$`, 'm'),
    );
    await expectNothingOverheard();
  } finally {
    await box.close();
  }
});

it('stops a leader cleanly while the others keep accepting writes', async () => {
  const leader = await findLeader();
  await ledger.during(async () => {
    await leader.run(guide('systemctl stop'));
    await ledger.advance(20);
  });
  expect([await show(leader, 'Result'), await show(leader, 'ExecMainStatus')]).toEqual([
    'success',
    '0',
  ]);
  const other = voters.find((machine) => machine !== leader)!;
  expect(await ledger.check(serverOf(other))).toEqual(noDamage);
});

it("doesn't restart a node whose configuration is invalid", async () => {
  await n1.run("echo 'no-such-setting: yes' >> /etc/tgcache/node.yaml; systemctl restart tgcache");
  await n1.until('systemctl is-failed tgcache');
  expect([await show(n1, 'ExecMainStatus'), await show(n1, 'NRestarts')]).toEqual(['2', '0']);
});
