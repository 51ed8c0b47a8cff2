import { afterEach, describe, expect, it } from 'vitest';
import { oldestPeer } from '../../../../src/levels.js';
import { type TestCluster, waitFor } from '../../../harness/processes/clusters.js';
import { missing, Writers } from '../../../harness/processes/writers.js';
import { releases } from './releases.js';
import { VersionedCluster } from './versions.js';

const peers = releases.filter(([, level]) => level >= oldestPeer.level);
const older = releases.filter(([, level]) => level < oldestPeer.level);
let cluster: VersionedCluster;
afterEach(() => cluster.nodes.destroy());

const loops =
  "for n = 1, 1000 do redis.call('SET', KEYS[1], n) end return redis.status_reply('OK')";
const forwarded = [
  ['SET', 'short', 'v'],
  ['SET', 'long', 'x'.repeat(300_000)],
  ['EVAL', loops, '1', 'slow'],
];

/** Sends writes through this follower. */
async function forwards(nodes: TestCluster, id: string): Promise<void> {
  for (const command of forwarded) {
    const answer = () => nodes.command(id, ...command).catch((error: Error) => error.message);
    // A busy machine may lose its leader at any time.
    await waitFor('a leader', async () => {
      const reply = await answer();
      if (!/^(TRYAGAIN|UNCERTAIN|CLUSTERDOWN)/.test(String(reply))) expect(reply).toBe('OK');
      return reply === 'OK' || null;
    });
  }
}

/** Commands for several types of values, each with a level that knows it. */
const data = [
  [1, 'SET expiring v EX 3600'],
  [1, 'INCR counter'],
  [1, 'GET counter'],
  [4, 'HSET hash field v'],
  [4, 'SADD set a 1'],
  [4, 'ZINCRBY scores 1.5 a'],
  [4, 'RPUSH list a b'],
  [3, 'EVAL return(redis.call("INCR","scripted")) 0'],
  [5, 'XADD stream * field v'],
  [8, 'JSON.SET document $ {"a":[1]}'],
] as const;

/** After the upgrade, each node loads a different part of the data from an old snapshot. */
async function writeOldData(nodes: TestCluster, level: number): Promise<void> {
  for (const id of ['n1', 'n3']) {
    const leader = await nodes.leader();
    for (const [since, line] of data)
      if (since <= level) await nodes.command(leader, ...line.split(' '));
    // The first release has no SAVE.
    if (level > 1) await nodes.command(id, 'SAVE');
  }
}

async function findsNoDifference(nodes: TestCluster): Promise<void> {
  const leader = await nodes.leader();
  await nodes.command(leader, 'TGCACHE', 'RAISE-LEVEL');
  const rows = (await nodes.command(leader, 'TGCACHE', 'VERIFY')) as unknown[][];
  expect(rows.map(([, result]) => String(result))).toEqual(['equal', 'equal', 'equal']);
  expect(nodes.mismatches()).toEqual([]);
  // The cluster never chose a policy, and keeps the default of its release.
  const policy = (await nodes.command(leader, 'CONFIG', 'GET', 'maxmemory-policy')) as unknown[];
  expect(String(policy[1])).toBe('allkeys-tlru');
}

const title = 'of release %s is upgraded under load and back, and loses no write';
describe('a cluster', () => {
  it.for(peers)(title, async ([release, level]) => {
    let storage: string | undefined;
    cluster = await VersionedCluster.start(release, { env: () => ({ TGCACHE_STORAGE: storage }) });
    const { nodes } = cluster;
    await writeOldData(nodes, level);
    const writers = new Writers(nodes, 8);
    const load = () => {
      const before = writers.acknowledged.size;
      return waitFor('load', () => writers.acknowledged.size > before + 500 || null);
    };
    await load();
    await cluster.replace('n1', 'next');
    await cluster.lead('n1');
    await load();
    const refusal = 'n2 runs an older version, n3 runs an older version';
    await expect(nodes.command('n1', 'SHOUT', 'k', 'v')).rejects.toThrow(refusal);
    await forwards(nodes, 'n2');
    // A node of 0.4.0 changes its layout here. The old release must read that one too.
    storage = 'leveldb';
    await cluster.replace('n2', 'next');
    storage = undefined;
    // SAVE is refused while the node is still rewriting its snapshot in the new layout.
    await waitFor('a snapshot', () => nodes.command('n2', 'SAVE'));
    await cluster.lead('n3');
    await forwards(nodes, 'n2');
    await load();
    await cluster.replace('n3', 'next');
    await load();
    const layoutOf = async (id: string) => (await nodes.info(id, 'persistence')).get('storage');
    const created = release === '0.4.0' ? 'files' : 'leveldb';
    expect(await Promise.all(nodes.ids.map(layoutOf))).toEqual([created, 'leveldb', created]);
    // The way back, to a leader of the old release.
    await cluster.replace('n2', release);
    await cluster.lead('n2');
    await load();
    await cluster.replace('n2', 'next');
    await writers.stop();
    expect(await missing(nodes, writers.acknowledged)).toEqual([]);
    await nodes.equalDigest();
    await cluster.works(level);
    expect(await nodes.command(await nodes.leader(), 'SHOUT', 'k', 'v')).toBe('OK');
    await nodes.equalDigest();
    await findsNoDifference(nodes);
    await cluster.refusesToGoBack('n2', release);
    await cluster.isNotTakenIn('n4', release);
  });

  it.for(peers)('of release %s has equal data after an upgrade of all nodes', async (each) => {
    const [release, level] = each;
    cluster = await VersionedCluster.start(release);
    await writeOldData(cluster.nodes, level);
    await cluster.replaceAll('this');
    await findsNoDifference(cluster.nodes);
  });

  const atOnce = 'of release %s is told to upgrade all nodes, and keeps its data when it does';
  it.for(older)(atOnce, async ([release, level]) => {
    cluster = await VersionedCluster.start(release);
    const { nodes } = cluster;
    await writeOldData(nodes, level);
    await cluster.lead('n2');
    await nodes.command('n2', 'SET', 'before', 'v');
    await cluster.restart('n1', 'this');
    const advice = 'n1 requires nodes of release 0.4.0 or later: start a newer version';
    const isAdvised = () => nodes.ids.every((id) => nodes.log(id).includes(advice)) || null;
    await waitFor('the advice in all logs', isAdvised);
    await nodes.command(await nodes.leader(), 'SET', 'meanwhile', 'v');
    await cluster.replaceAll('this');
    const values = (await nodes.command('n1', 'MGET', 'before', 'meanwhile')) as unknown[];
    expect(values.map(String)).toEqual(['v', 'v']);
    await cluster.works(level);
    await forwards(nodes, (await nodes.followers())[0]!);
    await nodes.equalDigest();
    await findsNoDifference(nodes);
  });
});
