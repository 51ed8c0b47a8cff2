/** TGCACHE ONCE: what was lost on its way is sent again, and done once. */
import { beforeAll, describe, expect, it } from 'vitest';
import { type Cluster, type ScenarioNode, startCluster, until } from '../harness/scenario/index.js';
import { byTier } from '../harness/tiers/by-tier.js';
import { RetryingClient } from './retrying-client.js';

const rounds = byTier({ usual: 2, full: 10 });
const inFlight = 200;

let cluster: Cluster;
beforeAll(async () => {
  cluster = await startCluster();
});

async function newClient(): Promise<RetryingClient> {
  const session = await cluster.leader.command('TGCACHE', 'SESSION');
  return new RetryingClient(
    cluster.nodes.map((node) => node.port),
    String(session),
  );
}

it('TGCACHE GET is never stale, also where other reads may be', async () => {
  const [follower] = cluster.followers as [ScenarioNode];
  await follower.command('CONFIG', 'SET', 'replica-reads', 'local');
  const client = await follower.connect();
  try {
    expect(await client.reply('READONLY')).toBe('OK');
    let place = 0;
    for (let value = 0; value < 50; value++) {
      await cluster.leader.command('SET', 'k', String(value));
      const [at, read] = (await client.reply('TGCACHE', 'GET', 'k')) as [string, string];
      expect(read).toBe(String(value));
      expect(Number(at)).toBeGreaterThan(place);
      place = Number(at);
    }
  } finally {
    client.close();
  }
});

describe('TGCACHE ONCE', () => {
  it('requirement 31: applies each INCR once although the leader is killed', async () => {
    const client = await newClient();
    const seen = new Set<unknown>();
    for (let round = 0; round < rounds; round++) {
      const leader = cluster.leader;
      const commands = client.numbered(Array.from({ length: inFlight }, () => ['INCR', 'n']));
      await client.sendDeaf(leader.port, commands);
      // In every other round they were applied, and only the answers are lost. In the others they
      // are in the logs of the followers at most.
      const applied = leader.machine.appliedIndex;
      if (round % 2 === 0) await until(() => leader.machine.appliedIndex > applied);
      else await until(() => leader.sim.core!.lastLogIndex > applied);
      leader.crash();
      for (const answer of await client.answers(commands)) seen.add(answer);
      await leader.start();
      await cluster.ready();
      expect(seen.size).toBe((round + 1) * inFlight);
      expect(await cluster.leader.command('GET', 'n')).toBe(String(seen.size));
    }
    await cluster.ready();
    await cluster.equalDigest();
  });

  it('returns the first answer through any node, and after a restart of all nodes', async () => {
    const session = String(await cluster.leader.command('TGCACHE', 'SESSION'));
    const once = ['TGCACHE', 'ONCE', session, '1', 'INCR', 'm'];
    expect(await cluster.leader.command(...once)).toBe(1);
    // One snapshot has it, and where there is none the log.
    await cluster.leader.command('SAVE');
    for (const node of cluster.nodes) node.crash();
    for (const node of cluster.nodes) await node.start();
    await cluster.ready();
    for (const node of cluster.nodes) {
      await node.command('CONFIG', 'SET', 'follower-writes', 'forward');
      expect(await node.command(...once)).toBe(1);
    }
    await cluster.equalDigest();
  });
});
