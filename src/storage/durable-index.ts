/**
 * Records the index of the last durable entry in a small file outside LevelDB, so that the next
 * start can detect that the end of the log was lost. The file also holds two hints for the next
 * start: the commit index, and the index of a slow entry that is being applied. Storing these
 * values in LevelDB would make each new table overlap all older ones, and cause endless merging.
 *
 * The index is double-buffered: writes alternate between two copies, so a torn
 * write leaves the other copy intact. They aren't synced, so the index is exact after a process
 * crash, and a lower bound after a power failure. A decrease is synced, though, because the higher
 * value must not outlive the entries that it covers.
 */
import { closeSync, fdatasyncSync, fstatSync, openSync, readSync, writeSync } from 'node:fs';
import { crc32OfRange } from '../codec/checksums.js';
import { readFailed, TgError, writeFailed } from '../errors.js';
import type { LogIndex } from '../raft/types.js';

/** The layout of a copy: sequence f64, index f64, and the CRC-32 u32 of both. */
const indexAt = 8;
const copySumAt = 16;
const copyBytes = 20;
/** The layout of each hint after the copies: index f64, and its CRC-32 u32. */
const hintAt = 2 * copyBytes;
const hintSumAt = 8;
const hintBytes = 12;
const applyingAt = hintAt + hintBytes;

export class DurableIndex {
  #sequence = 0;
  #index = 0;
  #commit = 0;
  #applying = 0;
  /** True while `#applying` still has the value that the previous process left. */
  #isInherited = false;
  readonly #hint = Buffer.alloc(hintBytes);
  readonly #copy = Buffer.alloc(copyBytes);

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
   * Caps the commit index at the durable index. An entry beyond it could be lost and then replaced
   * by an uncommitted one, which would wrongly appear to be committed.
   */
  recordCommit(commit: LogIndex, sync = false): void {
    if (this.fresh) return;
    this.#commit = Math.min(commit, this.#index);
    this.writeHint(this.#commit, hintAt, sync);
  }

  /**
   * The slow entry that is being applied, or that the previous process died in. 0 means none. An
   * entry is slow if applying it may block the node for a long time.
   */
  get applying(): LogIndex {
    return this.#applying;
  }

  /**
   * An entry that isn't durable on this node yet is skipped, because the disk may be hanging, and
   * this write would then block the thread.
   */
  recordApplying(index: LogIndex): void {
    if (index > this.#index || index === this.#applying) return;
    this.#applying = index;
    // A hint left by the previous process makes this one report that it died in that entry. Sync
    // when overwriting it, or a power failure could bring it back and cause the same report again.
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
    // A power failure can leave the commit hint too high, and it must never cover new entries.
    if (this.#commit > this.#index) this.recordCommit(this.#index, true);
    const goesBack = index < this.#index;
    this.#sequence++;
    this.#index = index;
    this.#copy.writeDoubleLE(this.#sequence, 0);
    this.#copy.writeDoubleLE(index, indexAt);
    this.#copy.writeUInt32LE(crc32OfRange(this.#copy, 0, copySumAt), copySumAt);
    if (index < this.#commit) this.recordCommit(index);
    this.write(this.#copy, (this.#sequence % 2) * copyBytes, goesBack);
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
    for (const at of [0, copyBytes]) {
      if (!hasValidChecksum(bytes, at, copySumAt)) continue;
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
    // A crash during a write can damage one copy. After the first record the other copy is still
    // empty.
    const onlyFirst = sound === 1 && this.#sequence === 1;
    if (sound === 0 || (sound === 1 && !onlyFirst && !this.isTornCopyNewer(bytes))) {
      throw new TgError('CORRUPT', `${this.file} is damaged`);
    }
  }

  /**
   * Returns whether the invalid copy can be explained by a crash, which only tears the copy that is
   * being written: the newer one. Damage to the older copy is corruption.
   */
  private isTornCopyNewer(bytes: Buffer): boolean {
    const other = ((this.#sequence + 1) % 2) * copyBytes;
    const blank = bytes.subarray(other, other + copyBytes).every((byte) => byte === 0);
    return blank || bytes.readDoubleLE(other) >= this.#sequence;
  }
}

/** Returns 0 for a damaged hint, because a node can start without the hints. */
function readHint(bytes: Buffer, at: number): LogIndex {
  return hasValidChecksum(bytes, at, hintSumAt) ? bytes.readDoubleLE(at) : 0;
}

/** Checks the checksum that follows the `length` bytes at `at`. */
function hasValidChecksum(bytes: Buffer, at: number, length: number): boolean {
  return crc32OfRange(bytes, at, at + length) === bytes.readUInt32LE(at + length);
}
