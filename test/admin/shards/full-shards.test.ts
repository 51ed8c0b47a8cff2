/** Plans moves between shards that are full. */
import { expect, it } from 'vitest';
import { planBalance } from '../../../src/admin/shards/balance.js';
import { checkFit, type SizedShard } from '../../../src/admin/shards/fit.js';
import { countSlots, HASH_SLOTS } from '../../../src/statemachine/api/slots.js';

function full(
  name: string,
  first: number,
  last: number,
  maxmemory: number,
  protectedShare = 0,
): SizedShard {
  const bytes = new Array<number>(HASH_SLOTS)
    .fill(0)
    .fill(maxmemory / (last - first + 1), first, last + 1);
  const protectedBytes = bytes.map((size) => size * protectedShare);
  return {
    name,
    slots: [[first, last]],
    bytes,
    protectedBytes,
    maxmemory,
    freeBytes: 0,
    isEvicting: true,
  };
}

it.each([
  [1e9, 8192],
  [3e9, 12_288],
])('beside 1 GB, a shard that evicts at %i bytes gets %i slots', (maxmemory, count) => {
  const moves = planBalance([full('a', 0, 14_999, 1e9), full('b', 15_000, 16_383, maxmemory)]);
  expect(moves.map(({ to, slots }) => [to, 1384 + countSlots(slots)])).toEqual([['b', count]]);
});

it('says how much is evicted, and refuses what may not be', () => {
  const shards = (share: number) => [
    full('a', 0, 8191, 8e6, share),
    full('b', 8192, 16_383, 8e6, share),
  ];
  const moves = [{ from: 'b', to: 'a', slots: [[8192, 16_383] as const] }];
  expect(() => checkFit(shards(0), moves, false)).toThrow('evict about 7.6 MiB with --evict');
  expect(checkFit(shards(0.5), moves, true)).toEqual([
    'To make space, shard a will evict about 7.6 MiB',
  ]);
  expect(() => checkFit(shards(0.51), moves, true)).toThrow('cannot be evicted even with --evict');
});
