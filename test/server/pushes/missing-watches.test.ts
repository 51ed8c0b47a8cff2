/** WATCH of a key that does not exist. */
import { beforeAll, expect, it } from 'vitest';
import { type Cluster, startCluster } from '../../harness/scenario/index.js';

let cluster: Cluster;
beforeAll(async () => {
  cluster = await startCluster();
});

it.each([
  ['SET a 1', 1],
  ['HSET a f 1', 1],
  ['SET b 1, RENAME b a', 1],
  ['SADD b 1, COPY b a', 1],
  ['SADD b 1, SUNIONSTORE a b', 1],
  ['SELECT 1, SET a 1, MOVE a 0', 1],
  ['SELECT 1, SET a 1, SWAPDB 0 1', 1],
  ['SELECT 1, SET a 1', 0],
  ['SET b 1, DEL a, SWAPDB 0 1', 0],
])('EXEC fails only if the key has existed meanwhile: %s', async (commands, exists) => {
  const [watcher, other] = [await cluster.node('n2').connect(), await cluster.leader.connect()];
  const transaction = [['MULTI'], ['DEL', 'c'], ['EXEC']];
  await watcher.call('WATCH', 'a');
  for (const command of commands.split(', ')) await other.call(...command.split(' '));
  expect(await watcher.call('EXISTS', 'a')).toBe(exists);
  await other.call('FLUSHALL');
  expect((await watcher.pipeline(transaction)).at(-1)).toEqual(exists === 1 ? null : [0]);
  expect((await watcher.pipeline([['WATCH', 'a'], ...transaction])).at(-1)).toEqual([0]);
});
