/**
 * Keeps the data that `backup extract` needs to undo a loss, which is an entry that removed most
 * keys. Until the next snapshot, that data is in the last snapshot and the log, and a restart
 * detects the loss again when it replays the entry. So those are only copied to the undo directory
 * when a new snapshot is about to replace them. The `undo-window` setting says for how long after
 * the loss a copy is kept. A failure here never stops the node.
 *
 * The same kind of copy preserves this node's state if it differs from other nodes' and is about to
 * be replaced by theirs. If the consistency check couldn't tell who is right, the state is called
 * disputed, and its copy doesn't expire with `undo-window`.
 */

import { isCorruption } from '../../errors.js';
import type { Logger } from '../../log.js';
import type {
  Clock,
  LogMoment,
  LogStore,
  SnapshotStore,
  SnapshotWriter,
  UndoSpan,
  UndoStore,
} from '../../ports.js';
import type { LogIndex, SnapshotMeta } from '../../raft/types.js';
import { encodeBackup } from '../../storage/backup-format.js';
import { encodeUndo } from '../../storage/undo-files.js';
import { version } from '../../version.js';
import type { AppliedState } from '../consensus/applied-state.js';
import type { DiskWatch } from '../health/disk-watch.js';
import { nodeLimits } from '../limits.js';
import { readLog } from './stored-log.js';

export interface UndoKeeperOptions {
  readonly id: string;
  readonly clusterId: () => string | null;
  readonly state: Pick<AppliedState, 'machine'>;
  readonly logStore: Pick<LogStore, 'read'>;
  readonly snapshotStore: SnapshotStore;
  readonly undoStore: UndoStore;
  readonly disk: Pick<DiskWatch, 'progressed'>;
  readonly clock: Pick<Clock, 'wallMs' | 'every' | 'after'>;
  readonly logger: Pick<Logger, 'info' | 'warn'>;
  readonly undoWindowMs: () => number;
}

/** A loss at the entry `through`. */
type Loss = Omit<UndoSpan, 'from'>;

/** An error that an immediate retry of the copy wouldn't fix. */
class LastingFailure extends Error {}

/** Merges two losses, because the copy for the later one also covers the earlier one. */
function join(earlier: Loss | null, later: Loss | null): Loss | null {
  if (earlier === null || later === null) return later ?? earlier;
  return { ...later, lostKeys: Math.max(earlier.lostKeys, later.lostKeys) };
}

const isDisputed = ({ replaced }: Loss) => replaced === 'disputed';

export class UndoKeeper {
  /** Size of all copies since this process started. */
  copiedBytes = 0;
  /** The copies on disk. */
  private spans: readonly UndoSpan[] = [];
  /** The index and time of the newest snapshot, at which the next copy would begin. */
  private base = { index: 0, unixMs: 0, wallAheadMs: 0 };
  /** The newest loss, until it is copied. */
  private loss: Loss | null = null;
  /**
   * A loss whose copy has failed. If the new snapshot isn't committed either, the old data still
   * exists, so the next snapshot retries the copy.
   */
  private uncopied: Loss | null = null;
  /** A promise chain that runs the operations on the undo store one at a time. */
  private work: Promise<void> = Promise.resolve();
  /** The number of operations in `work` that have yet to finish. */
  private steps = 0;
  private endChecks: (() => void) | null = null;
  private isStopped = false;

  constructor(private readonly options: UndoKeeperOptions) {
    void this.enqueue(async () => this.keep(await options.undoStore.list()));
  }

  /** The oldest state that can be extracted is the one after this entry. */
  get earliest(): LogMoment {
    return this.spans.find(({ replaced }) => replaced === undefined)?.from ?? this.base;
  }

  /** Call when the state has been replaced by that of the stored snapshot. */
  snapshotLoaded(): void {
    this.base = this.present;
  }

  mostKeysLost(index: LogIndex, lostKeys: number): void {
    this.loss = join(this.loss, { through: { index, unixMs: this.present.unixMs }, lostKeys });
  }

  /**
   * Like SnapshotStore.stage(), but commit() first waits for any undo copy of the data it replaces.
   */
  async stage(meta: SnapshotMeta, aboutBytes: number): Promise<SnapshotWriter> {
    const { present } = this;
    const index = meta.lastIncludedIndex;
    const pruned = this.enqueue(() => this.prune());
    this.loss = join(this.uncopied, this.loss);
    this.uncopied = null;
    this.takeLoss(index);
    await pruned;
    const writer = await this.options.snapshotStore.stage(meta, aboutBytes);
    const commit: SnapshotWriter['commit'] = async (options) => {
      // Entries are still applied while a snapshot of the leader arrives.
      this.takeLoss(index);
      await this.work;
      if (this.isStopped) throw new Error('the node has stopped');
      await writer.commit(options);
      this.uncopied = null;
      // This covers our own snapshots. For one from the leader, snapshotLoaded() sets `base` later.
      if (present.index === index && index > this.base.index) this.base = present;
    };
    const write: SnapshotWriter['write'] = async (chunk, chunksPerWrite) => {
      await writer.write(chunk, chunksPerWrite);
      this.options.disk.progressed();
    };
    return { write, commit, abort: () => writer.abort() };
  }

  /** The last log index of each disputed state that has a copy. */
  get disputedIndexes(): readonly LogIndex[] {
    return this.spans.filter(isDisputed).map(({ through }) => through.index);
  }

  /** Copies the current state before another node's snapshot replaces it. It never rejects. */
  keepReplaced(replaced: NonNullable<UndoSpan['replaced']>): Promise<void> {
    const loss = (): Loss => ({
      through: { index: this.present.index, unixMs: Math.floor(this.options.clock.wallMs()) },
      lostKeys: 0,
      replaced,
    });
    return this.enqueue(async () => {
      if (replaced === 'disputed' && this.disputedIndexes.length >= nodeLimits.undoSpansMax)
        throw new Error('the limit on such copies has been reached');
      if (this.isWanted(loss())) await this.copyWithRetries(loss);
    }, `replacing this node's ${replaced} data without keeping a copy`);
  }

  /** Deletes the copies of the disputed states before this index. */
  disputeCleared(index: LogIndex): void {
    void this.enqueue(async () => {
      const kept = this.spans.filter((span) => !isDisputed(span) || span.through.index >= index);
      if (kept.length < this.spans.length) await this.keep(kept);
    });
  }

  /** Deletes all copies except those of disputed states. Resolves to false if that fails. */
  async drop(): Promise<boolean> {
    const { loss } = this;
    this.loss = null;
    await this.enqueue(async () => {
      const dropped = [...this.spans, this.uncopied, loss].flatMap((each) =>
        each !== null && !isDisputed(each) && this.isWanted(each) ? [each.through.index] : [],
      );
      await this.keep(this.spans.filter(isDisputed));
      for (const index of new Set(dropped)) {
        const text = 'this entry can no longer be undone: SAVE deletes the data that BGSAVE keeps';
        this.options.logger.warn({ index }, text);
      }
    });
    this.uncopied = null;
    return this.spans.every(isDisputed);
  }

  stop(): Promise<void> {
    this.isStopped = true;
    this.endChecks?.();
    return this.work;
  }

  private get present() {
    const { appliedIndex: index, keyspace } = this.options.state.machine;
    return { index, unixMs: Math.floor(keyspace.unixMs), wallAheadMs: keyspace.wallAheadMs };
  }

  private enqueue(
    step: () => Promise<void>,
    failure = 'failed to keep or delete a copy in the undo directory',
  ): Promise<void> {
    this.steps++;
    this.work = this.work
      .then(step)
      .catch((error: unknown) => {
        if (!this.isStopped) this.options.logger.warn({ error: String(error) }, failure);
      })
      .finally(() => this.steps--);
    return this.work;
  }

  /**
   * Starts copying the pending loss if a snapshot at this index would replace the data it needs.
   */
  private takeLoss(index: LogIndex): void {
    const { loss } = this;
    if (loss === null || loss.through.index > index) return;
    this.loss = null;
    if (!this.isWanted(loss)) return;
    void this.enqueue(() =>
      this.copyWithRetries(() => loss).catch((error: unknown) => {
        this.uncopied = loss;
        throw error;
      }),
    );
  }

  private async copyWithRetries(loss: () => Loss): Promise<void> {
    const { clock, logger } = this.options;
    for (let attempt = 1; !this.isStopped; attempt++) {
      try {
        return await this.copy(loss());
      } catch (error) {
        const isLasting = this.isStopped || error instanceof LastingFailure || isCorruption(error);
        if (isLasting || attempt === nodeLimits.undoAttemptsMax) throw error;
        logger.warn(
          { error: String(error) },
          'failed to copy data to the undo directory: retrying',
        );
      }
      await new Promise<void>((resolve) => clock.after(nodeLimits.undoRetryMs, resolve));
    }
  }

  private isWanted(loss: Loss): boolean {
    const { clock, undoWindowMs } = this.options;
    return isDisputed(loss) || Math.max(0, clock.wallMs() - loss.through.unixMs) < undoWindowMs();
  }

  private async copy(loss: Loss): Promise<void> {
    const { through, replaced } = loss;
    const { undoStore, snapshotStore, logStore, logger, id: node } = this.options;
    // The last process may have died between the copy and its snapshot.
    if (
      this.spans.some((span) => span.through.index === through.index && span.replaced === replaced)
    )
      return;
    const meta = await snapshotStore.latest();
    const { index, unixMs, wallAheadMs } = this.base;
    if ((meta?.lastIncludedIndex ?? 0) !== index || index > through.index) {
      // A loss can't be copied without its snapshot. But the current state can be copied from a
      // snapshot that this node has just written, so that case is retried.
      throw new (replaced === undefined ? LastingFailure : Error)('its snapshot was replaced');
    }
    const bytes = meta === null ? 0 : await snapshotStore.byteLength(meta);
    await this.checkSpace(bytes);
    const about = { node, version, clusterId: this.options.clusterId()!, takenAtMs: unixMs };
    const backup =
      meta &&
      encodeBackup(
        { ...about, index, term: meta.lastIncludedTerm, bytes },
        snapshotStore.read(meta, { reusesMemory: true }),
      );
    const span = { from: { index, unixMs }, ...loss };
    const entries = readLog(logStore, index + 1, through.index);
    await undoStore.write(span, this.watch(encodeUndo(wallAheadMs, entries, backup)));
    const isFull =
      !isDisputed(loss) &&
      this.spans.length - this.disputedIndexes.length >= nodeLimits.undoSpansMax;
    const dropped = isFull ? this.leastNeeded : null;
    await this.keep([...this.spans.filter((each) => each !== dropped), span]);
    if (replaced === undefined) {
      logger.info(
        { index: through.index },
        'keeping the data from before this entry for undo-window',
      );
    } else {
      const text =
        `keeping this node's ${replaced} data ` +
        `for backup extract --before ${through.index + 1}`;
      logger.warn({ index: through.index }, text);
    }
  }

  /**
   * The copy to delete first, which is the one with the fewest lost keys. In a tie it is the
   * newest, because the first flush removed the keys that the operator wants back. Disputed states
   * go last.
   */
  private get leastNeeded(): UndoSpan {
    const need = (span: UndoSpan) => (isDisputed(span) ? Number.POSITIVE_INFINITY : span.lostKeys);
    return this.spans.reduce((least, each) => (need(each) <= need(least) ? each : least));
  }

  /**
   * Passes the pieces of a copy on, and throws if the node stops or the disk runs short of space.
   */
  private async *watch(pieces: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const piece of pieces) {
      if (this.isStopped) throw new Error('the node has stopped');
      await this.checkSpace(piece.length);
      yield piece;
      this.options.disk.progressed();
      this.copiedBytes += piece.length;
    }
  }

  private async checkSpace(bytes: number): Promise<void> {
    if (!(await this.hasSpace(bytes)))
      throw new LastingFailure("there isn't enough free disk space");
  }

  /**
   * Returns true if `bytes` fit while leaving space for the next snapshot, its spool and the log.
   */
  private async hasSpace(bytes: number): Promise<boolean> {
    return (await this.options.undoStore.freeBytes()) >= bytes + this.reservedBytes;
  }

  private get reservedBytes(): number {
    // The next snapshot and its spool may each be as large as the data.
    return 2 * this.options.state.machine.keyspace.usedBytes + nodeLimits.undoSpareBytes;
  }

  /**
   * The free disk space needed to keep all copies, even while a snapshot and a new copy are
   * written. Each of those two adds about the size of the data to `reservedBytes`.
   */
  get neededBytes(): number {
    return this.reservedBytes + 2 * this.options.state.machine.keyspace.usedBytes;
  }

  private async prune(): Promise<void> {
    const recent = this.spans.filter((span) => this.isWanted(span));
    if (recent.length < this.spans.length) await this.keep(recent);
    while (this.spans.length > 0 && !(await this.hasSpace(0))) {
      const dropped = this.leastNeeded;
      const { index } = dropped.through;
      await this.keep(this.spans.filter((each) => each !== dropped));
      const what =
        dropped.replaced === undefined
          ? 'this entry can no longer be undone'
          : `deleted the copy of this node's ${dropped.replaced} data`;
      this.options.logger.warn({ index }, `${what}: the disk is filling up`);
    }
  }

  /** Deletes all copies except these, and schedules the checks of their age and the free space. */
  private async keep(spans: readonly UndoSpan[]): Promise<void> {
    await this.options.undoStore.keepOnly(spans);
    this.spans = spans;
    this.endChecks?.();
    this.endChecks = null;
    if (spans.length === 0 || this.isStopped) return;
    this.endChecks = this.options.clock.every(nodeLimits.undoCheckMs, () => {
      if (this.steps === 0) void this.enqueue(() => this.prune());
    });
  }
}
