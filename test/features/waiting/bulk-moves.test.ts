/** BLMOVEM and BZMOVE while they wait. */
import { expect, it } from 'vitest';
import { type Cluster, pass, startCluster } from '../../harness/scenario/index.js';

const words = (line: string) => line.split(' ');
const run = (cluster: Cluster, line: string) => cluster.leader.command(...words(line));

/** Lets a client wait at a follower until the leader knows of it. */
async function worker(cluster: Cluster, line: string) {
  const reply = (await cluster.node('n2').connect()).reply(...words(line));
  await pass(20);
  return { reply };
}

it('EXACTLY waits for enough elements without log entries, and lets others pass', async () => {
  const cluster = await startCluster();
  const three = await worker(cluster, 'BLMOVEM q done LEFT RIGHT 0 EXACTLY 3 BULK');
  const one = await worker(cluster, 'BLPOP q 0');
  await run(cluster, 'RPUSH q a b');
  expect(await one.reply).toEqual(['q', 'a']);
  await pass(100);
  const { appliedIndex } = cluster.leader.machine;
  await pass(500);
  expect(cluster.leader.machine.appliedIndex - appliedIndex).toBeLessThan(3);

  // The earlier worker comes first, although this push alone would only suffice for the later one.
  const two = await worker(cluster, 'BLMOVEM q done LEFT RIGHT 1 EXACTLY 2 BULK');
  await run(cluster, 'RPUSH q c d');
  expect(await three.reply).toEqual(['b', 'c', 'd']);
  await run(cluster, 'RPUSH q e');
  expect([await two.reply, await run(cluster, 'LRANGE q 0 -1')]).toEqual([null, ['e']]);
});

it('moved elements serve the workers of their destination, after a failover too', async () => {
  const cluster = await startCluster();
  const waits = [];
  for (const line of [
    'BLMOVEM a b LEFT RIGHT 0 COUNT 2 BULK',
    'BLMOVEM b c LEFT LEFT 0 EXACTLY 2 OBO',
    'BZMOVE y z MAX 0 COUNT 2',
    'BZPOPMIN z 0',
  ])
    waits.push((await worker(cluster, line)).reply);
  cluster.leader.crash();
  await cluster.ready();
  await run(cluster, 'RPUSH a 1 2 3');
  await run(cluster, 'ZADD y 1 l 2 m 3 n');
  expect((await Promise.all(waits)).map(String)).toEqual(['1,2', '2,1', 'n,3,m,2', 'z,m,2']);
  expect(String(await run(cluster, 'LRANGE a 0 -1'))).toBe('3');
});

it('BZMOVE never blocks if its source is its destination', async () => {
  const cluster = await startCluster();
  expect(await run(cluster, 'BZMOVE z z MIN 0')).toBe(null);
  await run(cluster, 'ZADD z 1 m');
  expect(await run(cluster, 'BZMOVE z z MIN 0')).toBe(null);
});
