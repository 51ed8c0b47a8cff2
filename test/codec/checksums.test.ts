import { describe, expect, it } from 'vitest';
import * as chosen from '../../src/codec/checksums.js';
import { Prng } from '../../src/statemachine/bytes/prng.js';

const missing = new Error('no build for this platform');
const portable = chosen.chooseChecksums(() => {
  throw missing;
});

describe('checksums', () => {
  it('come from the library, or say why they do not', () => {
    expect(chosen.libraryError).toBeNull();
    expect(portable.libraryError).toBe(missing);
  });

  it('of a range are those of its bytes, whether it is short or long', () => {
    const bytes = Uint8Array.from({ length: 300 }, (_, at) => at * 131);
    for (let end = 3; end < bytes.length; end++) {
      const before = end % 2 === 0 ? 0 : 0xfedc0000 + end;
      const expected = chosen.crc32(bytes.subarray(3, end), before);
      expect(chosen.crc32OfRange(bytes, 3, end, before)).toBe(expected);
    }
  });

  it('have the values of their standards', () => {
    for (const { crc32, crc32c } of [chosen, portable]) {
      expect(crc32(Buffer.from('123456789'))).toBe(0xcbf43926);
      expect(crc32c(Buffer.from('123456789'))).toBe(0xe3069283);
    }
  });

  it('are the same on all platforms, at every length and position', () => {
    const prng = new Prng();
    const all = Uint8Array.from({ length: 70_000 }, () => prng.next() & 255);
    const lengths = [...Array(300).keys(), 4096, 65_535, 69_000];
    for (const length of lengths) {
      const from = prng.next() & 63;
      const bytes = all.subarray(from, from + length);
      const before = prng.next() >>> 0;
      expect(chosen.crc32(bytes, before), `${length}`).toBe(portable.crc32(bytes, before));
      expect(chosen.crc32c(bytes), `${length}`).toBe(portable.crc32c(bytes));
    }
  });
});
