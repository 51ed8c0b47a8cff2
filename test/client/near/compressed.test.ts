/** A near cache whose codec compresses: the cluster holds few bytes, and the application many. */
import { beforeEach, expect, it } from 'vitest';
import { codecs } from '../../../src/client/index.js';
import { hostApplications } from '../../harness/scenario/applications.js';
import { pass, startNode } from '../../harness/scenario/index.js';
import { cacheAt } from '../application.js';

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
