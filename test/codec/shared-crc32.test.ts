import { randomBytes } from 'node:crypto';
import { crc32 } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { combineCrc32, rememberCrc32, sharedCrc32 } from '../../src/codec/shared-crc32.js';

describe('a checksum of two parts', () => {
  it('is that of the whole', () => {
    const bytes = randomBytes(70_000);
    for (const at of [0, 1, 2, 255, 4096, 65_535, 69_999, 70_000]) {
      const [first, second] = [bytes.subarray(0, at), bytes.subarray(at)];
      expect(combineCrc32(crc32(first), crc32(second), second.length), `${at}`).toBe(crc32(bytes));
    }
  });

  it('uses what is remembered of a long buffer', () => {
    const long = randomBytes(100_000);
    const before = crc32('before');
    expect(sharedCrc32(long, before)).toBe(crc32(long, before));
    rememberCrc32(long, crc32(long));
    expect(sharedCrc32(long, before)).toBe(crc32(long, before));
    // It is not computed again, so a change would go unnoticed.
    const expected = crc32(long, before);
    long[5]! ^= 1;
    expect(sharedCrc32(long, before)).toBe(expected);
  });
});
