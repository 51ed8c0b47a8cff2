/** The seeded check of caching finds bugs against each of its rules. */

import { expect, it, onTestFinished } from 'vitest';
import { EvictionShield } from '../../../../src/client/near/fills/eviction-shield.js';
import { FillQueue } from '../../../../src/client/near/fills/fill-queue.js';
import { GuardedFill } from '../../../../src/client/near/fills/guarded-fill.js';
import { Lease } from '../../../../src/client/near/fills/lease.js';
import { BatchSource } from '../../../../src/client/near/loads/batch-source.js';
import { Loads } from '../../../../src/client/near/loads/loads.js';
import { LoaderNode } from '../../../../src/client/near/loads/wait-graph.js';
import { NearStore } from '../../../../src/client/near/near-store.js';
import { PendingInvalidations } from '../../../../src/client/near/pending-invalidations.js';
import { TagVersions } from '../../../../src/client/tag-versions.js';
import { WriteOrder } from '../../../../src/client/write-order.js';
import { FeedRead } from '../../../../src/features/changes/feed-read.js';
import { Keyspace } from '../../../../src/statemachine/keyspace/keyspace.js';
import { RemovalHistory } from '../../../../src/statemachine/keyspace/state/removal-history.js';
import { checkCaching } from '../../../harness/caching/check.js';
import { type Inside, type Plant, replace } from '../../../harness/sim/planted/plant.js';

const doNothing = () => async () => {};

/** Changes one argument of a method. */
const withArgument = (at: number, change: (given: Inside) => unknown) => (original: Inside) =>
  function (this: unknown, ...args: unknown[]) {
    return original.apply(
      this,
      args.map((each, nth) => (nth === at ? change(each) : each)),
    );
  };

const bugs: readonly (readonly [rule: number, name: string, Plant])[] = [
  [1, 'the deletion of an absent key does not count', replace(Keyspace, 'invalidate', doNothing)],
  [
    1,
    'values outlive a rebuilt cluster',
    replace(
      NearStore,
      'restart',
      withArgument(1, () => false),
    ),
  ],
  [1, 'a fence does nothing', replace(RemovalHistory, 'fence', doNothing)],
  [1, 'each load is confirmed', replace(GuardedFill, 'confirm', () => async () => true)],
  [
    2,
    'signals are ignored',
    replace(
      Loads,
      'get',
      withArgument(2, (plan) => ({ ...plan, signal: null })),
    ),
  ],
  [2, 'writes do not wait for their turn', replace(WriteOrder, 'waitFor', doNothing)],
  [
    3,
    'a new TTL invalidates a tag',
    replace(
      NearStore,
      'takeLibraryChange',
      withArgument(1, () => 'del'),
    ),
  ],
  [1, 'packed changes are left out', replace(FeedRead, 'pack', () => () => 1)],
  [3, 'a batch does not wait for its keys', replace(BatchSource, 'preparing', doNothing)],
  [3, 'queued fills are dropped', replace(FillQueue, 'add', doNothing)],
  [1, 'caughtUp does not wait', replace(NearStore, 'caughtUp', doNothing)],
  [1, 'failed invalidations are forgotten', replace(PendingInvalidations, 'add', doNothing)],
  [2, 'batches wait for each other', replace(LoaderNode, 'canWaitFor', () => () => true)],
  [
    2,
    'tagged writes take a round trip each',
    replace(
      WriteOrder,
      'run',
      withArgument(0, (write) => ({ ...write, overwrites: false })),
    ),
  ],
  [3, 'tags and leases are evicted first', replace(EvictionShield, 'evicted', doNothing)],
  [4, 'leases are not released', replace(Lease, 'release', doNothing)],
  [
    4,
    'tags never expire',
    replace(
      TagVersions,
      'extend',
      withArgument(2, () => null),
    ),
  ],
];

it.each(bugs)('rule %i: %s', async (rule, _, plant) => {
  onTestFinished(plant());
  let isFound = false;
  for (let seed = 1; seed <= 200 && !isFound; seed++) {
    isFound = (await checkCaching(seed)).some((each) => each.rule === rule);
  }
  expect(isFound).toBe(true);
});
