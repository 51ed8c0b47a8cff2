/** TGCACHE ONCE over real processes: what was lost on its way is sent again, and done once. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { howMany } from '../full.js';
import { TestCluster, waitFor } from '../system/harness.js';
import { PlainClient } from '../system/plain-client.js';
import { RetryingClient } from '../system/retrying-client.js';

const rounds = howMany(2, 10, 4);
const inFlight = 200;

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await TestCluster.start();
});
afterAll(() => cluster.destroy());

async function newClient(): Promise<RetryingClient> {
  const session = await cluster.command(await cluster.leader(), 'TGCACHE', 'SESSION');
  return new RetryingClient(
    cluster.ids.map((id) => cluster.port(id)),
    String(session),
  );
}

it('TGCACHE GET is never stale, also where other reads may be', async () => {
  const [follower] = (await cluster.followers()) as [string];
  await cluster.command(follower, 'CONFIG', 'SET', 'replica-reads', 'local');
  const client = new PlainClient([cluster.port(follower)], cluster.port(follower));
  try {
    expect(await client.command('READONLY')).toBe('OK');
    let place = 0;
    for (let value = 0; value < 50; value++) {
      await cluster.command(await cluster.leader(), 'SET', 'k', String(value));
      const [at, read] = (await client.command('TGCACHE', 'GET', 'k')) as [string, string];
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
      const leader = await cluster.leader();
      const commands = client.numbered(Array.from({ length: inFlight }, () => ['INCR', 'n']));
      await client.sendDeaf(cluster.port(leader), commands);
      // In every other round they were done, and only the answers are lost. If another leader was
      // elected meanwhile, they may not have been done.
      const count = async () => Number(await cluster.command(leader, 'GET', 'n'));
      const isReplaced = async () => (await cluster.leader()) !== leader;
      if (round % 2 === 0) {
        await waitFor(
          'INCRs',
          async () => (await count()) > seen.size || (await isReplaced()) || null,
        );
      }
      await cluster.kill(leader);
      for (const answer of await client.answers(commands)) seen.add(answer);
      cluster.restart(leader);
      expect(seen.size).toBe((round + 1) * inFlight);
      expect(await cluster.command(await cluster.leader(), 'GET', 'n')).toBe(String(seen.size));
    }
    await cluster.ready();
    await cluster.equalDigest();
  }, 600_000);

  it('returns the first answer through any node, and after a restart of all nodes', async () => {
    const session = String(await cluster.command(await cluster.leader(), 'TGCACHE', 'SESSION'));
    const once = ['TGCACHE', 'ONCE', session, '1', 'INCR', 'm'];
    expect(await cluster.command(await cluster.leader(), ...once)).toBe(1);
    // One snapshot has it, and where there is none the log.
    await cluster.command(await cluster.leader(), 'SAVE');
    await cluster.killAll();
    for (const id of cluster.ids) cluster.restart(id);
    await cluster.ready();
    for (const id of cluster.ids) {
      await cluster.command(id, 'CONFIG', 'SET', 'follower-writes', 'forward');
      expect(await cluster.command(id, ...once)).toBe(1);
    }
    await cluster.equalDigest();
  });
});
