/** The rules by which a cluster becomes a shard, learns about the others, and leaves them. */

import { Level } from '../../../levels.js';
import { servedSlots, withFailedMoves } from './giving.js';
import { isNewer, type Owners, outranks, overlay, type Run, slotsOf } from './owners.js';
import {
  Answer,
  openTakings,
  otherShards,
  ownShard,
  ownSlots,
  type RuleFacts,
  type Ruling,
  restoredError,
  type Shard,
  type ShardFacts,
  type ShardNews,
  type ShardState,
  shardOf,
} from './shard-state.js';
import { countSlots, intersect, type SlotRanges, unite } from './slot-ranges.js';
import { withoutOpenStep } from './taking.js';

/**
 * The fields of `ShardState` that a new shard is given. The first shard starts with all slots, and
 * later ones with none.
 */
export interface Beginning {
  readonly id: string;
  readonly key: string;
  readonly shards: readonly Shard[];
  readonly owners: Owners;
  /** If this is set, the cluster starts out as a restored shard. */
  readonly held?: SlotRanges;
  readonly isShared?: true | undefined;
}

export function firstState({ id, key, shards, owners, held, isShared }: Beginning): ShardState {
  const idle = { steps: 0, giving: null, taking: {}, moves: [], leftovers: [], sweep: null };
  const state = {
    id,
    key,
    shards,
    owners,
    isRestored: false,
    ...idle,
    ...(isShared && { isShared }),
  };
  return held === undefined ? state : { ...state, isRestored: true, held };
}

export function withShard(state: ShardState, id: string, change: Partial<Shard>): ShardState {
  const shards = state.shards.map((shard) => (shard.id === id ? { ...shard, ...change } : shard));
  return { ...state, shards };
}

/** Records this shard's current nodes and users, under a new version. */
export function describe(state: ShardState, { facts }: { readonly facts: ShardFacts }): Ruling {
  const version = ownShard(state).version + 1;
  return [withShard(state, state.id, { ...facts, version }), Answer.ok];
}

/**
 * Merges two lists of shards, keeping the newest facts about each. Other shards can't overwrite our
 * own facts, and a removal is final unless a later repair has brought the shard back.
 */
export function newestShards(
  state: Pick<ShardNews, 'id' | 'shards'>,
  told: readonly Shard[],
): readonly Shard[] {
  const shards = new Map(state.shards.map((shard) => [shard.id, shard]));
  for (const shard of told) {
    const known = shards.get(shard.id) ?? shard;
    const ahead = shard.repairs - known.repairs || shard.version - known.version;
    const newest = ahead > 0 && shard.id !== state.id ? shard : known;
    // A removal only counts if it applies to the shard's latest cluster, not to one that was
    // replaced.
    const repairs = Math.max(known.repairs, shard.repairs);
    const isRemoved = [known, shard].some((each) => each.isRemoved && each.repairs === repairs);
    shards.set(shard.id, { ...newest, isRemoved });
  }
  return [...shards.values()];
}

/** A rule's details that consist of another shard's news. */
interface Told {
  readonly news: ShardNews;
}

/** Records on a restored shard which other shards exist, so that its repair has to ask them. */
export function meet(state: ShardState, { news }: Told): Ruling {
  if (!state.isRestored) return [state, Answer.ok];
  const others = news.shards.filter(({ id }) => id !== state.id);
  return [{ ...state, shards: newestShards(state, others) }, Answer.ok];
}

/**
 * Marks our slots as contested, and stops serving them, if the sender has a newer claim to them.
 * Our unfinished migrations then fail.
 */
function withContested(state: ShardState, news: ShardNews, facts: RuleFacts): ShardState {
  const claims = news.owners.filter((run) => run[3] === news.id);
  const outranked = slotsOf(overlay(state.owners, claims, outranks), news.id);
  const slots = intersect(servedSlots(state), outranked);
  if (slots.length === 0 || news.id === state.id || ownShard(news).isRemoved) return state;
  const contested = unite(state.contested ?? [], slots);
  return withFailedMoves({ ...state, contested }, 'another shard claims slots of this one', facts);
}

/**
 * Merges another shard's news, which may be arbitrarily stale. News never gives this shard a slot,
 * and never makes it delete the keys of a slot that it owns.
 */
export function learn(state: ShardState, { news }: Told, facts: RuleFacts): Ruling {
  const isLevel7 = facts.level < Level.shardRepairs;
  const sender = shardOf(state, news.id);
  const ahead = sender === null ? 0 : ownShard(news).repairs - sender.repairs;
  // Ignore news from a removed shard, unless it has been repaired since. A repair brings a removed
  // shard back if only its backup has a slot's keys.
  const isReplaced = ahead < 0 || (sender?.isRemoved === true && (ahead === 0 || isLevel7));
  if (state.isRestored || news.isRestored || isReplaced) return [state, Answer.ok];
  if ((shardOf(news, state.id)?.repairs ?? 0) > ownShard(state).repairs) {
    // A restored cluster has replaced this one, which was believed to be lost.
    return [withShard(state, state.id, { isRemoved: true }), Answer.ok];
  }
  const isHint = (told: Run, known: Run) =>
    isNewer(told, known) && told[3] !== state.id && known[3] !== state.id;
  const owners = overlay(state.owners, news.owners, isHint);
  const learned = { ...state, owners, shards: newestShards(state, news.shards) };
  const step = state.taking[news.id]?.step ?? 0;
  // The step that we are taking from the sender is closed if its news is at least as recent as that
  // step, and it is no longer giving it.
  const isClosed = news.steps >= step && news.giving?.step !== step;
  const hasLeft = learned.shards.filter(({ isRemoved }) => isRemoved).map(({ id }) => id);
  const ended = isClosed ? [news.id, ...hasLeft] : hasLeft;
  const next = ended.reduce(withoutOpenStep, learned);
  return [isLevel7 ? next : withContested(next, news, facts), Answer.ok];
}

/** Records that this shard shares its users with the other shards from now on. */
export function share(state: ShardState): Ruling {
  return [{ ...state, isShared: true }, Answer.ok];
}

/**
 * Removes this shard. It refuses new steps from now on, but still reports earlier steps' outcomes.
 */
export function leave(state: ShardState): Ruling {
  if (state.isRestored) return [state, restoredError];
  const count = countSlots(ownSlots(state));
  if (count > 0) return [state, `ERR this shard still owns ${count} slots: move them first`];
  if (openTakings(state).length > 0) {
    return [state, 'ERR slots are being moved to this shard: cancel that first'];
  }
  return [withShard(state, state.id, { isRemoved: true }), Answer.ok];
}

/** Returns why this shard cannot become an ordinary cluster, or null. */
export function disableError(state: ShardState): string | null {
  const isApart = state.isRestored || ownShard(state).isRemoved;
  if (!isApart && otherShards(state).length > 0) {
    return "ERR there are other shards: remove them first, with 'tgcache-node shard remove'";
  }
  const isBusy = state.leftovers.length > 0 || openTakings(state).length > 0;
  return isBusy ? 'ERR keys of other shards are still being deleted: try again in a moment' : null;
}
