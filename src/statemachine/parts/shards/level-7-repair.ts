/**
 * The repair rules of level 7. This release repairs with repair.ts and never logs these rules. It
 * must still apply them unchanged, because older logs contain them and an older member may log
 * them.
 */
import { close } from './giving.js';
import { newestShards, withShard } from './membership.js';
import {
  highestEpoch,
  isNewer,
  type Owners,
  overlay,
  runOf,
  slotsOf,
  withOwner,
} from './owners.js';
import {
  Answer,
  isOpen,
  ownSlots,
  type RuleFacts,
  type Ruling,
  type ShardNews,
  type ShardState,
  type Step,
  shardOf,
} from './shard-state.js';
import { overlaps, subtract, unite } from './slot-ranges.js';
import { slotsWithKeys, withOutcome, withoutOpenStep } from './taking.js';

interface AllNews {
  readonly others: readonly ShardNews[];
}

const stillDeleting = 'TRYAGAIN old keys of the slots are still being deleted';

function newestOwners({ owners }: ShardState, others: readonly ShardNews[]): Owners {
  return others.reduce((known, news) => overlay(known, news.owners, isNewer), owners);
}

/**
 * Returns true if any shard has heard that the target took this step. Taking a step gives all its
 * slots the step's epoch, so it is enough to check the first slot.
 */
function wasTaken(owners: Owners, { slots, epoch }: Step): boolean {
  return runOf(owners, slots[0]![0])[2] >= epoch;
}

/**
 * Lets a restored shard serve again. It serves the slots it owns now, with whatever keys it has.
 */
export function repair(before: ShardState, { others }: AllNews): Ruling {
  const { id } = before;
  if (!before.isRestored) return [before, Answer.ok];
  if (others.some(({ taking }) => isOpen(taking[id]))) {
    return [before, 'TRYAGAIN another shard still expects slots from this one'];
  }
  const owners = newestOwners(before, others);
  // A source has given up slots in a step to this shard. The cluster that we were restored from may
  // have answered it differently, and that answer may still arrive. So the source must record the
  // step's outcome in its own log before we serve any slots.
  const source = others.find(({ giving }) => giving?.to === id && giving.isGiven);
  if (source?.giving) {
    const name = { from: source.id, step: source.giving.step };
    const answered = withOutcome(
      before,
      name,
      wasTaken(owners, source.giving) ? 'taken' : 'refused',
    );
    return [answered, 'TRYAGAIN another shard must first close its step to this one'];
  }
  const owned = slotsOf(owners, id);
  if (overlaps(owned, before.leftovers)) return [before, stillDeleting];
  const leftovers = unite(before.leftovers, subtract(ownSlots(before), owned));
  let state: ShardState = { ...before, owners, leftovers, isRestored: false };
  for (const news of others) {
    const steps = Math.max(state.steps, news.taking[id]?.step ?? 0);
    const shards = newestShards(state, news.shards);
    state = { ...state, steps, shards };
    // Refuse every step that this other shard has begun so far. They were answered in the part of
    // our log that the restore lost, but their messages may still arrive.
    const step = Math.max(news.steps, state.taking[news.id]?.step ?? 0);
    state = withOutcome(state, { from: news.id, step }, 'refused');
  }
  const repairs =
    1 + Math.max(...[state, ...others].map((news) => shardOf(news, id)?.repairs ?? 0));
  return [withShard(state, id, { repairs }), Answer.ok];
}

type Loss = AllNews & { readonly lost: string };

/** Closes the steps between this shard and one that will never answer again. */
export function giveUp(before: ShardState, { lost, others }: Loss, facts: RuleFacts): Ruling {
  const state = withoutOpenStep(before, lost);
  const { giving } = state;
  if (giving?.to !== lost) return [state, Answer.ok];
  if (others.some(({ taking }) => isOpen(taking[lost]))) {
    return [state, 'TRYAGAIN another shard still expects slots from the lost one'];
  }
  const isTaken = wasTaken(newestOwners(state, others), giving);
  return close(state, { step: giving.step, isTaken, bytes: 0 }, facts);
}

/** Takes over a lost shard's slots, without their keys, once every shard has applied `giveUp`. */
export function inherit(state: ShardState, { lost, others }: Loss): Ruling {
  const all = [state, ...others];
  const isInvolved = ({ giving, taking }: ShardNews) =>
    (giving?.to === lost && giving.isGiven) || isOpen(taking[lost]);
  if (all.some(isInvolved)) return [state, 'TRYAGAIN a shard has an open step with the lost one'];
  if (all.some(({ isRestored }) => isRestored)) {
    return [state, 'TRYAGAIN a restored shard must be repaired first'];
  }
  // Only the shard with the lowest ID inherits, so concurrent repairs can't both take the slots.
  const heirs = all.filter((news) => !shardOf(news, news.id)!.isRemoved).map(({ id }) => id);
  if (heirs.sort()[0] !== state.id) return [state, Answer.ok];
  const newest = newestOwners(state, others);
  const slots = slotsOf(newest, lost);
  if (overlaps(slots, slotsWithKeys(state))) return [state, stillDeleting];
  const owners = withOwner(state.owners, slots, highestEpoch(newest) + 1, state.id);
  return [withShard({ ...state, owners }, lost, { isRemoved: true }), Answer.ok];
}
