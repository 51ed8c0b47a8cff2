/**
 * Reads the zipmap format (zipmap.c), which Redis before 2.6 used for small hashes. We never write
 * it. It has the number of fields (u8), the entries, and a final 0xff. Each entry is:
 *
 *   field length | field | value length | padding length u8 | value | padding
 */
import { packedBytesMax } from './dump-reader.js';

/** The first byte of a length that does not fit in one byte. */
const longLength = 0xfe;
const endMark = 0xff;

/** Returns the fields and values of a zipmap, or null if it is damaged. */
export function readZipmap(bytes: Uint8Array): Uint8Array[] | null {
  const last = bytes.length - 1;
  if (last < 1 || last >= packedBytesMax || bytes[last] !== endMark) return null;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const strings: Uint8Array[] = [];
  let at = 1;
  while (at < last) {
    const isLong = bytes[at] === longLength;
    if (isLong && at + 5 > last) return null;
    const length = isLong ? view.getUint32(at + 1, true) : bytes[at]!;
    const isValue = strings.length % 2 === 1;
    const start = at + (isLong ? 5 : 1) + (isValue ? 1 : 0);
    const end = start + length;
    const unused = isValue ? bytes[start - 1]! : 0;
    if (end + unused > last) return null;
    strings.push(bytes.subarray(start, end));
    at = end + unused;
  }
  const count = bytes[0]!;
  // A count of 254 or more means that the number of fields isn't stored.
  return count >= longLength || 2 * count === strings.length ? strings : null;
}
