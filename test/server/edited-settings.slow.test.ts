/** A shared setting that was edited in the nodes' configuration takes effect through restarts. */
import { describe, expect, it } from 'vitest';
import type { NoticeReport } from '../../src/group/node-reports.js';
import { newestLevel, oldestPeer } from '../../src/levels.js';
import { hashPassword } from '../../src/server/acl/passwords.js';
import { backupOf } from '../harness/scenario/backups.js';
import { pass, placeCluster, startCluster, startNode, until } from '../harness/scenario/index.js';
import type { ScenarioNode } from '../harness/scenario/scenario-node.js';
import { startShards } from '../harness/scenario/shards.js';
import { stopAndForgetConfiguration } from '../harness/scenario/situations.js';
import { byTier } from '../harness/tiers/by-tier.js';

type Edit = Record<string, string | undefined>;

/** An undefined value removes the setting. */
function edit(node: ScenarioNode, set: Edit): void {
  const entries = Object.entries({ ...node.given, ...set });
  node.given = Object.fromEntries(entries.filter(([, value]) => value !== undefined)) as never;
}

/** Restarts the nodes one at a time. */
async function restart(nodes: readonly ScenarioNode[], set: Edit = {}): Promise<void> {
  for (const node of nodes) {
    await node.stop();
    edit(node, set);
    await node.start();
    await until(() => node.server.sharedSettings.settingsKnown === 'current');
    await pass(2500);
  }
}

async function start(set: Record<string, string> = {}) {
  const cluster = await startCluster({ set });
  await pass(1500);
  const [n1, n2, n3] = cluster.nodes as [ScenarioNode, ScenarioNode, ScenarioNode];
  return { cluster, n1, n2, n3, all: cluster.nodes };
}

const valueAt = async (node: ScenarioNode, name: string) =>
  ((await node.command('CONFIG', 'GET', name)) as string[])[1];

const noticesOf = (node: ScenarioNode, check: string): NoticeReport[] =>
  node.server.diagnosis.notices().filter((notice) => notice.check === check);

const warningsOf = (node: ScenarioNode) =>
  node.log.map(({ text }) => text).filter((text) => /ignor|isn't in force/.test(text));

async function accepted(node: ScenarioNode, ...passwords: string[]): Promise<string[]> {
  const client = await node.connect();
  const replies = await client.pipeline(passwords.map((password) => ['AUTH', password]));
  return passwords.filter((_, at) => replies[at] === 'OK');
}

async function withPassword(node: ScenarioNode, password: string, ...words: string[]) {
  const client = await node.connect();
  await client.call('AUTH', password);
  return client.call(...words);
}

describe('an edit', () => {
  it('is applied once a majority has the same value, and shows notices until then', async () => {
    const { n1, n2, n3, all } = await start();
    await restart([n1], { 'keep-prefixes': 'a: b:' });
    await restart([n2], { 'keep-prefixes': 'a:' });
    expect(await valueAt(n3, 'keep-prefixes')).toBe('');
    expect(noticesOf(n1, 'ignored-setting')).toHaveLength(1);
    await restart([n3], { 'keep-prefixes': 'b: a:' });
    for (const node of all) {
      expect(await valueAt(node, 'keep-prefixes')).toBe('b: a:');
      expect(noticesOf(node, 'pending-edit')).toEqual([]);
    }
    expect(noticesOf(n2, 'ignored-setting')).toHaveLength(1);
  });

  it('waits while its keep-prefixes overlap a relayed prefix', async () => {
    const node = await startNode();
    await node.command('TGCACHE', 'RELAY-REPORT', 'p:\0source:', 'p:', '');
    await restart([node], { 'keep-prefixes': 'p:jobs:' });
    expect(await valueAt(node, 'keep-prefixes')).toBe('');
    expect(noticesOf(node, 'pending-edit')).toMatchObject([
      { cause: expect.stringContaining("overlaps the relayed prefix 'p:'") },
    ]);
  });

  it('is applied on a lone node without a warning, for every kind of value', async () => {
    const node = await startNode({ 'memory-limit': '1gb' });
    await node.command('CONFIG', 'SET', 'notify-keyspace-events', 'Eg');
    const set = { 'maxmemory-policy': 'volatile-ttl', 'notify-keyspace-events': 'xE' };
    await restart([node], { ...set, maxmemory: 'auto', 'max-ttl': '1h' });
    for (const [name, value] of Object.entries(set)) expect(await valueAt(node, name)).toBe(value);
    expect(await valueAt(node, 'max-ttl')).toBe('3600');
    expect(node.server.report.memory.isAuto).toBe(true);
    await restart([node], { maxmemory: '8mb' });
    expect(node.server.report.memory.isAuto).toBe(false);
    expect(await valueAt(node, 'maxmemory')).toBe('8388608');
    expect(warningsOf(node)).toEqual([]);
  });

  it('survives further restarts, leader crashes and starts without a leader', async () => {
    const { cluster, n1, n2, n3, all } = await start();
    await restart([n3], { maxkeys: '100' });
    await restart([n3]);
    for (const node of all) node.crash();
    edit(n2, { maxkeys: '100' });
    await n2.start();
    await pass(10_000);
    n2.crash({ powerLoss: true });
    for (const node of [n1, n2]) await node.start();
    await cluster.ready();
    await pass(5000);
    expect(await valueAt(n1, 'maxkeys')).toBe('100');
  });

  it('is applied whenever the deciding node or the leader crashes', async () => {
    const { cluster, n1, n2, n3 } = await start();
    for (const ms of byTier({ quick: 2 }, [4, 9, 1, 2, 6, 7, 11, 12, 14, 15, 17, 20])) {
      const set = { maxkeys: String(ms) };
      await restart([n1], set);
      await cluster.ready();
      await n2.stop();
      await cluster.ready();
      edit(n2, set);
      await n2.start();
      await until(() => n2.group.leader() !== null);
      await pass(ms);
      const victim = ms % 2 === 0 ? n2 : cluster.leader;
      victim.crash();
      await victim.start();
      await pass(10_000);
      expect(await valueAt(n3, 'maxkeys')).toBe(set.maxkeys);
    }
  });

  it('can be undone by another edit after it was applied', async () => {
    const { n1, n2, n3, all } = await start({ maxkeys: '100' });
    await restart(all, { maxkeys: '200' });
    await restart([n1, n2], { maxkeys: '100' });
    expect(await valueAt(n3, 'maxkeys')).toBe('100');
    await restart([n1, n2], { maxkeys: '200' });
    expect(await valueAt(n3, 'maxkeys')).toBe('200');
  });

  it("doesn't count a learner, and a change of voters only moves the baseline", async () => {
    const { cluster, n1, n2 } = await start();
    const n4 = cluster.place({ ...cluster.joining(), learner: 'yes', maxkeys: '7' });
    await n4.start();
    await pass(5000);
    await restart([n2, n4], { maxkeys: '100' });
    await n1.command('TGCACHE', 'MEMBER', 'PROMOTE', 'n4');
    await n1.command('TGCACHE', 'MEMBER', 'REMOVE', 'n3');
    await pass(5000);
    expect(await valueAt(n1, 'maxkeys')).toBe('0');
    expect(noticesOf(n2, 'ignored-setting')).toHaveLength(1);
    expect(n1.machine.clusterSetting('configured/n3')).toBeNull();
    await restart([n2, n4], { maxkeys: '200' });
    expect(await valueAt(n1, 'maxkeys')).toBe('200');
  });

  it('brings back a line that was removed and then reset', async () => {
    const set = { 'keep-prefixes': 'session:', requirepass: 'pw' };
    const node = await startNode();
    await restart([node], set);
    await restart([node], { 'keep-prefixes': undefined, requirepass: undefined });
    await withPassword(node, 'pw', 'CONFIG', 'SET', 'requirepass', '', 'keep-prefixes', '');
    await restart([node], set);
    expect(await withPassword(node, 'pw', 'CONFIG', 'GET', 'keep-prefixes')).toContain('session:');
  });

  it('applies a value that CONFIG SET has once tried, along with the rest', async () => {
    const node = await startNode({ 'maxmemory-policy': 'allkeys-tlru' });
    for (const policy of ['reloadable-tlru', 'allkeys-tlru'])
      await node.command('CONFIG', 'SET', 'maxmemory-policy', policy);
    await restart([node], { 'maxmemory-policy': 'reloadable-tlru', maxkeys: '5' });
    expect(await valueAt(node, 'maxmemory-policy')).toBe('reloadable-tlru');
    expect(await valueAt(node, 'maxkeys')).toBe('5');
  });

  it('waits with a higher maxmemory until every voter has the memory for it', async () => {
    const { cluster, n1, n2, n3 } = await start({ 'memory-limit': '256mb', maxmemory: '28mb' });
    const set = { 'memory-limit': '1gb', maxmemory: '29mb' };
    await restart([n2], set);
    for (let nth = 0; nth < 26; nth++) await n1.command('SETRANGE', `k${nth}`, 1_000_000, 'x');
    // The deciding node reaches the leader n2 well before the small node n3.
    await cluster.changeLeader(n2);
    cluster.cut(n1, n3);
    await restart([n1], set);
    cluster.heal();
    await pass(8000);
    expect(noticesOf(n1, 'pending-edit')[0]!.cause).toContain('the cache would shrink');
    expect(await valueAt(n1, 'maxmemory')).toBe(String(28 * 2 ** 20));
    await restart([n3], { 'memory-limit': '1gb' });
    await pass(3000);
    expect(await valueAt(n1, 'maxmemory')).toBe(String(29 * 2 ** 20));
  });

  it('waits with the whole edit while one of its values is a mistake', async () => {
    const node = await startNode();
    await restart([node], { 'keep-prefixes': 'lock:*', maxkeys: '5' });
    expect(await valueAt(node, 'maxkeys')).toBe('0');
    expect(noticesOf(node, 'pending-edit')[0]!.cause).toContain('not patterns');
    await restart([node], { 'keep-prefixes': 'lock:' });
    expect(await valueAt(node, 'keep-prefixes')).toBe('lock:');
    expect(await valueAt(node, 'maxkeys')).toBe('5');
  });
});

describe('nothing changes', () => {
  it('for a removed line, an empty value, another spelling or a fixed setting', async () => {
    const { n1, all } = await start({ maxkeys: '100', 'keep-prefixes': 'a:', 'max-ttl': '1h' });
    await n1.command('CONFIG', 'SET', 'max-ttl', '5');
    const set = { maxkeys: undefined, 'keep-prefixes': '', 'max-ttl': '3600', databases: '2' };
    await restart(all, set);
    const values = await Promise.all(Object.keys(set).map((name) => valueAt(n1, name)));
    expect(values).toEqual(['100', 'a:', '5', '16']);
  });

  it('at the first start after an upgrade, but the next edit counts', async () => {
    const { cluster, n1, all } = await start();
    await stopAndForgetConfiguration(cluster);
    for (const node of all) {
      edit(node, { maxkeys: '100' });
      await node.start();
      await pass(5000);
    }
    expect(noticesOf(n1, 'ignored-setting')).toHaveLength(1);
    await restart(all);
    expect(await valueAt(n1, 'maxkeys')).toBe('0');
    await restart(all, { maxkeys: '200' });
    expect(await valueAt(n1, 'maxkeys')).toBe('200');
  });

  it('when each node takes its edit back before a majority has it', async () => {
    const { n1, all } = await start({ maxkeys: '100' });
    await n1.command('CONFIG', 'SET', 'maxkeys', '300');
    for (const node of all) {
      for (const maxkeys of ['1', '2', '100']) await restart([node], { maxkeys });
    }
    expect(await valueAt(n1, 'maxkeys')).toBe('300');
  });

  it('when a line is missing for one start, and then returns', async () => {
    const node = await startNode({ maxkeys: '100' });
    await node.command('CONFIG', 'SET', 'maxkeys', '300');
    await restart([node], { maxkeys: undefined });
    expect(warningsOf(node)).toEqual([]);
    await restart([node], { maxkeys: '100' });
    expect(await valueAt(node, 'maxkeys')).toBe('300');
  });

  it('when all voters lose a line, but a notice says how to reset its value', async () => {
    const { n1, n2, n3 } = await start({ 'max-ttl': '60' });
    await restart([n1, n2], { 'max-ttl': undefined });
    expect(noticesOf(n1, 'leftover-setting')).toEqual([]);
    await restart([n3], { 'max-ttl': undefined });
    expect(noticesOf(n1, 'leftover-setting')).toMatchObject([
      { remedy: expect.stringContaining("CONFIG SET max-ttl '0'") },
    ]);
    expect(n3.log.filter(({ text }) => text.includes("max-ttl '60' is still in"))).toHaveLength(1);
    await n1.command('CONFIG', 'SET', 'max-ttl', '0');
    expect(noticesOf(n1, 'leftover-setting')).toEqual([]);
  });

  it('for an edit that 0.15.0 has seen during a rollback', async () => {
    const node = await startNode({ maxkeys: '100' });
    await node.command('CONFIG', 'SET', 'maxkeys', '300');
    node.disk.hasStartValues = true;
    await restart([node], { maxkeys: '200' });
    expect(await valueAt(node, 'maxkeys')).toBe('300');
    await restart([node], { maxkeys: '100' });
    expect(await valueAt(node, 'maxkeys')).toBe('100');
  });

  it('in the log at an ordinary start', async () => {
    const { n1, n2 } = await start({ maxkeys: '100' });
    const { settingsVersion } = n1.machine;
    await restart([n2]);
    expect(n1.machine.settingsVersion).toBe(settingsVersion);
  });
});

describe('CONFIG SET', () => {
  it("isn't overridden by unedited nodes, or by the last node of an applied edit", async () => {
    const { n1, n2, n3, all } = await start({ maxkeys: '100' });
    await restart([n1, n2], { maxkeys: '200' });
    await n3.command('CONFIG', 'SET', 'maxkeys', '300');
    await restart(all, { maxkeys: '200' });
    await restart(all);
    expect(await valueAt(n1, 'maxkeys')).toBe('300');
    expect(noticesOf(n3, 'ignored-setting')).toHaveLength(1);
    expect(noticesOf(n3, 'pending-edit')).toEqual([]);
  });

  it('is overridden by an edit that reaches its majority later', async () => {
    const { n1, n2, n3 } = await start({ maxkeys: '100' });
    await restart([n1], { maxkeys: '200' });
    await n3.command('CONFIG', 'SET', 'maxkeys', '300');
    await restart([n2], { maxkeys: '200' });
    expect(await valueAt(n1, 'maxkeys')).toBe('200');
  });
});

it("0.15.0's digests of earlier values are deleted once the level has risen", async () => {
  const node = (await startCluster({ nodes: 1, level: oldestPeer.level })).leader;
  const old = ['settled-edits/requirepass', 'edit-vote/requirepass/n1'];
  await node.server.sharedSettings.changeSettings(old.map((name) => [name, '[]']));
  node.sim.level = newestLevel();
  await restart([node]);
  const stored = () => old.map((name) => node.machine.clusterSetting(name));
  expect(stored()).toEqual(['[]', '[]']);
  await node.command('TGCACHE', 'RAISE-LEVEL');
  await pass(2500);
  expect(stored()).toEqual([null, null]);
});

describe('a restore', () => {
  async function backUpWith(change: (node: ScenarioNode) => Promise<unknown>) {
    const node = await startNode({ requirepass: 'first' });
    await change(node);
    await pass(2500);
    const backup = await backupOf(node);
    node.crash();
    return backup;
  }

  /** Also returns the passwords that the node has accepted at any time. */
  async function restore(backup: Uint8Array[], set: Record<string, string>) {
    const cluster = placeCluster({ nodes: 1, set: { 'restore-from': 'file', ...set } });
    const node = cluster.node('n1');
    node.sim.backup = backup;
    await node.start();
    const everAccepted = new Set<string>();
    await until(() => {
      const isServing = node.server.sharedSettings.settingsKnown === 'current';
      for (const password of ['saved', 'current']) {
        if (isServing && node.server.acl.passwordLogin('default', password))
          everAccepted.add(password);
      }
      return isServing && !node.server.editedSettings.isUndecided;
    });
    await pass(5000);
    return { node, everAccepted: [...everAccepted] };
  }

  const edited = (node: ScenarioNode) => restart([node], { requirepass: 'saved' });

  it("replaces a configured password with the restoring node's, and never accepts it", async () => {
    const { node, everAccepted } = await restore(await backUpWith(edited), {
      requirepass: 'current',
    });
    expect(everAccepted).toEqual(['current']);
    expect(await accepted(node, 'saved', 'current')).toEqual(['current']);
    expect(JSON.stringify(node.machine.clusterSettings(''))).not.toContain(hashPassword('saved'));
  });

  it('keeps a configured password if the restoring node has none', async () => {
    const { node } = await restore(await backUpWith(edited), {});
    expect(await accepted(node, 'saved', 'first')).toEqual(['saved']);
    // From then on, another password takes an ordinary edit.
    expect(node.server.acl.configuredPassword.isRestored).toBe(false);
  });

  it.each([
    ['CONFIG', 'SET', 'requirepass', 'saved'],
    ['ACL', 'SETUSER', 'default', 'resetpass', '>saved'],
  ])('keeps a password from %s %s, with a notice', async (...words) => {
    const backup = await backUpWith((node) => withPassword(node, 'first', ...words));
    const { node } = await restore(backup, { requirepass: 'current' });
    expect(await accepted(node, 'saved', 'current')).toEqual(['saved']);
    expect(noticesOf(node, 'ignored-setting')).toHaveLength(1);
  });
});

describe('requirepass', () => {
  it('changes on all nodes with CONFIG SET or an edit, and is never stored as text', async () => {
    const { n1, n2, n3, all } = await start({ requirepass: 'pw-first' });
    const passwords = ['pw-first', 'pw-second', 'pw-third'];
    await withPassword(n2, 'pw-first', 'CONFIG', 'SET', 'requirepass', 'pw-second');
    for (const node of all) expect(await accepted(node, ...passwords)).toEqual(['pw-second']);
    await restart([n1], { requirepass: 'pw-third' });
    for (const node of all) expect(await accepted(node, ...passwords)).toEqual(['pw-second']);
    const stored = [n1.machine.clusterSettings(''), n1.log];
    await restart([n2], { requirepass: 'pw-third' });
    for (const node of all) expect(await accepted(node, ...passwords)).toEqual(['pw-third']);
    expect(JSON.stringify([stored, n3.machine.clusterSettings(''), n2.log])).not.toContain('pw-');
    expect(warningsOf(n1).filter((text) => text.includes('requirepass'))).toHaveLength(1);
    for (const earlier of ['pw-first', 'pw-second'])
      expect(JSON.stringify(n3.machine.clusterSettings(''))).not.toContain(hashPassword(earlier));
    await restart(all, { requirepass: undefined });
    expect(await accepted(n1, ...passwords)).toEqual(['pw-third']);
  });

  it("closes the old password on a node that hasn't been restarted yet", async () => {
    const { n1, n2, n3 } = await start({ requirepass: 'old' });
    await restart([n1, n2], { requirepass: 'new' });
    expect(await accepted(n3, 'old', 'new')).toEqual(['new']);
  });

  it('never replaces a password from ACL SETUSER, even if the edit came first', async () => {
    const { n1, n2, all } = await start({ requirepass: 'old' });
    await restart([n1], { requirepass: 'new' });
    await withPassword(n2, 'old', 'ACL', 'SETUSER', 'default', 'resetpass', '>own');
    await restart(all, { requirepass: 'new' });
    await restart(all, { requirepass: 'newer' });
    expect(await accepted(n1, 'old', 'new', 'newer', 'own')).toEqual(['own']);
  });

  it('closes a cluster that ACL SETUSER has left without a password', async () => {
    const node = await startNode();
    await node.command('ACL', 'SETUSER', 'default', 'nopass');
    await restart([node], { requirepass: 'new' });
    expect(node.server.acl.defaultIsOpen).toBe(false);
    expect(warningsOf(node)).toEqual([]);
  });
});

describe('with shards that share their settings', () => {
  async function startTwo() {
    const [a, b] = await startShards(2, { nodes: 1, isShared: true });
    return [a.leader, b.leader] as const;
  }

  it('reaches all shards, and only a later edit of another shard repeats it', async () => {
    const [a, b] = await startTwo();
    const set = { 'keep-prefixes': 'lock:', maxkeys: '100' };
    await restart([b], set);
    expect([await valueAt(a, 'keep-prefixes'), await valueAt(a, 'maxkeys')]).toEqual([
      'lock:',
      '0',
    ]);
    await b.command('CONFIG', 'SET', 'keep-prefixes', 'job:');
    await restart([a, b]);
    expect(await valueAt(a, 'keep-prefixes')).toBe('job:');
    await restart([a], set);
    for (const node of [a, b]) {
      expect(await valueAt(node, 'keep-prefixes')).toBe('lock:');
      expect(await valueAt(node, 'maxkeys')).toBe('100');
    }
  });

  it('waits for the ordering shard, and says so', async () => {
    const [a, b] = await startTwo();
    a.crash();
    await restart([b], { 'keep-prefixes': 'lock:' });
    await until(() => noticesOf(b, 'pending-edit').length > 0);
    expect(noticesOf(b, 'pending-edit')[0]!.cause).toContain('CLUSTERDOWN');
    await a.start();
    await pass(20_000);
    for (const node of [a, b]) expect(await valueAt(node, 'keep-prefixes')).toBe('lock:');
  });
});
