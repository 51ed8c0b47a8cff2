import { expect, it } from 'vitest';
import { matchesGlob } from '../../src/group/glob-names.js';
import { PatternIndex } from '../../src/group/pattern-index.js';
import { Prng } from '../../src/statemachine/api/bytes.js';

it('finds the same patterns as trying each of them, in the order in which they were added', () => {
  const prng = new Prng();
  prng.seed(1);
  const random = { below: (bound: number) => prng.next() % bound };
  const text = (alphabet: string) =>
    Array.from({ length: random.below(6) }, () => alphabet[random.below(alphabet.length)]).join('');
  const index = new PatternIndex<number>();
  const model = new Map<string, number>();
  let matches = 0;
  for (let step = 0; step < 1500; step++) {
    const pattern = text('aab\xff**?[]\\^-');
    for (const each of [index, model]) each.set(pattern, step);
    if (model.size > 60) {
      const removed = [...model.keys()][random.below(model.size)]!;
      for (const each of [index, model]) each.delete(removed);
    }
    const name = text('aaab\xff*[\\');
    const expected = [...model].filter(([each]) => matchesGlob(each, name));
    expect(index.matching(name).map(({ pattern, value }) => [pattern, value])).toEqual(expected);
    matches += expected.length;
  }
  expect(matches).toBeGreaterThan(1000);
  expect([...index.keys()]).toEqual([...model.keys()]);
});
