/** A near cache in a process that is busy: when a cache is needed most, it must not lose values. */

import { connect, type NearCache, nearCache } from 'tgcache';
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import { hostApplications } from '../../harness/scenario/applications.js';
import { pass, type ScenarioNode, startNode, waitFor } from '../../harness/scenario/index.js';
import { scenario } from '../../harness/scenario/scenario.js';
import { Cut } from '../cut.js';

let node: ScenarioNode;
let client: Awaited<ReturnType<typeof connect>>;
let cache: NearCache<number>;
const events: string[] = [];
beforeAll(hostApplications);
beforeAll(async () => {
  node = await startNode();
  client = await connect({ servers: [node.url] });
  cache = nearCache<number>(client, { prefix: 'hot:' });
  for (const event of ['error', 'disconnected'] as const) cache.on(event, () => events.push(event));
});
afterAll(async () => {
  await cache.close();
  client.destroy();
});
beforeEach(() => waitFor('the feed', () => cache.stats.connected || null));

it('stores what was loaded while the process read no answers', async () => {
  events.length = 0;
  for (const key of ['a', 'b', 'c']) {
    const loaded = cache.getOrLoad(key, () => 1);
    await new Promise((resolve) => setImmediate(resolve));
    await scenario().keepClientsBusy(1500);
    expect(await loaded).toBe(1);
    expect(await client.get(`hot:${key}`)).toBe('1');
  }
  expect(events).toEqual([]);
});

it('stores what thousands of callers load at once', async () => {
  const keys = Array.from({ length: 2000 }, (_, at) => `many:${at}`);
  await Promise.all(keys.map((key, at) => cache.getOrLoad(key, () => at)));
  expect(await client.exists(keys.map((key) => `hot:${key}`))).toBe(keys.length);
});

it('stores what is loaded while the cluster is slow and reports no changes', async () => {
  const slow = await connect({ servers: [node.url] });
  const silent = new Cut(node);
  silent.loseAnswers();
  const [host, port] = silent.address.split(':');
  const { duplicate, sendCommand } = slow;
  Object.assign(slow, {
    // The cache reads the changes on a duplicate of its client.
    duplicate: (options: { readonly socket?: object }) =>
      duplicate.call(slow, { ...options, socket: { ...options.socket, host, port: Number(port) } }),
    sendCommand: async (...args: Parameters<typeof sendCommand>) => {
      const reply = await sendCommand.apply(slow, args);
      await pass(700);
      return reply;
    },
  });
  const deaf = nearCache<number>(slow, { prefix: 'deaf:', whenDisconnected: 'fail' });
  try {
    const isLost = () =>
      deaf.get('k').then(
        () => null,
        ({ code }) => code === 'UNREACHABLE' || null,
      );
    await waitFor('the loss of the feed', isLost);
    let count = 0;
    const loads: Promise<number>[] = [];
    await waitFor('a stored value', async () => {
      loads.push(deaf.getOrLoad(`${count++}`, () => 1));
      return (await client.keys('deaf:?*')).some((key) => /^deaf:\d+$/.test(key)) || null;
    });
    await Promise.all(loads);
  } finally {
    await deaf.close();
    slow.destroy();
  }
});
