/** What an application sees of an outage, over each kind of client: time limits, errors, events. */
import { spawn, spawnSync } from 'node:child_process';
import { Redis } from 'ioredis';
import { createClient } from 'redis';
import { connect, nearCache, type RedisClient, replica } from 'tgcache';
import { type LocalCluster, startLocal } from 'tgcache/testing';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { howMany } from '../full.js';
import { freePorts, waitFor } from '../system/harness.js';
import { Cut } from './cut.js';

const timeout = 3000;
let cluster: LocalCluster;
const ends: (() => unknown)[] = [];
beforeAll(async () => {
  cluster = await startLocal();
});
afterAll(() => cluster.stop());
afterEach(async () => {
  for (const end of ends.splice(0).reverse()) await end();
  await cluster.restart('n1');
});

const clients: Record<string, () => Promise<RedisClient>> = {
  'connect()': async () => {
    const client = await connect({ servers: cluster.urls, commandOptions: { timeout } });
    ends.push(() => client.destroy());
    return client;
  },
  'node-redis': async () => {
    const client = createClient({ url: cluster.url, commandOptions: { timeout } });
    client.on('error', () => {});
    ends.push(() => client.destroy());
    return client.connect();
  },
  ioredis: async () => {
    const client = new Redis(cluster.url, { commandTimeout: timeout });
    client.on('error', () => {});
    ends.push(() => client.disconnect());
    return client;
  },
};

function closedLater<T extends { close(): Promise<void> }>(made: T): T {
  ends.push(() => made.close());
  return made;
}

const tried = Object.entries(clients).slice(0, howMany(1, Object.keys(clients).length));
describe.each(tried)('a near cache over %s', (_, newClient) => {
  it('ends its commands with the time limit of the client, and names the errors', async () => {
    const client = await newClient();
    const cache = closedLater(nearCache(client, { prefix: 'c:' }));
    const failing = closedLater(nearCache(client, { prefix: 'c:', whenDisconnected: 'fail' }));
    await waitFor('the feeds', () => (cache.stats.connected && failing.stats.connected) || null);
    const patient = await connect({ servers: cluster.urls, commandOptions: { timeout: 8000 } });
    ends.push(() => patient.destroy());
    await cluster.kill('n1');
    const ended: unknown[] = [];
    const note = (who: string, call: Promise<unknown>) =>
      call.catch(({ name, code }) => ended.push([who, name !== 'Error', code]));
    const calls = ['k', 'l', 'm'].map((key) => note('near', cache.get(key)));
    await Promise.all([note('patient', patient.get('k')), ...calls]);
    const near = ['near', true, 'TIMEOUT'];
    expect(ended).toEqual([near, near, near, ['patient', true, 'TIMEOUT']]);
    await waitFor('the loss', () => !failing.stats.connected || null);
    const lost = () => failing.get('k').catch(({ code }) => (code === 'UNREACHABLE' ? true : null));
    await waitFor('the error', async () => ((await lost()) === true ? true : null));
  });

  it('emits one error for each outage', async () => {
    const cache = closedLater(nearCache<number>(await newClient(), { prefix: 'e:' }));
    const events: string[] = [];
    cache.on('error', () => events.push('error'));
    cache.on('connected', () => events.push('connected'));
    cache.on('disconnected', () => events.push('disconnected'));
    for (const outages of [1, 2]) {
      await waitFor('the feed', () => events.at(-1) === 'connected' || null);
      await cluster.kill('n1');
      for (let at = 0; at < 20; at++) expect(await cache.getOrLoad(`${at}`, () => at)).toBe(at);
      await waitFor('the loss', () => events.includes('disconnected') || null);
      await Promise.allSettled([cache.get('k'), cache.get('l')]);
      expect(events.filter((event) => event === 'error')).toHaveLength(outages);
      await cluster.restart('n1');
    }
  });
});

describe('a replica', () => {
  it('tells when it no longer receives changes, and when it does again', async () => {
    const copy = closedLater(replica(await clients['connect()']!(), { prefix: 'r:' }));
    const events: string[] = [];
    for (const event of ['connected', 'disconnected', 'error'] as const) {
      copy.on(event, () => events.push(event));
    }
    await copy.ready;
    await cluster.kill('n1');
    await waitFor('the loss', () => events.includes('error') || null);
    await cluster.restart('n1');
    await waitFor('the return', () => events.at(-1) === 'connected' || null);
    expect(events).toEqual(['connected', 'disconnected', 'error', 'connected']);
  });

  it('does not let callers wait when the user may not read the changes', async () => {
    const admin = createClient({ url: cluster.url });
    await admin.connect();
    ends.push(() => admin.destroy());
    await admin.sendCommand(['ACL', 'SETUSER', 'blind', 'on', '>pw', '~*', '+@all', '-xread']);
    const client = createClient({ url: cluster.url, username: 'blind', password: 'pw' });
    await client.connect();
    ends.push(() => client.destroy());
    await expect(closedLater(replica(client)).ready).rejects.toThrow('NOPERM');
  });

  const hasRedis = spawnSync('redis-server', ['--version']).status === 0;
  it.runIf(hasRedis)('does not let callers wait for a server of another kind', async () => {
    const [port] = await freePorts(1);
    const flags = ['--port', `${port}`, '--bind', '127.0.0.1', '--save', ''];
    const server = spawn('redis-server', flags, { stdio: 'ignore' });
    ends.push(() => server.kill('SIGKILL'));
    const client = createClient({ url: `redis://127.0.0.1:${port}` });
    client.on('error', () => {});
    await client.connect();
    ends.push(() => client.destroy());
    const copy = closedLater(replica(client));
    await expect(copy.ready).rejects.toMatchObject({ code: 'UNSUPPORTED' });
    const cache = closedLater(nearCache(client));
    await expect(cache.get('k')).rejects.toMatchObject({ code: 'UNSUPPORTED' });
  });
});

describe('connect()', () => {
  it('says early why it waits for a cluster that is starting, and connects then', async () => {
    const warnings: Error[] = [];
    const warned = (warning: Error) => warnings.push(warning);
    process.on('warning', warned);
    ends.push(() => process.off('warning', warned));
    const [port] = await freePorts(1);
    let end: string | null = null;
    const connecting = connect({ servers: [`redis://127.0.0.1:${port}`] });
    connecting.then(
      () => (end = 'connected'),
      () => (end = 'failed'),
    );
    await waitFor('the warning', () => warnings.length > 0 || null);
    expect(warnings[0]).toMatchObject({ code: 'UNREACHABLE' });
    expect(warnings[0]?.message).toContain(`127.0.0.1:${port}: connect ECONNREFUSED`);
    // Many clusters need a few seconds to start.
    await new Promise((resolve) => setTimeout(resolve, 3000));
    expect(end).toBe(null);
    const relay = await Cut.before(cluster.url, port);
    ends.push(() => relay.close());
    const client = await connecting;
    ends.push(() => client.destroy());
    expect(await client.ping()).toBe('PONG');
  });

  it('fails after its time limit when nothing listens at the servers', async () => {
    const [port] = await freePorts(1);
    const refused = connect({
      servers: [`redis://127.0.0.1:${port}`],
      commandOptions: { timeout },
    });
    await expect(refused).rejects.toMatchObject({ name: 'TgcacheError', code: 'UNREACHABLE' });
  });
});
