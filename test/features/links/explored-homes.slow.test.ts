/** The rules of homes hold in every order of commands and messages, and each of them is needed. */
import { describe, expect, it } from 'vitest';
import * as lines from '../../../src/features/links/lines.js';
import { byTier } from '../../harness/tiers/by-tier.js';
import { type Bounds, exploreHomes, shapes } from './explorer/model.js';
import type { Rules } from './explorer/world.js';

const { none, pair, chain, star, ring } = shapes;

it.each<[string, Bounds]>(
  byTier({ quick: 1 }, [
    ['no links', { start: none, orders: 2 }],
    ['a pair', { start: pair, orders: 1 }],
    ['a ring', { start: ring, orders: 1 }],
    ['moves in a ring', { start: ring, orders: 2, only: /^home/ }],
    ['a pair of 0.5.0', { start: pair, orders: 2, only: /^(home|force)/, isUpgraded: true }],
  ]),
)('no fault is found from %s', (_, bounds) => {
  expect(exploreHomes(bounds).fault).toBeNull();
});

const repointed = [...pair, 'remove b a', 'add b c replace', 'sync b c', 'add c b', 'sync c b'];
const passedOn = [
  ...pair,
  'add c b',
  'sync c b',
  'home a b',
  'sync b a',
  'home b c',
  'sync c b',
  'remove b c',
  'remove b a unheard',
  'add b a replace',
];

/** Lets a cluster take the home of any reader for one of its own history. */
const trusting: Rules['withReader'] = (state, caller, newLine) => {
  const home = caller.home && { ...caller.home, line: state.home?.line };
  const readers = [...new Set([...state.readers, caller.name])];
  return lines.withReader({ ...state, readers }, { ...caller, home }, newLine);
};

/** Each begins near its fault, so that few states are needed. */
const mistakes: Record<string, Bounds & { readonly fault: RegExp }> = {
  'epochs of different lines are compared': {
    start: [...repointed, 'write a', 'home c b', 'sync b c'],
    orders: 0,
    fault: /lost/,
    mistake: { withReader: trusting },
  },
  'a cluster without a line believes any reader': {
    start: [...repointed, 'write a', 'home c b', 'sync b c'],
    orders: 0,
    fault: /lost/,
    isUpgraded: true,
    mistake: { withReader: trusting },
  },
  'a pending cluster begins a line for its reader': {
    start: ['add b a', 'add c b'],
    orders: 0,
    only: /^home/,
    fault: /refused/,
    mistake: {
      withReader(state, caller, line) {
        const home = lines.isPending(state.home) ? null : state.home;
        return lines.withReader({ ...state, home }, caller, line);
      },
    },
  },
  'a link replaces keys that were written while it was added': {
    start: none,
    orders: 1,
    fault: /lost/,
    mistake: {
      withLinkAdded: (state, source, theirs) => lines.withLinkAdded(state, source, theirs, true),
    },
  },
  'a cluster forgets the epoch of a line that it leaves': {
    start: passedOn,
    orders: 0,
    fault: /two homes/,
    mistake: { afterCopy: (state, sent) => lines.afterCopy({ ...state, past: {} }, sent) },
  },
  'a home without links forgets its role': {
    start: [...pair, 'remove a b'],
    orders: 0,
    only: /^home/,
    fault: /refused/,
    mistake: {
      withReader: (state, caller, line) => lines.withReader({ ...state, past: {} }, caller, line),
    },
  },
  'news grants the role of the home': {
    start: pair,
    orders: 1,
    only: /^home/,
    fault: /lost/,
    mistake: {
      withReader(state, caller, line) {
        const next = lines.withReader(state, caller, line);
        return caller.home?.home === next.own ? lines.afterCopy(next, caller.home) : next;
      },
    },
  },
  'FORCE adds 1 to the epoch': {
    start: [...star, 'home a b', 'sync b a'],
    orders: 1,
    only: /^force c/,
    fault: /refused/,
    mistake: { withHomeForced: (state, _, line) => lines.withHomeForced(state, 0, line) },
  },
  'a position counts although others have written the keys': {
    start: [...pair, 'force b'],
    orders: 1,
    only: /^force/,
    fault: /keys differ/,
    mistake: { continues: () => true },
  },
  'a late batch counts although the homes have changed': {
    start: [...chain, 'remove c b', 'add c a replace'],
    orders: 1,
    only: /^remove c a$/,
    fault: /lost/,
    mistake: { basisOf: () => '' },
  },
  'a home of 0.5.0 gives itself a line': {
    start: star,
    orders: 1,
    only: /^force/,
    isUpgraded: true,
    fault: /refused/,
    mistake: {
      withReader(state, caller, line) {
        const { own, home } = state;
        const named = home?.home === own ? { ...home, line: home.line ?? line } : home;
        return lines.withReader({ ...state, home: named }, caller, line);
      },
    },
  },
};

describe('a fault is found if', () => {
  it.each(Object.entries(mistakes))('%s', (_, bounds) => {
    expect(exploreHomes(bounds).fault).toMatch(bounds.fault);
    expect(exploreHomes({ ...bounds, mistake: {} }).fault).toBeNull();
  });
});
