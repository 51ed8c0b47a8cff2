/** The plans of `shard rebalance` and `shard remove`. */
import { expect, it } from 'vitest';
import {
  type MeasuredShard,
  type PlannedMove,
  planBalance,
  planEmptying,
} from '../../../src/admin/shards/balance.js';
import { eachSlot, parseSlots, slotsText } from '../../../src/admin/shards/slot-lists.js';
import { HASH_SLOTS, subtract, unite } from '../../../src/statemachine/api/slots.js';

function shards(sizeOf: (slot: number) => number, owned: string[], limits: number[] = []) {
  const bytes = Array.from({ length: HASH_SLOTS }, (_, slot) => sizeOf(slot));
  return owned.map((text, at): MeasuredShard => {
    const slots = text === '' ? [] : parseSlots(text);
    return { name: 'abcd'[at]!, slots, bytes, maxmemory: limits[at] ?? 0 };
  });
}

function after(before: readonly MeasuredShard[], moves: readonly PlannedMove[]) {
  return before.map((shard) => {
    const moved = (side: 'from' | 'to') =>
      unite(...moves.filter((move) => move[side] === shard.name).map(({ slots }) => slots));
    return { ...shard, slots: unite(subtract(shard.slots, moved('from')), moved('to')) };
  });
}

/** Also checks that a second run would change nothing. */
function balanced(before: readonly MeasuredShard[]) {
  const result = after(before, planBalance(before));
  expect(planBalance(result)).toEqual([]);
  return result;
}

const ranges = (all: readonly MeasuredShard[]) => all.map(({ slots }) => slotsText(slots));
const megabytes = ({ slots, bytes }: MeasuredShard) =>
  Math.round(eachSlot(slots).reduce((sum, slot) => sum + bytes[slot]!, 0) / 1e6);

it('gives empty shards one range each', () => {
  const result = balanced(shards(() => 0, ['0-16383', '', '']));
  expect(ranges(result)).toEqual(['0-5461', '5462-10922', '10923-16383']);
});

it('divides bytes in proportion to maxmemory', () => {
  const sizeOf = (slot: number) => (slot < 4000 ? 100_000 : 0);
  const result = balanced(shards(sizeOf, ['0-8191', '8192-16383', ''], [1e9, 1e9, 2e9]));
  expect(result.map(megabytes)).toEqual([100, 100, 200]);
  expect(result.map(({ slots }) => slots.length)).toEqual([1, 2, 1]);
});

it('leaves a huge slot where it is, and divides the rest', () => {
  const result = balanced(shards((slot) => (slot === 16_000 ? 1e9 : 1000), ['0-16383', '', '']));
  expect(result.map(megabytes)).toEqual([1000, 8, 8]);
  expect(ranges(result)[0]).toBe('0,16000');
});

it('moves nothing for a small difference', () => {
  expect(planBalance(shards(() => 1000, ['0-8250', '8251-16383']))).toEqual([]);
});

it.each([1000, 1e9])('empties a shard with a slot of %i bytes into the emptiest', (size) => {
  const owned = ['0-9999', '10000-10999', '11000-14383', '14384-16383'];
  const before = shards((slot) => (slot === 12_000 ? size : 1000), owned);
  const result = after(before, planEmptying(before, 'c'));
  expect(result[2]!.slots).toEqual([]);
  expect(result.flatMap(({ slots }) => eachSlot(slots))).toHaveLength(HASH_SLOTS);
  expect(ranges(result)[0]).toBe('0-9999');
});

it.each(['', '5-4', '16384', '1-2-3', '-1', '1,'])('refuses the slots "%s"', (text) => {
  expect(() => parseSlots(text)).toThrow('is not a slot or a slot range within 0-16383');
});
