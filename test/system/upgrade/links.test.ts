/** Links between a cluster of this version and one of 0.4.0. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { Redis } from 'ioredis';
import { expect, it, onTestFinished } from 'vitest';
import { program } from '../../../jepsen-lite/node-cluster.js';
import { TestCluster, waitFor } from '../harness.js';
import { releaseFolder } from './releases.js';

async function start(name: string, file: string) {
  const cluster = await TestCluster.start({ nodes: 1, program: () => file });
  onTestFinished(() => cluster.destroy());
  const send = (...words: string[]) => cluster.command('n1', ...words);
  const { port } = cluster.addresses[0]!;
  return { name, cluster, send, port, server: `127.0.0.1:${port}` };
}

type Place = Awaited<ReturnType<typeof start>>;

/**
 * Relays connections to a port, and stops at the first answer that contains the text. `held`
 * resolves with the function that continues.
 */
async function holdBack(port: number, text: string) {
  let hold: ((release: () => Promise<void>) => void) | null = null;
  const held = new Promise<() => Promise<void>>((resolve) => {
    hold = resolve;
  });
  const relay = createServer({ noDelay: true }, (near) => {
    const far = connect({ port, host: '127.0.0.1', noDelay: true });
    near.on('error', () => far.destroy()).pipe(far);
    far.on('error', () => near.destroy()).on('end', () => near.end());
    far.on('data', (chunk) => {
      if (hold === null || !chunk.includes(text)) return void near.write(chunk);
      far.pause();
      hold(async () => {
        await new Promise((written) => near.write(chunk, written));
        far.resume();
      });
      hold = null;
    });
  }).listen(0, '127.0.0.1');
  onTestFinished(() => void relay.close());
  await once(relay, 'listening');
  return { held, server: `127.0.0.1:${(relay.address() as AddressInfo).port}` };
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

async function link(to: Place, from: Place): Promise<void> {
  const words = [from.name, from.server, 'AS', to.name, 'PREFIX', 'k:', 'REPLACE'];
  await to.send('TGCACHE', 'LINK', 'ADD', ...words);
  await accepted('the link', () => from.send('TGCACHE', 'LINK-WAIT', to.name, '0'));
}

const startBoth = () =>
  Promise.all([
    start('old', `${releaseFolder('0.4.0')}/dist/cmd/tgcache-node.js`),
    start('new', program),
  ]);

it('keys and their home move in both directions, also after evictions', async () => {
  const [old, fresh] = await startBoth();
  await link(old, fresh);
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

it('the former home gets a write that 0.4.0 logs in one entry with the move', async () => {
  const [old, fresh] = await startBoth();
  const client = new Redis(`redis://${old.server}`);
  onTestFinished(() => client.disconnect());
  await client.ping();
  const relay = await holdBack(fresh.port, '"home":"old"');
  await link(old, { ...fresh, server: relay.server });
  await link(fresh, old);
  await accepted('the move', () => fresh.send('TGCACHE', 'LINK', 'HOME', 'k:', 'old'));
  const release = await relay.held;
  // The node finds both in its sockets when it continues.
  old.cluster.pause('n1');
  await release();
  const first = client.set('k:first', 'v').catch(() => null);
  old.cluster.resume('n1');
  if ((await first) === null) await accepted('the new home', () => old.send('SET', 'k:first', 'v'));
  await old.send('SET', 'k:second', 'v');
  await accepted('the link back', () => fresh.send('GET', 'k:second'));
  await accepted('the move back', () => old.send('TGCACHE', 'LINK', 'HOME', 'k:', 'new'));
  await accepted('the new home', () => fresh.send('SET', 'k:third', 'v'));
  expect(await fresh.send('GET', 'k:first')).toBe('v');
});
