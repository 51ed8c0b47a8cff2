/** Follows the production guide and the backup guide under real systemd. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { formatToken, parseToken } from '../../../src/admin/setup/token.js';
import { TypedPage } from '../../docs/typed-page.js';
import { startStore, storeVariables } from '../../harness/deployment/object-store.js';
import { Sandbox } from '../../harness/deployment/sandbox.js';
import { reportFailures } from '../../harness/vm/failures.js';
import { eventually, Guest, hostAddress } from '../../harness/vm/guest.js';
import { Ledger, noDamage, untilServing, withServer } from '../../harness/vm/ledger.js';
import { Machine } from '../../harness/vm/machine.js';

let guest: Guest;
let n1: Machine, n2: Machine, n3: Machine, n4: Machine;
let voters: Machine[];
let token: string;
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
});
const show = (machine: Machine, property: string) =>
  machine.run(`systemctl show --value --property ${property} tgcache`);
const logOf = (machine: Machine) => machine.run('journalctl --output cat --unit tgcache');
const raftOf = (machine: Machine) => withServer(serverOf(machine), (redis) => redis.info('raft'));
const join = (machine: Machine, text = token) => machine.run(`${guide('--token')} 2>&1`, text);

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

  const first = await n1.attempt(`umask 077; ${guide('setup 10.')}`);
  expect([first.code, first.stderr]).toEqual([
    0,
    expect.stringContaining(`waiting for ${n2.address}:17001, ${n3.address}:17001`),
  ]);
  token = first.stdout;
  expect(await join(n2)).toContain(`waiting for ${n3.address}:17001`);
  expect(await join(n3)).toMatch(/^n\d +leader /m);

  const status = await n2.run(guide('cluster status'));
  expect(status.match(/^n\d +(leader|follower) /gm)).toHaveLength(3);
  for (const machine of voters) expect(await show(machine, 'NRestarts')).toBe('0');
  ledger = new Ledger(voters.map(serverOf), { pauseMs: 500 });
});

it('changes nothing when setup runs again, and keeps the secrets from other users', async () => {
  const state = async () => [await show(n1, 'MainPID'), await n1.run('ls -li /etc/tgcache')];
  const before = await state();
  expect(await n1.run(guide('setup 10.'))).toBe(token.trim());
  expect(await state()).toEqual(before);

  const { code, stderr } = await n1.attempt('sudo -u tgcache tgcache-node member list');
  expect([code, stderr]).toEqual([1, expect.stringContaining("Can't read the password")]);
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
  await join(n4, formatToken({ ...parseToken(token), clusterSecret }));
  expect(await logOf(n4)).toMatch(/cannot join yet.*secret/);
  expect(await raftOf(await findLeader())).not.toContain(n4.address);

  await n4.run(`${guide('disable')}\n${guide('rm -rf')}`);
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
