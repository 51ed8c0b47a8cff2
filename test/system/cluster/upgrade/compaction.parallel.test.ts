/** Pages that 0.4.0 has left sparse. */
import { expect, it, onTestFinished } from 'vitest';
import { newestLevel } from '../../../../src/levels.js';
import { waitFor } from '../../../harness/processes/clusters.js';
import { VersionedCluster } from './versions.js';

const MiB = 1024 * 1024;
const keys = 6000;
const script = (body: string) => `for i = 1, ${keys} do ${body} end`;
const value = "string.rep(i .. '.', 1000)";
const fill = script(`
  redis.call('SET', 's' .. i, ${value})
  redis.call('HSET', 'h' .. i, 'f', ${value})
  redis.call('XADD', 'x' .. i, '1-1', 'f', ${value})`);
const deleteMost = script("if i % 20 > 0 then redis.call('DEL', 's' .. i, 'h' .. i, 'x' .. i) end");
const check = `${script(`if i % 20 == 0 then
  assert(redis.call('GET', 's' .. i) == ${value})
  assert(redis.call('HGET', 'h' .. i, 'f') == ${value})
  assert(redis.call('XRANGE', 'x' .. i, '-', '+')[1][2][2] == ${value}) end`)}
  return redis.call('DBSIZE')`;

it('fragmented data of 0.4.0 opens whole, and shrinks at the new level', async () => {
  const cluster = await VersionedCluster.start('0.4.0', { set: ['follower-writes=forward'] });
  const { nodes } = cluster;
  onTestFinished(() => nodes.destroy());
  const allocated = async (id: string) =>
    Number((await nodes.info(id, 'memory')).get('used_memory_allocated'));
  await cluster.works(5);
  await nodes.command(await nodes.leader(), 'EVAL', fill, '0');
  // A node that lags behind a slow script would refuse the next one.
  await nodes.equalDigest();
  await nodes.command(await nodes.leader(), 'EVAL', deleteMost, '0');
  await nodes.equalDigest();
  expect(await nodes.command('n1', 'SAVE')).toBe('OK');
  await cluster.replace('n1', 'this');
  await nodes.equalDigest();
  expect(await allocated('n1')).toBeGreaterThan(80 * MiB);

  for (const id of ['n2', 'n3']) await cluster.replace(id, 'this');
  await nodes.command(await nodes.leader(), 'TGCACHE', 'RAISE-LEVEL');
  await cluster.works(newestLevel());
  for (const id of nodes.ids) {
    await waitFor('less memory', async () => (await allocated(id)) < 30 * MiB || null, 120_000);
  }
  await nodes.equalDigest();
  expect(await nodes.command(await nodes.leader(), 'EVAL', check, '0')).toBe((3 * keys) / 20);
}, 300_000);
