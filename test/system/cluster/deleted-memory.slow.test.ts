/**
 * A client replaces or deletes large values as fast as it can, with every write that does so, and
 * the processes stay small. A test of this name in ../statemachine does it without nodes.
 */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { RespPipe } from '../../harness/conformance/resp-pipe.js';
import { TestCluster } from '../../harness/processes/clusters.js';
import { byTier } from '../../harness/tiers/by-tier.js';
import { largeChanges } from '../../statemachine/large-changes.js';

const MiB = 1024 * 1024;
const maxmemoryMb = 128;
const roundsInAll = byTier({ usual: 10, full: 200 });
/** The short form tries only these: a slow write for each type, and the deletion of all keys. */
const first = [
  'getex',
  'hpexpire',
  'sinterstore',
  'rpop',
  'bzmpop',
  'xdelex',
  'json.mset',
  'flushdb',
];
const roundsTogether = 5;
/** Members of each value; all values together have about 20 MB. */
const members = 16_000;

describe('large values that are replaced again and again', () => {
  const { sources, rounds } = largeChanges(members);
  const names = [...new Set([...first, ...Object.keys(rounds)])];
  const chosen = names.slice(0, byTier({ usual: first.length, full: names.length }));
  // Keep the order of `rounds`, because its last writes delete the sources of the others.
  const tried = Object.entries(rounds).filter(([name]) => chosen.includes(name));
  let cluster: TestCluster;

  beforeAll(async () => {
    cluster = await TestCluster.start({
      set: [`maxmemory=${maxmemoryMb}mb`, 'maxmemory-policy=allkeys-tlru'],
    });
    const pipe = await RespPipe.open(cluster.port(await cluster.leader()), 2);
    await pipe.ask(sources);
    pipe.close();
  });
  afterAll(() => cluster.destroy());

  async function resident(): Promise<number[]> {
    const infos = await Promise.all(cluster.ids.map((id) => cluster.info(id, 'memory')));
    return infos.map((info) => Number(info.get('used_memory_rss')) / MiB);
  }

  it.each(tried)(
    '%s takes no more memory than maxmemory and 200 MB, on any node',
    { timeout: 600_000 },
    async (name, commands) => {
      const pipe = await RespPipe.open(cluster.port(await cluster.leader()), 2);
      const [, sourcesLeft] = await pipe.ask([
        ['DEL', 'x', 'y'],
        ['EXISTS', 'set'],
      ]);
      expect(sourcesLeft!.raw).toBe(name === 'flushall' ? ':0\r\n' : ':1\r\n');
      let most = 0;
      for (let round = 0; round < roundsInAll; round += roundsTogether) {
        const replies = await pipe.ask(Array(roundsTogether).fill(commands).flat());
        // A busy leader may refuse some of them.
        const errors = replies.filter(({ raw }) => /^-(?!TRYAGAIN )/.test(raw));
        expect(errors).toEqual([]);
        most = Math.max(most, ...(await resident()));
      }
      pipe.close();
      expect(most).toBeLessThan(maxmemoryMb + 200);
    },
  );
});
