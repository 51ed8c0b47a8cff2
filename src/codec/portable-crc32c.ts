/** Computes CRC-32C, which Node.js lacks, in JavaScript with the slicing-by-16 algorithm. */

const polynomial = 0x82f63b78;
const stepBytes = 16;
/**
 * Sixteen lookup tables of 256 entries. Table n gives the effect on the checksum of a byte that is
 * followed by n more bytes.
 */
const table = buildTable();
const isLittleEndian = new Uint8Array(new Uint32Array([1]).buffer)[0] === 1;

export function portableCrc32c(bytes: Uint8Array): number {
  // An Int32Array can only begin at a multiple of four bytes.
  const head = isLittleEndian ? Math.min(bytes.length, -bytes.byteOffset & 3) : bytes.length;
  const words = (bytes.length - head) >>> 2;
  // ofWords() consumes four words per step, so it only gets a multiple of four.
  const inSteps = words - (words % 4);
  let crc = ofBytes(-1, bytes, 0, head);
  if (inSteps > 0) {
    crc = ofWords(crc, new Int32Array(bytes.buffer, bytes.byteOffset + head, inSteps));
  }
  return ~ofBytes(crc, bytes, head + 4 * inSteps, bytes.length) >>> 0;
}

function ofBytes(before: number, bytes: Uint8Array, from: number, end: number): number {
  let crc = before;
  for (let at = from; at < end; at++) crc = table[(crc ^ bytes[at]!) & 255]! ^ (crc >>> 8);
  return crc;
}

function ofWords(before: number, words: Int32Array): number {
  let crc = before;
  for (let at = 0; at < words.length; at += 4) {
    const a = words[at]! ^ crc;
    const b = words[at + 1]!;
    const c = words[at + 2]!;
    const d = words[at + 3]!;
    crc =
      table[3840 + (a & 255)]! ^
      table[3584 + ((a >>> 8) & 255)]! ^
      table[3328 + ((a >>> 16) & 255)]! ^
      table[3072 + (a >>> 24)]! ^
      table[2816 + (b & 255)]! ^
      table[2560 + ((b >>> 8) & 255)]! ^
      table[2304 + ((b >>> 16) & 255)]! ^
      table[2048 + (b >>> 24)]! ^
      table[1792 + (c & 255)]! ^
      table[1536 + ((c >>> 8) & 255)]! ^
      table[1280 + ((c >>> 16) & 255)]! ^
      table[1024 + (c >>> 24)]! ^
      table[768 + (d & 255)]! ^
      table[512 + ((d >>> 8) & 255)]! ^
      table[256 + ((d >>> 16) & 255)]! ^
      table[d >>> 24]!;
  }
  return crc;
}

function buildTable(): Int32Array {
  const made = new Int32Array(256 * stepBytes);
  for (let byte = 0; byte < 256; byte++) {
    let crc = byte;
    for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ polynomial : crc >>> 1;
    made[byte] = crc;
  }
  for (let at = 256; at < made.length; at++) {
    // This is the same byte's entry in the previous table, which we extend by one zero byte.
    const shorter = made[at - 256]!;
    made[at] = (shorter >>> 8) ^ made[shorter & 255]!;
  }
  return made;
}
