/** Follows the production guide and the backup guide under real systemd. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { TypedPage } from '../../docs/typed-page.js';
import { startStore, storeVariables } from '../../harness/deployment/object-store.js';
import { Sandbox } from '../../harness/deployment/sandbox.js';
import { reportFailures } from '../../harness/vm/failures.js';
import { eventually, Guest, hostAddress } from '../../harness/vm/guest.js';
import { Ledger, noDamage, untilServing, withServer } from '../../harness/vm/ledger.js';
import { clusterUnits, editSecrets, type Unit, withOwnSecrets } from '../../harness/vm/units.js';

const [n1, n2, n3] = clusterUnits;
const servers = clusterUnits.map(({ server }) => server);
const ledger = new Ledger(servers, { pauseMs: 500 });

let guest: Guest;
beforeAll(async () => {
  guest = await Guest.start();
});
afterAll(() => guest?.close());
reportFailures(() => guest, "journalctl --output short --lines 60 --unit 'tgcache*'");

const show = (unit: Unit, property: string) =>
  guest.run(`systemctl show --value --property ${property} ${unit.name}`);

function findLeader(): Promise<Unit> {
  return eventually('a leader', async () => {
    for (const unit of clusterUnits) {
      const info = await withServer(unit.server, (redis) => redis.info('raft'));
      if (/^state:leader/m.test(info)) return unit;
    }
    return null;
  });
}

it('forms a cluster after the commands in the production guide', async () => {
  const page = TypedPage.read('docs/operate/production.md');
  // The guest has no registry, so it gets the release package, which contains its dependencies.
  page.take('npm pack');
  await guest.run('cp /srv/package/tgcache-*.tgz .');
  const steps = ['npm install', 'useradd', 'tgcache.service', 'node.yaml', 'secrets'];
  for (const step of steps) await guest.run(page.take(step));
  await guest.run(editSecrets);
  for (const unit of clusterUnits) await unit.configure(guest);
  for (const unit of [n2, n3]) await unit.installService(guest);
  await n2.extend(guest, 'Environment=PATH=/opt/node-20/bin:/usr/local/bin');
  await n3.extend(guest, 'MemoryMax=800M');
  await guest.run(`${page.take('daemon-reload')}\n${page.take('enable --now')}`);
  await guest.run(`systemctl enable --now ${n2.name} ${n3.name}`);
  for (const server of servers) await untilServing(server);

  const status = await guest.run(
    `${withOwnSecrets(page.take('export'))}\n${page.take('cluster status')}`,
  );
  expect(status.match(/^n\d +(leader|follower) /gm)).toHaveLength(3);
  for (const unit of clusterUnits) expect(await show(unit, 'NRestarts')).toBe('0');
});

it("runs Node.js 20 and 26 under the unit's system call filter", async () => {
  const programOf = async (unit: Unit) =>
    guest.run(`readlink /proc/${await show(unit, 'MainPID')}/exe`);
  expect(await programOf(n1)).toContain('node-26');
  expect(await programOf(n2)).toContain('node-20');
  // A node copies files where it can't link them, and that calls the filtered fchown.
  const filter = "$(sed -n 's/^SystemCall\\S*$/-p &/p' examples/systemd/tgcache.service)";
  const copy = `node -e 'fs.copyFileSync("/etc/hostname", "/tmp/copy")'`;
  await guest.run(
    `systemd-run --wait --uid tgcache ${filter} ${copy}; cmp /etc/hostname /tmp/copy`,
  );
});

it("warns only where memory-limit exceeds the unit's real limit", async () => {
  const logOf = (unit: Unit) => guest.run(`journalctl --output cat --unit ${unit.name}`);
  expect(await logOf(n3)).toMatch(/"level":40.*memory-limit/);
  expect(await logOf(n1)).not.toMatch(/"level":40.*memory-limit/);
});

it('restarts a killed leader, and loses no write', async () => {
  const leader = await findLeader();
  await ledger.during(async () => {
    await ledger.advance(20);
    await guest.run(`systemctl kill --signal KILL ${leader.name}`);
    await eventually('a restart', async () => (await show(leader, 'NRestarts')) === '1' || null);
    await untilServing(leader.server);
    await ledger.advance(20);
  });
  expect(await ledger.check(leader.server)).toEqual(noDamage);
});

it('uploads a backup through the backup unit, and enables its timer', async () => {
  const page = TypedPage.read('examples/rclone/README.md');
  const box = await Sandbox.open({ sharesNetwork: true });
  try {
    await startStore(box, 9000, `--addr ${hostAddress}:9000`);
    for (const step of ['bin/', '.service', '.timer', '/backup']) await guest.run(page.take(step));
    const endpoint = `s|https://s3.example|http://${hostAddress}:9000|`;
    const secrets = '/^RCLONE/s/change-this/test/; s/=change-this-/=our-very-own-/';
    await guest.run(`sed -i '${endpoint}; ${secrets}' /etc/tgcache/backup`);
    // An emulated guest's clock falls behind, and S3 only tolerates a difference of 15 minutes.
    await guest.run(`date --set ${new Date().toISOString()}`);
    for (const step of ['daemon-reload', 'start', 'enable']) await guest.run(page.take(step));
    expect(await guest.run('systemctl is-active tgcache-backup.timer')).toBe('active');

    const [name] = (await box.run(page.take('rclone lsf'), storeVariables)).split('/complete');
    await box.run(page.take('rclone copy').replace('NAME', name!), storeVariables);
    const keys = await withServer(n1.server, (redis) => redis.dbsize());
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
    await guest.run(`systemctl stop ${leader.name}`);
    await ledger.advance(20);
  });
  expect([await show(leader, 'Result'), await show(leader, 'ExecMainStatus')]).toEqual([
    'success',
    '0',
  ]);
  const other = clusterUnits.find((unit) => unit !== leader)!;
  expect(await ledger.check(other.server)).toEqual(noDamage);
});

it("doesn't restart a node whose configuration is invalid", async () => {
  await guest.run("systemctl stop 'tgcache*'");
  await n1.configure(guest, { 'no-such-setting': 'yes' });
  await guest.run(`systemctl start ${n1.name}`);
  await guest.until(`systemctl is-failed ${n1.name}`);
  expect([await show(n1, 'ExecMainStatus'), await show(n1, 'NRestarts')]).toEqual(['2', '0']);
});
