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

const [OPEN, CLOSE] = [123, 125];

const withByte = (crc: number, byte: number) => ((crc << 8) & 0xffff) ^ table[(crc >> 8) ^ byte]!;

/** Returns a key's hash slot. A key without a brace takes one pass, as migrations hash all keys. */
export function slotOf(bytes: Uint8Array, start: number, end: number): number {
  let crc = 0;
  let at = start;
  for (; at < end && bytes[at] !== OPEN; at++) crc = withByte(crc, bytes[at]!);
  const close = find(bytes, CLOSE, at + 1, end);
  const hasTag = close > at + 1 && close < end;
  if (hasTag) {
    crc = 0;
    at++;
  }
  for (const to = hasTag ? close : end; at < to; at++) crc = withByte(crc, bytes[at]!);
  return crc & (HASH_SLOTS - 1);
}

/** Returns the slot of all keys that begin with this text, or null if it has no whole hash tag. */
export function slotOfPrefix(prefix: string): number | null {
  return /^[^{]*\{[^}]+\}/.test(prefix) ? slotOf(latin1Bytes(prefix), 0, prefix.length) : null;
}

/** Returns the lowest numeric hash tag, such as `{42}`, that puts a key into this slot. */
export function tagOfSlot(slot: number): string {
  for (let number = 0; ; number++) {
    const digits = latin1Bytes(String(number));
    if (slotOf(digits, 0, digits.length) === slot) return `{${number}}`;
  }
}
