/** The seeded check of a client's order finds bugs that reorder its writes. */
import { describe } from 'vitest';
import { UnorderedWrites } from '../../../../src/client/connect/unordered-writes.js';
import { Keyspace } from '../../../../src/client/keyspace.js';
import { WriteOrder } from '../../../../src/client/write-order.js';
import { checkOrder } from '../../../harness/caching/order-check.js';
import { findsEach } from '../../../harness/caching/planted.js';
import { type Inside, replace, together } from '../../../harness/sim/planted/plant.js';

const unordered = replace(UnorderedWrites, 'openIfNeeded', () => (open: Inside) => open());
const asOneBatch = replace(
  Keyspace,
  'byShard',
  () => (names: readonly string[]) => new Map(names.length === 0 ? [] : [[undefined, names]]),
);
const unregistered = replace(
  WriteOrder,
  'runAfterTags',
  (original) =>
    function (this: Inside, ...args: unknown[]) {
      const result = original.apply(this, args);
      this.invalidations.clear();
      return result;
    },
);

describe('with connect()', () => {
  findsEach([[2, 'sessions are unordered', 1, unordered]], (seed) => checkOrder(seed, 'connect()'));
});

describe('with a near cache', () => {
  findsEach(
    [[2, 'a retried invalidation undoes a later write', 6, together(asOneBatch, unregistered)]],
    (seed) => checkOrder(seed, 'a near cache'),
  );
});
