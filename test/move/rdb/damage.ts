/** Checks of what the reader makes of files that come in pieces, or are damaged. */
import fc from 'fast-check';
import { expect } from 'vitest';
import { RdbError, RdbReader, type RdbRecord } from '../../../src/move/rdb/rdb-reader.js';
import { byTier } from '../../harness/tiers/by-tier.js';

/** Reads a file in pieces and returns its records, the error, and the memory that was used. */
export function read(file: Buffer, pieceBytes: number) {
  let grown = 0;
  const records: RdbRecord['type'][] = [];
  const reader = new RdbReader({
    wants: () => true,
    onGrow: (bytes) => {
      grown += bytes;
    },
  });
  let error: unknown = null;
  try {
    for (let at = 0; at < file.length; at += pieceBytes) {
      for (const { type } of reader.read(file.subarray(at, at + pieceBytes))) records.push(type);
    }
    for (const { type } of reader.finish()) records.push(type);
  } catch (thrown) {
    error = thrown;
  }
  return { records, error, grown };
}

export function expectSameInPieces(files: readonly Buffer[]): void {
  for (const file of files) {
    const { records, error } = read(file, file.length);
    for (const bytes of [1, 7, 64]) expect(read(file, bytes)).toMatchObject({ records, error });
  }
}

export function expectClearErrors(files: readonly Buffer[]): void {
  const change = fc.tuple(fc.nat(), fc.constantFrom(0, 0x40, 0x80, 0x81, 0xc3, 0xff, 7, 15, 243));
  const changes = fc.array(change, { minLength: 1, maxLength: 4 });
  const cases = fc.record({
    file: fc.constantFrom(...files),
    changes,
    cut: fc.nat(),
    isCut: fc.boolean(),
  });
  fc.assert(
    fc.property(cases, ({ file, changes, cut, isCut }) => {
      const bytes = Buffer.from(isCut ? file.subarray(0, cut % file.length) : file);
      for (const [at, byte] of changes) if (bytes.length > 0) bytes[at % bytes.length] = byte;
      const { error, grown } = read(bytes, 512);
      if (error !== null) expect(error).toBeInstanceOf(RdbError);
      expect(grown).toBeLessThan(4 * bytes.length + 4096);
    }),
    { seed: 42, numRuns: byTier({ usual: 2000, full: 50_000 }) },
  );
}
