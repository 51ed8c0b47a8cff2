/** The pairing of a prefix with its database, in virtual time. */
import { beforeEach, expect, it } from 'vitest';
import { agreedLimits } from '../../src/agreed-limits.js';
import { Level } from '../../src/levels.js';
import { causesAt, fill, prove, renew, report } from '../cluster/relay-commands.js';
import { ModelOutbox } from '../harness/caching/outbox.js';
import { hostApplications } from '../harness/scenario/applications.js';
import { pass, type ScenarioNode, startCluster, startNode } from '../harness/scenario/index.js';
import { moveSlots, restart, startShards } from '../harness/scenario/shards.js';
import { backupOf } from '../harness/sim/backups.js';
import { newDatabase, pair, startRelay } from './relays.js';

beforeEach(() => void hostApplications());

const { relayContestMs, relayLapseMs, relayRunningMs } = agreedLimits;
const staging = () => newDatabase({ id: '2/2', database: 'staging', address: 'staging:5432' });
const snapshot = () => newDatabase({ database: 'snapshot', address: 'copy:5432' });
const deadlinesAt = (node: ScenarioNode) => node.machine.keyspace.relayed.all;
const pairedWithProduction = "the prefix is paired with 'shop' (ID 1/1) at db:5432";

async function isCaching(node: ScenarioNode): Promise<boolean> {
  await fill(node, 'p:k', 'RELAYED');
  return (await node.command('GET', 'p:k')) !== null;
}

it.each([
  ['another database', staging],
  ['a snapshot at another address', snapshot],
])('the relay of %s is refused, and the established one carries on', async (_, other) => {
  const node = await startNode();
  const { relay, outbox } = await startRelay(node);
  await relay.close();
  await pass(relayContestMs);
  const refused = { exitCode: 3, message: expect.stringContaining(pairedWithProduction) };
  await expect(startRelay(node, other())).rejects.toMatchObject(refused);
  await pass(120_000);
  expect(causesAt(node)).toContainEqual(expect.stringContaining(pairedWithProduction));
  await startRelay(node, outbox);
  expect(causesAt(node)).toEqual([]);
  await expect(startRelay(node, other())).rejects.toMatchObject(refused);
  expect([await isCaching(node), causesAt(node).length]).toEqual([true, 1]);
});

it('a contest of a new pairing makes reads miss until an operator chooses', async () => {
  const cluster = await startCluster();
  const node = cluster.leader;
  const [stray, production] = [await startRelay(node, staging()), newDatabase()];
  expect(await isCaching(node)).toBe(true);
  await expect(startRelay(node, production)).rejects.toMatchObject({ exitCode: 3 });
  await pass(10_000);
  expect(await isCaching(node)).toBe(false);
  expect(causesAt(node)).toContainEqual(expect.stringMatching(/two databases.*staging:.*db:/));
  expect(await pair(node, production)).toBe(true);
  await pass(2000);
  expect([stray.refusals[0], await isCaching(node)]).toEqual([
    expect.stringContaining(pairedWithProduction),
    false,
  ]);
  await startRelay(node, production);
  expect(await isCaching(node)).toBe(true);
  await cluster.equalDigest();
});

it('a new address needs no clear, and no operator if it leads to the same server', async () => {
  const node = await startNode();
  const { relay } = await startRelay(node);
  await relay.close();
  await (await startRelay(node, newDatabase({ address: 'bouncer:6432' }))).relay.close();
  expect(deadlinesAt(node)[0]!.pairing!.addresses).toEqual(['db:5432', 'bouncer:6432']);
  expect(await pair(node, snapshot())).toBe(false);
  // The server at the old addresses may still be running, with rows that nobody changes any more.
  expect(deadlinesAt(node)[0]!.pairing!.addresses).toEqual(['copy:5432']);
  await expect(startRelay(node)).rejects.toMatchObject({ exitCode: 3 });
  await expect(startRelay(node, staging())).rejects.toMatchObject({ exitCode: 3 });
  await startRelay(node, snapshot());
  expect(await isCaching(node)).toBe(true);
});

it('a running relay survives a promotion, but stops if its address leads elsewhere', async () => {
  const node = await startNode();
  const { outbox, refusals } = await startRelay(node);
  Object.assign(outbox, { database: 'promoted', stored: null });
  await pass(6000);
  expect([await isCaching(node), refusals]).toEqual([true, []]);
  Object.assign(outbox, { id: '2/2', database: 'staging' });
  await pass(6000);
  expect(refusals[0]).toContain(pairedWithProduction);
  expect(await isCaching(node)).toBe(false);
});

it("a standby's address is never paired", async () => {
  const node = await startNode();
  const standby = newDatabase({ isStandby: true });
  await expect(startRelay(node, standby)).rejects.toMatchObject({ exitCode: 1 });
  await expect(pair(node, standby)).rejects.toThrow('db:5432 is a standby');
  expect([deadlinesAt(node), causesAt(node)]).toEqual([[], [expect.stringContaining('standby')]]);
});

it('a prefix with keys to lose is left alone until an operator consents', async () => {
  const [own, other] = [await startNode(), await startNode()];
  const { outbox } = await startRelay(own);
  await other.command('SET', 'p:session', 'ada');
  await expect(startRelay(other, outbox)).rejects.toThrow(
    /"p:session"\nThe database expected the /,
  );
  await expect(pair(other, outbox)).rejects.toThrow('relay pair --clear');
  expect([await other.command('KEYS', '*'), deadlinesAt(other)]).toEqual([['p:session'], []]);
  expect(causesAt(other)).toEqual([expect.stringContaining('keys that a relay would delete')]);
  expect(await pair(other, outbox, true)).toBe(true);
});

it.each([
  ['fills', true],
  ['a session', false],
])('a running relay meets a rebuilt cluster with %s', async (_, recovers) => {
  const [cluster, rebuilt] = [await startCluster({ nodes: 1 }), await startNode()];
  await (recovers ? fill(rebuilt, 'p:old') : rebuilt.command('SET', 'p:old', 'ada'));
  const { refusals } = await startRelay(cluster.leader);
  await restart(cluster, backupOf(rebuilt.sim));
  await pass(15_000);
  expect([await isCaching(cluster.leader), refusals.length === 0]).toEqual([recovers, recovers]);
  expect(await cluster.leader.command('GET', 'p:old')).toBe(recovers ? null : 'ada');
});

it('the refusal of a prefix without a deadline stays reported until it is dismissed', async () => {
  const node = await startNode();
  await node.command('HSET', 'p:cart', 'item', 1);
  await expect(startRelay(node)).rejects.toMatchObject({ exitCode: 3 });
  await pass(120_000);
  expect(causesAt(node)).toEqual([expect.stringContaining('was refused')]);
  await node.command('TGCACHE', 'RELAY-RETIRE', 'p:', 'BEGIN');
  expect([causesAt(node), await node.command('EXISTS', 'p:cart')]).toEqual([[], 1]);
});

it('a write that the prefix refuses rolls back its script or transaction', async () => {
  const node = await startNode();
  await startRelay(node);
  const script = "redis.call('INCR', 'other') redis.pcall('SET', 'p:k', 'v')";
  await expect(node.command('EVAL', script, 0)).rejects.toThrow('is a relayed prefix');
  const client = await node.connect();
  for (const refused of [
    ['INCR', 'p:n'],
    ['RENAME', 'other', 'p:k'],
  ]) {
    const replies = await client.pipeline([['MULTI'], ['INCR', 'other'], refused, ['EXEC']]);
    expect(String(replies.at(-1))).toMatch(/EXECABORT .* is a relayed prefix/);
  }
  expect(await node.command('EXISTS', 'other')).toBe(0);
});

it('a pairing without a proof hides its values while the relay is trying', {
  tags: 'release',
}, async () => {
  const node = await startNode();
  await startRelay(node, new ModelOutbox());
  await fill(node, 'p:old');
  for (let waitedMs = 0; waitedMs < 1.5 * relayLapseMs; waitedMs += 200) {
    expect(await node.command('GET', 'p:old')).toBeNull();
    await pass(200);
  }
  expect(await fill(node, 'p:k', 'RELAYED')).toBeNull();
});

it('a pairing without a proof lapses after its relay has stopped', async () => {
  const node = await startNode();
  await (await startRelay(node, new ModelOutbox())).relay.close();
  await pass(relayLapseMs - 3000);
  expect(deadlinesAt(node)).toHaveLength(1);
  await pass(4000);
  expect([deadlinesAt(node), causesAt(node)]).toEqual([[], []]);
});

it('a pairing without a proof ends as soon as the prefix has something to lose', async () => {
  const node = await startNode();
  const { outbox, refusals } = await startRelay(node, new ModelOutbox());
  await node.command('SET', 'p:dropped', '', 'PXAT', 1);
  expect(deadlinesAt(node)[0]!.pairing!.lapsesAtMs).toBeGreaterThan(node.machine.keyspace.nowMs);
  await node.command('SET', 'p:session', 'ada');
  outbox.watch('{id}');
  await pass(3000);
  expect(await node.command('GET', 'p:session')).toBe('ada');
  expect(refusals[0]).toContain('keys that a relay would delete');
});

it('a corrected relay replaces a pairing that never had a proof', async () => {
  const node = await startNode();
  await (await startRelay(node, Object.assign(new ModelOutbox(), { id: '2/2' }))).relay.close();
  await pass(relayRunningMs);
  await startRelay(node);
  expect(await isCaching(node)).toBe(true);
});

it('a prefix without a watch misses, unless the application invalidates it', async () => {
  const node = await startNode();
  const { relay, outbox } = await startRelay(node, new ModelOutbox());
  expect(await isCaching(node)).toBe(false);
  expect(causesAt(node)).toEqual([expect.stringContaining('no table is watched')]);
  await relay.close();
  await startRelay(node, outbox, true);
  expect([await isCaching(node), causesAt(node)]).toEqual([true, []]);
});

it("an older relay's prefix keeps working without a watch, with a notice", async () => {
  const node = await startNode();
  await node.command('SET', 'p:plain', 'row');
  await prove(node);
  const { outbox } = await startRelay(node, new ModelOutbox());
  const notices = () => node.server.diagnosis.notices().map(({ check }) => check);
  expect([await isCaching(node), causesAt(node)]).toEqual([true, []]);
  expect(notices()).toContain('unwatched-prefix');
  outbox.watch('{id}');
  await pass(3000);
  expect(notices()).not.toContain('unwatched-prefix');
});

it("an older relay can't move a paired prefix's deadline", async () => {
  const node = await startNode();
  await (await startRelay(node)).relay.close();
  await pass(6000);
  await node.command('SET', 'p:\0source:', '{"proofs":"proof "}');
  expect(await renew(node, await report(node))).toBe(0);
  expect(causesAt(node)).toEqual([expect.stringContaining('no relay is running')]);
});

it('a relay leaves an older level alone, and pairs once that is raised', async () => {
  const cluster = await startCluster({ nodes: 1, level: Level.pairedRelays - 1 });
  const node = cluster.leader;
  await node.stop();
  node.sim.level = Level.pairedRelays;
  await node.start();
  await cluster.ready();
  await fill(node);
  const outbox = newDatabase();
  await expect(startRelay(node, outbox)).rejects.toThrow('relay pair --clear');
  expect(await pair(node, outbox, true)).toBe(true);
  await startRelay(node, outbox);
  await fill(node);
  expect(await node.command('GET', 'p:k')).toBe('row');
  expect([node.machine.level, deadlinesAt(node)[0]!.pairing]).toEqual([15, undefined]);
  await node.command('TGCACHE', 'RAISE-LEVEL');
  await pass(6000);
  expect(deadlinesAt(node)[0]!.pairing).toMatchObject({ id: '1/1', lapsesAtMs: null });
  expect(await node.command('GET', 'p:k')).toBe('row');
});

it('a pairing survives a restore, and follows its slots to a new shard', async () => {
  const [a, b] = await startShards(2, { nodes: 1 });
  const outbox = newDatabase();
  await pair(a.leader, outbox);
  await moveSlots(a, b, [4000, 12_000]);
  await restart(b, backupOf(b.leader.sim));
  expect(deadlinesAt(b.leader)[0]!.pairing).toEqual(deadlinesAt(a.leader)[0]!.pairing);
  expect(deadlinesAt(b.leader)[0]!.pairing).toMatchObject({ id: '1/1' });
});

it('refuses a malformed description of a database', async () => {
  const node = await startNode();
  const send = (...words: string[]) =>
    node.command('TGCACHE', 'RELAY-PAIR', 'p:\0source:', 'p:', ...words);
  await expect(send('NOW', '1', 'shop', 'db', 's', 'SOME')).rejects.toThrow('syntax');
  await expect(send('FORCE', '1', 'shop', 'db', 's', 'ALL')).rejects.toThrow('syntax');
  for (const name of ['', 'a\r\nb', 'x'.repeat(301)])
    await expect(send('FORCE', '1', name, 'db', 's', 'SOME')).rejects.toThrow('1 to 300 bytes');
});
