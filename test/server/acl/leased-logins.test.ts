/** A follower with a lease checks logins by itself, and never accepts a revoked password. */
import { expect, it } from 'vitest';
import { hashPassword } from '../../../src/server/acl/passwords.js';
import { now, pass, startCluster, until } from '../../harness/scenario/index.js';

async function startHolder() {
  const cluster = await startCluster({ set: { 'read-consistency': 'lease-all' } });
  const [leader, holder] = [cluster.leader, cluster.node('n2')];
  await leader.command('ACL', 'SETUSER', 'app', 'on', '>old', '~*', '+@all');
  const client = await holder.connect();
  await client.call('GET', 'k');
  await until(() => holder.group.hasCurrentSettingsByLease);
  const revoke = () => leader.command('ACL', 'SETUSER', 'app', 'resetpass', '>new');
  return { cluster, leader, holder, client, revoke };
}

it('confirms a login without asking the leader', async () => {
  const { cluster, holder, client } = await startHolder();
  cluster.isolate(holder);
  const begun = now();
  expect(await client.call('AUTH', 'app', 'old')).toBe('OK');
  // A provisional login may not run this.
  expect(await client.call('ACL', 'USERS')).toContain('app');
  expect(now() - begun).toBeLessThan(50);
});

it('refuses a password whose revocation it has received but not applied', async () => {
  const { cluster, leader, holder, client, revoke } = await startHolder();
  const revoked = revoke();
  const core = holder.sim.core!;
  await until(() => {
    const entry = core.entryAt(core.lastLogIndex);
    return entry?.kind === 'command' && Buffer.from(entry.data).includes(hashPassword('new'));
  });
  cluster.links.cut(leader.id, holder.id);
  await revoked;
  expect(holder.server.report.leases().isHeld).toBe(true);
  expect(holder.server.acl.passwordLogin('app', 'old')).not.toBeNull();
  const reply = client.reply('AUTH', 'app', 'old');
  await pass(20);
  cluster.heal();
  expect(String(await reply)).toContain('WRONGPASS');
});

it('refuses a password that was revoked after its lease had expired', async () => {
  const { cluster, holder, client, revoke } = await startHolder();
  cluster.isolate(holder);
  await revoke();
  const reply = client.reply('AUTH', 'app', 'old');
  await pass(20);
  cluster.heal();
  expect(String(await reply)).toContain('WRONGPASS');
});

it("doesn't take a lease for logins alone", async () => {
  const { leader, client } = await startHolder();
  await pass(2000);
  await client.call('AUTH', 'app', 'old');
  await pass(20);
  expect(leader.sim.core!.leaseHolders).toEqual([]);
});
