/**
 * Keeps one index's rows in sync with the keyspace. A write only marks its record as dirty, and a
 * later step indexes whatever the record holds by then. So eviction, renaming and rolled-back
 * scripts need no special handling.
 *
 * When keys may have changed without being marked, a full scan (a "walk") compares every record
 * with its row. The same walk builds a new index.
 */
import { equalBytes } from '../../../statemachine/api/bytes.js';
import type { StreamedView } from '../../../statemachine/api/keys.js';
import { type KeyReader, openKey, typeCodes } from '../documents.js';
import { BATCH, type Steps } from '../steps.js';
import { NEVER } from '../store/deadlines.js';
import { Meter } from '../store/pages.js';
import { FAILED, NO_ROW, RecordTable } from '../store/record-table.js';
import type { RowSet } from '../store/row-set.js';
import type { Definition } from '../syntax/definition.js';
import { Rows } from './rows.js';
import { definitionOf } from './stored-definitions.js';

/** Approximate heap use per index, and per field, prefix and 256 bytes of its definition. */
const [INDEX_HEAP_BYTES, PART_HEAP_BYTES] = [12 * 1024, 768];

export class SearchIndex {
  readonly definition: Definition;
  readonly records: RecordTable;
  readonly rows: Rows;
  isDropped = false;
  /**
   * True during the initial walk after FT.CREATE, but not if FT.CREATE was replayed at startup.
   * FT.INFO normally waits until the index is current, but may reply before this walk has finished.
   */
  isFirstBuild = false;
  /** The number of records whose row is FAILED. */
  failures = 0;
  /** Counts the walks that have started. A search restarts if this changes while it runs. */
  walks = 0;
  /** Collects the changed rows while the running search waits for the index to catch up. */
  changed: RowSet | null = null;
  /** The number of bytes that the running search has copied from keys. */
  copiedBytes = 0;
  /** The next record of the walk, or null if there is no walk. */
  private walkAt: number | null = 0;
  /** While this is false, a walk adds no rows. It still removes some, which may free the memory. */
  private hasMemory = true;
  /** The first record that the walk skipped for lack of memory, or null. */
  private skippedAt: number | null = null;
  /** True if the walk has gone back to `skippedAt`, and is waiting for memory. */
  lacksMemory = false;
  /** The update in progress. It always runs to completion, even if its search is aborted. */
  private change: Steps | null = null;
  /** The keyspace's offset from log time to wall-clock time, as of the last check. */
  private wallAheadMs: number;
  private readonly prefixes: readonly Uint8Array[];

  constructor(
    /** The index's definition, as it is stored in the log. */
    text: string,
    readonly meter: Meter,
    readonly keyspace: () => StreamedView,
    seed: number,
  ) {
    const definition = definitionOf(text, meter);
    const parts = definition.fields.size + definition.prefixes.length + (text.length >>> 8);
    meter.count(INDEX_HEAP_BYTES + PART_HEAP_BYTES * parts);
    this.definition = definition;
    this.records = new RecordTable(new Meter(meter));
    this.rows = new Rows([...definition.fields.values()], meter, seed);
    this.prefixes = definition.prefixes.map((prefix) => Buffer.from(prefix, 'latin1'));
    this.wallAheadMs = keyspace().wallAheadMs;
  }

  get isWalking(): boolean {
    return this.walkAt !== null;
  }

  /** The share of all records that the walk has visited. */
  get progress(): number {
    return this.walkAt === null ? 1 : this.walkAt / Math.max(this.walkEnd, this.walkAt + 1);
  }

  private get walkEnd(): number {
    return Math.max(this.keyspace().recordLimit, this.records.limit);
  }

  /** True if the index knows of changes that it does not contain yet. */
  get isBehind(): boolean {
    return this.change !== null || this.records.markedCount > 0 || this.isWalking;
  }

  /** True if the index can't make progress until memory is freed. */
  get isStalled(): boolean {
    return this.lacksMemory && this.change === null && this.records.markedCount === 0;
  }

  /** True if the rows reflect exactly what reading all keys would find right now. */
  get isCurrent(): boolean {
    const { nowMs, wallAheadMs } = this.keyspace();
    const hasSameTime = nowMs < this.rows.deadlines.earliestMs && wallAheadMs === this.wallAheadMs;
    return hasSameTime && !this.isBehind;
  }

  private hasPrefixOf(keyspace: StreamedView, record: number): boolean {
    const bytes = keyspace.keyBuffer(record);
    const start = keyspace.keyStart(record);
    const length = keyspace.keyLength(record);
    for (const prefix of this.prefixes) {
      if (prefix.length <= length && equalBytes(bytes, start, prefix, 0, prefix.length))
        return true;
    }
    return false;
  }

  /** Starts a walk from the first record, even if one is already in progress. */
  beginWalk(): void {
    this.walkAt = 0;
    this.skippedAt = null;
    this.lacksMemory = false;
    this.isFirstBuild = false;
    this.walks++;
  }

  allowBuilding(hasMemory: boolean): void {
    this.hasMemory = hasMemory;
    if (hasMemory) this.lacksMemory = false;
  }

  /** Does a small part of what the index needs to become current. */
  step(): void {
    this.change ??= this.nextChange();
    if (this.change?.next().done) this.change = null;
  }

  /** Runs until the index is current. It doesn't yield after that, so the caller can rely on it. */
  *catchUp(): Steps {
    while (!this.isCurrent) {
      this.step();
      if (!this.isCurrent) yield;
    }
  }

  /**
   * Returns false if the row's key has changed or expired, or if a walk is in progress. The row
   * will then be updated later.
   */
  isReadable(row: number): boolean {
    const record = this.rows.records.get(row);
    if (this.isWalking || this.records.isMarked(record)) return false;
    if (this.keyspace().isLive(record)) return true;
    this.records.mark(record);
    return false;
  }

  /** Returns null unless the row is readable. */
  open(row: number): KeyReader | null {
    return this.isReadable(row) ? openKey(this.keyspace(), this.rows.records.get(row)) : null;
  }

  private nextChange(): Steps | null {
    const { records, rows } = this;
    const { nowMs, wallAheadMs } = this.keyspace();
    if (records.markedCount > 0) return this.refresh(records.takeMarked());
    // A correction of the wall clock moves deadlines.
    if (wallAheadMs !== this.wallAheadMs) this.beginWalk();
    this.wallAheadMs = wallAheadMs;
    if (this.walkAt !== null) return this.walk(this.walkAt);
    return rows.deadlines.takeDue(rows.count, nowMs, (row) => records.mark(rows.records.get(row)));
  }

  /** Visits some records, up to the first one that differs from its row. */
  private walk(from: number): Steps | null {
    const end = Math.min(this.walkEnd, from + BATCH);
    const keyspace = this.keyspace();
    const { versions, deadlines } = this.rows;
    for (let record = from; record < end; record++) {
      const row = this.records.rowOf(record);
      const isSame = this.covers(keyspace, record)
        ? row >= 0 &&
          versions.get(row) === (keyspace.version(record) | 0) &&
          deadlines.get(row) === dueMsOf(keyspace, record, openKey(keyspace, record))
        : row === NO_ROW;
      this.walkAt = record + 1;
      if (isSame) continue;
      if (this.hasMemory || row !== NO_ROW) return this.refresh(record);
      this.skippedAt ??= record;
    }
    if (end < this.walkEnd) return null;
    [this.walkAt, this.skippedAt] = [this.skippedAt, null];
    this.isFirstBuild &&= this.isWalking;
    this.lacksMemory = this.isWalking && !this.hasMemory;
    return null;
  }

  /** Returns true if the record holds a live key that belongs in this index. */
  private covers(keyspace: StreamedView, record: number): boolean {
    return (
      record < keyspace.recordLimit &&
      // Indexes only cover database 0.
      keyspace.isLiveIn(record, 0) &&
      keyspace.typeOf(record) === typeCodes[this.definition.keyType] &&
      this.hasPrefixOf(keyspace, record)
    );
  }

  /** Reindexes a record. It reads the key before its first yield, so the key may change after. */
  private *refresh(record: number): Steps {
    const { records, rows } = this;
    const keyspace = this.keyspace();
    const key = this.covers(keyspace, record) ? openKey(keyspace, record) : null;
    const values = key && rows.read(key);
    const before = records.rowOf(record);
    if (before === FAILED) this.failures--;
    if (key === null || values === null) {
      if (key !== null) this.failures++;
      records.setRow(record, key === null ? NO_ROW : FAILED);
      if (before >= 0) yield* this.remove(before);
      return;
    }
    const row = before >= 0 ? before : rows.create(record);
    records.setRow(record, row);
    this.changed?.add(row);
    rows.versions.set(row, keyspace.version(record));
    rows.deadlines.set(row, dueMsOf(keyspace, record, key));
    yield* rows.write(row, values);
  }

  private *remove(row: number): Steps {
    const { rows } = this;
    yield* rows.remove(row);
    this.changed?.add(row);
    this.changed?.add(rows.count);
    if (row < rows.count) this.records.setRow(rows.records.get(row), row);
  }
}

/**
 * Returns when a row must next be rechecked, which is when its key or a hash field expires. A hash
 * only reports its earliest field deadline, even if that field has expired but hasn't been removed
 * yet. In that case, the row is checked again in the next millisecond.
 */
function dueMsOf(keyspace: StreamedView, record: number, key: KeyReader): number {
  const dueMs = Math.min(keyspace.dueMs(record) || NEVER, key.fieldDueMs || NEVER);
  return Math.max(dueMs, keyspace.nowMs + 1);
}
