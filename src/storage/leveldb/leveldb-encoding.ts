/** Reads the checksums and numbers that LevelDB's tables and its `MANIFEST` file both use. */
import { crc32c } from '../../codec/checksums.js';

/** A block's position in a table (LevelDB's `BlockHandle`). The size excludes the trailer. */
export interface Block {
  readonly at: number;
  readonly bytes: number;
}

/** Applies LevelDB's CRC mask, which it uses because checksummed data may itself contain CRCs. */
export function hasChecksum(bytes: Uint8Array, stored: number): boolean {
  const crc = crc32c(bytes);
  return (((crc >>> 15) | (crc << 17)) + 0xa282ead8) >>> 0 === stored;
}

/** A cursor over LevelDB's encoding, in which numbers are varints (unsigned LEB128). */
export class VarintReader {
  private at = 0;

  constructor(readonly bytes: Buffer) {}

  get left(): number {
    return this.bytes.length - this.at;
  }

  /** @throws RangeError at the end of the data. */
  number(): number {
    let value = 0;
    for (let factor = 1; ; factor *= 128) {
      const byte = this.bytes.readUInt8(this.at++);
      value += (byte & 127) * factor;
      if (byte < 128) return value;
    }
  }

  skip(bytes: number): void {
    this.at += bytes;
  }

  block(): Block {
    return { at: this.number(), bytes: this.number() };
  }
}
