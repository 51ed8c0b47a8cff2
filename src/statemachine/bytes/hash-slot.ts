/**
 * The hash slot of a key in Redis Cluster: the CRC16 (XMODEM) of the key, or of its hash tag,
 * modulo 16384.
 */
import { latin1Bytes } from './latin1.js';

export const HASH_SLOTS = 16_384;

const table = buildTable();

function buildTable(): Uint16Array {
  return Uint16Array.from({ length: 256 }, (_, byte) => {
    let crc = byte << 8;
    for (let bit = 0; bit < 8; bit++) crc = crc & 0x8000 ? (crc << 1) ^ 0x1021 : crc << 1;
    return crc & 0xffff;
  });
}

/**
 * Searches only up to `end`. indexOf() would search the rest of the buffer, which may be a
 * megabyte.
 */
function find(bytes: Uint8Array, byte: number, start: number, end: number): number {
  let at = start;
  while (at < end && bytes[at] !== byte) at++;
  return at;
}

export function slotOf(bytes: Uint8Array, start: number, end: number): number {
  let from = start;
  let to = end;
  const open = find(bytes, 123, start, end);
  const close = find(bytes, 125, open + 1, end);
  if (close > open + 1 && close < end) {
    from = open + 1;
    to = close;
  }
  let crc = 0;
  for (let at = from; at < to; at++) {
    crc = ((crc << 8) & 0xffff) ^ table[((crc >> 8) ^ bytes[at]!) & 255]!;
  }
  return crc & (HASH_SLOTS - 1);
}

/** Returns the lowest number in braces that puts a key into this slot. */
export function tagOfSlot(slot: number): string {
  for (let number = 0; ; number++) {
    const digits = latin1Bytes(String(number));
    if (slotOf(digits, 0, digits.length) === slot) return `{${number}}`;
  }
}
