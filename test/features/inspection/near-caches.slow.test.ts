/** Applications that hold keys near them. */
import { createClient } from 'redis';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { replica } from '../../../src/client/index.js';
import type { KeyFacts } from '../../../src/features/inspection/shapes/key-facts.js';
import type { NearCaches } from '../../../src/features/inspection/shapes/near-caches.js';
import { hostApplications } from '../../harness/scenario/applications.js';
import {
  type Client,
  type Cluster,
  encode,
  now,
  pass,
  type ScenarioNode,
  startCluster,
  waitFor,
} from '../../harness/scenario/index.js';
import { useLimits } from '../../harness/sim/profile.js';

let cluster: Cluster;
let node: ScenarioNode;
beforeEach(async () => {
  cluster = await startCluster();
  node = cluster.leader;
});

/** Connects with RESP3 and tracks keys; resolves when all was answered. */
async function application(name: string, options: string[], ...reads: string[]) {
  const client = await node.connect();
  client.send(encode('HELLO', '3', 'SETNAME', name));
  client.send(encode('CLIENT', 'TRACKING', 'ON', ...options));
  for (const key of reads) client.send(encode('GET', key));
  client.send(encode('PING'));
  await client.until(() => client.received.includes('PONG'));
  return client;
}

async function ask(path = '/v1/near-caches', user?: string) {
  const headers =
    user === undefined ? {} : { authorization: `Basic ${Buffer.from(user).toString('base64')}` };
  const { status, body } = await node.http('GET', path, { headers });
  return { status, ...(JSON.parse(body.toString()) as NearCaches) };
}

async function run(...words: string[]): Promise<void> {
  await node.http('POST', '/', { body: JSON.stringify(words) });
}

it('are listed by name, with their keys and invalidations', async () => {
  expect((await ask()).applications).toEqual([]);
  await application('checkout', [], 'price:1', 'price:2', 'cart:1', 'lone');
  const second = await application('checkout', [], 'price:1');
  await application('flags', ['BCAST', 'PREFIX', 'flag:']);
  await run('MSET', 'price:1', 'x', 'flag:é', 'x');
  await run('DEL', 'price:1');
  const { applications, silent } = await ask();
  expect(silent).toEqual([]);
  const timeMs = expect.any(Number);
  expect(applications).toEqual([
    {
      name: 'checkout',
      address: null,
      instances: 2,
      addresses: ['127.0.0.1'],
      nodes: ['n1'],
      keys: 3,
      isAbout: false,
      folders: [
        { folder: 'price%3A', keys: 1 },
        { folder: 'cart%3A', keys: 1 },
        { folder: '', keys: 1 },
      ],
      prefixes: [],
      told: 2,
      lastTold: [{ key: 'price%3A1', why: 'changed', timeMs }],
      bytes: null,
      versions: [],
      fills: false,
      behindMs: null,
      reads: null,
    },
    expect.objectContaining({
      name: 'flags',
      keys: 0,
      prefixes: ['flag%3A'],
      lastTold: [{ key: 'flag%3A%C3%A9', why: null, timeMs }],
    }),
  ]);
  second.close();
});

it('hide the names of keys that the user may not read', async () => {
  await application('checkout', [], 'price:1', 'secret:1', 'secret:2');
  await application('other', ['BCAST', 'PREFIX', 'secret:', 'PREFIX', 'price:']);
  await run('SET', 'secret:2', 'x');
  await run('ACL', 'SETUSER', 'ann', 'on', '>pw', '~price:*', '+@all');
  await run('ACL', 'SETUSER', 'bob', 'on', '>pw', '~*', '+@read');
  const seen = JSON.stringify(await ask('/v1/near-caches', 'ann:pw'));
  expect(seen).toContain('price%3A');
  expect(seen).not.toContain('secret');
  expect((await ask('/v1/near-caches', 'bob:pw')).status).toBe(403);
});

it('of many keys a sample is read, and the estimate is nearly correct', async () => {
  onTestFinished(useLimits({ nearKeysMax: 100 }));
  const keys = Array.from({ length: 1000 }, (_, at) => `${at % 4 === 0 ? 'a' : 'b'}:${at}`);
  await application('many', [], ...keys);
  const [many] = (await ask()).applications;
  expect(many).toMatchObject({ keys: 1000, isAbout: true });
});

it('a key shows how many caches contain it, once all nodes have reported', async () => {
  await run('SET', 'price:1', 'x');
  await application('checkout', [], 'price:1');
  await application('checkout', [], 'price:1');
  const holders = async () => {
    const { body } = await node.http('GET', '/v1/key-facts/price%3A1');
    return (JSON.parse(body.toString()) as KeyFacts).holders;
  };
  const elsewhere = await cluster.node('n2').connect();
  await elsewhere.pipeline([
    ['HELLO', 3],
    ['CLIENT', 'TRACKING', 'ON'],
    ['GET', 'price:1'],
  ]);
  expect(await holders()).toBe(3);
  cluster.node('n3').crash();
  expect(await holders()).toBeNull();
});

describe('readers of a feed', () => {
  const feed = 'tgcache:changed-keys:price:';

  /** Waits for changes until its connection is closed. */
  async function reader(name: string, id = '$') {
    const client = await node.connect();
    await client.ask(encode('CLIENT', 'SETNAME', name), 5);
    client.received = '';
    client.send(encode('XREAD', 'BLOCK', '1', 'STREAMS', feed, id));
    await client.until(() => /mark.*\d{13}\r\n$/s.test(client.received));
    return client;
  }

  /** One line is answered. */
  async function say(client: Client, ...words: string[]) {
    client.received = '';
    client.send(encode(...words));
    await client.until(() => client.received.endsWith('\r\n'));
    return client.received.trim();
  }

  it('count as applications, also if they send no statistics', async () => {
    const client = await reader('catalog');
    const id = /\d+-\d+/.exec(client.received)![0];
    await run('SET', 'price:1', 'x');
    client.send(encode('XREAD', 'STREAMS', feed, id));
    await client.until(() => client.received.includes('price:1'));
    expect((await ask()).applications).toEqual([
      expect.objectContaining({
        name: 'catalog',
        instances: 1,
        nodes: ['n1'],
        prefixes: ['price%3A'],
        told: 1,
        lastTold: [{ key: 'price%3A1', why: 'changed', timeMs: expect.any(Number) }],
        fills: false,
        behindMs: expect.any(Number),
        reads: null,
      }),
    ]);
    client.close();
    await pass(1);
    expect((await ask()).applications).toEqual([]);
  });

  it('report their hits, from which two reports give a rate', async () => {
    const some = [await reader('catalog'), await reader('catalog')];
    const tell = async (reads: number, hits: number) => {
      const more = ['READS', `${reads}`, 'HITS', `${hits}`, 'Colour', 'blue'];
      const words = ['KIND', 'cache', 'PREFIX', 'price:', 'KEYS', '20', 'LAG', '2.5', ...more];
      for (const client of some) {
        expect(await say(client, 'TGCACHE', 'NEAR', ...words)).toBe('+OK');
      }
    };
    const firstMs = now();
    await tell(1000, 0);
    expect((await ask()).applications[0]).toMatchObject({ keys: 40, reads: null });
    // Who tells all the time is compared with what was told before.
    await pass(100);
    await tell(1001, 1);
    await pass(firstMs + 10_000 - now());
    await tell(2000, 900);
    expect((await ask()).applications[0]).toMatchObject({
      instances: 2,
      keys: 40,
      folders: [{ folder: 'price%3A', keys: 40 }],
      reads: { perSecond: expect.closeTo(200, 1), nearShare: expect.closeTo(0.9, 9), lagMs: 2.5 },
    });
    // It restarted.
    await pass(10_000);
    await tell(10, 0);
    expect((await ask()).applications[0]).toMatchObject({ reads: null });
  });

  it('need only the permission to run XREAD, and accept only possible values', async () => {
    await run('ACL', 'SETUSER', 'ann', 'on', '>pw', '~price:*', '+xread');
    await run('ACL', 'SETUSER', 'bob', 'on', '>pw', '~price:*', '+@all', '-xread');
    const client = await node.connect();
    const near = (...words: string[]) => say(client, 'TGCACHE', 'NEAR', ...words);
    await say(client, 'AUTH', 'ann', 'pw');
    expect(await near('KEYS', '1')).toBe('+OK');
    expect(await near('KEYS', '-1')).toMatch(/^-ERR 'keys' must be a number/);
    expect(await near('KIND', 'x')).toMatch(/^-ERR 'kind'/);
    expect(await near('VERSION', 'x'.repeat(2000))).toMatch(/too long/);
    expect(await near('KEYS', '1', 'HITS')).toMatch(/^-ERR each field/);
    await say(client, 'AUTH', 'bob', 'pw');
    expect(await near('KEYS', '1')).toMatch(/^-NOPERM/);
  });

  it('hide prefixes that the user may not read', async () => {
    await reader('catalog');
    await run('ACL', 'SETUSER', 'ann', 'on', '>pw', '~cart:*', '+@all');
    const seen = await ask('/v1/near-caches', 'ann:pw');
    expect(seen.applications).toMatchObject([{ name: 'catalog', prefixes: [], lastTold: [] }]);
  });

  it('are those of the client library too', async () => {
    hostApplications();
    const client = createClient({ url: node.url, name: 'shop' });
    await client.connect();
    await run('MSET', 'price:1', '1', 'price:2', '2');
    const copy = replica(client, { prefix: 'price:' });
    await copy.ready;
    await copy.caughtUp();
    await waitFor('its report', async () => (await ask()).applications[0]?.bytes ?? null);
    expect((await ask()).applications).toEqual([
      expect.objectContaining({
        name: 'shop',
        // The other client of the process only looks whether its copy has all.
        instances: 1,
        keys: 2,
        folders: [{ folder: 'price%3A', keys: 2 }],
        bytes: copy.bytes,
      }),
    ]);
    await copy.close();
    client.destroy();
  });
});
