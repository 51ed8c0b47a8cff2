/**
 * A ring buffer of the newest key changes of one kind. It is only ever searched for a given key, so
 * it stores a hash instead of the key's name. Every write in the cluster passes through here, so
 * changes are packed into typed arrays, and the index and time that a log entry's changes share are
 * only stored once.
 */
import { assert } from '../../../errors.js';
import { inspectionLimits } from '../limits.js';

/** A change to record. One object is reused for all changes. */
export interface RecordedEvent {
  /**
   * `hash` and `tail` together identify the key, and are very unlikely to both collide. `tail` is
   * made from the key's length and last bytes.
   */
  hash: number;
  tail: number;
  database: number;
  /** The index of the log entry, and the number of the change within it, from 1 on. */
  index: number;
  ordinal: number;
  /** Unix time in milliseconds. */
  timeMs: number;
  /** The event's name and the command, as indexes into the tables in key-history.ts. */
  event: number;
  command: number;
  /** Whether the key did not exist before. */
  isNew: boolean;
  /**
   * The number that the client's node gave it, or 0 if the client isn't known. `node` is that
   * node's index in a table of node IDs in key-history.ts.
   */
  sender: number;
  node: number;
}

/** Identifies the client that made a change. */
export type ReportedSender = Pick<RecordedEvent, 'index' | 'ordinal' | 'hash' | 'sender' | 'node'>;

/** Positions of the 4-byte numbers of a change. */
const Word = { hash: 0, tail: 1, entry: 2, ordinal: 3, sender: 4, rest: 5 } as const;
const wordsPerChange = 6;
/** The number of changes, and of entries, for which a ring makes space at first. */
const reservedMin = 1024;
/** The bit offsets of the fields in the word `rest`. Its lowest four bits hold the database. */
const Bit = { node: 4, command: 12, event: 22, isNew: 29 } as const;

const nodeIn = (rest: number) => (rest & ((1 << Bit.command) - 1)) >> Bit.node;

export class HistoryRing {
  private changes = new Int32Array(0);
  private count = 0;
  /** Two numbers for each entry: its index and its time. */
  private entries = new Float64Array(0);
  private entryCount = 0;
  private newestIndex = -1;
  private readonly mask: number;
  /** Unix time in milliseconds from which on changes were recorded. */
  private beganMs = 0;

  /** @param capacity A power of two. */
  constructor(private readonly capacity: number) {
    assert((capacity & (capacity - 1)) === 0, 'the capacity must be a power of two');
    this.mask = capacity - 1;
  }

  /**
   * Returns the new capacity of a full array. The arrays grow on demand, because a quiet node never
   * needs the whole capacity, and with pipelining there are far fewer entries than changes.
   */
  private grown(count: number): number {
    return Math.min(this.capacity, Math.max(reservedMin, 4 * count));
  }

  /** The number of changes so far, for forgetAfter(). */
  get total(): number {
    return this.count;
  }

  /** Forgets all changes after the first `total` ones. */
  forgetAfter(total: number): void {
    for (let nth = Math.max(total, this.count - this.capacity); nth < this.count; nth++) {
      const at = (nth & this.mask) * wordsPerChange;
      // Zero the key's hash and tail, so that searches no longer find this change.
      this.changes[at + Word.hash] = 0;
      this.changes[at + Word.tail] = 0;
      this.changes[at + Word.sender] = 0;
    }
  }

  /**
   * Returns true if the next change should be recorded. When changes arrive so fast that the ring
   * would only cover a few seconds, most are skipped. They would be overwritten before anyone could
   * look them up, and recording them takes time.
   */
  takes(nowMs: number): boolean {
    if (this.count < this.capacity) return true;
    const entry = this.changes[(this.count & this.mask) * wordsPerChange + Word.entry]!;
    const oldestMs = this.entries[(entry & this.mask) * 2 + 1]!;
    if (nowMs - oldestMs >= inspectionLimits.keyHistorySpanMs) return true;
    this.beganMs = nowMs;
    return false;
  }

  add(event: RecordedEvent): void {
    if (event.index !== this.newestIndex) this.addEntry(event.index, event.timeMs);
    const at = (this.count & this.mask) * wordsPerChange;
    if (at === this.changes.length) {
      const wider = new Int32Array(this.grown(this.count) * wordsPerChange);
      wider.set(this.changes);
      this.changes = wider;
    }
    const { changes } = this;
    this.count++;
    changes[at + Word.hash] = event.hash;
    changes[at + Word.tail] = event.tail;
    changes[at + Word.entry] = this.entryCount - 1;
    changes[at + Word.ordinal] = event.ordinal;
    changes[at + Word.sender] = event.sender;
    changes[at + Word.rest] =
      (event.isNew ? 1 << Bit.isNew : 0) |
      (event.event << Bit.event) |
      (event.command << Bit.command) |
      (event.node << Bit.node) |
      event.database;
  }

  /** Entries never outnumber changes, so an entry isn't overwritten while a change refers to it. */
  private addEntry(index: number, timeMs: number): void {
    const at = (this.entryCount & this.mask) * 2;
    if (at === this.entries.length) {
      const wider = new Float64Array(this.grown(this.entryCount) * 2);
      wider.set(this.entries);
      this.entries = wider;
    }
    this.entryCount++;
    this.entries[at] = index;
    this.entries[at + 1] = timeMs;
    this.newestIndex = index;
  }

  /** Unix time in milliseconds since which the ring holds all changes. */
  get sinceMs(): number {
    if (this.count <= this.capacity) return this.beganMs;
    // The ring is full, so position `count` wraps around to the oldest change.
    return Math.max(this.beganMs, this.read(this.count).timeMs);
  }

  /** Records that the history before this time is incomplete. */
  missedUntil(timeMs: number): void {
    this.beganMs = Math.max(this.beganMs, timeMs);
  }

  /** Returns the newest changes of a key, at most `countMax`, beginning with the newest. */
  find(hash: number, tail: number, database: number, countMax: number): RecordedEvent[] {
    const { changes } = this;
    const found: RecordedEvent[] = [];
    const oldest = Math.max(0, this.count - this.capacity);
    for (let nth = this.count - 1; nth >= oldest && found.length < countMax; nth--) {
      const at = (nth & this.mask) * wordsPerChange;
      if (changes[at + Word.hash] !== hash || changes[at + Word.tail] !== tail) continue;
      const event = this.read(nth);
      if (event.database === database) found.push(event);
    }
    return found;
  }

  /**
   * Returns the newest changes after a log index by clients of this node, at most `countMax`,
   * beginning with the newest.
   */
  ofNodeAfter(node: number, index: number, countMax: number): ReportedSender[] {
    const { changes } = this;
    const found: ReportedSender[] = [];
    const oldest = Math.max(0, this.count - this.capacity);
    for (let nth = this.count - 1; nth >= oldest && found.length < countMax; nth--) {
      if (!this.isAfter(nth, index, Number.POSITIVE_INFINITY)) break;
      const at = (nth & this.mask) * wordsPerChange;
      const sender = changes[at + Word.sender]!;
      if (sender === 0 || nodeIn(changes[at + Word.rest]!) !== node) continue;
      const ordinal = changes[at + Word.ordinal]!;
      found.push({
        index: this.indexAt(at),
        ordinal,
        hash: changes[at + Word.hash]!,
        sender,
        node,
      });
    }
    return found;
  }

  /** Adds the clients of changes that another node has reported, beginning with the newest. */
  addSenders(reported: readonly ReportedSender[]): void {
    const { changes } = this;
    const oldest = Math.max(0, this.count - this.capacity);
    let nth = this.count - 1;
    for (const { index, ordinal, hash, sender, node } of reported) {
      while (nth >= oldest && this.isAfter(nth, index, ordinal)) nth--;
      if (nth < oldest) return;
      const at = (nth & this.mask) * wordsPerChange;
      // The other node may have recorded changes that were left out here.
      if (this.isAfter(nth, index, ordinal - 1) && changes[at + Word.hash] === hash) {
        changes[at + Word.sender] = sender;
        changes[at + Word.rest] =
          (changes[at + Word.rest]! & ~(0xff << Bit.node)) | (node << Bit.node);
      }
    }
  }

  /** Returns whether a change comes after the one with this ordinal in this log entry. */
  private isAfter(nth: number, index: number, ordinal: number): boolean {
    const at = (nth & this.mask) * wordsPerChange;
    const found = this.indexAt(at);
    return found > index || (found === index && this.changes[at + Word.ordinal]! > ordinal);
  }

  private indexAt(at: number): number {
    return this.entries[(this.changes[at + Word.entry]! & this.mask) * 2]!;
  }

  private read(nth: number): RecordedEvent {
    const { changes, entries } = this;
    const at = (nth & this.mask) * wordsPerChange;
    const entry = (changes[at + Word.entry]! & this.mask) * 2;
    const rest = changes[at + Word.rest]!;
    const bits = (from: number, to: number) => (rest >> from) & ((1 << (to - from)) - 1);
    return {
      index: entries[entry]!,
      timeMs: entries[entry + 1]!,
      hash: changes[at + Word.hash]!,
      tail: changes[at + Word.tail]!,
      ordinal: changes[at + Word.ordinal]!,
      sender: changes[at + Word.sender]!,
      isNew: rest >> Bit.isNew === 1,
      event: bits(Bit.event, Bit.isNew),
      command: bits(Bit.command, Bit.event),
      node: nodeIn(rest),
      database: bits(0, Bit.node),
    };
  }
}
