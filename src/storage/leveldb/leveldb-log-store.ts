/**
 * Stores the part of a Raft group's log that is in LevelDB, with one key per entry and one atomic
 * batch per write. It also makes the checks that LevelDB doesn't: that every entry's checksum
 * matches, that there are no gaps, and that the log still has every entry that was reported as
 * durable (requirements 3-6).
 */

import { decodeConfiguration, encodeConfiguration } from '../../codec/configuration.js';
import { decodeEntry, encodeEntry } from '../../codec/log-record.js';
import { seal, unseal } from '../../codec/sealed.js';
import { assert, assertFollows, TgError } from '../../errors.js';
import type { OnShorterLog } from '../../ports.js';
import type { LogWrite } from '../../raft/effects.js';
import type {
  Entry,
  GroupId,
  HardState,
  LogIndex,
  RestoredLog,
  SnapshotMeta,
  Term,
} from '../../raft/types.js';
import { freeBuffers } from '../../runtime/free-buffers.js';
import type { DurableIndex } from '../durable-index.js';
import type { IdentityFile } from '../identity-file.js';
import type { Layout } from '../layout.js';
import { storageLimits } from '../limits.js';
import type { LogOutline } from '../log-outline.js';
import { type EntrySpan, LogScan } from '../log-scan.js';
import type { BatchOperation, LevelDb } from './leveldb-database.js';
import {
  baseKey,
  entryKey,
  hardStateKey,
  indexOfEntryKey,
  KeyKind,
  kindEnd,
  kindStart,
} from './leveldb-keys.js';

const MiB = 1024 * 1024;
/** Maximum number of keys in one batch of removals. */
const removedAtOnce = 1000;
/** Disk space that removed entries may use before it is reclaimed. */
const removedBytesMax = 4 * MiB;
/**
 * Entries are removed in steps of about this size, because LevelDB memory-maps all of a step's
 * tables, and can't write a new table until the step is done.
 */
const removalStepBytes = 16 * MiB;
/** How many bytes of entries the startup scan reads at a time. */
const scannedAtOnceBytes = MiB;
/**
 * How many bytes may be read before the tables are unmapped (`LevelDb.unmap`). Unmapping takes
 * longer with more tables, so when a node starts with a long log, the limit is a share of its size.
 */
const mappedBytesMin = 16 * MiB;
const mappedShare = 1 / 64;
/** The startup scan frees values of at least this size itself, without waiting for the GC. */
const freedBytesMin = 8 * 1024;

/**
 * The parts of the key space that a batch can write (see `LevelDb.batch`), in key order: the hard
 * state, the oldest entries, the newest entries, and the "marks", which are the log's base and the
 * journal's generations.
 */
type Part = 'vote' | 'removed' | 'appended' | 'marks';

export interface LevelDbLogStoreOptions {
  readonly database: LevelDb;
  readonly group: GroupId;
  readonly identity: IdentityFile;
  readonly durableIndex: DurableIndex;
  readonly fsync: boolean;
  readonly layout: Layout;
  /** If present, a log that has lost its end is reported here instead of being refused. */
  readonly onShorterLog?: OnShorterLog | undefined;
}

/** The log indexes from `from` up to, but not including, `end`. */
export interface EntryRange {
  readonly from: LogIndex;
  readonly end: LogIndex;
}

/** The entries in the journal that follow the last entry in LevelDB. */
export interface LaterEntries {
  /** A summary of all these entries, without their data. */
  readonly spans: readonly EntrySpan[];
  /** Yields the full entries, starting at `index`. */
  readonly from: (index: LogIndex) => AsyncIterable<Entry>;
}

const noEntries: EntryRange = { from: 0, end: 0 };

export class LevelDbLogStore {
  private readonly options: LevelDbLogStoreOptions;
  /** The snapshot that the log was last compacted or reset to. */
  private base: SnapshotMeta | null = null;
  private firstIndex: LogIndex = 1;
  private lastIndex: LogIndex = 0;
  /** The term of the entry before firstIndex. */
  private beforeTerm: Term = 0;
  /** The highest index found in LevelDB at startup. It exceeds `lastIndex` if there is a gap. */
  private lastKeyIndex: LogIndex = 0;
  private mappedBytes = mappedBytesMin;
  private writing = false;
  /** The first entry that add() hasn't synced and that hasn't been flushed yet. */
  private unflushedFrom: LogIndex = Number.POSITIVE_INFINITY;
  /** True if LevelDB has a hard state with the same term as the identity file. */
  private hardStateStored = false;

  constructor(options: LevelDbLogStoreOptions) {
    this.options = options;
  }

  get first(): LogIndex {
    return this.firstIndex;
  }

  /** The index of the last entry, or of the entry before the first one if there are none. */
  get last(): LogIndex {
    return this.lastIndex;
  }

  /** Like `last`, but without the entries that are still waiting for their flush. */
  get lastFlushed(): LogIndex {
    return Math.min(this.lastIndex, this.unflushedFrom - 1);
  }

  /**
   * Stores the hard state if it is missing, as happens when a node's first start is killed just
   * after writing the identity file. Only call this for an empty log: if there are entries, a
   * missing hard state means corruption.
   */
  async addMissingHardState(): Promise<void> {
    const { database, group, identity } = this.options;
    const key = hardStateKey(group);
    if ((await database.get(key)) !== null) return;
    const { term, votedFor } = identity.identity;
    const value = sealHard({ term, votedFor, commit: 0 });
    await this.store([{ type: 'put', key, value }], true, 'vote');
  }

  /** Stores keys that describe the log, in one synced batch. */
  writeMarks(marks: BatchOperation[]): Promise<void> {
    return this.store(marks, true, 'marks');
  }

  /**
   * Reads and verifies the whole log, keeping about `windowBytesMax` of the newest entries in
   * memory. `laterThan` supplies the journal's entries that follow the last consecutive entry in
   * LevelDB. `look` receives the index and size of what has been scanned.
   */
  async load(
    windowBytesMax: number,
    laterThan: (last: LogIndex) => Promise<LaterEntries>,
    outline: LogOutline,
    look: (index: LogIndex, bytes: number) => void = () => {},
  ): Promise<RestoredLog> {
    await this.loadBase();
    const stored = await this.storedHardState();
    this.hardStateStored = stored?.term === this.options.identity.identity.term;
    const scan = new LogScan(
      this.base,
      this.firstIndex,
      this.beforeTerm,
      windowBytesMax,
      stored?.commit ?? 0,
    );
    await this.scanEntries(scan, look);
    this.lastIndex = scan.lastIndex;
    const more = await laterThan(this.lastIndex);
    scan.skipOld(more.spans);
    for (const { last, bytes } of more.spans) look(last, bytes);
    for await (const entry of more.from(scan.lastIndex + 1)) scan.take(entry.index, entry);
    if (scan.lastIndex < this.lastKeyIndex) {
      throw new TgError(
        'CORRUPT',
        `${this.options.database.path}: entry ${scan.lastIndex + 1} is missing`,
      );
    }
    this.checkDurableIndex(scan.lastIndex);
    outline.check(scan.terms, scan.lastIndex);
    return scan.result(this.hardStateOf(stored, scan.lastIndex));
  }

  /** Stops at a gap, which a power failure during addFlushed() can leave. */
  private async scanEntries(
    scan: LogScan,
    look: (index: LogIndex, bytes: number) => void,
  ): Promise<void> {
    const { database, group } = this.options;
    const end = kindEnd(group, KeyKind.entry);
    // Start at the next expected entry, because skipping the tombstones before it would be slow.
    const next = () => entryKey(group, scan.lastIndex + 1);
    const lastKey = await database.lastKey(next(), end);
    this.lastKeyIndex = lastKey === null ? 0 : indexOfEntryKey(lastKey);
    this.mappedBytes = Math.max(mappedBytesMin, mappedShare * (await database.size(next(), end)));
    const large: Entry[] = [];
    for (;;) {
      const pairs = await database.pairs(next(), end, scannedAtOnceBytes);
      if (pairs.length === 0) return;
      for (const [key, value] of pairs) {
        const entry = decodeEntry(value);
        const index = indexOfEntryKey(key);
        if (index > scan.lastIndex + 1) return;
        scan.take(index, entry);
        look(entry.index, entry.data.length);
        if (entry.data.length >= freedBytesMin) large.push(entry);
      }
      const kept = large.findIndex(({ index }) => index > scan.beforeIndex);
      freeBuffers(large.splice(0, kept < 0 ? large.length : kept).map(({ data }) => data));
      await database.unmap(this.mappedBytes);
    }
  }

  /**
   * Deletes any entries that follow a gap in LevelDB, which is safe because the journal still has
   * them. A later truncation only deletes keys up to `lastIndex`, which is before the gap, so it
   * would leave these entries behind.
   */
  async removeAfterGap(): Promise<void> {
    const strays = removals(this.options.group, this.lastIndex + 1, this.lastKeyIndex + 1);
    if (strays.length > 0) await this.store(strays, true, 'appended');
  }

  private checkDurableIndex(last: LogIndex): void {
    const { database, durableIndex, onShorterLog } = this.options;
    if (last >= durableIndex.index) return;
    if (onShorterLog !== undefined) return onShorterLog(last, durableIndex.index);
    throw new TgError(
      'CORRUPT',
      `${database.path} ends at entry ${last} but had promised ${durableIndex.index}. A power ` +
        "failure can cause this with 'durability os'. If no other node has the data, run " +
        "'tgcache-node recover' or 'backup extract' with --accept-shorter-log to use what is left",
    );
  }

  /** The operations in `more` are part of the same atomic batch, which is then always synced. */
  async write(write: LogWrite, more: readonly BatchOperation[] = []): Promise<void> {
    assert(!this.writing, 'two log writes at once');
    this.writing = true;
    try {
      await this.writeOne(write, more);
    } finally {
      this.writing = false;
    }
  }

  /** Adds entries that are already durable in the journal. */
  add(entries: readonly Entry[], sync = true): Promise<void> {
    if (!sync) this.unflushedFrom = Math.min(this.unflushedFrom, this.lastIndex + 1);
    const nothingElse = { seq: 0, hardState: null, truncateFrom: null, afterwards: [] };
    return this.write({ ...nothingElse, entries, sync, appends: true });
  }

  /**
   * Like add(), but writes unsynced batches and then flushes them to tables, which avoids writing
   * LevelDB's own log to disk. A power failure may lose any of the batches, so the journal must
   * keep all of the entries until this resolves.
   */
  async addFlushed(entries: readonly Entry[]): Promise<void> {
    const { database, group } = this.options;
    let [from, bytes] = [0, 0];
    for (const [at, { data }] of entries.entries()) {
      bytes += data.length;
      if (
        bytes + (entries[at + 1]?.data.length ?? Number.POSITIVE_INFINITY) <=
        storageLimits.journalMoveBytes
      )
        continue;
      await this.add(entries.slice(from, at + 1), false);
      [from, bytes] = [at + 1, 0];
    }
    await database.flush(entryKey(group, this.lastIndex + 1), 'appended' satisfies Part);
    this.unflushedFrom = Number.POSITIVE_INFINITY;
  }

  async read(from: LogIndex, maxBytes: number): Promise<readonly Entry[]> {
    const { database, group } = this.options;
    if (from < this.firstIndex || from > this.lastIndex) {
      throw new Error(`entry ${from} is not in the log (${this.firstIndex}-${this.lastIndex})`);
    }
    const entries: Entry[] = [];
    let bytes = 0;
    const end = entryKey(group, this.lastIndex + 1);
    const pairs = await database.pairs(entryKey(group, from), end, maxBytes);
    await database.unmap(this.mappedBytes);
    for (const [key, value] of pairs) {
      bytes += value.length;
      if (entries.length > 0 && bytes > maxBytes) break;
      const entry = decodeEntry(value);
      if (entry.index !== from + entries.length || indexOfEntryKey(key) !== entry.index) {
        throw new TgError('CORRUPT', `${database.path}: entry ${from + entries.length} is missing`);
      }
      entries.push(entry);
    }
    if (entries.length === 0) throw new Error(`entry ${from} was removed meanwhile`);
    return entries;
  }

  /**
   * Moves the start of the log past `through`, but not beyond the snapshot, and returns the range
   * of entries that remove() can now delete. `termOf` must return the term of any entry in the log.
   */
  async compact(
    through: LogIndex,
    snapshot: SnapshotMeta,
    termOf: (index: LogIndex) => Promise<Term>,
  ): Promise<EntryRange> {
    // A newer snapshot was received and installed while this one was being saved.
    if (snapshot.lastIncludedIndex < (this.base?.lastIncludedIndex ?? 0)) return noEntries;
    const { group, fsync } = this.options;
    const first = Math.max(this.firstIndex, Math.min(through, snapshot.lastIncludedIndex) + 1);
    const removable = { from: this.firstIndex, end: Math.min(first, this.lastIndex + 1) };
    this.beforeTerm = await this.termBefore(first, snapshot, termOf);
    const value = sealBase(snapshot, first, this.beforeTerm);
    await this.store([{ type: 'put', key: baseKey(group), value }], fsync, 'marks');
    this.base = snapshot;
    this.firstIndex = first;
    this.lastIndex = Math.max(this.lastIndex, first - 1);
    this.mappedBytes = mappedBytesMin;
    return removable;
  }

  /** The operations in `more` are part of the same atomic batch, which is always synced. */
  async reset(snapshot: SnapshotMeta, more: readonly BatchOperation[]): Promise<void> {
    const { group, durableIndex } = this.options;
    assert(!this.writing, 'a reset beside a log write');
    const first = snapshot.lastIncludedIndex + 1;
    const operations: BatchOperation[] = [
      {
        type: 'put',
        key: baseKey(group),
        value: sealBase(snapshot, first, snapshot.lastIncludedTerm),
      },
      ...more,
    ];
    // Entries after the snapshot belong to another history and are deleted now. Earlier ones can be
    // deleted later.
    for (const removal of removals(group, first, this.lastIndex + 1)) operations.push(removal);
    const removable = { from: this.firstIndex, end: Math.min(first, this.lastIndex + 1) };
    durableIndex.record(Math.min(durableIndex.index, snapshot.lastIncludedIndex));
    await this.store(operations, true, 'marks');
    this.base = snapshot;
    this.firstIndex = first;
    this.beforeTerm = snapshot.lastIncludedTerm;
    this.lastIndex = snapshot.lastIncludedIndex;
    durableIndex.advance(this.lastIndex);
    await this.remove(removable);
  }

  /** Deletes entries key by key, because clearing a range makes LevelDB read and map its values. */
  async remove({ from, end }: EntryRange): Promise<void> {
    const { database, group } = this.options;
    if (from >= end) return;
    const bytes = await database.size(entryKey(group, from), entryKey(group, end));
    const perStep = Math.ceil((end - from) / Math.max(1, Math.round(bytes / removalStepBytes)));
    for (let at = from; at < end; at += perStep) {
      await this.removeStep({ from: at, end: Math.min(at + perStep, end) });
    }
  }

  private async removeStep({ from, end }: EntryRange): Promise<void> {
    const { database, group } = this.options;
    for (let at = from; at < end; at += removedAtOnce) {
      await this.store(removals(group, at, Math.min(at + removedAtOnce, end)), false, 'removed');
    }
    const [first, last] = [kindStart(group, KeyKind.entry), entryKey(group, end - 1)];
    if ((await database.size(first, entryKey(group, end))) < removedBytesMax) return;
    await database.reclaim(first, last);
  }

  /** Finishes a removal that was interrupted, since later removals won't cover its entries. */
  async removeLeftovers(): Promise<void> {
    const { database, group } = this.options;
    const [start, end] = [kindStart(group, KeyKind.entry), entryKey(group, this.firstIndex)];
    if ((await database.size(start, end)) < removedBytesMax) return;
    await database.clear(start, end);
    await this.reclaim();
  }

  /** Frees the space of all entries that were removed. */
  reclaim(): Promise<void> {
    const { database, group } = this.options;
    return database.reclaim(kindStart(group, KeyKind.entry), entryKey(group, this.firstIndex - 1));
  }

  /**
   * Writes a batch. The `files` layout ignores `part`, because it has too few entries for separate
   * tables to be worth the extra syncs.
   */
  private store(operations: BatchOperation[], sync: boolean, part: Part): Promise<void> {
    const { database, layout } = this.options;
    return database.batch(operations, { sync, part: layout === 'leveldb' ? part : '' });
  }

  private async writeOne(write: LogWrite, more: readonly BatchOperation[]): Promise<void> {
    const { group, durableIndex, fsync } = this.options;
    const operations = [...more];
    const sync = more.length > 0 || (fsync && write.sync);
    if (write.hardState !== null) {
      // The vote is stored before the truncation. After a crash in between, a higher commit index
      // would cover the entries that were about to be replaced.
      const keptThrough = (write.truncateFrom ?? Number.POSITIVE_INFINITY) - 1;
      const commit = Math.min(write.hardState.commit, keptThrough);
      await this.saveVote({ ...write.hardState, commit }, sync);
    }
    let last = this.lastIndex;
    if (write.truncateFrom !== null) {
      for (const one of removals(group, write.truncateFrom, last + 1)) operations.push(one);
      last = Math.min(last, write.truncateFrom - 1);
      // Lower the durable index first, so that a crash in between doesn't look like lost entries.
      durableIndex.record(Math.min(durableIndex.index, write.truncateFrom - 1));
    }
    for (const entry of write.entries) {
      assertFollows(entry.index, last);
      operations.push(entryPut(group, entry));
      last = entry.index;
    }
    const part = more.length > 0 ? 'marks' : 'appended';
    if (operations.length > 0) await this.store(operations, sync, part);
    this.lastIndex = last;
    if (write.sync) durableIndex.advance(last);
    if (write.hardState !== null) durableIndex.recordCommit(write.hardState.commit);
  }

  /** The vote is first written outside LevelDB, because it must survive a loss of the log. */
  private async saveVote(hardState: HardState, sync: boolean): Promise<void> {
    const { identity, group } = this.options;
    const { term, votedFor } = hardState;
    const saved = identity.identity;
    if (this.hardStateStored && saved.term === term && saved.votedFor === votedFor) return;
    await identity.save({ ...saved, term, votedFor });
    const value = sealHard(hardState);
    await this.store([{ type: 'put', key: hardStateKey(group), value }], sync, 'vote');
    this.hardStateStored = true;
  }

  private async loadBase(): Promise<void> {
    const { database, group } = this.options;
    const stored = await database.get(baseKey(group));
    if (stored === null) return;
    const [snapshot, first, beforeTerm] = unsealBase(
      stored,
      `${database.path}: the base of the log`,
    );
    this.base = snapshot;
    this.firstIndex = first;
    this.beforeTerm = beforeTerm;
  }

  private async termBefore(
    first: LogIndex,
    snapshot: SnapshotMeta,
    termOf: (index: LogIndex) => Promise<Term>,
  ): Promise<Term> {
    if (first === this.firstIndex) return this.beforeTerm;
    if (first === snapshot.lastIncludedIndex + 1) return snapshot.lastIncludedTerm;
    return termOf(first - 1);
  }

  /** Returns the stored term and commit index, or null if no hard state was ever stored. */
  private async storedHardState(): Promise<{ term: Term; commit: LogIndex } | null> {
    const { database, group, durableIndex } = this.options;
    const stored = await database.get(hardStateKey(group));
    if (stored === null) return null;
    const [term, , commit] = unseal(stored, `${database.path}: the hard state`);
    return { term: term as Term, commit: Math.max(commit as LogIndex, durableIndex.commit) };
  }

  private hardStateOf(
    stored: { term: Term; commit: LogIndex } | null,
    lastIndex: LogIndex,
  ): HardState {
    const { database, identity } = this.options;
    const { term, votedFor } = identity.identity;
    if (stored === null) {
      if (lastIndex === 0) return { term, votedFor, commit: 0 };
      throw new TgError('CORRUPT', `${database.path}: the hard state is missing`);
    }
    if (stored.term > term) {
      throw new TgError('CORRUPT', `${database.path}: the identity file is older than the log`);
    }
    return { term, votedFor, commit: Math.min(stored.commit, lastIndex) };
  }
}

/** Returns the operation that stores one entry. */
function entryPut(group: GroupId, entry: Entry): BatchOperation {
  return { type: 'put', key: entryKey(group, entry.index), value: encodeEntry(entry) };
}

/** Returns the operations that delete the entries from `from` to below `end`. */
function removals(group: GroupId, from: LogIndex, end: LogIndex): BatchOperation[] {
  const length = Math.max(0, end - from);
  return Array.from({ length }, (_, nth) => ({ type: 'del', key: entryKey(group, from + nth) }));
}

function sealHard({ term, votedFor, commit }: HardState): Uint8Array {
  return seal([term, votedFor, commit]);
}

function sealBase(meta: SnapshotMeta, firstIndex: LogIndex, beforeTerm: Term): Uint8Array {
  const { lastIncludedIndex, lastIncludedTerm, configuration } = meta;
  return seal([
    lastIncludedIndex,
    lastIncludedTerm,
    encodeConfiguration(configuration),
    firstIndex,
    beforeTerm,
  ]);
}

function unsealBase(bytes: Uint8Array, what: string): [SnapshotMeta, LogIndex, Term] {
  const [index, term, configuration, first, beforeTerm] = unseal(bytes, what);
  const meta = {
    lastIncludedIndex: index as LogIndex,
    lastIncludedTerm: term as number,
    configuration: decodeConfiguration(configuration as Uint8Array),
  };
  return [meta, first as LogIndex, beforeTerm as Term];
}
