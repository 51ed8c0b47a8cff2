import { expect, it } from 'vitest';
import { bytesIn, parseWriteLog, survivors } from './write-log.js';

function entry(sector: number, sectors: number, flags = 0) {
  const head = Buffer.alloc(512);
  for (const [at, field] of [sector, sectors, flags].entries()) {
    head.writeBigUInt64LE(BigInt(field), at * 8);
  }
  return Buffer.concat([head, Buffer.alloc(sectors * 512, sector)]);
}
const [header, flush] = [Buffer.alloc(512, 9), entry(0, 0, 1)];

it('splits a log at its flushes, and keeps the unflushed writes in the last epoch', () => {
  const log = Buffer.concat([header, entry(1, 1), entry(8, 2), flush, flush, entry(3, 1)]);
  const write = (sector: number, bytes: number) => ({
    offset: sector * 512,
    bytes: Buffer.alloc(bytes, sector),
  });
  expect(parseWriteLog(log)).toEqual([
    { writes: [write(1, 512), write(8, 1024)], end: 6 * 512 },
    { writes: [write(3, 512)], end: log.length },
  ]);
});

it('rejects a log with a hole, a partial entry or an unknown kind of entry', () => {
  expect(parseWriteLog(Buffer.concat([header, Buffer.alloc(1024), flush]))).toBeNull();
  expect(parseWriteLog(Buffer.concat([header, entry(1, 2).subarray(0, 1024)]))).toBeNull();
  expect(() => parseWriteLog(Buffer.concat([header, entry(1, 0, 4)]))).toThrow('flags 4');
});

it('tears a write at sector boundaries, and leaves the surviving sectors in place', () => {
  const bytes = Buffer.concat([1, 2, 3].map((fill) => Buffer.alloc(512, fill)));
  const draws = [0, 0.3, 0.9, 0.1, 0.9];
  const kept = survivors([{ offset: 4096, bytes }], () => draws.shift()!);
  expect(kept).toEqual([{ offset: 4608, bytes: Buffer.alloc(512, 2) }]);
  expect(bytesIn(kept)).toBe(512);
});

it("keeps or drops ext4's superblock as a whole, and still tears the sectors around it", () => {
  const keptOffsets = (...fates: number[]) => {
    const draws = [0, 0.3, ...fates];
    const kept = survivors([{ offset: 0, bytes: Buffer.alloc(2560) }], () => draws.shift()!);
    return kept.map(({ offset }) => offset);
  };
  expect(keptOffsets(0.1, 0.9, 0.1, 0.9)).toEqual([0, 1024, 1536]);
  expect(keptOffsets(0.9, 0.1, 0.9, 0.1)).toEqual([512, 2048]);
});
