/** The large bounds of the explorer of homes (test/features/links/explorer/). */
import { expect, it } from 'vitest';
import { type Bounds, exploreHomes, shapes } from '../../../features/links/explorer/model.js';

const { none, pair, chain, star, ring, mesh } = shapes;

it.each<[string, Bounds]>([
  ['no links', { start: none, orders: 3 }],
  ['a pair', { start: pair, orders: 3 }],
  ['a chain', { start: chain, orders: 3 }],
  ['a star', { start: star, orders: 2 }],
  ['a ring', { start: ring, orders: 2 }],
  ['a mesh', { start: mesh, orders: 2 }],
  ['two clusters', { start: pair, orders: 4, only: /^(?!.* c\b)/ }],
  ['a ring of 0.5.0', { start: ring, orders: 2, only: /^(home|force|remove)/, isUpgraded: true }],
])('no fault is found from %s', (name, bounds) => {
  const { states, fault } = exploreHomes(bounds);
  console.log(`${name}: ${states} states`);
  expect(fault).toBeNull();
});
