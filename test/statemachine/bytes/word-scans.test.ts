import { expect, it } from 'vitest';
import { countOnes, skipBytes } from '../../../src/statemachine/bytes/word-scans.js';
import { Draw } from '../write-samples.js';

/** Returns a view at any alignment, and a range in it that may span several blocks. */
function drawRange(draw: Draw) {
  const bytes = new Uint8Array(410).subarray(draw.below(8));
  const from = draw.below(40);
  return { bytes, from, end: from + draw.below(draw.of([5, 350])) };
}

it('counts the same bits as a scan of single bytes', () => {
  const draw = new Draw(1);
  for (let round = 0; round < 300; round++) {
    const { bytes, from, end } = drawRange(draw);
    for (let at = 0; at < bytes.length; at++) bytes[at] = round % 5 === 0 ? 0xff : draw.below(256);
    const digits = [...bytes.subarray(from, end)].map((byte) => byte.toString(2)).join('');
    expect(countOnes(bytes, from, end)).toBe(digits.replaceAll('0', '').length);
  }
});

it.for([0, 0xff])('finds the first byte that is not %i, only within the range', (skipped) => {
  const draw = new Draw(2);
  for (let round = 0; round < 1000; round++) {
    const { bytes, from, end } = drawRange(draw);
    const other = draw.below(end + 10);
    bytes.fill(skipped);
    bytes[other] = skipped ^ (1 << draw.below(8));
    expect(skipBytes(bytes, from, end, skipped)).toBe(other >= from ? Math.min(other, end) : end);
  }
});
