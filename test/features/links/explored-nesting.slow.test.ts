/** Overlapping prefixes keep one home in every order of commands, or a link reports the fault. */
import { expect, it } from 'vitest';
import { byTier } from '../../harness/tiers/by-tier.js';
import { exploreNesting, type NestedBounds } from './explorer/nesting.js';

const shapes = {
  'one link': ['k: b a'],
  'a part of a copy': ['k: b a', 'k:a: c b'],
  'more than a copy': ['k:a: b a', 'k: c b'],
  'a part of a pair': ['k: b a', 'k: a b', 'k:a: c a'],
};

it.each(Object.entries(shapes))('no fault arises or stays hidden from %s', (_, links) => {
  const orders = byTier({ quick: 1, usual: 2, full: 3 });
  expect(exploreNesting({ links, orders: orders + 1, isPatient: true }).fault).toBeNull();
  expect(exploreNesting({ links, orders, isPatient: false }).fault).toBeNull();
});

const allow = () => null;
const copy = { links: shapes['a part of a copy'], orders: 1, isPatient: true };
const pair = { links: shapes['a part of a pair'], orders: 2, isPatient: true };

it.each<[string, NestedBounds, RegExp]>([
  [
    'the rules of 0.6.0',
    { ...copy, mistake: { forceRefusal: allow, moveRefusal: allow, addRefusal: allow } },
    /accept writes|ring/,
  ],
  ['any FORCE', { ...copy, mistake: { forceRefusal: allow } }, /accept writes/],
  ['any new link', { ...copy, mistake: { addRefusal: allow } }, /ring/],
  ['any move', { ...pair, mistake: { moveRefusal: allow } }, /accept writes/],
  ['silent links', { ...pair, isPatient: false, mistake: { nestingError: allow } }, /no link says/],
])('a fault is found with %s', (_, bounds, fault) => {
  expect(exploreNesting(bounds).fault).toMatch(fault);
});
