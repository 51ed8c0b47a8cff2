/** The sentences of the page Shards. */
import type {
  MoveStatus,
  ShardsStatus,
  SlotList,
} from '../../../src/features/shards/shapes/shards.js';
import { count, joined, plural } from '../../data/format.js';

/** Maximum number of ranges or names in a sentence. */
const listedMax = 4;

export function slotCount(slots: SlotList): number {
  return slots.reduce((sum, [first, last]) => sum + last! - first! + 1, 0);
}

function someOf(all: readonly string[]): string {
  const more = all.length > listedMax ? [`${count(all.length - listedMax)} more`] : [];
  return joined([...all.slice(0, listedMax), ...more]);
}

export function slotsText(slots: SlotList): string {
  if (slots.length === 0) return 'none';
  return someOf(slots.map(([first, last]) => (first === last ? `${first}` : `${first}–${last}`)));
}

/** Returns the moves of all shards: running ones first, then the newest. */
export function movesOf({ shards }: ShardsStatus): readonly MoveStatus[] {
  const runs = ({ state }: MoveStatus) => Number(state === 'running');
  const moves = shards.flatMap(({ report }) => report?.moves ?? []);
  return moves.sort((one, other) => runs(other) - runs(one) || other.createdMs - one.createdMs);
}

export function summaryOf(status: ShardsStatus): { title: string; more: string } {
  const { shards, unservedSlots, contestedSlots, differentUsers, self } = status;
  if (shards.length === 0) {
    return {
      title: 'This cluster has all keys',
      more: "'tgcache-node shard enable' makes it the first of several shards.",
    };
  }
  if (contestedSlots.length > 0) {
    return {
      title: `Two shards claim ${plural(slotCount(contestedSlots), 'slot', 'slots')}`,
      more: "Run 'tgcache-node shard repair', which leaves them to the newer owner.",
    };
  }
  if (unservedSlots.length > 0) {
    return {
      title: `${plural(slotCount(unservedSlots), 'slot is', 'slots are')} not served`,
      more: "Start the nodes of their shard. After a restore, run 'tgcache-node shard repair'.",
    };
  }
  if (differentUsers.length > 0) {
    return {
      title: 'The shards have different users',
      more: `Set or delete ${someOf(differentUsers)} in every shard.`,
    };
  }
  const differing = [...status.differentLibraries, ...status.differentSettings];
  if (differing.length > 0) {
    return {
      title: 'The shards have different functions or settings',
      more: `'tgcache-node shard equalize' makes ${someOf(differing)} equal.`,
    };
  }
  const moving = slotCount(
    movesOf(status).flatMap(({ state, left }) => (state === 'running' ? left : [])),
  );
  return {
    title:
      moving > 0
        ? `${plural(moving, 'slot is', 'slots are')} being moved`
        : `${plural(shards.length, 'shard serves', 'shards serve')} all slots`,
    more: `The other pages show only the shard ${shards.find(({ id }) => id === self)!.name}.`,
  };
}
