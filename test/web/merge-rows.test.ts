/** The list of keys that the console merges from the sorted pages of several shards. */
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { encodePart } from '../../src/features/http/percent.js';
import { mergeRows } from '../../web/pages/keys/merge-rows.js';

const key = fc.record({
  name: fc.uint8Array({ maxLength: 2 }),
  bytes: fc.nat(3),
  ttlMs: fc.option(fc.nat(3)),
  shard: fc.nat(2),
});
const keys = fc.uniqueArray(key, { selector: ({ name }) => String(name) });
const orders = fc.constantFrom('key', '-key', 'bytes', '-bytes', 'ttl', '-ttl');

it('has the order that one node would give, however the pages are cut', () => {
  const check = fc.property(keys, orders, fc.integer({ min: 1, max: 4 }), (all, order, count) => {
    const rankOf = ({ bytes, ttlMs }: (typeof all)[number]) =>
      order.endsWith('key') ? 0 : order.endsWith('bytes') ? bytes : (ttlMs ?? 9);
    const sorted = all
      .sort(
        (one, other) =>
          (rankOf(one) - rankOf(other)) * (order.startsWith('-') ? -1 : 1) ||
          Buffer.compare(one.name, other.name) * (order === '-key' ? -1 : 1),
      )
      .map((each) => ({ ...each, key: encodePart(each.name), type: 'string' }));
    const sources = [0, 1, 2].map((nth) => ({
      left: sorted.filter(({ shard }) => shard === nth),
      rows: [] as typeof sorted,
      hasMore: true,
    }));
    const merged = [];
    while (sources.some(({ rows, hasMore }) => hasMore || rows.length > 0)) {
      for (const source of sources.filter(({ rows }) => rows.length === 0)) {
        source.rows.push(...source.left.splice(0, count));
        source.hasMore = source.left.length > 0;
      }
      merged.push(...mergeRows(sources, order, count + 1));
    }
    expect(merged).toEqual(sorted);
  });
  fc.assert(check, { seed: 1, numRuns: 100 });
});
