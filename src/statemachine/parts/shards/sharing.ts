/**
 * The rules by which shards share their users, tokens and settings. One *ordering shard* gives each
 * change a version, and the others copy whichever state has the newest stamp. See "Shared users" in
 * src/features/shards/README.md. Shards store and exchange these types as JSON, so their fields
 * must not be renamed.
 */
import { type Census, heirIn, knownShards, membersIn, wasReplaced } from './census.js';
import { ownShard, type Shard, type ShardNews, shardOf } from './shard-state.js';

/** Identifies one version of the shared state. Equal stamps mean equal contents. */
export interface Stamp {
  /**
   * Grows whenever the ordering role is passed on. It is 0 until the shard has received a state.
   */
  readonly epoch: number;
  /** The id of the shard with whose state the epoch began. */
  readonly founder: string;
  /** Number of changes in this epoch. */
  readonly version: number;
}

/**
 * A user and a mark that only grows. An odd mark blocks the user, and the next even one unblocks
 * it.
 */
export type Block = readonly [user: string, mark: number];

export interface Sharing extends Stamp {
  /** The id of the shard whose log orders the changes of this epoch. */
  readonly orderer: string;
  /** For each recent change, oldest first, the names of the settings that it wrote. */
  readonly recent: readonly (readonly string[])[];
  /** Sorted by user. Blocks bypass the ordering shard, so the stamp doesn't cover them. */
  readonly blocks: readonly Block[];
  /**
   * True while other shards may not know about this one, and so may acknowledge changes without it.
   */
  readonly isJoining: boolean;
}

/** A shard's news and its sharing state, taken at the same log position. */
export interface Standing {
  readonly news: ShardNews;
  readonly sharing: Sharing;
}

export const noSharing: Sharing = {
  epoch: 0,
  founder: '',
  version: 0,
  orderer: '',
  recent: [],
  blocks: [],
  isJoining: true,
};

/** Maximum number of names in `recent`, and of lifted blocks that are remembered. */
const recentNamesMax = 64;
const liftedBlocksMax = 100;

export function isSameEpoch(one: Stamp, other: Stamp): boolean {
  return one.epoch === other.epoch && one.founder === other.founder;
}

export function isNewerStamp(one: Stamp, other: Stamp): boolean {
  if (isSameEpoch(one, other)) return one.version > other.version;
  return one.epoch === other.epoch ? one.founder < other.founder : one.epoch > other.epoch;
}

/**
 * Returns true if the state is known to include this change. That requires the same epoch, because
 * a later epoch may have begun without the change.
 */
export function hasChange(sharing: Stamp, change: Stamp): boolean {
  return isSameEpoch(sharing, change) && sharing.version >= change.version;
}

/**
 * Returns the names of the settings changed since `older`, or null if `recent` doesn't reach that
 * far.
 */
export function changedSince(sharing: Sharing, older: Stamp): readonly string[] | null {
  const { recent, version } = sharing;
  const missed = version - older.version;
  if (!isSameEpoch(sharing, older) || missed > recent.length) return null;
  return [...new Set(recent.slice(recent.length - missed).flat())];
}

/** Returns true unless the shard has been removed, or was restored and still awaits its repair. */
export function isMember(news: ShardNews): boolean {
  return !news.isRestored && !ownShard(news).isRemoved;
}

/** Returns true if this shard has every acknowledged change, and will get all future ones. */
export function isCurrent({ news, sharing }: Standing): boolean {
  return isMember(news) && !sharing.isJoining;
}

/**
 * Returns the state after a change to these settings. Returns null unless this is the ordering
 * shard and its stamp is still `basis`, from which the change was computed.
 */
export function ordered(
  standing: Standing,
  basis: Stamp,
  names: readonly string[],
): Sharing | null {
  const { news, sharing } = standing;
  const isUnchanged = hasChange(basis, sharing) && hasChange(sharing, basis);
  if (sharing.orderer !== news.id || !isMember(news) || !isUnchanged) return null;
  if (names.length === 0) return sharing;
  const recent = [...sharing.recent, names];
  while (recent.flat().length > recentNamesMax) recent.shift();
  return { ...sharing, version: sharing.version + 1, recent };
}

/**
 * Starts a new epoch from this shard's state. Epochs are timestamps, so the new one also exceeds
 * any that only a lost log knew about.
 */
export function appointed({ news, sharing }: Standing, orderer: string, unixMs: number): Sharing {
  const epoch = Math.max(sharing.epoch + 1, unixMs);
  return { ...sharing, epoch, founder: news.id, version: 0, orderer, recent: [], isJoining: false };
}

/**
 * Returns this shard's sharing state after it has received another shard's, which may be
 * arbitrarily stale. The state with the newer stamp wins, but the blocks of both are combined. If
 * the stamp changes, the caller must copy the other shard's settings too.
 *
 * A removed shard's state is ignored. So is a restored shard's, except in a repair, because an
 * operator may have restored it only to try out a backup.
 */
export function mergeSharing(
  { news, sharing }: Standing,
  told: Standing,
  isRepair: boolean,
): Sharing {
  if (!isMember(told.news) && !(isRepair && told.news.isRestored)) return sharing;
  const ourEntry = shardOf(told.news, news.id);
  // We have finished joining once a current shard lists us as a member, because it then waits for
  // us to confirm each change. An entry from before our last repair describes an earlier cluster.
  const isListed = ourEntry?.isRemoved === false && ourEntry.repairs >= ownShard(news).repairs;
  const hasJoined = isCurrent(told) && isListed && !news.isRestored;
  // A repair can bring back a shard that the others have removed or never heard of. They have been
  // acknowledging changes without it, so it has to join again.
  const mustRejoin = news.isRestored && isCurrent(told) && ourEntry?.isRemoved !== false;
  return {
    ...(isNewerStamp(told.sharing, sharing) ? told.sharing : sharing),
    blocks: newestBlocks([...sharing.blocks, ...told.sharing.blocks]),
    isJoining: (sharing.isJoining || mustRejoin) && !hasJoined,
  };
}

/**
 * Returns the shards that have yet to confirm a change, including any that we only learned about
 * from an answer. A removed shard is only exempt if it was already removed in `answers[0]`, which
 * was taken before the others were asked. A shard that leaves later may have begun an epoch without
 * the change, and passed that epoch to a shard that has already confirmed.
 */
export function unconfirmed(
  answers: readonly Standing[],
  confirms: (sharing: Sharing) => boolean,
): readonly Shard[] {
  const all = answers.map(({ news }) => news);
  const confirmed = answers
    .filter(({ news, sharing }) => !news.isRestored && !wasReplaced(news, all) && confirms(sharing))
    .map(({ news }) => news.id);
  const hasLeft = ({ id, isRemoved }: Shard) => isRemoved && shardOf(all[0]!, id)?.isRemoved;
  return knownShards(all).filter((shard) => !hasLeft(shard) && !confirmed.includes(shard.id));
}

/**
 * Returns the ordering shard's ID if it answered and can start the next epoch itself, which loses
 * no changes. Otherwise returns null.
 */
export function activeOrderer(newest: Sharing, answers: readonly Standing[]): string | null {
  const answer = answers.find(({ news }) => news.id === newest.orderer);
  const isActive = answer && isMember(answer.news) && isSameEpoch(answer.sharing, newest);
  return isActive ? newest.orderer : null;
}

/** Returns the id of the shard that orders changes after a repair. */
export function ordererAfter(census: Census, { orderer }: Sharing): string {
  return membersIn(census).some(({ id }) => id === orderer) ? orderer : heirIn(census);
}

const isActive = ([, mark]: Block) => mark % 2 === 1;

export function blockedUsers({ blocks }: Sharing): readonly string[] {
  return blocks.filter(isActive).map(([user]) => user);
}

/** Returns the users that were both blocked and unblocked between two states of a shard. */
export function missedBlocks(before: Sharing, { blocks }: Sharing): readonly string[] {
  const isMissed = (block: Block) => !isActive(block) && markOf(before, block[0]) < block[1] - 1;
  return blocks.filter(isMissed).map(([user]) => user);
}

export function markOf({ blocks }: Sharing, user: string): number {
  return blocks.find(([name]) => name === user)?.[1] ?? 0;
}

/**
 * Blocks a user. The mark is based on the time, so it outranks earlier unblocks that we haven't
 * seen.
 */
export function blocked(sharing: Sharing, user: string, unixMs: number): Sharing {
  const mark = 2 * Math.max(Math.ceil(markOf(sharing, user) / 2), unixMs) + 1;
  return { ...sharing, blocks: newestBlocks([...sharing.blocks, [user, mark]]) };
}

export function unblocked(sharing: Sharing, user: string): Sharing {
  if (!blockedUsers(sharing).includes(user)) return sharing;
  const lifted: Block = [user, markOf(sharing, user) + 1];
  return { ...sharing, blocks: newestBlocks([...sharing.blocks, lifted]) };
}

function newestBlocks(blocks: readonly Block[]): readonly Block[] {
  const byUser = (one: Block, other: Block) => (one[0] < other[0] ? -1 : 1);
  const byMark = (one: Block, other: Block) => one[1] - other[1] || byUser(one, other);
  const newest = [...new Map([...blocks].sort(byMark))].sort(byMark);
  const lifted = newest.filter((block) => !isActive(block)).slice(-liftedBlocksMax);
  return [...newest.filter(isActive), ...lifted].sort(byUser);
}
