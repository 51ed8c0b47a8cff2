/**
 * What a repair concludes from the news of all shards at one moment: which shards must be asked,
 * which steps must be closed first, and which shard gets each slot.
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
  /** The news of each shard that has answered. A restored one describes its new cluster. */
  readonly all: readonly ShardNews[];
  /** The ids of the other shards, of which the operator says that they will never run again. */
  readonly lost: readonly string[];
  /** The epoch of the highest fencing token that the operator knows, or 0. */
  readonly usedEpoch: number;
}

/** Returns the newest facts that any of these shards has about each shard. */
export function knownShards(all: readonly ShardNews[]): readonly Shard[] {
  return newestShards(
    { id: '', shards: [] },
    all.flatMap(({ shards }) => shards),
  );
}

/** Returns true if another cluster has taken the place of the one that sent this news. */
export function wasReplaced(news: ShardNews, all: readonly ShardNews[]): boolean {
  const { repairs } = knownShards([news, ...all]).find(({ id }) => id === news.id)!;
  return !news.isRestored && repairs > ownShard(news).repairs;
}

/** Returns the shards without news that may own slots, or know the outcome of a step. */
export function missingShards(all: readonly ShardNews[]): readonly Shard[] {
  return knownShards(all)
    .filter(({ id }) => !all.some((news) => news.id === id))
    .filter(({ id, isRemoved }) => !isRemoved || all.some(({ giving }) => giving?.to === id));
}

export function membersIn({ all }: Census): readonly ShardNews[] {
  const known = knownShards(all);
  return all.filter((news) => known.some(({ id, isRemoved }) => id === news.id && !isRemoved));
}

function intactShard({ all }: Census, id: string): ShardNews | undefined {
  return all.find((news) => news.id === id && !news.isRestored);
}

/** Returns the shard that gets the slots that are left over. All repairs choose the same one. */
export function heirIn(census: Census): string {
  const members = membersIn(census);
  return (members.length > 0 ? members : census.all).map(({ id }) => id).sort()[0]!;
}

/** Returns the ids of the clusters that have lost their log, or its end. */
export function damagedClusters({ all, lost }: Census): readonly string[] {
  const gone = knownShards(all).filter(({ id }) => lost.includes(id));
  const restored = all.filter(({ isRestored }) => isRestored).map(ownShard);
  return [...restored, ...gone].map(({ cluster }) => cluster);
}

/**
 * Returns an epoch above all that were used. Each move is in two logs, so its epoch is forgotten
 * only if both are damaged. Then the first shard that is repaired skips epochs for all of them.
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

export function newestRun({ all }: Census, slot: number): Run {
  return best(all.map(({ owners }) => runOf(owners, slot)))!;
}

/** Returns true if the open step of this source is known to be taken. */
function wasTaken(census: Census, { id, giving }: ShardNews): boolean {
  if (!giving?.isGiven) return false;
  const target = intactShard(census, giving.to);
  if (target === undefined) return newestRun(census, giving.slots[0]![0])[2] >= giving.epoch;
  return target.taking[id]?.step === giving.step && target.taking[id].phase === 'taken';
}

/** A rule that the shard `at` must apply. */
export type StepEnding = { readonly at: string } & (
  | { readonly rule: 'settle'; readonly details: StepName }
  | { readonly rule: 'close'; readonly details: Closing }
);

/**
 * Returns what ends the next steps that a damaged shard has left open. Its last messages may still
 * arrive, so only the log of the other side is certain. Take a new census afterwards.
 */
export function stepEndings(census: Census): readonly StepEnding[] {
  const refusals = census.all.flatMap(({ id: at, taking }) =>
    Object.entries(taking)
      .filter(([from, step]) => isOpen(step) && intactShard(census, from) === undefined)
      .map(([from, { step }]): StepEnding => ({ at, rule: 'settle', details: { from, step } })),
  );
  // Until these are refused, given slots could still be passed on to a third shard.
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
   * - `claimed`: an intact shard owns the slots, which counts more than any hint.
   * - `restored`: a restored shard has their keys, or was their last owner.
   * - `inherited`: neither is the case, so they go to the heir.
   */
  readonly reason: 'claimed' | 'restored' | 'inherited';
}

/** Returns the owner of each slot. It stays the same while one shard after another is repaired. */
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

/** Returns a text that changes whenever news changes in a way that matters to a census. */
export function ownershipOf({ id, owners, giving, isRestored }: ShardNews): string {
  return JSON.stringify([id, owners, isRestored, giving?.isGiven ? giving.step : null]);
}
