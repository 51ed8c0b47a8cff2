/** Reads a stored snapshot for a backup or for another node, and never passes on wrong data. */
import { isCorruption } from '../../errors.js';
import type { LogIndex, SnapshotMeta } from '../../raft/types.js';
import type { SnapshotOptions } from './snapshot-options.js';

/** A snapshot that stays on the disk while it is read. */
export interface OpenSnapshot {
  readonly meta: SnapshotMeta;
  /** Total size of the chunks. */
  readonly bytes: number;
  readonly chunks: HeldChunks;
}

export class StoredSnapshots {
  constructor(
    private readonly options: Pick<SnapshotOptions, 'snapshotStore' | 'isWrong' | 'onDamage'>,
  ) {}

  /** Returns null if another snapshot has replaced the one at this index. */
  async openAt(index: LogIndex): Promise<OpenSnapshot | null> {
    const meta = await this.options.snapshotStore.latest();
    return meta?.lastIncludedIndex === index ? this.read(meta) : null;
  }

  async read(meta: SnapshotMeta): Promise<OpenSnapshot> {
    const { snapshotStore } = this.options;
    const chunks = new HeldChunks(this.chunksOf(meta));
    return { meta, bytes: await snapshotStore.byteLength(meta), chunks };
  }

  async *chunksOf(meta: SnapshotMeta): AsyncGenerator<Uint8Array> {
    try {
      for await (const chunk of this.options.snapshotStore.read(meta)) {
        if (this.options.isWrong())
          throw new Error("this node's data needs repair: use another node");
        yield chunk;
      }
    } catch (error) {
      if (!isCorruption(error)) throw error;
      this.options.onDamage(error);
      throw new Error('the snapshot is damaged, and is being replaced: try again', {
        cause: error,
      });
    }
  }
}

/**
 * The chunks of a stored snapshot. Reading begins at once, because the store may delete a snapshot
 * that is not being read.
 */
export class HeldChunks implements AsyncIterableIterator<Uint8Array, void, void> {
  private readonly chunks: AsyncIterator<Uint8Array, void, void>;
  private first: Promise<IteratorResult<Uint8Array, void>> | null;

  constructor(chunks: AsyncIterable<Uint8Array>) {
    this.chunks = chunks[Symbol.asyncIterator]();
    this.first = this.chunks.next();
    // The reader gets the error, if there is one.
    this.first.catch(() => {});
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  next(): Promise<IteratorResult<Uint8Array, void>> {
    const { first } = this;
    this.first = null;
    return first ?? this.chunks.next();
  }

  async return(): Promise<IteratorResult<Uint8Array, void>> {
    await this.chunks.return?.();
    return { done: true, value: undefined };
  }
}
