/**
 * The disk of a node in virtual time. The log and the snapshots are separate databases, as on a
 * real disk. Each runs its operations in order, after a delay. A crash keeps only a prefix of the
 * operations in progress and may lose data that was not synced. Each write is complete or missing.
 */

import { decodeEntry, encodeEntry } from '../../../src/codec/log-record.js';
import { TgError } from '../../../src/errors.js';
import { snapshotSpareBytes } from '../../../src/limits.js';
import type {
  LogStore,
  SnapshotSpool,
  SnapshotStore,
  SnapshotWriter,
  Trust,
} from '../../../src/ports.js';
import type { LogWrite } from '../../../src/raft/effects.js';
import type { Entry, LogIndex, RestoredLog, SnapshotMeta, Term } from '../../../src/raft/types.js';
import type { ChangeFiles } from '../../../src/storage/change-files.js';
import { MemoryDisk } from '../in-memory/memory-disk.js';
import { MemoryLogStore } from '../in-memory/memory-log-store.js';
import { MemorySnapshotStore } from '../in-memory/memory-snapshot-store.js';
import type { Scheduler } from './scheduler.js';

type Database = 'log' | 'snapshots' | 'identity';

interface Pending {
  readonly perform: () => Promise<unknown>;
}

/** A process that uses the disk. After its end no operation changes the disk. */
export interface Life {
  readonly alive: boolean;
  /** Runs the function now, or when the process is no longer paused. */
  enter(run: () => void): void;
}

export class SimDisk {
  /** The index after which the log of a restored cluster begins, and otherwise 0. */
  logBegin = 0;
  readonly memory = new MemoryDisk();
  clusterId: string | null = null;
  /** When the node last knew a leader, in Unix ms. Null if it never has. */
  lastLeaderMs: number | null = null;
  trust: Trust = { copiedIndex: 0, copiedFrom: null, wrongIndex: 0 };
  hasStartValues = false;
  snapshots = 0;
  /** The maximum delay of an operation in ms. */
  delayMs = 1;
  /** The time in ms that each operation takes in addition. */
  delayMinMs = 0;
  /**
   * The real log store replaces a file before it stores a vote or a term's first entry. Set this to
   * simulate the calls that this takes, each of which needs an event loop iteration.
   */
  callsPerFile = 0;
  /** The time in ms that the next start needs to read the log, as with gigabytes of data. */
  nextLoadMs = 0;
  /** False if synced writes are only passed to the operating system (`durability os`). */
  syncs = true;
  /** True if the next start or read of the snapshot finds a flipped bit. */
  flipped = false;
  /** The remaining steps of writes until the process crashes. */
  crashAfterSteps = Number.POSITIVE_INFINITY;
  /** The remaining writes until a sync fails. The data of that write is stored. */
  syncFailsIn = Number.POSITIVE_INFINITY;
  onCrashPoint: () => void = () => {};
  /** The files of the log of changed keys, which are never synced. */
  readonly changeFiles = new Map<number, Buffer>();
  operations = 0;
  /** The writes that are due while the disk hangs. Null while it works. */
  private held: (() => void)[] | null = null;
  private readonly pending: Record<Database, Pending[]> = { log: [], snapshots: [], identity: [] };
  private readonly freeAt: Record<Database, number> = { log: 0, snapshots: 0, identity: 0 };

  constructor(
    readonly incarnation: string,
    readonly scheduler: Scheduler,
    readonly random: (bound: number) => number,
  ) {}

  /** Runs a write after all earlier operations of this database. */
  submit<T>(database: Database, life: Life, perform: () => Promise<T>): Promise<T> {
    if (!life.alive) return new Promise(() => {});
    this.operations++;
    const pending = { perform };
    this.pending[database].push(pending);
    this.step();
    const { scheduler } = this;
    const due = Math.max(this.freeAt[database], scheduler.now) + this.delay();
    this.freeAt[database] = due;
    return new Promise<T>((resolve, reject) => {
      this.whenDue(due, () => {
        if (!life.alive) return;
        this.pending[database] = this.pending[database].filter((one) => one !== pending);
        const done = this.performed(perform);
        this.step();
        this.settle(life, done, resolve, reject);
      });
    });
  }

  /** No write completes until release() is called. */
  hold(): void {
    this.held ??= [];
  }

  release(): void {
    const { held } = this;
    this.held = null;
    for (const run of held ?? []) run();
  }

  private whenDue(due: number, run: () => void): void {
    this.scheduler.at(due, () => {
      if (this.held === null) run();
      else this.held.push(run);
    });
  }

  /** Runs a read in parallel with all other operations. */
  later<T>(life: Life, perform: () => Promise<T>, longerMs = 0): Promise<T> {
    if (!life.alive) return new Promise(() => {});
    return new Promise<T>((resolve, reject) => {
      this.scheduler.after(this.delay() + longerMs, () => {
        if (life.alive) this.settle(life, perform(), resolve, reject);
      });
    });
  }

  private performed<T>(perform: () => Promise<T>): Promise<T> {
    const done = perform();
    if (--this.syncFailsIn !== 0) return done;
    this.memory.failNext();
    return done.then(() => {
      throw new TgError('STORAGE_FAILED', 'fsync: EIO');
    });
  }

  private settle<T>(
    life: Life,
    done: Promise<T>,
    resolve: (value: T) => void,
    reject: (error: unknown) => void,
  ): void {
    const settle = (run: () => void) =>
      life.enter(() => {
        run();
        this.scheduler.settled();
      });
    done.then(
      (value) => settle(() => resolve(value)),
      (error: unknown) => settle(() => reject(error)),
    );
    this.scheduler.settled();
  }

  /**
   * Called when the process has crashed. With `powerLoss` data that was not synced may be lost too.
   */
  crash(powerLoss: boolean): void {
    for (const database of ['log', 'snapshots', 'identity'] as const) {
      const pending = this.pending[database];
      const reached = this.random(pending.length + 1);
      for (const { perform } of pending.slice(0, reached)) perform().catch(() => {});
      this.pending[database] = [];
      this.freeAt[database] = 0;
    }
    if (powerLoss && (this.random(2) === 0 || !this.syncs)) this.memory.crash();
    if (powerLoss && this.changeFiles.size > 0) this.cutNewestFile();
    this.memory.failAt = Number.POSITIVE_INFINITY;
    this.crashAfterSteps = Number.POSITIVE_INFINITY;
    this.syncFailsIn = Number.POSITIVE_INFINITY;
  }

  private cutNewestFile(): void {
    const newest = Math.max(...this.changeFiles.keys());
    const bytes = this.changeFiles.get(newest)!;
    this.changeFiles.set(newest, bytes.subarray(0, this.random(bytes.length + 1)));
  }

  private delay(): number {
    return this.delayMinMs + (this.random(1000) / 1000) * this.delayMs;
  }

  private step(): void {
    if (--this.crashAfterSteps === 0) this.onCrashPoint();
  }
}

export class SimLogStore implements LogStore {
  readonly copiedThrough = Number.POSITIVE_INFINITY;
  private readonly inner: MemoryLogStore;
  private writtenTerm: Term | undefined;
  private filesReplaced = Promise.resolve();

  constructor(
    private readonly disk: SimDisk,
    private readonly life: Life,
  ) {
    this.inner = new MemoryLogStore(disk.memory);
    this.writtenTerm = disk.memory.state.entries.at(-1)?.term;
  }

  load(
    windowBytesMax: number,
    look?: (index: LogIndex, bytes: number) => void,
  ): Promise<RestoredLog> {
    const { nextLoadMs } = this.disk;
    this.disk.nextLoadMs = 0;
    const load = async () => {
      this.verify();
      return this.inner.load(windowBytesMax, look);
    };
    return this.disk.later(this.life, load, nextLoadMs);
  }

  write(write: LogWrite): Promise<void> {
    const { inner, disk } = this;
    const asked = disk.syncs ? write : { ...write, sync: false };
    const submit = () => disk.submit('log', this.life, () => inner.write(asked));
    const term = write.entries.at(-1)?.term ?? this.writtenTerm;
    const files = Number(!write.appends) + Number(term !== this.writtenTerm);
    this.writtenTerm = term;
    if (disk.callsPerFile === 0) return submit();
    this.filesReplaced = this.filesReplaced.then(() => this.replaceFiles(files));
    disk.scheduler.settled();
    return this.filesReplaced.then(submit);
  }

  private async replaceFiles(count: number): Promise<void> {
    const { disk, life } = this;
    for (let call = 0; call < count * disk.callsPerFile; call++) {
      await disk.later(life, async () => {});
    }
  }

  read(from: LogIndex, maxBytes: number): Promise<readonly Entry[]> {
    return this.disk.later(this.life, () => this.inner.read(from, maxBytes));
  }

  compact(through: LogIndex, snapshot: SnapshotMeta): Promise<void> {
    return this.disk.submit('log', this.life, () => this.inner.compact(through, snapshot));
  }

  reset(snapshot: SnapshotMeta): Promise<void> {
    return this.disk.submit('log', this.life, () => this.inner.reset(snapshot));
  }

  async close(): Promise<void> {}

  /** Checks for a flipped bit, which is in a record of the log whose checksum must fail. */
  private verify(): void {
    const { entries } = this.disk.memory.state;
    if (!this.disk.flipped || entries.length === 0) return;
    const record = Uint8Array.from(encodeEntry(entries[this.disk.random(entries.length)]!));
    const at = this.disk.random(record.length);
    record[at] = record[at]! ^ (1 << this.disk.random(8));
    decodeEntry(record);
    throw new Error('a flipped bit was not noticed');
  }
}

export class SimSnapshotStore implements SnapshotStore {
  private readonly inner: MemorySnapshotStore;

  constructor(
    private readonly disk: SimDisk,
    private readonly life: Life,
  ) {
    this.inner = new MemorySnapshotStore(disk.memory);
  }

  async stage(meta: SnapshotMeta, aboutBytes = 0): Promise<SnapshotWriter> {
    const { disk, life } = this;
    if (disk.memory.freeBytes < aboutBytes + snapshotSpareBytes(aboutBytes)) {
      throw new Error('no space left for a snapshot');
    }
    const writer = await disk.later(life, () => this.inner.stage(meta));
    return {
      write: (chunk) => {
        const copy = Uint8Array.from(chunk);
        return disk.submit('snapshots', life, () => writer.write(copy));
      },
      commit: () =>
        disk.submit('snapshots', life, () => {
          disk.snapshots++;
          disk.flipped = false;
          return writer.commit();
        }),
      abort: () => disk.submit('snapshots', life, () => writer.abort()),
    };
  }

  openSpool(): Promise<SnapshotSpool> {
    return this.disk.later(this.life, () => this.inner.openSpool());
  }

  latest(): Promise<SnapshotMeta | null> {
    return this.disk.later(this.life, () => this.inner.latest());
  }

  byteLength(meta: SnapshotMeta): Promise<number> {
    return this.disk.later(this.life, () => this.inner.byteLength(meta));
  }

  async *read(meta: SnapshotMeta): AsyncGenerator<Uint8Array> {
    const { disk, life } = this;
    const chunks = this.inner.read(meta);
    for (;;) {
      const next = await disk.later(life, () => chunks.next());
      if (next.done === true) return;
      // If the log is empty, the flipped bit is in this chunk.
      if (disk.flipped) throw new TgError('CORRUPT', 'a chunk fails its checksum');
      yield next.value;
    }
  }

  async close(): Promise<void> {}
}

/** The files of the log of changed keys. A crash may interrupt an operation in the middle. */
export class SimChangeFiles implements ChangeFiles {
  constructor(
    private readonly disk: SimDisk,
    private readonly life: Life,
  ) {}

  list(): Promise<readonly { readonly file: number; readonly bytes: number }[]> {
    return this.disk.later(this.life, async () =>
      [...this.disk.changeFiles]
        .map(([file, { length }]) => ({ file, bytes: length }))
        .sort((a, b) => a.file - b.file),
    );
  }

  read(file: number, bytesMax = Number.POSITIVE_INFINITY): Promise<Buffer> {
    return this.disk.later(this.life, async () =>
      Buffer.from(this.disk.changeFiles.get(file)!.subarray(0, bytesMax)),
    );
  }

  async append(file: number, bytes: Uint8Array): Promise<void> {
    const middle = this.disk.random(bytes.length + 1);
    const copy = Buffer.from(bytes);
    for (const part of [copy.subarray(0, middle), copy.subarray(middle)]) {
      await this.disk.later(this.life, async () => {
        const { changeFiles } = this.disk;
        changeFiles.set(file, Buffer.concat([changeFiles.get(file) ?? Buffer.alloc(0), part]));
      });
    }
  }

  remove(file: number): Promise<void> {
    return this.disk.later(this.life, async () => {
      this.disk.changeFiles.delete(file);
    });
  }
}
