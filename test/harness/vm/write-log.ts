/**
 * Reads the log in which QEMU's `blklogwrites` driver records a disk's writes and flushes, and
 * works out what a drive with a volatile cache may have stored when its power fails.
 */

export const sectorBytes = 512;
const flushFlag = 1n;
/**
 * The offset of the second sector of ext4's superblock. One checksum covers both sectors, and ext4
 * needs the superblock to find its journal, so a tear here takes a manual repair.
 */
const superblockMiddle = 1536;

export interface Write {
  /** The position on the disk, in bytes. */
  readonly offset: number;
  readonly bytes: Buffer;
}

/** The writes between two flushes. The drive may store them in any order, or not at all. */
export interface Epoch {
  readonly writes: readonly Write[];
  /** The length of the log before the flush that ends this epoch. */
  readonly end: number;
}

/**
 * Returns the epochs in a log. The last one hasn't been flushed, and may be empty. Returns null if
 * QEMU was in the middle of adding an entry.
 */
export function parseWriteLog(log: Buffer): Epoch[] | null {
  const epochs: Epoch[] = [];
  let writes: Write[] = [];
  // The first sector is a header. Each entry takes one sector, and is followed by its data.
  for (let at = sectorBytes; at < log.length; ) {
    if (at + sectorBytes > log.length) return null;
    const [offset, length] = [0, 8].map((n) => Number(log.readBigUInt64LE(at + n)) * sectorBytes);
    const flags = log.readBigUInt64LE(at + 16);
    const data = at + sectorBytes;
    if (flags === flushFlag) {
      if (writes.length > 0) epochs.push({ writes, end: at });
      writes = [];
    } else if (flags !== 0n) {
      throw new Error(`the write log has an entry with the flags ${flags}`);
    } else if (length === 0 || data + length! > log.length) {
      return null;
    } else {
      writes.push({ offset: offset!, bytes: log.subarray(data, data + length!) });
    }
    at = data + length!;
  }
  return [...epochs, { writes, end: log.length }];
}

/** Checks whether a sector of the log is a flush entry. */
export function isFlush(sector: Buffer): boolean {
  const flush = Buffer.alloc(sectorBytes);
  flush.writeBigUInt64LE(flushFlag, 16);
  return sector.equals(flush);
}

/** Returns the sectors of these unflushed writes that survive a power cut. */
export function survivors(writes: readonly Write[], random: () => number): Write[] {
  const pick = (...choices: number[]) => choices[Math.floor(random() * choices.length)]!;
  const [unit, share] = [pick(sectorBytes, 4096), pick(0, 0.5, 0.5, 0.9, 0.99)];
  const kept: Write[] = [];
  for (const { offset, bytes } of writes) {
    let survives = false;
    for (let at = 0; at < bytes.length; at += unit) {
      if (at === 0 || offset + at !== superblockMiddle) survives = random() < share;
      if (survives) kept.push({ offset: offset + at, bytes: bytes.subarray(at, at + unit) });
    }
  }
  return kept;
}

export const bytesIn = (writes: readonly Write[]): number =>
  writes.reduce((sum, { bytes }) => sum + bytes.length, 0);
