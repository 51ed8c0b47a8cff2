/**
 * The rules by which shards share their users, tokens and settings (features/shards/).
 * The types are JSON that shards store and send each other, so their fields keep their names.
 */
import { type Census, heirIn, knownShards, membersIn, wasReplaced } from './census.js';
import { ownShard, type Shard, type ShardNews, shardOf } from './shard-state.js';

/** Names one state of all that is shared. Equal stamps mean equal contents. */
export interface Stamp {
  /** Grows whenever the ordering role is passed on. 0 until the shard has got a state. */
  readonly epoch: number;
  /** The id of the shard with whose state the epoch began. */
  readonly founder: string;
  /** Number of changes in this epoch. */
  readonly version: number;
}

/** A user with a mark that only grows. An odd mark is a block, and the next even one lifts it. */
export type Block = readonly [user: string, mark: number];

export interface Sharing extends Stamp {
  /** The id of the shard whose log orders the changes of this epoch. */
  readonly orderer: string;
  /** The names of the settings that each of the last changes has set, from the oldest on. */
  readonly recent: readonly (readonly string[])[];
  /** In the order of their users. They need no ordering shard, so the stamp does not cover them. */
  readonly blocks: readonly Block[];
  /** True while changes may be acknowledged without this shard, because others do not know it. */
  readonly isJoining: boolean;
}

/** What a shard has at one moment of its log. */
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

/** Returns true if the state has this change. A later epoch may have begun without it. */
export function hasChange(sharing: Stamp, change: Stamp): boolean {
  return isSameEpoch(sharing, change) && sharing.version >= change.version;
}

/** Returns the names that may differ in an older state, or null if all may. */
export function changedSince(sharing: Sharing, older: Stamp): readonly string[] | null {
  const { recent, version } = sharing;
  const missed = version - older.version;
  if (!isSameEpoch(sharing, older) || missed > recent.length) return null;
  return [...new Set(recent.slice(recent.length - missed).flat())];
}

export function isMember(news: ShardNews): boolean {
  return !news.isRestored && !ownShard(news).isRemoved;
}

/** Returns true if each acknowledged change is in this shard, now and later. */
export function isCurrent({ news, sharing }: Standing): boolean {
  return isMember(news) && !sharing.isJoining;
}

/** Adds a change of these settings. Returns null unless the shard may order it after `basis`. */
export function ordered(own: Standing, basis: Stamp, names: readonly string[]): Sharing | null {
  const { news, sharing } = own;
  const isUnchanged = hasChange(basis, sharing) && hasChange(sharing, basis);
  if (sharing.orderer !== news.id || !isMember(news) || !isUnchanged) return null;
  if (names.length === 0) return sharing;
  const recent = [...sharing.recent, names];
  while (recent.flat().length > recentNamesMax) recent.shift();
  return { ...sharing, version: sharing.version + 1, recent };
}

/** Begins an epoch with the own state. With the time, it is also above those of lost logs. */
export function appointed({ news, sharing }: Standing, orderer: string, unixMs: number): Sharing {
  const epoch = Math.max(sharing.epoch + 1, unixMs);
  return { ...sharing, epoch, founder: news.id, version: 0, orderer, recent: [], isJoining: false };
}

/**
 * Takes in what another shard has had at any time. Its settings must be taken too if the stamp
 * changes. A restored shard may be a test, so it counts only in a repair.
 */
export function merged({ news, sharing }: Standing, told: Standing, isRepair: boolean): Sharing {
  if (!isMember(told.news) && !(isRepair && told.news.isRestored)) return sharing;
  const listed = shardOf(told.news, news.id);
  const isListed = listed?.isRemoved === false && listed.repairs >= ownShard(news).repairs;
  const isKnown = isCurrent(told) && isListed && !news.isRestored;
  // A repair can bring back a shard that others know as removed.
  const returns = news.isRestored && isCurrent(told) && listed?.isRemoved !== false;
  return {
    ...(isNewerStamp(told.sharing, sharing) ? told.sharing : sharing),
    blocks: newestBlocks([...sharing.blocks, ...told.sharing.blocks]),
    isJoining: (sharing.isJoining || returns) && !isKnown,
  };
}

/**
 * Returns the shards that must still confirm. An answer may name further ones. A removal counts
 * only if the first answer has it, before the others were asked: a shard that leaves later may
 * have begun an epoch without the change, and have passed it to one that has confirmed.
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

/** Returns the id of the ordering shard if it can begin the next epoch, which loses no change. */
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

/** Returns the users with a block that was set and lifted between two states of a shard. */
export function missedBlocks(before: Sharing, { blocks }: Sharing): readonly string[] {
  const isMissed = (block: Block) => !isActive(block) && markOf(before, block[0]) < block[1] - 1;
  return blocks.filter(isMissed).map(([user]) => user);
}

export function markOf({ blocks }: Sharing, user: string): number {
  return blocks.find(([name]) => name === user)?.[1] ?? 0;
}

/** With the time, a block also outranks an earlier lifting of which this shard has not heard. */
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
