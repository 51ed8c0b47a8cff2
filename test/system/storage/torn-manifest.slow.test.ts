/** A real node starts with all its data after a torn `MANIFEST` write, and warns about it once. */
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { TestCluster } from '../../harness/processes/clusters.js';
import { appendTornRecord } from '../../storage/leveldb/torn-record.js';

it.each(['log', 'snapshots'])('a node repairs the MANIFEST in %s', async (name) => {
  const cluster = await TestCluster.start({ nodes: 1 });
  onTestFinished(() => cluster.destroy());
  await cluster.command('n1', 'SET', 'early', 'in the snapshot');
  await cluster.command('n1', 'SAVE');
  await cluster.command('n1', 'SET', 'late', 'in the log');
  expect(await cluster.terminate('n1')).toBe(0);
  const database = path.join(cluster.node('n1').dataDir, name);
  await appendTornRecord(database);

  for (let start = 0; start < 2; start++) {
    cluster.restart('n1');
    await cluster.ready();
    const values = await cluster.command('n1', 'MGET', 'early', 'late');
    expect(values).toEqual(['in the snapshot', 'in the log']);
    expect(await cluster.terminate('n1')).toBe(0);
    const lines = cluster.log('n1').split('\n');
    const warnings = lines.filter((line) => line.includes('ignored an incomplete record'));
    expect(warnings).toEqual([expect.stringContaining(database)]);
  }
});
