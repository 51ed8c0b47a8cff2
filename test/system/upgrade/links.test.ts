/** Links between a cluster of this version and one of 0.4.0. */
import { expect, it, onTestFinished } from 'vitest';
import { program } from '../../../jepsen-lite/node-cluster.js';
import { TestCluster, waitFor } from '../harness.js';
import { releaseFolder } from './releases.js';

async function start(name: string, file: string) {
  const cluster = await TestCluster.start({ nodes: 1, program: () => file });
  onTestFinished(() => cluster.destroy());
  const send = (...words: string[]) => cluster.command('n1', ...words);
  return { name, send, server: `127.0.0.1:${cluster.addresses[0]!.port}` };
}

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

it('keys and their home move in both directions, also after evictions', async () => {
  const old = await start('old', `${releaseFolder('0.4.0')}/dist/cmd/tgcache-node.js`);
  const fresh = await start('new', program);
  const link = (to: typeof old, from: typeof old) =>
    to.send(
      'TGCACHE',
      'LINK',
      'ADD',
      from.name,
      from.server,
      'AS',
      to.name,
      'PREFIX',
      'k:',
      'REPLACE',
    );
  await link(old, fresh);
  await accepted('the link', () => fresh.send('TGCACHE', 'LINK-WAIT', 'old', '0'));
  await link(fresh, old);
  await fresh.send('SET', 'k:evicted', 'v');
  await fresh.send('TGCACHE', 'LINK-WAIT', 'old', '0');
  await fresh.send('CONFIG', 'SET', 'maxkeys', '1', 'default-ttl', '1000');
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
