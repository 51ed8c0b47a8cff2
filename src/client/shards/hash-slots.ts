/** The hash slots of keys, as in Redis Cluster. */
import type { Argument } from '../driver/driver.js';

export const slotCount = 16_384;

/** Returns the part in braces that decides the slot of a key, or null if the whole key does. */
export function hashTagOf(key: Buffer): Buffer | null {
  const open = key.indexOf(0x7b);
  const close = open < 0 ? -1 : key.indexOf(0x7d, open);
  return close > open + 1 ? key.subarray(open + 1, close) : null;
}

export function slotOf(key: Argument): number {
  const bytes = Buffer.isBuffer(key) ? key : Buffer.from(String(key));
  let crc = 0;
  for (const byte of hashTagOf(bytes) ?? bytes) {
    // CRC-16/XMODEM (x^16 + x^12 + x^5 + 1), computed a byte at a time.
    const top = (crc >> 8) ^ byte;
    const quotient = top ^ (top >> 4);
    crc = ((crc << 8) ^ (quotient << 12) ^ (quotient << 5) ^ quotient) & 0xffff;
  }
  return crc % slotCount;
}

const numberBySlot = new Map<number, number>();
let nextNumber = 0;

/** Returns a hash tag such as `{42}` that puts a key in this slot, using the lowest such number. */
export function hashTagFor(slot: number): string {
  for (; !numberBySlot.has(slot); nextNumber++) {
    const found = slotOf(String(nextNumber));
    if (!numberBySlot.has(found)) numberBySlot.set(found, nextNumber);
  }
  return `{${numberBySlot.get(slot)}}`;
}
