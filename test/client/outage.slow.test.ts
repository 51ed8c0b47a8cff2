/** What an application sees of an outage, over each kind of client: time limits, errors, events. */

import { Redis } from 'ioredis';
import { createClient } from 'redis';
import { connect, nearCache, type RedisClient, replica } from 'tgcache';
import { afterEach, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { hostApplications } from '../harness/scenario/applications.js';
import { pass, type ScenarioNode, startNode, until, waitFor } from '../harness/scenario/index.js';
import { Cut } from './cut.js';

const timeout = 3000;
let node: ScenarioNode;
const ends: (() => unknown)[] = [];
beforeAll(hostApplications);
beforeAll(async () => {
  node = await startNode();
});
afterEach(async () => {
  for (const end of ends.splice(0).reverse()) await end();
  await node.start();
});

const clients: Record<string, () => Promise<RedisClient>> = {
  'connect()': async () => {
    const client = await connect({ servers: [node.url], commandOptions: { timeout } });
    ends.push(() => client.destroy());
    return client;
  },
  'node-redis': async () => {
    const client = createClient({ url: node.url, commandOptions: { timeout } });
    client.on('error', () => {});
    ends.push(() => client.destroy());
    return client.connect();
  },
  ioredis: async () => {
    const client = new Redis(node.url, { commandTimeout: timeout });
    client.on('error', () => {});
    ends.push(() => client.disconnect());
    return client;
  },
};

function closedLater<T extends { close(): Promise<void> }>(made: T): T {
  ends.push(() => made.close());
  return made;
}

describe.each(Object.entries(clients))('a near cache over %s', (_, newClient) => {
  it('ends its commands with the time limit of the client, and names the errors', async () => {
    const client = await newClient();
    const cache = closedLater(nearCache(client, { prefix: 'c:' }));
    const failing = closedLater(nearCache(client, { prefix: 'c:', whenDisconnected: 'fail' }));
    await until(() => cache.stats.connected && failing.stats.connected);
    const patient = await connect({ servers: [node.url], commandOptions: { timeout: 8000 } });
    ends.push(() => patient.destroy());
    node.crash();
    const ended: unknown[] = [];
    const note = (who: string, call: Promise<unknown>) =>
      call.catch(({ name, code }) => ended.push([who, name !== 'Error', code]));
    const calls = ['k', 'l', 'm'].map((key) => note('near', cache.get(key)));
    await Promise.all([note('patient', patient.get('k')), ...calls]);
    const near = ['near', true, 'TIMEOUT'];
    expect(ended).toEqual([near, near, near, ['patient', true, 'TIMEOUT']]);
    await until(() => !failing.stats.connected);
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
      await until(() => events.at(-1) === 'connected');
      node.crash();
      for (let at = 0; at < 20; at++) expect(await cache.getOrLoad(`${at}`, () => at)).toBe(at);
      await until(() => events.includes('disconnected'));
      await Promise.allSettled([cache.get('k'), cache.get('l')]);
      expect(events.filter((event) => event === 'error')).toHaveLength(outages);
      await node.start();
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
    node.crash();
    await until(() => events.includes('error'));
    await node.start();
    await until(() => events.at(-1) === 'connected');
    expect(events).toEqual(['connected', 'disconnected', 'error', 'connected']);
  });

  it('does not let callers wait when the user may not read the changes', async () => {
    const admin = createClient({ url: node.url });
    await admin.connect();
    ends.push(() => admin.destroy());
    await admin.sendCommand(['ACL', 'SETUSER', 'blind', 'on', '>pw', '~*', '+@all', '-xread']);
    const client = createClient({ url: node.url, username: 'blind', password: 'pw' });
    await client.connect();
    ends.push(() => client.destroy());
    await expect(closedLater(replica(client)).ready).rejects.toThrow('NOPERM');
  });
});

describe('connect()', () => {
  beforeEach(() => {
    const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
    ends.push(() => warn.mockRestore());
  });

  it('says early why it waits for a cluster that is starting, and connects then', async () => {
    const warnings = vi.mocked(process.emitWarning).mock.calls;
    const port = 6001;
    let end: string | null = null;
    const connecting = connect({ servers: [`redis://127.0.0.1:${port}`] });
    connecting.then(
      () => (end = 'connected'),
      () => (end = 'failed'),
    );
    await until(() => warnings.length > 0);
    expect(warnings[0]?.[1]).toMatchObject({ code: 'UNREACHABLE' });
    expect(warnings[0]?.[0]).toContain(`127.0.0.1:${port}: connect ECONNREFUSED`);
    // Many clusters need a few seconds to start.
    await pass(3000);
    expect(end).toBe(null);
    new Cut(node, port);
    const client = await connecting;
    ends.push(() => client.destroy());
    expect(await client.ping()).toBe('PONG');
  });

  it('fails after its time limit when nothing listens at the servers', async () => {
    const port = 6002;
    const refused = connect({
      servers: [`redis://127.0.0.1:${port}`],
      commandOptions: { timeout },
    });
    await expect(refused).rejects.toMatchObject({ name: 'TgcacheError', code: 'UNREACHABLE' });
  });
});
