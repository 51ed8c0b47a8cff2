/**
 * Reads the changes under a prefix with one feed for each shard. A feed ends when slots come to its
 * shard or leave it. So while it continues, nobody has written the shard's keys anywhere else.
 */
import { TgcacheError } from '../errors.js';
import type { FeedEntry } from '../feed-entries.js';
import { type FeedOptions, FeedReader, type FeedUser } from '../feed-reader.js';
import type { LogPosition } from '../log-position.js';
import type { ShardDirectory } from './shard-directory.js';

/** The id of a shard, or undefined for a cluster without shards. */
export type ShardId = LogPosition['shard'];

export interface FeedsUser extends Pick<FeedUser, 'stats'> {
  /** The positions of the entries name their shard. */
  take(received: readonly FeedEntry[], sentAtMs: number, shard: ShardId): void;
  /** Called when changes may be missed, until the next mark. See `FeedUser`. */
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

  /** Asks the shards at once whose proof is older than this time. Some may fail to answer. */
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
        // The end of a shard that was removed is no error.
        void directory.refresh().then(() => this.readers.has(shard) && user.onError(error, shard));
      },
      // The console would count the numbers of a process once for each shard.
      stats: () => (shard === this.shards[0] ? user.stats() : null),
    });
  }
}
