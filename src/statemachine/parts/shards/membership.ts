/** The rules by which a cluster becomes a shard, learns about the others, and leaves them. */
import { isNewer, type Owners, overlay, type Run } from './owners.js';
import {
  Answer,
  openTakings,
  otherShards,
  ownShard,
  ownSlots,
  type Ruling,
  restoredError,
  type Shard,
  type ShardFacts,
  type ShardNews,
  type ShardState,
  shardOf,
} from './shard-state.js';
import { countSlots } from './slot-ranges.js';
import { withoutOpenStep } from './taking.js';

/** How a cluster begins as a shard. The first one owns all slots, and later ones none. */
export interface Beginning {
  readonly id: string;
  readonly key: string;
  readonly shards: readonly Shard[];
  readonly owners: Owners;
}

export function firstState({ id, key, shards, owners }: Beginning): ShardState {
  const idle = { steps: 0, giving: null, taking: {}, moves: [], leftovers: [], sweep: null };
  return { id, key, shards, owners, isRestored: false, ...idle };
}

export function withShard(state: ShardState, id: string, change: Partial<Shard>): ShardState {
  const shards = state.shards.map((shard) => (shard.id === id ? { ...shard, ...change } : shard));
  return { ...state, shards };
}

/** Records the present facts of this shard. */
export function describe(state: ShardState, { facts }: { readonly facts: ShardFacts }): Ruling {
  const version = ownShard(state).version + 1;
  return [withShard(state, state.id, { ...facts, version }), Answer.ok];
}

/** Returns the newest facts of each shard. Those of this one stay, and a removal is final. */
export function newestShards(state: ShardNews, told: readonly Shard[]): readonly Shard[] {
  const shards = new Map(state.shards.map((shard) => [shard.id, shard]));
  for (const shard of told) {
    const known = shards.get(shard.id) ?? shard;
    const ahead = shard.repairs - known.repairs || shard.version - known.version;
    const newest = ahead > 0 && shard.id !== state.id ? shard : known;
    // A cluster that was replaced says nothing about its successor.
    const repairs = Math.max(known.repairs, shard.repairs);
    const isRemoved = [known, shard].some((each) => each.isRemoved && each.repairs === repairs);
    shards.set(shard.id, { ...newest, isRemoved });
  }
  return [...shards.values()];
}

/** Takes in news of any age. News never grants a slot, and never takes one away. */
export function learn(state: ShardState, { news }: { readonly news: ShardNews }): Ruling {
  const sender = shardOf(state, news.id);
  const isReplaced =
    sender !== null && (sender.isRemoved || sender.repairs > ownShard(news).repairs);
  if (state.isRestored || news.isRestored || isReplaced) return [state, Answer.ok];
  if ((shardOf(news, state.id)?.repairs ?? 0) > ownShard(state).repairs) {
    // A restored cluster has taken the place of this one, which was believed to be lost.
    return [withShard(state, state.id, { isRemoved: true }), Answer.ok];
  }
  const isHint = (told: Run, known: Run) =>
    isNewer(told, known) && told[3] !== state.id && known[3] !== state.id;
  const owners = overlay(state.owners, news.owners, isHint);
  const learned = { ...state, owners, shards: newestShards(state, news.shards) };
  const step = state.taking[news.id]?.step ?? 0;
  const isClosed = news.steps >= step && news.giving?.step !== step;
  // A shard that has left has no open step, and is not asked again.
  const hasLeft = learned.shards.filter(({ isRemoved }) => isRemoved).map(({ id }) => id);
  const ended = isClosed ? [news.id, ...hasLeft] : hasLeft;
  return [ended.reduce(withoutOpenStep, learned), Answer.ok];
}

/** Removes this shard. It refuses all steps from now on, and still answers for earlier ones. */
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
