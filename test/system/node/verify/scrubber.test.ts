/** A bit flips in a file of a running node. */
import { closeSync, openSync, readdirSync, readFileSync, statSync, writeSync } from 'node:fs';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { TestCluster, waitFor } from '../../../harness/processes/clusters.js';

const value = (nth: number) => `value ${nth}.`.padEnd(20_000, 'x');

async function start(nodes: number, set: string[] = []) {
  const cluster = await TestCluster.start({ nodes, set });
  onTestFinished(() => cluster.destroy());
  const leader = await cluster.leader();
  for (let nth = 0; nth < 150; nth++) await cluster.command(leader, 'SET', `k${nth}`, value(nth));
  await cluster.command(leader, 'SAVE');
  return { cluster, leader, dir: cluster.node(leader).dataDir };
}

/** Returns null if no such file has the value yet. */
function flip(dir: string, pattern: RegExp): true | null {
  for (const name of readdirSync(dir, { recursive: true, encoding: 'utf8' })) {
    const file = path.join(dir, name);
    const at =
      pattern.test(name) && statSync(file).isFile() ? readFileSync(file).indexOf('value 7.') : -1;
    if (at < 0) continue;
    const fd = openSync(file, 'r+');
    writeSync(fd, 'w', at);
    closeSync(fd);
    return true;
  }
  return null;
}

const repaired = (cluster: TestCluster, id: string) =>
  waitFor('the repair', async () =>
    /was damaged and has been repaired/.exec(String(await cluster.command(id, 'INFO', 'findings'))),
  );

it.each([
  ['leveldb', /^snapshots.*ldb$/],
  ['leveldb', /^log.*ldb$/],
  ['files', /^snapshot-/],
  ['files', /^journal-/],
])('with %s, a scrub replaces %s, and the node can start again', async (layout, pattern) => {
  const { cluster, dir } = await start(1, [`storage=${layout}`]);
  await waitFor('the file', () => flip(dir, pattern));
  await cluster.command('n1', 'CONFIG', 'SET', 'verify-interval', '1');
  await repaired(cluster, 'n1');
  const log = cluster.log('n1');
  expect(log.lastIndexOf('found no damage')).toBeGreaterThan(log.indexOf('a file is damaged'));
  await cluster.kill('n1');
  cluster.restart('n1');
  expect(String(await cluster.command(await cluster.ready(), 'GET', 'k7'))).toBe(value(7));
});

it('a leader that meets damage in its log and its snapshot still fills a new node', {
  tags: 'release',
}, async () => {
  const { cluster, leader, dir } = await start(3);
  for (let nth = 0; nth < 20; nth++) await cluster.command(leader, 'SET', 'large', 'x'.repeat(1e6));
  for (const pattern of [/^snapshots.*ldb$/, /^log.*ldb$/])
    await waitFor('the file', () => flip(dir, pattern));
  const [follower] = (await cluster.followers()) as [string];
  await cluster.kill(follower);
  cluster.wipe(follower);
  cluster.restart(follower);
  await repaired(cluster, leader);
  await cluster.equalDigest();
  expect(String(await cluster.command(follower, 'GET', 'k7'))).toBe(value(7));
});
