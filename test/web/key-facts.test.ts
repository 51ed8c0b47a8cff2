/** What the key page says about a key's tags and its risk of eviction. */
import { expect, it } from 'vitest';
import { withTags } from '../../src/client/tagged.js';
import { evictionRisk } from '../../web/pages/keys/eviction-risk.js';
import { splitTags } from '../../web/pages/keys/tags.js';

it('rates the risk of eviction only once reads are recorded', () => {
  const riskAt = (limitUsed: number | null) =>
    evictionRisk({ uses: 0, kept: null, limitUsed, isEvictable: true });
  expect([null, 0.003, 0.75].map(riskAt)).toEqual([
    null,
    'not rated yet (the cache is at 0.3% of its limit)',
    'high (no recent use recorded)',
  ]);
});

it("separates the library's tags from a value", () => {
  const bytes = Buffer.from('a\0b');
  const stored = withTags(bytes, new Map(Object.entries({ products: 'v1', ü: 'v2' })));
  expect(splitTags(stored)).toEqual({ bytes, tags: ['products', 'ü'] });
});

it.each(['', 'plain', '\0tags\0', 'a\0{"n":1}\0tags\0', 'a\0{\0tags\0', 'a\0["t"]\0tags\0'])(
  'finds no tags in %j',
  (text) => expect(splitTags(Buffer.from(text))).toBeNull(),
);
