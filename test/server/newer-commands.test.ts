/** The newest commands in a cluster: clients that wait, older members, and lacking types. */
import { describe, expect, it } from 'vitest';
import { oldestPeer } from '../../src/levels.js';
import { now, pass, startCluster, startNode } from '../harness/scenario/index.js';
import { startMixed } from '../harness/scenario/situations.js';

const words = (line: string) => line.split(' ');

it('a consumer that waits with CLAIM gets entries that are released or become idle', {
  tags: 'release',
}, async () => {
  const cluster = await startCluster();
  const run = (line: string) => cluster.leader.command(...words(line));
  await run('XGROUP CREATE jobs g 0 MKSTREAM');
  for (const id of ['1-0', '2-0']) await run(`XADD jobs ${id} f v`);
  await run('XREADGROUP GROUP g al STREAMS jobs >');
  const deliveredMs = now();
  const worker = await cluster.node('n2').connect();
  const next = async () => {
    const reply = await worker.call(
      ...words('XREADGROUP GROUP g bo BLOCK 0 CLAIM 5000 STREAMS jobs >'),
    );
    return JSON.stringify(reply).match(/\d-0/g);
  };
  const released = next();
  await pass(1000);
  await run('XNACK jobs g FAIL IDS 1 2-0');
  expect(await released).toEqual(['2-0']);
  expect(now() - deliveredMs).toBeLessThan(1300);
  expect(await next()).toEqual(['1-0']);
  expect(now() - deliveredMs).toBeGreaterThan(4900);
  expect(now() - deliveredMs).toBeLessThan(5300);
});

it('what a member of the previous release does not know is refused with its name', async () => {
  const cluster = await startMixed(oldestPeer.level);
  await expect(cluster.leader.command('TGCACHE', 'SESSION', 'ORDERED')).rejects.toThrow(
    'is for clusters whose nodes all know it: n3 runs an older version',
  );
});

it('a link brings producers and released entries of a long stream', {
  tags: 'release',
}, async () => {
  const [home, copy] = [await startNode(), await startNode()];
  const run = (line: string) => home.command(...words(line));
  await copy.command(...words(`TGCACHE LINK ADD home 127.0.0.1:${home.port} AS copy PREFIX k:`));
  await run(`XADD k:x 1-0 f ${'v'.repeat(10_000)}`);
  await run('XGROUP CREATE k:x g 0');
  await run('XREADGROUP GROUP g al STREAMS k:x >');
  await pass(2000);
  await run('XADD k:x IDMP p m * f v');
  await run('XNACK k:x g FATAL IDS 1 1-0');
  await pass(2000);
  for (const line of ['XINFO STREAM k:x', 'XPENDING k:x g - + 9']) {
    expect(await copy.command(...words(line))).toEqual(await run(line));
  }
});

describe('types that tgcache lacks', () => {
  it('their commands say so, also in scripts', async () => {
    const node = await startNode();
    for (const [command, type] of [
      ['TOPK.ADD', 'top-k lists'],
      ['vadd', 'vector sets'],
      ['ARGET', 'arrays'],
      ['TS.ADD', 'time series'],
      ['CF.ADD', 'cuckoo filters'],
      ['TDIGEST.ADD', 't-digests'],
    ] as const) {
      const why = `tgcache does not support ${type}`;
      await expect(node.command(command, 'k')).rejects.toThrow(
        `ERR unknown command '${command}': ${why}`,
      );
      await expect(node.command('EVAL', `redis.call('${command}')`, '0')).rejects.toThrow(why);
    }
    await expect(node.command('VALUE')).rejects.toThrow('with args beginning with');
  });

  it('rules may name them and other lacking commands, and keep that', async () => {
    const node = await startNode();
    const rules = '-@all +@array -vadd +ft.search +hotkeys|get +commandlog -@bloom +xnack';
    await node.command('ACL', 'SETUSER', 'u', 'alldbs', ...words(rules), '(~a +@search +get)');
    await node.stop();
    await node.start();
    await pass(2000);
    const [, user] = (await node.command('ACL', 'LIST')) as string[];
    expect(user).toContain(`${rules} (~a resetchannels -@all +@search +get)`);
  });
});
