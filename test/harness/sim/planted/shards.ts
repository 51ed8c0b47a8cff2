/** Bugs of moves between shards and of their shared users, which runs of shards find. */
import { Mover } from '../../../../src/features/shards/moves/mover.js';
import { SlotCopy } from '../../../../src/features/shards/moves/slot-copy.js';
import { OrderedChanges } from '../../../../src/features/shards/sharing/ordered-changes.js';
import { MovedKeys } from '../../../../src/statemachine/parts/shards/moved-keys.js';
import { type ShardsFault, shardsProfileOf } from '../shards/shards-profile.js';
import { simulateShards } from '../shards/shards-simulation.js';
import { type Inside, type Plant, replace } from './plant.js';

/** Two busy shards of one node send all values in pieces, and lose connections in hand-overs. */
export function brokenHandOvers(seed: number): Promise<unknown> {
  const usual = shardsProfileOf(seed, undefined, false);
  const faults = [6, 9, 12].map(
    (amount, number): ShardsFault => ({
      ...usual.faults[0]!,
      number,
      amount,
      atMs: 0,
      kind: 'reset-shards',
      isAimed: true,
    }),
  );
  return simulateShards(seed, undefined, {
    ...usual,
    faults,
    delayMs: 10,
    thinkMs: 12,
    shards: usual.shards.slice(0, 2).map((shard) => ({ ...shard, size: 1 })),
    limits: { ...usual.limits, wholeValueBytesMax: 10, moveBatchBytes: 20_000 },
  });
}

/** Two shards of one node share their users. */
export function quietSharing(seed: number): Promise<unknown> {
  const usual = shardsProfileOf(seed, undefined, false);
  const shards = usual.shards.slice(0, 2).map((shard) => ({ ...shard, size: 1 as const }));
  return simulateShards(seed, undefined, {
    ...usual,
    shards,
    faults: [],
    delayMs: 3,
    thinkMs: 200,
    sharesUsers: true,
  });
}

export const shardBugs = {
  'OK does not wait for other shards': replace(OrderedChanges, 'confirm', () => async () => {}),
  'a source takes slots back without asking': replace(Mover, 'wasTaken', () => async () => false),
  'changes during a copy are not sent': replace(SlotCopy, 'changed', () => () => {}),
  'removed items stay in the copy of a tree': replace(
    MovedKeys,
    'splicesOf',
    (splicesOf: Inside) =>
      function (this: MovedKeys, record: number) {
        return { ...splicesOf.call(this, record), remove: () => {} };
      },
  ),
} satisfies Record<string, Plant>;
