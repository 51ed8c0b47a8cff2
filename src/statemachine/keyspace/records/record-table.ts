/**
 * The table of records. Each key has a 48-byte record with its hash, the address of its bytes, its
 * deadline, its version, and its links in the index, the eviction queues and the timing wheel. Free
 * records are reused last in, first out, so all replicas choose the same ones.
 *
 * Use page() and at() to read a record, and forWrite() and at() to write it, which first copies it
 * for open views if necessary. get() locates the record on every call, so the hot paths of GET and
 * SET call at() once and then read all their fields.
 *
 * A key keeps its record number for life, because scans and their cursors depend on that. So the
 * table shrinks by packing sparse pages (record-pages.ts). A packed page's free records aren't in
 * the free list, and the page is unpacked when that list runs out.
 */
import { type Header, Int, Num } from '../memory/header.js';
import type { OpenViews, PagedRegion } from '../memory/paged-region.js';
import {
  PAGE_RECORDS,
  packedBytes,
  packedUnit,
  RECORD_BYTES,
  RECORD_PAGE_SHIFT,
  RECORD_WORDS,
  recordsIn,
  recordsInPackedPage,
  writeHead,
} from './record-pages.js';

/** The record number that means "no record". */
export const ABSENT = -1;

/** The words of a record. They are part of the snapshot format. */
export const Field = {
  hash: 0,
  /** The next record + 1 in the index bucket or the free list, or 0 at the end. */
  next: 1,
  /** The address of the block with the key and value. A timer stores its key's record here. */
  address: 2,
  valueLength: 3,
  /**
   * The low 28 bits are the length of the key, the high 4 bits the internal number of its database.
   */
  key: 4,
  /**
   * The next record toward the eviction queue's head. Policies that evict the key that expires
   * first keep keys in the due heap instead, and such a key stores its heap position here. A key
   * that can't be evicted stores PROTECTED or PERSISTENT.
   */
  queuePrevious: 5,
  /**
   * The next record toward the queue's tail. A key in the due heap stores the sequence number of
   * its last use here, and a protected key stores the reason (Protection).
   */
  queueNext: 6,
  /**
   * The previous record in the wheel's bucket, or -1 - bucket for the first one. If the due time is
   * far (after DUE_MAX_MS), this field and wheelNext hold that time instead.
   */
  wheelPrevious: 7,
  wheelNext: 8,
  /** Low 30 bits of the due time, and IMPOSED_FLAG; -1 for a far due time. */
  dueLow: 9,
  /** High 20 bits of the due time, and the flags. */
  flags: 10,
  version: 11,
} as const;

/** Which of the eviction policy's structures a record is in. */
export const Queue = { none: 0, probation: 1, main: 2, heap: 3 } as const;

/** The value of Field.queuePrevious for a key that is never evicted, which is in no queue. */
const PROTECTED = -2;
/**
 * The value of Field.queuePrevious for a key that the current policy skips, because it has no TTL
 * or isn't reloadable.
 */
const PERSISTENT = -3;

/**
 * Why a key is never evicted: a client has blocked on it (`waitedFor`), it is under `keep-prefixes`
 * (`byPrefix`), its value requires it, as a stream with consumer groups does (`byValue`), or it is
 * protected for as long as it has a TTL from a client (`untilDue`).
 *
 * A key has at most one of those reasons. `blessed` is a bit that BLESS sets independently of them,
 * and only counts as the reason if there is no other.
 */
export const Protection = {
  none: 0,
  waitedFor: 1,
  byPrefix: 2,
  byValue: 3,
  untilDue: 4,
  blessed: 8,
} as const;

const PAGE_SHIFT = RECORD_PAGE_SHIFT;
const GRANULE_SHIFT = 6;
const PAGE_MASK = PAGE_RECORDS - 1;
const PAGE_WORDS = RECORD_WORDS * PAGE_RECORDS;
export const RECORD_PAGE_BYTES = RECORD_BYTES * PAGE_RECORDS;
export const RECORD_GRANULE_BYTES = RECORD_BYTES << GRANULE_SHIFT;

/**
 * While compaction is rebuilding the free list, allocation searches another page for free records
 * once per this many appended records. Most pages may be full, so searching one for every new key
 * would be too slow.
 */
const RECORDS_PER_SEARCH = 64;

const KEY_LENGTH_BITS = 28;
/** Maximum length of a key. */
export const KEY_BYTES_MAX = (1 << KEY_LENGTH_BITS) - 1;

const DUE_HIGH_MASK = (1 << 20) - 1;
const DUE_LOW_RANGE = 2 ** 30;
/** Set in Field.dueLow if the due time is imposed (deadline.ts). */
const IMPOSED_FLAG = 1 << 30;
/**
 * The latest due time that the wheel can hold, in about 35,000 years. Later ones are called far.
 */
export const DUE_MAX_MS = 2 ** 50 - 1;
const USE_SHIFT = 20;
const QUEUE_SHIFT = 22;
const LARGE_FLAG = 1 << 24;
/** Set if the record holds a key, rather than being free or a timer. */
const HELD_FLAG = 1 << 25;
/** Position of the four bits with the code of the value's type. */
const TYPE_SHIFT = 26;
const TYPE_MASK = 15 << TYPE_SHIFT;
/**
 * Stored instead of a string's type code, which is 0, if the string is marked as reloadable. Only
 * strings can have that mark, and the flags have no free bit for it.
 */
const RELOADABLE_STRING = 1;
/** Set if the due time is a wall-clock deadline (deadline.ts). */
const BY_WALL_FLAG = 1 << 30;
/** Set if the value was changed in place since it was written as a whole. */
const EDITED_FLAG = 1 << 31;
const WORD_RANGE = 2 ** 32;

/** Returns Field.key for a key of this length in this database. */
export function keyWord(length: number, internal: number): number {
  return length | (internal << KEY_LENGTH_BITS);
}

/** Returns the length of the key from Field.key. */
export function keyLengthOf(word: number): number {
  return word & KEY_BYTES_MAX;
}

export function databaseOfKey(word: number): number {
  return word >>> KEY_LENGTH_BITS;
}

/** Returns true if Field.flags says that the entry has a buffer of its own. */
export function isLargeIn(flags: number): boolean {
  return (flags & LARGE_FLAG) !== 0;
}

/** Returns the code of the value's type from Field.flags. */
export function typeIn(flags: number): number {
  const stored = (flags & TYPE_MASK) >>> TYPE_SHIFT;
  return stored === RELOADABLE_STRING ? 0 : stored;
}

/** Returns Field.dueLow without its flag. */
const lowBits = (word: number) => (word < IMPOSED_FLAG ? word : word - IMPOSED_FLAG);

/** Returns where the page stores this record, in units of one record. */
function unitIn(words: Int32Array, record: number): number {
  return words.length === PAGE_WORDS ? record & PAGE_MASK : packedUnit(words, record & PAGE_MASK);
}

function copyRecords(from: Int32Array, to: Int32Array, records: readonly number[]): void {
  for (const record of records) {
    const source = unitIn(from, record) * RECORD_WORDS;
    const target = unitIn(to, record) * RECORD_WORDS;
    for (let word = 0; word < RECORD_WORDS; word++) to[target + word] = from[source + word]!;
  }
}

export class RecordTable {
  private readonly words: Int32Array[];
  private readonly ints: Int32Array;
  private readonly nums: Float64Array;

  constructor(
    private readonly views: OpenViews,
    readonly region: PagedRegion,
    header: Header,
  ) {
    this.words = region.words;
    this.ints = header.ints;
    this.nums = header.nums;
  }

  at(record: number): number {
    return unitIn(this.words[record >>> PAGE_SHIFT]!, record) * RECORD_WORDS;
  }

  page(record: number): Int32Array {
    return this.words[record >>> PAGE_SHIFT]!;
  }

  forWrite(record: number): Int32Array {
    const page = record >>> PAGE_SHIFT;
    if (this.views.active) {
      const unit = unitIn(this.words[page]!, record);
      this.region.guardUnit(page, unit, unit >>> GRANULE_SHIFT);
    }
    return this.words[page]!;
  }

  get(record: number, field: number): number {
    const words = this.words[record >>> PAGE_SHIFT]!;
    return words[unitIn(words, record) * RECORD_WORDS + field]!;
  }

  set(record: number, field: number, value: number): void {
    const words = this.forWrite(record);
    words[unitIn(words, record) * RECORD_WORDS + field] = value;
  }

  /** Allocates a record, which is all zeros except for the flag that marks it as holding a key. */
  allocate(): number {
    const { ints } = this;
    if (ints[Int.freeRecord] === 0 && this.hasUnlisted) this.listMore();
    const free = ints[Int.freeRecord]!;
    let record: number;
    if (free !== 0) {
      record = free - 1;
      ints[Int.freeRecord] = this.get(record, Field.next);
    } else {
      record = ints[Int.recordLimit]!;
      ints[Int.recordLimit] = record + 1;
      const page = record >>> PAGE_SHIFT;
      if (page === this.region.pageCount) this.region.addPage(page);
    }
    const words = this.forWrite(record);
    const at = this.at(record);
    words[at + Field.next] = 0;
    words[at + Field.flags] = HELD_FLAG;
    return record;
  }

  /** Returns a record without a key, for a timer that belongs to a key (member-timers.ts). */
  allocateTimer(owner: number): number {
    const timer = this.allocate();
    this.set(timer, Field.flags, 0);
    this.set(timer, Field.address, owner);
    return timer;
  }

  isTimer(record: number): boolean {
    return !this.hasFlag(record, HELD_FLAG) && this.hasDue(record);
  }

  release(record: number): void {
    const words = this.forWrite(record);
    const at = this.at(record);
    for (let word = 0; word < RECORD_WORDS; word++) words[at + word] = 0;
    if (words.length !== PAGE_WORDS || record >>> PAGE_SHIFT >= this.listedPages) return;
    words[at + Field.next] = this.ints[Int.freeRecord]!;
    this.ints[Int.freeRecord] = record + 1;
  }

  /**
   * Number of leading pages whose free records are in the free list, unless the page is packed.
   * Compaction rebuilds the list page by page.
   */
  private get listedPages(): number {
    const next = this.nums[Num.packingPage]!;
    return next === 0 ? this.words.length : next - 1;
  }

  /** True if some free records may be missing from the free list. */
  private get hasUnlisted(): boolean {
    return this.nums[Num.omittedRecords] !== 0 || this.nums[Num.packingPage] !== 0;
  }

  /** Advances compaction past this page, which is now either packed or in the free list. */
  passPage(page: number): void {
    this.nums[Num.packingPage] = page + 1 === this.words.length ? 0 : page + 2;
  }

  isPacked(page: number): boolean {
    return this.words[page]!.length !== PAGE_WORDS;
  }

  /** Returns how many record numbers a page covers. Only the last page can have fewer. */
  private recordCountIn(page: number): number {
    return Math.min(PAGE_RECORDS, this.ints[Int.recordLimit]! - page * PAGE_RECORDS);
  }

  /** Returns how many records a page stores, whether or not they are in use. */
  recordCount(page: number): number {
    return this.isPacked(page) ? recordsIn(this.words[page]!) : this.recordCountIn(page);
  }

  /** Returns the records of a page that have a key or a timer, in ascending order. */
  usedRecords(page: number): number[] {
    const used: number[] = [];
    const end = page * PAGE_RECORDS + this.recordCountIn(page);
    for (let record = page * PAGE_RECORDS; record < end; record++)
      if (this.isUsed(record)) used.push(record);
    return used;
  }

  private isUsed(record: number): boolean {
    return this.hasFlag(record, HELD_FLAG) || this.hasDue(record);
  }

  /** Packs a page down to the `used` records. Its free records must not be in the free list. */
  pack(page: number, used: readonly number[]): void {
    this.nums[Num.omittedRecords]! += this.recordCount(page) - used.length;
    const before = this.region.exchangePage(page, packedBytes(used.length));
    writeHead(this.words[page]!, used);
    copyRecords(before, this.words[page]!, used);
  }

  /** Refills the free list from another page, or makes sure that a record can be appended. */
  private listMore(): void {
    const { listedPages, words } = this;
    let page = 0;
    while (page < listedPages && !this.isPacked(page)) page++;
    const mayAdd = !this.isPacked(words.length - 1);
    if (page === listedPages) {
      if (mayAdd && this.ints[Int.recordLimit]! % RECORDS_PER_SEARCH !== 0) return;
      this.passPage(page);
    }
    if (this.isPacked(page)) this.unpack(page);
    this.listFreeRecords(page);
    if (this.ints[Int.freeRecord] === 0 && !mayAdd) this.unpack(words.length - 1);
  }

  private unpack(page: number): void {
    this.nums[Num.omittedRecords]! -= this.recordCountIn(page) - this.recordCount(page);
    const before = this.region.exchangePage(page, RECORD_PAGE_BYTES);
    copyRecords(before, this.words[page]!, recordsInPackedPage(before));
  }

  /** Adds an unpacked page's free records to the free list, with the lowest number first. */
  listFreeRecords(page: number): void {
    const { ints } = this;
    const first = page * PAGE_RECORDS;
    for (let record = first + this.recordCountIn(page) - 1; record >= first; record--) {
      if (this.isUsed(record)) continue;
      this.set(record, Field.next, ints[Int.freeRecord]!);
      ints[Int.freeRecord] = record + 1;
    }
  }

  isHeld(record: number): boolean {
    return record >= 0 && record < this.ints[Int.recordLimit]! && this.hasFlag(record, HELD_FLAG);
  }

  private hasFlag(record: number, flag: number): boolean {
    return (this.get(record, Field.flags) & flag) !== 0;
  }

  isLarge(record: number): boolean {
    return isLargeIn(this.get(record, Field.flags));
  }

  setLarge(record: number, large: boolean): void {
    const flags = this.get(record, Field.flags);
    this.set(record, Field.flags, large ? flags | LARGE_FLAG : flags & ~LARGE_FLAG);
  }

  keyLength(record: number): number {
    return keyLengthOf(this.get(record, Field.key));
  }

  /** Returns the internal number of the key's database. */
  database(record: number): number {
    return databaseOfKey(this.get(record, Field.key));
  }

  typeOf(record: number): number {
    return typeIn(this.get(record, Field.flags));
  }

  /** Returns the due time in ms on the log's clock, or 0 if there is none. */
  dueMs(record: number): number {
    const words = this.page(record);
    const at = this.at(record);
    return (
      (words[at + Field.flags]! & DUE_HIGH_MASK) * DUE_LOW_RANGE +
      lowBits(words[at + Field.dueLow]!)
    );
  }

  hasDue(record: number): boolean {
    const words = this.page(record);
    const at = this.at(record);
    return ((words[at + Field.flags]! & DUE_HIGH_MASK) | words[at + Field.dueLow]!) !== 0;
  }

  dueHigh(record: number): number {
    return this.get(record, Field.flags) & DUE_HIGH_MASK;
  }

  dueLow(record: number): number {
    return lowBits(this.get(record, Field.dueLow));
  }

  isDueImposed(record: number): boolean {
    return this.get(record, Field.dueLow) >= IMPOSED_FLAG;
  }

  isDueByWall(record: number): boolean {
    return this.hasFlag(record, BY_WALL_FLAG);
  }

  setDue(record: number, dueMs: number, byWall = false, isImposed = false): void {
    const words = this.forWrite(record);
    const at = this.at(record);
    const high = Math.floor(dueMs / DUE_LOW_RANGE);
    words[at + Field.dueLow] = (dueMs - high * DUE_LOW_RANGE) | (isImposed ? IMPOSED_FLAG : 0);
    const others = words[at + Field.flags]! & ~(DUE_HIGH_MASK | BY_WALL_FLAG);
    words[at + Field.flags] = others | high | (byWall ? BY_WALL_FLAG : 0);
  }

  /**
   * Returns true if the due time is after DUE_MAX_MS. Such a key isn't in the wheel, and dueMs()
   * only returns a time close to DUE_MAX_MS. Use farDueMs() for the real one.
   */
  isDueFar(record: number): boolean {
    return this.get(record, Field.dueLow) < 0;
  }

  farDueMs(record: number): number {
    const low = this.get(record, Field.wheelNext) >>> 0;
    return this.get(record, Field.wheelPrevious) * WORD_RANGE + low;
  }

  setFarDue(record: number, dueMs: number): void {
    const words = this.forWrite(record);
    const at = this.at(record);
    const high = Math.floor(dueMs / WORD_RANGE);
    words[at + Field.wheelPrevious] = high;
    words[at + Field.wheelNext] = (dueMs - high * WORD_RANGE) | 0;
    words[at + Field.dueLow] = -1;
    words[at + Field.flags] = (words[at + Field.flags]! | DUE_HIGH_MASK) & ~BY_WALL_FLAG;
  }

  isEdited(record: number): boolean {
    return this.hasFlag(record, EDITED_FLAG);
  }

  setEdited(record: number): void {
    if (!this.isEdited(record))
      this.set(record, Field.flags, this.get(record, Field.flags) | EDITED_FLAG);
  }

  /**
   * Sets the type of a value that was written as a whole, and clears the edited flag. Only a string
   * can be marked as reloadable.
   */
  setWritten(record: number, type: number, isReloadable: boolean): void {
    const before = this.get(record, Field.flags);
    const stored = isReloadable ? RELOADABLE_STRING : type;
    const flags = (before & ~(TYPE_MASK | EDITED_FLAG)) | (stored << TYPE_SHIFT);
    if (flags !== before) this.set(record, Field.flags, flags);
  }

  isMarkedReloadable(record: number): boolean {
    return (this.get(record, Field.flags) & TYPE_MASK) === RELOADABLE_STRING << TYPE_SHIFT;
  }

  /** The value must be a string. */
  setReloadable(record: number, isReloadable: boolean): void {
    const others = this.get(record, Field.flags) & ~TYPE_MASK;
    this.set(
      record,
      Field.flags,
      isReloadable ? others | (RELOADABLE_STRING << TYPE_SHIFT) : others,
    );
  }

  /** Returns the number of uses, 0 to 3. */
  use(record: number): number {
    return (this.get(record, Field.flags) >>> USE_SHIFT) & 3;
  }

  setUse(record: number, use: number): void {
    const flags = this.get(record, Field.flags);
    this.set(record, Field.flags, (flags & ~(3 << USE_SHIFT)) | (use << USE_SHIFT));
  }

  queue(record: number): number {
    return (this.get(record, Field.flags) >>> QUEUE_SHIFT) & 3;
  }

  protection(record: number): number {
    const reasons = this.reasonsOf(record);
    return reasons & ~Protection.blessed || reasons;
  }

  isBlessed(record: number): boolean {
    return (this.reasonsOf(record) & Protection.blessed) !== 0;
  }

  private reasonsOf(record: number): number {
    const isProtected =
      this.get(record, Field.queuePrevious) === PROTECTED && this.queue(record) === Queue.none;
    return isProtected ? this.get(record, Field.queueNext) : Protection.none;
  }

  /** The record must be in no queue. */
  setProtection(record: number, reason: number): void {
    const words = this.forWrite(record);
    const at = this.at(record);
    words[at + Field.queuePrevious] = reason === Protection.none ? 0 : PROTECTED;
    words[at + Field.queueNext] = reason;
  }

  isPersistent(record: number): boolean {
    return this.get(record, Field.queuePrevious) === PERSISTENT;
  }

  /** The record must be in no queue. */
  setPersistent(record: number, isPersistent: boolean): void {
    this.set(record, Field.queuePrevious, isPersistent ? PERSISTENT : 0);
  }

  setQueue(record: number, queue: number): void {
    const flags = this.get(record, Field.flags);
    this.set(record, Field.flags, (flags & ~(3 << QUEUE_SHIFT)) | (queue << QUEUE_SHIFT));
  }
}
