/** The figures and findings on the Shards page. */
import type {
  MoveStatus,
  ShardsStatus,
  SlotList,
} from '../../../src/features/shards/shapes/shards.js';
import { count, joined, plural } from '../../data/format.js';
import { type FindingRow, findingRow, type Stat } from '../../data/summary.js';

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

export function shardFindings(status: ShardsStatus): readonly FindingRow[] {
  const { shards, unservedSlots, contestedSlots, differentUsers } = status;
  const differing = [...status.differentLibraries, ...status.differentSettings];
  const rows: FindingRow[] = [];
  if (contestedSlots.length > 0) {
    const cause = `Two shards claim ${plural(slotCount(contestedSlots), 'slot')}.`;
    const remedy = "Run 'tgcache-node shard repair' to assign them to the newer owner.";
    rows.push(findingRow('critical', cause, remedy));
  }
  if (unservedSlots.length > 0) {
    const slots = plural(slotCount(unservedSlots), 'slot');
    const remedy =
      "Check the shard's nodes and the network. After a restore, run 'tgcache-node shard repair'.";
    rows.push(
      shards.some(({ report, slots }) => report === null && slots.length > 0)
        ? findingRow('unknown', `A shard isn't responding, so ${slots} may be unavailable.`, remedy)
        : findingRow('critical', `No shard is serving ${slots}.`, remedy),
    );
  }
  if (differentUsers.length > 0) {
    const remedy = `Set or delete ${someOf(differentUsers)} on every shard.`;
    rows.push(findingRow('critical', 'The shards have different users.', remedy));
  }
  if (differing.length > 0) {
    const cause = `The shards have different functions or settings: ${someOf(differing)}.`;
    rows.push(findingRow('warning', cause, "Run 'tgcache-node shard equalize'."));
  }
  return rows;
}

export function shardStats(status: ShardsStatus): readonly Stat[] {
  const { shards, self } = status;
  const moving = movesOf(status).flatMap(({ state, left }) => (state === 'running' ? left : []));
  const responding = shards.filter(({ report }) => report !== null);
  return [
    ['Shards responding', `${responding.length} of ${shards.length}`],
    ['Slots migrating', count(slotCount(moving))],
    ['Connected to shard', shards.find(({ id }) => id === self)?.name ?? null],
  ];
}
