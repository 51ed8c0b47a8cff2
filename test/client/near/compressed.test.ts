/** A near cache whose codec compresses: the cluster holds few bytes, and the application many. */
import { beforeEach, expect, it } from 'vitest';
import { codecs, replica } from '../../../src/client/index.js';
import { hostApplications } from '../../harness/scenario/applications.js';
import { pass, startNode } from '../../harness/scenario/index.js';
import { cacheAt, connectTo } from '../application.js';

beforeEach(hostApplications);

const codec = codecs.compressed(codecs.json);
const page = 'x'.repeat(10_000);

it.each([{}, { tags: ['pages'] }, { backgroundStore: true }])(
  'charges the inflated size of values that it writes, loads or reads, with %j',
  async (options) => {
    const node = await startNode();
    const writer = await cacheAt(node, { codec, ...options });
    await writer.set('written', page);
    await writer.getOrLoad('loaded', () => page);
    await pass(100);
    const reader = await cacheAt(node, { codec, maxBytes: 15_000 });
    for (const key of ['written', 'loaded']) {
      expect(await node.command('STRLEN', `p:${key}`)).toBeLessThan(100);
      expect([await writer.get(key), await reader.get(key)]).toEqual([page, page]);
    }
    expect(Math.floor(writer.stats.bytes / page.length)).toBe(2);
    expect(reader.stats.entries).toBe(1);
  },
);

it('a replica counts the inflated size towards its limit too', async () => {
  const node = await startNode();
  await (await cacheAt(node, { codec })).set('k', page);
  const client = await connectTo(node);
  const [small, large] = [9000, 11_000].map((maxBytes) => replica(client, { codec, maxBytes }));
  await expect(small!.ready).rejects.toThrow('maxBytes');
  await large!.ready;
  expect(large!.get('p:k')).toBe(page);
  await Promise.all([small!.close(), large!.close()]);
});

it.each([2 ** 32 - 1, 1_000_000])(
  'a replica goes on if a header claims %i bytes',
  async (length) => {
    const node = await startNode();
    const damaged = Buffer.from(codec.encode(page));
    damaged.writeUInt32BE(length, 4);
    await (await cacheAt(node, { codec: codecs.bytes })).set('damaged', damaged);
    await (await cacheAt(node, { codec })).set('k', page);
    const copy = replica(await connectTo(node), { codec, maxBytes: 11_000 });
    await copy.ready;
    expect(copy.get('p:k')).toBe(page);
    expect(() => copy.get('p:damaged')).toThrow('the codec cannot read');
    await copy.close();
  },
);
