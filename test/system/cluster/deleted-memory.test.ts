/**
 * A client replaces or deletes large values as fast as it can, with every write that does so, and
 * the processes stay small. ../statemachine/deleted-memory.compute.test.ts does it without nodes.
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

/** A busy leader may refuse commands. A later one may then miss the key that they would create. */
function unexpectedErrors(replies: readonly string[]): string[] {
  const firstRefusal = replies.findIndex((reply) => reply.startsWith('-TRYAGAIN '));
  return replies.filter((reply, at) => {
    const followsRefusal = firstRefusal >= 0 && at >= firstRefusal;
    return (
      reply.startsWith('-') && !(followsRefusal && /^-(TRYAGAIN |ERR no such key)/.test(reply))
    );
  });
}

describe('large values that are replaced again and again', () => {
  const { sources, rounds } = largeChanges(members);
  const names = [...new Set([...first, ...Object.keys(rounds)])];
  const tried = names
    .slice(0, byTier({ usual: first.length, full: names.length }))
    .map((name) => [name, rounds[name]!] as const);
  let cluster: TestCluster;

  beforeAll(async () => {
    cluster = await TestCluster.start({ set: [`maxmemory=${maxmemoryMb}mb`] });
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
    async (_, commands) => {
      const pipe = await RespPipe.open(cluster.port(await cluster.leader()), 2);
      await pipe.ask([['DEL', 'x', 'y']]);
      let most = 0;
      for (let round = 0; round < roundsInAll; round += roundsTogether) {
        const replies = await pipe.ask(Array(roundsTogether).fill(commands).flat());
        expect(unexpectedErrors(replies.map(({ raw }) => raw))).toEqual([]);
        most = Math.max(most, ...(await resident()));
      }
      pipe.close();
      expect(most).toBeLessThan(maxmemoryMb + 200);
    },
  );
});
