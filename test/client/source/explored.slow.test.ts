/** Visits all orders of the steps of relays, commits and restores. */
import { expect, it } from 'vitest';
import { explore } from '../../harness/explore.js';
import { byTier } from '../../harness/tiers/by-tier.js';
import { type Budget, rules, rulesModel } from './rules-model.js';

const calm: Budget = {
  passes: 2,
  polls: 0,
  commits: 1,
  clusterRestores: 0,
  failovers: 0,
  otherReceipts: 0,
};
const all = { polls: 1, clusterRestores: 1, failovers: 1, otherReceipts: 1 };
const cases: readonly (readonly [relays: number, Partial<Budget>])[] = [
  [1, { passes: 1, polls: 1, clusterRestores: 1 }],
  [2, { polls: 1, failovers: 1 }],
  [2, { polls: 1, otherReceipts: 1 }],
  [2, { polls: 1, clusterRestores: 1 }],
  [1, { passes: 1, ...all }],
  [2, { clusterRestores: 1, failovers: 1 }],
  [2, { clusterRestores: 1, otherReceipts: 1 }],
  [2, { clusterRestores: 1, commits: 2 }],
  [2, { clusterRestores: 2 }],
  [2, { clusterRestores: 1, passes: 3 }],
];

it.each(cases.slice(0, byTier({ usual: 5, full: cases.length })))(
  'no proof covers a stale value, with %i relays and %j',
  { timeout: 900_000 },
  (relays, budget) => {
    const { fault, states } = explore(rulesModel(relays, { ...calm, ...budget }));
    expect(fault).toBeNull();
    expect(states).toBeGreaterThan(500);
  },
);

it.each(rules)('this rule is needed: %s', (rule) => {
  const isOfDatabase = rule === 'the identity of the database must match';
  const budget = { ...calm, polls: 1, [isOfDatabase ? 'failovers' : 'clusterRestores']: 1 };
  expect(explore(rulesModel(1, budget, rule)).fault).toMatch(/^a proof covers a stale value/);
});
