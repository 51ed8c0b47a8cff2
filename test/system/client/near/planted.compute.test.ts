/** The seeded check of caching finds bugs against each of its rules. */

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
import { KeyVersions } from '../../../../src/statemachine/keyspace/key-versions.js';
import { RemovalHistory } from '../../../../src/statemachine/keyspace/state/removal-history.js';
import { checkCaching } from '../../../harness/caching/check.js';
import { type Bug, findsEach } from '../../../harness/caching/planted.js';
import { type Inside, replace } from '../../../harness/sim/planted/plant.js';

const doNothing = () => async () => {};

/** Changes one argument of a method. */
const withArgument = (at: number, change: (given: Inside) => unknown) => (original: Inside) =>
  function (this: unknown, ...args: unknown[]) {
    return original.apply(
      this,
      args.map((each, nth) => (nth === at ? change(each) : each)),
    );
  };

const bugs: readonly Bug[] = [
  [
    1,
    'the deletion of an absent key does not count',
    24,
    replace(KeyVersions, 'invalidate', doNothing),
  ],
  [
    1,
    'values outlive a rebuilt cluster',
    4,
    replace(
      NearStore,
      'restart',
      withArgument(1, () => false),
    ),
  ],
  [1, 'a fence does nothing', 216, replace(RemovalHistory, 'fence', doNothing)],
  [1, 'each load is confirmed', 136, replace(GuardedFill, 'confirm', () => async () => true)],
  [
    2,
    'signals are ignored',
    1,
    replace(
      Loads,
      'get',
      withArgument(2, (plan) => ({ ...plan, signal: null })),
    ),
  ],
  [2, 'writes do not wait for their turn', 1, replace(WriteOrder, 'waitFor', doNothing)],
  [
    3,
    'a new TTL invalidates a tag',
    4,
    replace(
      NearStore,
      'takeLibraryChange',
      withArgument(1, () => 'del'),
    ),
  ],
  [1, 'packed changes are left out', 30, replace(FeedRead, 'pack', () => () => 1)],
  [3, 'a batch does not wait for its keys', 5, replace(BatchSource, 'preparing', doNothing)],
  [3, 'queued fills are dropped', 10, replace(FillQueue, 'add', doNothing)],
  [1, 'caughtUp does not wait', 206, replace(NearStore, 'caughtUp', doNothing)],
  [
    1,
    'failed invalidations are forgotten',
    49,
    replace(PendingInvalidations, 'add', () => () => true),
  ],
  [2, 'batches wait for each other', 48, replace(LoaderNode, 'canWaitFor', () => () => true)],
  [
    2,
    'tagged writes take a round trip each',
    84,
    replace(
      WriteOrder,
      'run',
      withArgument(0, (write) => ({ ...write, overwrites: false })),
    ),
  ],
  [3, 'tags and leases are evicted first', 31, replace(EvictionShield, 'evicted', doNothing)],
  [4, 'leases are not released', 1, replace(Lease, 'release', doNothing)],
  [
    4,
    'tags never expire',
    1,
    replace(
      TagVersions,
      'extend',
      withArgument(2, () => null),
    ),
  ],
];

findsEach(bugs, checkCaching);
