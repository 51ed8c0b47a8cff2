/**
 * Records outside LevelDB up to which entry the log is durable, so that the next start notices if
 * the end of the log was lost. Also records the commit index, as a hint for the next start. In
 * LevelDB each such record would make new tables overlap all old ones, which would then be merged
 * again. A second hint names the slow entry that is being applied.
 *
 * The file has two slots, which are written alternately and without a sync. After a crash of the
 * process they are exact, and after a power failure they are a lower bound. Therefore a decrease is
 * synced: the higher value must not survive the entries that it counts.
 */
import { closeSync, fdatasyncSync, fstatSync, openSync, readSync, writeSync } from 'node:fs';
import { crc32OfRange } from '../codec/checksums.js';
import { readFailed, TgError, writeFailed } from '../errors.js';
import type { LogIndex } from '../raft/types.js';

/** The layout of a slot: sequence f64, index f64, and the CRC-32 u32 of both. */
const indexAt = 8;
const slotSumAt = 16;
const slotBytes = 20;
/** The layout of each hint after the slots: index f64, and its CRC-32 u32. */
const hintAt = 2 * slotBytes;
const hintSumAt = 8;
const hintBytes = 12;
const applyingAt = hintAt + hintBytes;

export class DurableIndex {
  #sequence = 0;
  #index = 0;
  #commit = 0;
  #applying = 0;
  /** True while the hint is the one that the previous process left. */
  #isInherited = false;
  readonly #hint = Buffer.alloc(hintBytes);
  readonly #slot = Buffer.alloc(slotBytes);

  private constructor(
    private readonly fd: number,
    private readonly file: string,
  ) {}

  static open(file: string): DurableIndex {
    try {
      closeSync(openSync(file, 'a+'));
      const opened = new DurableIndex(openSync(file, 'r+'), file);
      opened.load();
      return opened;
    } catch (error) {
      throw readFailed(file, error);
    }
  }

  get index(): LogIndex {
    return this.#index;
  }

  /** Whether nothing was ever recorded. */
  get fresh(): boolean {
    return this.#sequence === 0;
  }

  /** The last entry that is known to be committed. The value may be too low, down to 0. */
  get commit(): LogIndex {
    return Math.min(this.#commit, this.#index);
  }

  /**
   * Never records more than is durable, because an entry that replaces a lost one is not committed.
   */
  recordCommit(commit: LogIndex, sync = false): void {
    if (this.fresh) return;
    this.#commit = Math.min(commit, this.#index);
    this.writeHint(this.#commit, hintAt, sync);
  }

  get applying(): LogIndex {
    return this.#applying;
  }

  /** Skips an entry that is not durable here: the disk may hang, and would block this thread. */
  recordApplying(index: LogIndex): void {
    if (index > this.#index || index === this.#applying) return;
    this.#applying = index;
    // Without this one sync, a power failure could bring back a hint that was already reported.
    this.writeHint(index, applyingAt, this.#isInherited);
    this.#isInherited = false;
  }

  private writeHint(index: LogIndex, at: number, sync: boolean): void {
    this.#hint.writeDoubleLE(index, 0);
    this.#hint.writeUInt32LE(crc32OfRange(this.#hint, 0, hintSumAt), hintSumAt);
    this.write(this.#hint, at, sync);
  }

  /** Records that the entries up to `index` are durable. Never decreases the index. */
  advance(index: LogIndex): void {
    if (index > this.#index || this.fresh) this.record(index);
  }

  record(index: LogIndex): void {
    if (index === this.#index && this.#sequence > 0) return;
    // A hint that a power failure has left too high must never apply to new entries.
    if (this.#commit > this.#index) this.recordCommit(this.#index, true);
    const goesBack = index < this.#index;
    this.#sequence++;
    this.#index = index;
    this.#slot.writeDoubleLE(this.#sequence, 0);
    this.#slot.writeDoubleLE(index, indexAt);
    this.#slot.writeUInt32LE(crc32OfRange(this.#slot, 0, slotSumAt), slotSumAt);
    if (index < this.#commit) this.recordCommit(index);
    this.write(this.#slot, (this.#sequence % 2) * slotBytes, goesBack);
  }

  private write(bytes: Buffer, at: number, sync: boolean): void {
    try {
      for (let done = 0; done < bytes.length; ) {
        done += writeSync(this.fd, bytes, done, bytes.length - done, at + done);
      }
      if (sync) fdatasyncSync(this.fd);
    } catch (error) {
      throw writeFailed(this.file, error);
    }
  }

  close(): void {
    try {
      fdatasyncSync(this.fd);
    } catch (error) {
      throw writeFailed(this.file, error);
    } finally {
      closeSync(this.fd);
    }
  }

  private load(): void {
    const size = fstatSync(this.fd).size;
    if (size === 0) return;
    const bytes = Buffer.alloc(applyingAt + hintBytes);
    readSync(this.fd, bytes, 0, bytes.length, 0);
    let sound = 0;
    for (const at of [0, slotBytes]) {
      if (!isSound(bytes, at, slotSumAt)) continue;
      const sequence = bytes.readDoubleLE(at);
      if (sequence < 1) continue;
      sound++;
      if (sequence <= this.#sequence) continue;
      this.#sequence = sequence;
      this.#index = bytes.readDoubleLE(at + indexAt);
    }
    this.#commit = readHint(bytes, hintAt);
    this.#applying = readHint(bytes, applyingAt);
    this.#isInherited = this.#applying > 0;
    // A crash during a write can damage one slot. After the first record the other slot is still
    // empty.
    const onlyFirst = sound === 1 && this.#sequence === 1;
    if (sound === 0 || (sound === 1 && !onlyFirst && !this.tornSlotIsNewer(bytes))) {
      throw new TgError('CORRUPT', `${this.file} is damaged`);
    }
  }

  /**
   * A crash damages only the slot that was being written, which is the newer one. A damaged older
   * slot has another cause.
   */
  private tornSlotIsNewer(bytes: Buffer): boolean {
    const other = ((this.#sequence + 1) % 2) * slotBytes;
    const blank = bytes.subarray(other, other + slotBytes).every((byte) => byte === 0);
    return blank || bytes.readDoubleLE(other) >= this.#sequence;
  }
}

/** A start works without the hints, so a damaged one counts as 0. */
function readHint(bytes: Buffer, at: number): LogIndex {
  return isSound(bytes, at, hintSumAt) ? bytes.readDoubleLE(at) : 0;
}

/** Checks the checksum that follows the `length` bytes at `at`. */
function isSound(bytes: Buffer, at: number, length: number): boolean {
  return crc32OfRange(bytes, at, at + length) === bytes.readUInt32LE(at + length);
}
