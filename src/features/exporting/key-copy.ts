/**
 * Writes a point-in-time copy of all keys to a spool file while writes continue, using iterative
 * pre-copy as in the live migration of virtual machines. Keys that change after being copied are
 * copied again in the next round. Once few enough remain, they are all read in a single step, and
 * the copy reflects that moment. This takes one byte of memory per key.
 */

import type { Group } from '../../group/group.js';
import { ReplyBuffer } from '../../resp/reply-buffer.js';
import { streamingBuffer } from '../../server/streaming-buffer.js';
import type { KeyListener } from '../../statemachine/api/keys.js';
import { typeOfValue } from '../../statemachine/api/values.js';
import type { KeySpool } from './key-spool.js';
import { exportLimits } from './limits.js';

/** The value in `rounds` for a record whose current contents aren't in the spool. */
const changed = 255;

export class KeyCopy implements KeyListener {
  /** The round in which each record was last copied. */
  rounds = new Uint8Array(0);
  private changedCount = 0;
  private changedSinceStep = 0;
  private round = 1;
  private nextRecord = 0;
  /** True once the final round has begun. */
  private isLast = false;
  /** True if the current command has flushed keys, which it may still roll back. */
  private hasFlushed = false;
  /** DUMP replies that haven't been spooled yet. Large ones are generated on demand. */
  private readonly dumps = streamingBuffer();

  constructor(
    private readonly group: Pick<Group, 'keyspace'>,
    private readonly spool: KeySpool,
    /** Called at the moment that the copy shows. From then on it needs no more changes. */
    private readonly onMoment: () => void,
  ) {
    // Start as after a flush, with every record marked as changed.
    this.flushed();
  }

  /** Does some work. Returns true when all is done. Throws if the keys change too quickly. */
  step(): boolean {
    const { dumps, spool } = this;
    if (dumps.isEmpty && !this.isLast) this.dumpNext();
    const piece = new ReplyBuffer();
    for (let pieces = 0; pieces < exportLimits.syncKeysAtOnce; pieces++) {
      for (const part of dumps.takeParts()) spool.take(part);
      const late = dumps.nextLate;
      if (late === null || spool.unwrittenBytes >= exportLimits.syncStepBytesMax) break;
      if (late.next(piece)) {
        late.close();
        dumps.endLate();
      }
      for (const part of piece.takeParts()) spool.take(part);
      // Generate one piece of a large value per step. Even an empty piece takes time.
      if (late === dumps.nextLate) break;
    }
    return this.isLast && dumps.isEmpty;
  }

  close(): void {
    this.dumps.clear();
  }

  private dumpNext(): void {
    this.isLast = this.changedCount <= exportLimits.syncKeysAtOnce;
    // The copy must be quicker than the writes.
    const keys = exportLimits.syncKeysAtOnce + 2 * this.changedSinceStep;
    const keysMax = Math.min(keys, 16 * exportLimits.syncKeysAtOnce);
    this.changedSinceStep = 0;
    if (this.isLast) this.nextRound();
    for (let [count, bytes] = [0, 0]; count < keysMax; count++) {
      const record = this.rounds.indexOf(changed, this.nextRecord);
      if (record < 0 || (bytes >= exportLimits.syncStepBytesMax && !this.isLast)) {
        if (record < 0 && !this.isLast && this.changedCount > exportLimits.syncKeysAtOnce)
          this.nextRound();
        break;
      }
      this.nextRecord = record + 1;
      bytes += this.dump(record);
    }
    if (this.isLast) this.onMoment();
  }

  private nextRound(): void {
    this.nextRecord = 0;
    if (++this.round <= exportLimits.syncRoundsMax || this.isLast) return;
    throw new Error("the keys change faster than they can be written: use 'tgcache-node export'");
  }

  /** Returns the size of the value. */
  private dump(record: number): number {
    const keyspace = this.group.keyspace();
    const { round } = this;
    this.rounds[record] = round;
    this.changedCount--;
    if (record >= keyspace.recordLimit || !keyspace.isLive(record)) return 0;
    const start = keyspace.keyStart(record);
    const key = keyspace.keyBuffer(record).slice(start, start + keyspace.keyLength(record));
    const due = keyspace.dueMs(record);
    const dueMs = due === 0 ? 0 : due + keyspace.wallAheadMs;
    const [database, isBlessed] = [
      keyspace.databaseOf(record),
      keyspace.protections.isBlessed(record),
    ];
    this.spool.expect({ record, round, key, dueMs, database, isBlessed });
    typeOfValue(keyspace, record).dump(keyspace, record, this.dumps);
    return key.length + keyspace.valueSize(record);
  }

  // KeyListener

  recordChanged(record: number): void {
    if (record >= this.rounds.length) this.grow(record + 1 + (record >>> 3));
    if (this.rounds[record] === changed) return;
    this.rounds[record] = changed;
    this.changedCount++;
    this.changedSinceStep++;
  }

  flushed(): void {
    this.hasFlushed = true;
    const { recordLimit } = this.group.keyspace();
    if (recordLimit > this.rounds.length) this.grow(recordLimit);
    // A spooled key is only exported if its round equals its record's entry in `rounds`. Rounds
    // start at 1, so 0 discards the spooled keys of the records from `recordLimit` on, which the
    // flush has removed. All other records are copied again.
    this.rounds.fill(0).fill(changed, 0, recordLimit);
    this.changedCount = recordLimit;
  }

  databases(): void {
    this.flushed();
  }

  replaced(): void {
    this.flushed();
  }

  /** If a script's flush was rolled back, its keys exist again and must all be copied. */
  undone(): void {
    if (this.hasFlushed) this.flushed();
  }

  settled(): void {
    this.hasFlushed = false;
  }

  private grow(length: number): void {
    const rounds = new Uint8Array(length);
    rounds.set(this.rounds);
    this.rounds = rounds;
  }
}
