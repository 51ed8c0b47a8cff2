import { afterEach, describe, expect, it, onTestFinished } from 'vitest';
import { MiB } from '../../../../src/limits.js';
import { type TestCluster, waitFor } from '../../../harness/processes/clusters.js';
import { PlainClient } from '../../../harness/processes/plain-client.js';
import { missing, Writers } from '../../../harness/processes/writers.js';
import { lastRelease } from './releases.js';
import { VersionedCluster } from './versions.js';

const { level } = lastRelease;
let cluster: VersionedCluster;
afterEach(() => cluster.nodes.destroy());

const loops =
  "for n = 1, 1000 do redis.call('SET', KEYS[1], n) end return redis.status_reply('OK')";
const forwarded = [
  ['SET', 'short', 'v'],
  ['SET', 'long', 'x'.repeat(300_000)],
  ['EVAL', loops, '1', 'slow'],
];

async function writes(send: () => Promise<unknown>): Promise<void> {
  // A busy machine may lose its leader at any time.
  const outcome = await waitFor('a leader', async () => {
    const reply = await send().catch((error: Error) => error);
    const text = reply instanceof Error ? reply.message : String(reply);
    return /^(TRYAGAIN|UNCERTAIN|CLUSTERDOWN)/.test(text) ? null : text;
  });
  expect(outcome).toBe('OK');
}

/** Sends writes through this follower. */
async function forwards(nodes: TestCluster, id: string): Promise<void> {
  for (const command of forwarded) await writes(() => nodes.command(id, ...command));
}

const data = [
  'SET expiring v EX 3600',
  'INCR counter',
  'GET counter',
  'HSET hash field v',
  'SADD set a 1',
  'ZINCRBY scores 1.5 a',
  'RPUSH list a b',
  'EVAL return(redis.call("INCR","scripted")) 0',
  'XADD stream * field v',
  'JSON.SET document $ {"a":[1]}',
];

/** After the upgrade, each node loads a different part of the data from an old snapshot. */
async function writeOldData(nodes: TestCluster): Promise<void> {
  for (const id of ['n1', 'n3']) {
    const leader = await nodes.leader();
    for (const line of data) await nodes.command(leader, ...line.split(' '));
    await nodes.command(id, 'SAVE');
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
  expect(String(policy[1])).toBe('reloadable-tlru');
}

describe('a cluster of the last release', () => {
  it('is upgraded under load and back, and loses no write', async () => {
    let storage: string | undefined;
    cluster = await VersionedCluster.start('last', { env: () => ({ TGCACHE_STORAGE: storage }) });
    const { nodes } = cluster;
    await writeOldData(nodes);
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
    // This node changes its layout here. The last release must read that one too.
    storage = 'files';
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
    expect(await Promise.all(nodes.ids.map(layoutOf))).toEqual(['leveldb', 'files', 'leveldb']);
    // The way back, to a leader of the old release.
    await cluster.replace('n2', 'last');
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
    await cluster.refusesToGoBack('n2', 'last');
    await cluster.isNotTakenIn('n4', 'last');
  });

  it("doesn't keep a newer follower's large writes waiting", async () => {
    cluster = await VersionedCluster.start('last', { set: ['memory-limit=512mb'] });
    await cluster.replace('n2', 'this');
    await cluster.lead('n1');
    // This client gives up long before the follower would stop waiting.
    const port = cluster.nodes.port('n2');
    const client = new PlainClient([port], port);
    onTestFinished(() => client.close());
    // At this size, the follower asks whether the first write is applied before it reads the next.
    const value = 'x'.repeat(17 * MiB);
    for (const key of ['first', 'second']) await writes(() => client.command('SET', key, value));
  });

  it('has equal data after an upgrade of all nodes', async () => {
    cluster = await VersionedCluster.start('last');
    await writeOldData(cluster.nodes);
    await cluster.replaceAll('this');
    await findsNoDifference(cluster.nodes);
  });
});
