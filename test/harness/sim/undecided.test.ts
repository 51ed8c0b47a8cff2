import { expect, it } from 'vitest';
import { assertMostlyDecided } from './undecided.js';

it.each([
  [0, 0],
  [0, 1],
  [1, 21],
  [49, 1000],
])('accepts %i undecided histories in %i seeds', (undecided, seeds) => {
  expect(() => assertMostlyDecided({ seeds, undecided })).not.toThrow();
});

it.each([
  [1, 1],
  [1, 20],
  [50, 1000],
])('rejects %i undecided histories in %i seeds', (undecided, seeds) => {
  expect(() => assertMostlyDecided({ seeds, undecided })).toThrow(`gave up on ${undecided}`);
});
