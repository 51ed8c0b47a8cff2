/**
 * The decisions that a repair makes from a *census*, which is the news from all shards at one
 * moment: which shards must still be asked, which migration steps must be closed first, and which
 * shard gets each slot. A shard is *damaged* if it was restored from a backup or lost, and
 * otherwise *intact*. See "Repair" in src/features/shards/README.md.
 */
import { agreedLimits } from '../../../agreed-limits.js';
import { type Closing, givenSlots } from './giving.js';
import { newestShards } from './membership.js';
import { type Owners, outranks, overlay, type Run, runOf } from './owners.js';
import {
  heldSlots,
  isOpen,
  ownShard,
  type Shard,
  type ShardNews,
  topEpoch,
} from './shard-state.js';
import { hasSlot } from './slot-ranges.js';
import type { StepName } from './taking.js';

export interface Census {
  /** The news from each shard that answered. A restored shard's news describes its new cluster. */
  readonly all: readonly ShardNews[];
  /** The IDs of the shards that the operator has declared lost for good. */
  readonly lost: readonly string[];
  /** The epoch of the highest fencing token that the operator knows, or 0. */
  readonly usedEpoch: number;
}

/**
 * Returns the newest description (name, cluster ID, nodes and so on) that any of these shards has
 * of each shard.
 */
export function knownShards(all: readonly ShardNews[]): readonly Shard[] {
  return newestShards(
    { id: '', shards: [] },
    all.flatMap(({ shards }) => shards),
  );
}

/** Returns true if another cluster has replaced the one that sent this news. */
export function wasReplaced(news: ShardNews, all: readonly ShardNews[]): boolean {
  const { repairs } = knownShards([news, ...all]).find(({ id }) => id === news.id)!;
  return !news.isRestored && repairs > ownShard(news).repairs;
}

/** Returns the shards that haven't answered, but may own slots or know the outcome of a step. */
export function missingShards(all: readonly ShardNews[]): readonly Shard[] {
  return knownShards(all)
    .filter(({ id }) => !all.some((news) => news.id === id))
    .filter(({ id, isRemoved }) => !isRemoved || all.some(({ giving }) => giving?.to === id));
}

/** Returns the news from the shards that haven't been removed. */
export function membersIn({ all }: Census): readonly ShardNews[] {
  const allShards = knownShards(all);
  return all.filter((news) => allShards.some(({ id, isRemoved }) => id === news.id && !isRemoved));
}

function intactShard({ all }: Census, id: string): ShardNews | undefined {
  return all.find((news) => news.id === id && !news.isRestored);
}

/**
 * Returns the *heir*, which gets the slots that no shard has a claim to. It is the remaining shard
 * with the lowest ID, so that every shard's repair chooses the same one.
 */
export function heirIn(census: Census): string {
  const members = membersIn(census);
  return (members.length > 0 ? members : census.all).map(({ id }) => id).sort()[0]!;
}

/** Returns the cluster IDs of the restored and lost shards. */
export function damagedClusters({ all, lost }: Census): readonly string[] {
  const gone = knownShards(all).filter(({ id }) => lost.includes(id));
  const restored = all.filter(({ isRestored }) => isRestored).map(ownShard);
  return [...restored, ...gone].map(({ cluster }) => cluster);
}

/**
 * Returns an epoch that is higher than any that has been used. The first shard to be repaired skips
 * `shardEpochsSkipped` epochs if some may have been forgotten (see `skippedFor`).
 */
export function freshEpoch(census: Census): number {
  const { all, usedEpoch } = census;
  const damaged = damagedClusters(census);
  const mayBeForgotten = damaged.length > 1 || all.every(({ isRestored }) => isRestored);
  const isSkipped = all.some((news) =>
    damaged.every((id) => ownShard(news).skippedFor?.includes(id)),
  );
  const skipped = mayBeForgotten && !isSkipped ? agreedLimits.shardEpochsSkipped : 0;
  return 1 + Math.max(usedEpoch, skipped + Math.max(...all.map(topEpoch)));
}

function best(runs: readonly Run[]): Run | undefined {
  return runs.find((run) => !runs.some((other) => outranks(other, run)));
}

/** Returns the highest-ranking run for this slot in any shard's slot map. */
export function newestRun({ all }: Census, slot: number): Run {
  return best(all.map(({ owners }) => runOf(owners, slot)))!;
}

/** Returns true if the target is known to have taken this source's open step. */
function wasTaken(census: Census, { id, giving }: ShardNews): boolean {
  if (!giving?.isGiven) return false;
  const target = intactShard(census, giving.to);
  if (target === undefined) return newestRun(census, giving.slots[0]![0])[2] >= giving.epoch;
  return target.taking[id]?.step === giving.step && target.taking[id].phase === 'taken';
}

/**
 * A rule that the shard `at` must apply. With `settle`, a target refuses an open step. With
 * `close`, a source records its step's outcome.
 */
export type StepEnding = { readonly at: string } & (
  | { readonly rule: 'settle'; readonly details: StepName }
  | { readonly rule: 'close'; readonly details: Closing }
);

/**
 * Returns the next rules to apply to end the open steps between intact and damaged shards. A
 * damaged shard's last messages may still arrive, so the outcome must be recorded in the other
 * shard's log. Take a new census after applying them.
 */
export function stepEndings(census: Census): readonly StepEnding[] {
  const refusals = census.all.flatMap(({ id: at, taking }) =>
    Object.entries(taking)
      .filter(([from, step]) => isOpen(step) && intactShard(census, from) === undefined)
      .map(([from, { step }]): StepEnding => ({ at, rule: 'settle', details: { from, step } })),
  );
  // Refuse the open steps from damaged shards before closing any step to them. Otherwise, a source
  // could take back slots that it gave to a damaged shard, while a late message from that shard
  // still hands them on to a third one.
  if (refusals.length > 0) return refusals;
  return census.all.flatMap((news): StepEnding[] => {
    const { id: at, giving } = news;
    if (giving === null || intactShard(census, giving.to) !== undefined) return [];
    if (!giving.isGiven && !census.lost.includes(giving.to)) return [];
    const [isTaken, epoch] = [wasTaken(census, news), freshEpoch(census)];
    return [{ at, rule: 'close', details: { step: giving.step, isTaken, bytes: 0, epoch } }];
  });
}

export interface Verdict {
  readonly run: Run;
  /**
   * Why the owner gets these slots:
   * - `claimed`: it is an intact shard that owns them, which outweighs any hint.
   * - `restored`: it is a restored shard that has their keys, or was their last owner.
   * - `inherited`: neither applies to any shard, so they go to the heir.
   */
  readonly reason: 'claimed' | 'restored' | 'inherited';
}

/** Decides who owns each slot. The result stays the same as the shards are repaired one by one. */
export function verdicts(census: Census): readonly Verdict[] {
  const { all } = census;
  const [fresh, heir] = [freshEpoch(census), heirIn(census)];
  const intact = membersIn(census).filter(({ isRestored }) => !isRestored);
  const restored = all
    .filter(({ isRestored }) => isRestored)
    .map((news) => ({ news, slots: heldSlots(news) }));
  const ranges = all.flatMap((news) => [...news.owners, ...givenSlots(news)]);
  const edges = [...new Set(ranges.flatMap(([first, last]) => [first, last + 1]))];
  edges.sort((one, other) => one - other);
  return edges.slice(0, -1).map((first, nth): Verdict => {
    const runFor = (epoch: number, owner: string): Run => [
      first,
      edges[nth + 1]! - 1,
      epoch,
      owner,
    ];
    const claims = intact
      .filter(({ id, owners }) => runOf(owners, first)[3] === id)
      .filter((news) => !hasSlot(givenSlots(news), first) || !wasTaken(census, news));
    const claim = best(claims.map(({ owners }) => runOf(owners, first)));
    if (claim !== undefined) return { run: runFor(claim[2], claim[3]), reason: 'claimed' };
    const [, , epoch, last] = newestRun(census, first);
    // These are the restored shards that have these slots' keys. A cluster that had no shard state
    // of its own has no epoch for them, and ranks last.
    const copies = restored
      .filter(({ slots }) => hasSlot(slots, first))
      .map(({ news: { id, held, owners } }) => runFor(held ? 0 : runOf(owners, first)[2], id));
    const owner = copies.some((run) => run[3] === last) ? last : (best(copies)?.[3] ?? last);
    if (!restored.some(({ news }) => news.id === owner)) {
      return { run: runFor(fresh, heir), reason: 'inherited' };
    }
    return { run: runFor(owner === last ? epoch : fresh, owner), reason: 'restored' };
  });
}

/** Returns the last owner of each slot that any shard has heard of. */
export function lastOwners({ all }: Census): Owners {
  return all.map(({ owners }) => owners).reduce((known, told) => overlay(known, told, outranks));
}

/**
 * Serializes the parts of the news that determine ownership, so that two censuses can be compared.
 */
export function ownershipOf({ id, owners, giving, isRestored }: ShardNews): string {
  return JSON.stringify([id, owners, isRestored, giving?.isGiven ? giving.step : null]);
}
