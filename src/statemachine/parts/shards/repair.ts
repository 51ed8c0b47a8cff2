/**
 * The rules that recover from a shard being restored from a backup or lost altogether. census.ts
 * decides who gets each slot, and `reclaim` applies that decision to this shard.
 */
import {
  type Census,
  damagedClusters,
  freshEpoch,
  heirIn,
  knownShards,
  newestRun,
  ownershipOf,
  stepEndings,
  verdicts,
} from './census.js';
import { withFailedMoves } from './giving.js';
import { newestShards, withShard } from './membership.js';
import { type Owners, outranks, overlay, type Run, runOf, slotsOf } from './owners.js';
import {
  Answer,
  heldSlots,
  isOpen,
  openTakings,
  ownShard,
  ownSlots,
  type RuleFacts,
  type Ruling,
  type ShardState,
} from './shard-state.js';
import { overlaps, subtract, unite } from './slot-ranges.js';
import { withOutcome, withoutOpenStep } from './taking.js';

/** Returns the state with which a restored cluster begins. */
export function restored(before: ShardState, facts: RuleFacts): ShardState {
  const state = Object.keys(before.taking).reduce(withoutOpenStep, { ...before, giving: null });
  const stopped = withFailedMoves(state, 'the shard was restored', facts);
  const moves = stopped.moves.map((move) => ({ ...move, isOver: true }));
  // Forget the steps that were open rather than refuse them: the lost part of the log may have
  // taken them.
  const ended = Object.entries(before.taking).filter(([, taking]) => !isOpen(taking));
  return { ...stopped, moves, taking: Object.fromEntries(ended), isRestored: true };
}

/** Takes the slots that the census assigns to this shard, and drops those assigned to others. */
export function reclaim(before: ShardState, census: Census, facts: RuleFacts): Ruling {
  const { id, isRestored } = before;
  const wait = (why: string): Ruling => [before, `TRYAGAIN ${why}`];
  const counted = census.all.find((news) => news.id === id)!;
  // Check that this shard's slots and open step haven't changed since the census.
  if (ownershipOf(counted) !== ownershipOf(before)) return wait('slots have moved meanwhile');
  if (stepEndings(census).length > 0) return wait('a step with a restored or lost shard is open');
  if (!isRestored && ownShard(before).isRemoved) return [before, Answer.ok];
  if (!isRestored && census.all.some((news) => news.isRestored)) {
    return wait('a restored shard must be repaired first');
  }
  const changes = changedOwners(before, census);
  const changed = unite(changes.map(([first, last]) => [first, last]));
  if (overlaps(changed, before.giving?.slots ?? [])) return wait('the slots are being moved');
  const owners = overlay(before.owners, changes, () => true);
  const owned = slotsOf(owners, id);
  if (overlaps(owned, unite(before.leftovers, ...openTakings(before).map(({ slots }) => slots)))) {
    return wait('old keys of the slots are still being deleted');
  }
  const dropped = subtract(heldSlots(before), owned);
  const leftovers = unite(before.leftovers, dropped);
  const shards = newestShards(before, knownShards(census.all));
  const { contested: _, ...uncontested } = before;
  let state: ShardState = { ...uncontested, owners, leftovers, shards };
  if (dropped.length > 0) state = withFailedMoves(state, 'a repair has taken slots away', facts);
  if (isRestored) state = asSuccessor(state, census, facts);
  for (const lost of heirIn(census) === id ? census.lost : []) {
    state = withShard(state, lost, { isRemoved: true });
  }
  return [state, Answer.ok];
}

/**
 * Returns the runs that a repair writes into this shard's slot map. A restored shard replaces its
 * whole map. An intact shard only changes the slots that it gains, loses or must claim again, and
 * learns the rest from news.
 */
function changedOwners({ id, owners, isRestored }: ShardState, census: Census): Owners {
  const fresh = freshEpoch(census);
  return verdicts(census).flatMap(({ run, reason }): Run[] => {
    const [first, last, , owner] = run;
    const newest = newestRun(census, first);
    if (owner === id && reason === 'claimed') {
      // Some shard's map may list another owner for our slots at a higher epoch, which it learned
      // from a log that has since been lost. The higher epoch always wins, so raise ours, or that
      // shard would keep sending clients to the wrong owner.
      return outranks(newest, run) ? [[first, last, fresh, id]] : [];
    }
    if (owner === id) return [run];
    if (!isRestored) return runOf(owners, first)[3] === id ? [run] : [];
    // Keep the last known owner of inherited slots for now, because the heir chooses their new
    // epoch.
    return [reason === 'inherited' ? [first, last, newest[2], newest[3]] : run];
  });
}

/** Makes a restored cluster the successor of the cluster that its backup came from. */
function asSuccessor(
  before: ShardState,
  census: Census,
  { unixMs, wallAheadMs }: RuleFacts,
): ShardState {
  const { id } = before;
  // Steps are numbered by the log time at which they begin. So setting `steps` to the present
  // exceeds every step that the lost cluster can have begun. When a target gets our news, it
  // therefore ends any such step that it still has open.
  const steps = Math.max(before.steps, Math.floor(unixMs - wallAheadMs));
  const { held: _, ...repaired } = before;
  let state: ShardState = { ...repaired, steps, isRestored: false };
  for (const news of census.all) {
    // Record restored shards' new addresses, since the old ones may still reach the original
    // clusters.
    const { cluster, nodes, users } = ownShard(news);
    if (news.isRestored) state = withShard(state, news.id, { cluster, nodes, users });
    if (news.id === id) continue;
    state = { ...state, steps: Math.max(state.steps, news.taking[id]?.step ?? 0) };
    // Refuse every step that this other shard has begun toward us so far. Any decision about them
    // was in the lost part of our log, but their delayed messages may still arrive.
    const step = Math.max(news.steps, state.taking[news.id]?.step ?? 0);
    state = withOutcome(state, { from: news.id, step }, 'refused');
  }
  const newestEntry = knownShards(census.all).find((shard) => shard.id === id)!;
  return withShard(state, id, {
    // `repairs` must exceed all of its earlier values, but an earlier repair may have set one that
    // no remaining shard remembers. The current Unix time exceeds that one too.
    repairs: Math.max(newestEntry.repairs + 1, unixMs),
    isRemoved: newestEntry.isRemoved && ownSlots(state).length === 0,
    epochMin: freshEpoch(census),
    skippedFor: damagedClusters(census),
  });
}
