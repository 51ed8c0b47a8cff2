/**
 * Reads the changes under a prefix, with one feed per shard. A feed closes when slots migrate into
 * or out of its shard. So as long as it continues, the shard's keys haven't been written anywhere
 * else.
 */
import { TgcacheError } from '../errors.js';
import type { FeedEntry } from '../feed-entries.js';
import { type FeedOptions, FeedReader, type FeedUser } from '../feed-reader.js';
import type { LogPosition } from '../log-position.js';
import type { ShardDirectory } from './shard-directory.js';

/** The id of a shard, or undefined for a cluster without shards. */
export type ShardId = LogPosition['shard'];

export interface FeedsUser extends Pick<FeedUser, 'stats'> {
  /** Like FeedUser.take(), with the shard that the entries come from. */
  take(received: readonly FeedEntry[], sentAtMs: number, shard: ShardId): void;
  /** Like FeedUser.restart(), for one shard's feed. It is also called when the shard is removed. */
  restart(shard: ShardId, mayBeOtherLog: boolean): void;
  onError(error: Error, shard: ShardId): void;
}

export class ShardFeeds {
  /** The time up to which the changes of all shards have been received. */
  provenAtMs = Number.NEGATIVE_INFINITY;
  private readonly readers = new Map<ShardId, FeedReader>();

  constructor(
    private readonly options: FeedOptions,
    private readonly directory: ShardDirectory,
    private readonly user: FeedsUser,
  ) {}

  get shards(): readonly ShardId[] {
    return [...this.readers.keys()];
  }

  provenAtMsOf(shard: ShardId): number {
    return this.readers.get(shard)?.provenAtMs ?? Number.NEGATIVE_INFINITY;
  }

  /**
   * Immediately polls each shard that was last proven fresh before `sinceMs`. Some may not reply.
   */
  hurry(sinceMs: number): Promise<unknown> {
    const behind = [...this.readers.values()].filter(({ provenAtMs }) => provenAtMs < sinceMs);
    return Promise.all(behind.map((reader) => reader.hurry()));
  }

  start(): void {
    this.directory.listeners.add(this.follow);
    this.follow();
  }

  close(): void {
    this.directory.listeners.delete(this.follow);
    for (const reader of this.readers.values()) reader.close();
  }

  private readonly follow = (): void => {
    const { directory, readers } = this;
    const wanted: ShardId[] = directory.isSharded
      ? directory.shards.map(({ id }) => id)
      : [undefined];
    for (const shard of this.shards.filter((each) => !wanted.includes(each))) {
      readers.get(shard)!.close();
      readers.delete(shard);
      this.user.restart(shard, false);
    }
    for (const shard of wanted.filter((each) => !readers.has(each))) {
      readers.set(shard, this.newReader(shard));
      readers.get(shard)!.start();
    }
    this.updateProof();
  };

  private readonly updateProof = (): void => {
    this.provenAtMs = Math.min(...this.shards.map((shard) => this.provenAtMsOf(shard)));
  };

  private newReader(shard: ShardId): FeedReader {
    const { directory, options, user } = this;
    const nodes = {
      get addresses() {
        return directory.find(shard!)!.nodes.map(({ address }) => address);
      },
      learn: () => directory.refresh(),
    };
    const inShard = (entry: FeedEntry) => ({ ...entry, position: { ...entry.position, shard } });
    return new FeedReader(shard === undefined ? options : { ...options, nodes, shard }, {
      checkMark: (mark) => {
        if ((mark.shard ?? undefined) === shard) return;
        void directory.refresh();
        const text = 'the shards have changed, or the user needs +cluster to find them';
        throw new TgcacheError('UNREACHABLE', text);
      },
      take: (received, sentAtMs) =>
        user.take(shard === undefined ? received : received.map(inShard), sentAtMs, shard),
      proven: this.updateProof,
      restart: (mayBeOtherLog) => {
        if (shard !== undefined) void directory.refresh();
        user.restart(shard, mayBeOtherLog);
      },
      onError: (error) => {
        if (shard === undefined) return user.onError(error, shard);
        // It isn't an error if the feed failed because its shard was removed.
        void directory.refresh().then(() => this.readers.has(shard) && user.onError(error, shard));
      },
      // Only the first shard's feed reports statistics, or the console would count this process
      // once per shard.
      stats: () => (shard === this.shards[0] ? user.stats() : null),
    });
  }
}
