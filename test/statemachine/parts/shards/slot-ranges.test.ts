import { expect, it } from 'vitest';
import { runOf, slotsOf, withOwner } from '../../../../src/statemachine/parts/shards/owners.js';
import {
  firstSlots,
  intersect,
  type SlotRanges,
  subtract,
  unite,
} from '../../../../src/statemachine/parts/shards/slot-ranges.js';
import { random } from '../../keyspace/keyspace-helpers.js';

const all = Array.from({ length: 20 }, (_, slot) => slot);
const listOf = (slots: SlotRanges) => slots.flatMap(([first, last]) => all.slice(first, last + 1));
const rangesOf = (list: number[]) => unite(list.map((slot) => [slot, slot]));

it('ranges and owners behave like lists of slots', () => {
  const pick = random(1);
  for (let round = 0; round < 200; round++) {
    const [one, other] = [all.filter(() => pick(3) > 0), all.filter(() => pick(2) > 0)];
    const [ones, others] = [rangesOf(one), rangesOf(other)];
    expect(listOf(ones)).toEqual(one);
    expect(subtract(ones, others)).toEqual(rangesOf(one.filter((slot) => !other.includes(slot))));
    expect(intersect(ones, others)).toEqual(rangesOf(one.filter((slot) => other.includes(slot))));
    expect(listOf(firstSlots(ones, 7))).toEqual(one.slice(0, 7));
    const owners = withOwner(withOwner([[0, 19, 1, 'a']], ones, 2, 'b'), others, 3, 'c');
    const expected = all.map((slot) =>
      other.includes(slot) ? 'c' : one.includes(slot) ? 'b' : 'a',
    );
    expect(all.map((slot) => runOf(owners, slot)[3])).toEqual(expected);
    expect(slotsOf(owners, 'c')).toEqual(others);
  }
});
