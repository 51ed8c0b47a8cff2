/** The order of many members by their scores, which are sorted by their bits. */
import { expect, it } from 'vitest';
import { sortByScore } from '../../../../src/statemachine/commands/sorted-sets/score-order.js';
import { random } from '../../keyspace/keyspace-helpers.js';

const scores = {
  'small integers': (below: (most: number) => number) => below(1000) - 500,
  fractions: (below: (most: number) => number) => (below(2 ** 30) - 2 ** 29) / 1000,
  'two scores': (below: (most: number) => number) => below(2),
  'any size': (below: (most: number) => number) =>
    [1, -1, Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY, 0][below(5)]! *
      10 ** (below(600) - 300) || 0,
};

it.each(Object.entries(scores))('%s', (_name, score) => {
  for (const count of [0, 1, 300, 40_000]) {
    const below = random(count);
    const given = Float64Array.from({ length: count + 5 }, () => score(below));
    // Members with equal scores are in the opposite order of their numbers.
    const steps = sortByScore(given, count, (one, other) => other - one);
    let step = steps.next();
    while (!step.done) step = steps.next();
    const expected = Array.from({ length: count }, (_, index) => index).sort((one, other) => {
      const [first, second] = [given[one]!, given[other]!];
      return first === second ? other - one : first < second ? -1 : 1;
    });
    expect([...step.value]).toEqual(expected);
  }
});
