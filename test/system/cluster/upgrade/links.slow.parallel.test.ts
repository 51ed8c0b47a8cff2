/** Links between this version and the last release, and the upgrade of linked clusters. */

import { setTimeout as pause } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { newestLevel } from '../../../../src/levels.js';
import { TestCluster, waitFor } from '../../../harness/processes/clusters.js';
import { program } from '../../../harness/processes/shared/compiled.js';
import { byTier } from '../../../harness/tiers/by-tier.js';
import { programOf, VersionedCluster } from './versions.js';

async function start(name: string, file: string) {
  const cluster = await TestCluster.start({ nodes: 1, program: () => file });
  onTestFinished(() => cluster.destroy());
  const send = (...words: string[]) => cluster.command('n1', ...words);
  const { port } = cluster.addresses[0]!;
  return { name, cluster, send, port, server: `127.0.0.1:${port}` };
}

type Place = Pick<Awaited<ReturnType<typeof start>>, 'name' | 'send' | 'server'>;

/** Sends a command until it is accepted. */
const accepted = (what: string, send: () => Promise<unknown>) =>
  waitFor(
    what,
    () =>
      send().then(
        (reply) => (reply instanceof Error ? null : reply),
        () => null,
      ),
    60_000,
  );

async function link(to: Place, from: Place): Promise<void> {
  const words = [from.name, from.server, 'AS', to.name, 'PREFIX', 'k:', 'REPLACE'];
  await to.send('TGCACHE', 'LINK', 'ADD', ...words);
  await accepted('the link', () => from.send('TGCACHE', 'LINK-WAIT', to.name, '0'));
}

it('keys and homes move to and from the last release, after evictions', async () => {
  const [old, fresh] = await Promise.all([start('old', programOf('last')), start('new', program)]);
  await link(old, fresh);
  await link(fresh, old);
  await fresh.send('SET', 'k:evicted', 'v');
  await fresh.send('TGCACHE', 'LINK-WAIT', 'old', '0');
  await fresh.send(
    'CONFIG',
    'SET',
    'maxmemory-policy',
    'allkeys-tlru',
    'maxkeys',
    '1',
    'default-ttl',
    '1000',
  );
  await fresh.send('RPUSH', 'k:jobs', 'a', 'b');
  await fresh.send('BLPOP', 'k:jobs', '0');
  await fresh.send('CONFIG', 'SET', 'maxkeys', '0');
  await fresh.send('SET', 'k:cached', 'v');

  for (const to of [old, fresh]) {
    await accepted('the move', () => to.send('TGCACHE', 'LINK', 'HOME', 'k:', to.name));
    await accepted('the new home', () => to.send('RPUSH', 'k:jobs', to.name));
    expect(await to.send('TTL', 'k:jobs')).toBe(-1);
    expect(await to.send('TTL', 'k:cached')).toBeGreaterThan(0);
    expect(await to.send('EXISTS', 'k:evicted')).toBe(0);
  }
  expect(await fresh.send('LRANGE', 'k:jobs', '0', '-1')).toEqual(['b', 'old', 'new']);
});

async function startRegion(name: string) {
  const cluster = await VersionedCluster.start('last', { nodes: byTier({ usual: 1, full: 3 }) });
  const { nodes } = cluster;
  onTestFinished(() => nodes.destroy());
  let turn = 0;
  const send = (...words: string[]) =>
    nodes.command(nodes.ids[turn++ % nodes.ids.length]!, ...words);
  const server = nodes.addresses.map(({ port }) => `127.0.0.1:${port}`).join();
  return { name, cluster, send, server };
}

it('two linked clusters are upgraded under writes, while their home moves', async () => {
  const regions = await Promise.all([startRegion('eu'), startRegion('us')]);
  const [eu, us] = regions;
  await link(us, eu);
  await link(eu, us);
  const written: string[] = [];
  let isOver = false;
  const writers = regions.map(async ({ name, send }) => {
    for (let count = 0; !isOver; count++, await pause(5)) {
      const key = `k:${name}:${count}`;
      if ((await send('SET', key, 'v').catch(String)) === 'OK') written.push(key);
    }
  });
  const moveTwice = async () => {
    for (const [to, from] of [
      [us, eu],
      [eu, us],
    ] as const) {
      await accepted('the move', () => to.send('TGCACHE', 'LINK', 'HOME', 'k:', to.name));
      await waitFor('writes', () => written.at(-5)?.startsWith(`k:${to.name}`) || null, 60_000);
      await accepted('the copy', () => to.send('TGCACHE', 'LINK-WAIT', from.name, '0'));
    }
  };
  const copiesIn = async ({ send }: typeof eu) =>
    JSON.parse(String(await send('TGCACHE', 'LINK', 'LIST'))).links[0].copies;
  try {
    await moveTwice();
    for (const region of regions) {
      const { cluster, send } = region;
      const before = await copiesIn(us);
      for (const id of cluster.nodes.ids) {
        await cluster.replace(id, 'this');
        await moveTwice();
      }
      await accepted('the level', () => send('TGCACHE', 'RAISE-LEVEL'));
      await cluster.works(newestLevel());
      await moveTwice();
      // A new leader counts the copies of all keys from 0.
      expect([await copiesIn(eu), await copiesIn(us)]).toEqual([0, region === us ? 0 : before]);
    }
  } finally {
    isOver = true;
    await Promise.all(writers);
  }
  await accepted('the last write', () => eu.send('SET', 'k:last', 'v'));
  await accepted('its copy', () => us.send('GET', 'k:last'));
  for (const { send } of regions) expect(await send('EXISTS', ...written)).toBe(written.length);
});
