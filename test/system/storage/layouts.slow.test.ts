/** The data directory of a real node: what LevelDB holds, and changes of the setting `storage`. */
import { readdirSync } from 'node:fs';
import path from 'node:path';
import { ClassicLevel } from 'classic-level';
import { afterEach, expect, it } from 'vitest';
import { TestCluster } from '../../harness/processes/clusters.js';

let cluster: TestCluster;
afterEach(() => cluster.destroy());

const snapshotFiles = () =>
  readdirSync(cluster.node('n1').dataDir).filter((name) => name.startsWith('snapshot-'));

/** Reads pairs with nothing but classic-level. A key is group u32, kind u8 and numbers. */
async function pairsOfKind(database: string, kind: number): Promise<[Buffer, Buffer][]> {
  const db = new ClassicLevel<Buffer, Buffer>(path.join(cluster.node('n1').dataDir, database), {
    keyEncoding: 'buffer',
    valueEncoding: 'buffer',
    createIfMissing: false,
  });
  const pairs = await db.iterator().all();
  await db.close();
  return pairs.filter(([key]) => key[4] === kind);
}

it('classic-level alone reads the entries and the snapshot of a stopped node', async () => {
  cluster = await TestCluster.start({ nodes: 1 });
  expect((await cluster.info('n1', 'persistence')).get('storage')).toBe('leveldb');
  await cluster.command('n1', 'SET', 'early', 'before the snapshot');
  await cluster.command('n1', 'SAVE');
  await cluster.command('n1', 'SET', 'late', 'after the snapshot');
  const last = Number((await cluster.raft('n1')).get('last_log_index'));
  expect(await cluster.terminate('n1')).toBe(0);

  const entries = await pairsOfKind('log', 1);
  const indexes = entries.map(([key]) => Number(key.readBigUInt64BE(5)));
  expect(indexes.slice(0, last)).toEqual(Array.from({ length: last }, (_, at) => at + 1));
  const log = Buffer.concat(entries.map(([, value]) => value));
  expect(['before', 'after'].map((when) => log.includes(`${when} the snapshot`))).toEqual([
    true,
    true,
  ]);
  expect(await pairsOfKind('snapshots', 2)).toHaveLength(1);
  const chunks = await pairsOfKind('snapshots', 3);
  // Each chunk has a header of eight bytes.
  const snapshot = Buffer.concat(chunks.map(([, value]) => value.subarray(8)));
  expect(snapshot.includes('before the snapshot')).toBe(true);
  expect(snapshotFiles()).toEqual([]);
});

it('a node changes its layout when `storage` is set, and keeps it afterwards', async () => {
  let env: NodeJS.ProcessEnv = {};
  cluster = await TestCluster.start({ nodes: 1, env: () => env });
  await cluster.command('n1', 'INCR', 'starts');
  await cluster.command('n1', 'SAVE');
  const steps = [
    ['files', 'files'],
    [undefined, 'files'],
    ['leveldb', 'leveldb'],
  ] as const;
  for (const [at, [set, layout]] of steps.entries()) {
    expect(await cluster.terminate('n1')).toBe(0);
    env = { TGCACHE_STORAGE: set };
    cluster.restart('n1');
    await cluster.ready();
    expect(await cluster.command('n1', 'INCR', 'starts')).toBe(at + 2);
    expect(await cluster.command('n1', 'CONFIG', 'GET', 'storage')).toEqual(['storage', layout]);
    expect(snapshotFiles()).toHaveLength(layout === 'files' ? 1 : 0);
  }
});
