/** Bugs of moves between shards, which runs of shards find. */
import { Mover } from '../../../../src/features/shards/moves/mover.js';
import { SlotCopy } from '../../../../src/features/shards/moves/slot-copy.js';
import { MovedKeys } from '../../../../src/statemachine/parts/shards/moved-keys.js';
import { type Inside, type Plant, replace } from './plant.js';

export const shardBugs = {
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
