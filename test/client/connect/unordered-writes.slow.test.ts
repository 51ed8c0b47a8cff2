/** Below the level of ordered sessions, a refused write is only resent if that keeps the order. */
import { beforeEach, expect, it } from 'vitest';
import { Level } from '../../../src/levels.js';
import { hostApplications } from '../../harness/scenario/applications.js';
import { pass } from '../../harness/scenario/index.js';
import { startMixed } from '../../harness/scenario/situations.js';
import { cacheAt, connectTo, outcomeOf } from '../application.js';
import { refuseWrites } from './refusals.js';

beforeEach(hostApplications);

const oldLevel = Level.orderedSessions - 1;

async function start() {
  const cluster = await startMixed(oldLevel);
  const client = await connectTo(cluster.leader);
  await client.set('k', 'old');
  /** Makes calls while the leader refuses a command for three seconds. */
  const whileRefusing = async (name: string, call: () => Promise<unknown>[]) => {
    const release = refuseWrites(cluster.leader, name);
    const outcomes = Promise.all(call().map(outcomeOf));
    await pass(3000);
    release();
    return outcomes;
  };
  return { cluster, client, whileRefusing };
}

it('a write or transaction that is overtaken fails, and is never executed', async () => {
  const { client, whileRefusing } = await start();
  const set = () => [client.set('k', 'new'), client.del('k')];
  expect(await whileRefusing('set', set)).toEqual(['TIMEOUT', 1]);
  const multi = () => [client.multi().set('k', 'new').exec(), client.del('k')];
  expect(await whileRefusing('exec', multi)).toEqual(['TIMEOUT', 0]);
  await pass(1000);
  expect(await client.get('k')).toBeNull();
});

it('a pipeline that is refused as a whole is resent in order', async () => {
  const { client, whileRefusing } = await start();
  const pushes = () => [...'abcd'].map((each) => client.rPush('list', each));
  expect(await whileRefusing('rpush', pushes)).toEqual([1, 2, 3, 4]);
});

it('a write fails if the reply to a later one is lost', async () => {
  const { cluster, client } = await start();
  const { leader, nodes } = cluster;
  refuseWrites(leader, 'set');
  for (const { disk } of nodes) disk.hold();
  const outcomes = Promise.all([client.set('k', 'new'), client.del('k')].map(outcomeOf));
  await pass(1650);
  leader.crash();
  for (const { disk } of nodes) disk.release();
  expect([await outcomes, await client.get('k')]).toEqual([['TIMEOUT', 1], null]);
});

it('a pipeline moves on from a node that closes the connection after its refusal', async () => {
  const { cluster, client } = await start();
  Object.defineProperty(cluster.leader.parts.state, 'isWrong', { value: true });
  const pushes = [...'abcd'].map((each) => outcomeOf(client.rPush('list', each)));
  expect(await Promise.all(pushes)).toEqual([1, 2, 3, 4]);
});

it("the retry of a deletion doesn't undo the write that has overtaken it", async () => {
  const { cluster, whileRefusing } = await start();
  const cache = await cacheAt(cluster.leader);
  await cache.set('k', 'old');
  // Only the value's deletion is refused, and not the deletions of the library's own keys.
  const gate = {
    mayHold: true,
    holds: ({ name }: { name: string }, args: { text(at: number): string }) =>
      name === 'del' && args.text(1) === 'p:k',
  };
  const hold = cluster.leader.group.hooks.holdWrites(gate);
  const calls = () => [cache.delete('k'), cache.set('k', 'new')];
  expect(await whileRefusing('none', calls)).toEqual(['UNCERTAIN', undefined]);
  hold.release();
  await pass(3000);
  expect(await cluster.leader.command('GET', 'p:k')).toBe('"new"');
});

it("a client doesn't raise the level, but orders its writes once it has risen", async () => {
  const { cluster, client, whileRefusing } = await start();
  const older = cluster.node('n3');
  await older.stop();
  older.sim.level = Level.orderedSessions;
  await older.start();
  await cluster.ready();
  await (await connectTo(cluster.leader)).set('other', 'v');
  await pass(3000);
  await client.set('k', 'old');
  expect(cluster.leader.group.level).toBe(oldLevel);

  const pushes: Promise<number>[] = [];
  const raised = cluster.leader.command('TGCACHE', 'RAISE-LEVEL');
  for (; pushes.length < 400; await pass(3)) pushes.push(client.rPush('list', 'a'));
  await raised;
  expect(await Promise.all(pushes)).toEqual(pushes.map((_, nth) => nth + 1));
  const calls = () => [client.set('k', 'new'), client.del('k')];
  expect(await whileRefusing('set', calls)).toEqual(['OK', 1]);
});
