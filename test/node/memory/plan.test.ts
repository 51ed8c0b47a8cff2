/** The shares of the memory, and the sizes that the manual promises. */
import { readFileSync } from 'node:fs';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { agreedLimits } from '../../../src/agreed-limits.js';
import { MiB } from '../../../src/limits.js';
import {
  autoMaxmemory,
  capacityBytes,
  commandBytes,
  cowBytesMax,
  lendableBytes,
  limitBytesMin,
  planMemory,
} from '../../../src/node/memory/plan.js';

const sized = (mebibytes: number) => ({ limitBytes: mebibytes * MiB, ioProcesses: 0 });
const bytes = fc.oneof(
  ...[2 ** 27, 2 ** 30, 2 ** 34, 2 ** 50].map((max) => fc.integer({ min: 1, max })),
);

it('gives each part a share, and no more than the limit, whatever the settings are', () => {
  const size = fc.record({
    limitBytes: bytes,
    ioProcesses: fc.nat(16),
    hasSmallReserve: fc.boolean(),
  });
  const demands = fc.record({ maxmemory: fc.oneof(fc.constant(0), bytes), clientsBytes: bytes });
  const property = fc.property(size, demands, (size, demands) => {
    const shares = planMemory(size, demands);
    const sum = Object.values(shares).reduce((all, each) => all + each);
    expect(sum).toBe(Math.max(size.limitBytes, limitBytesMin(size)));
    expect(Math.min(shares.garbage / 4, shares.snapshots, shares.searches)).toBeGreaterThan(
      2 * MiB,
    );
  });
  fc.assert(property, { numRuns: 4000, seed: 1 });
});

it('gives the keys 60 % of 2 GiB, and 70 % from 4 GiB on', () => {
  expect(autoMaxmemory(sized(2048))).toBeGreaterThan(0.6 * 2048 * MiB);
  for (let limit = 4096; limit < 1e6; limit *= 1.5) {
    expect(autoMaxmemory(sized(limit))).toBeGreaterThan(0.7 * limit * MiB);
  }
});

it.each([32, 156, 1024, 8192])('takes nothing from %i MiB in twice as much and 200', (size) => {
  const [limit, maxmemory] = [sized(2 * size + 200), size * MiB];
  const clientsBytes = Math.max(32 * MiB, maxmemory / 4);
  expect(capacityBytes(limit, maxmemory, false)).toBeGreaterThanOrEqual(1.5 * maxmemory);
  expect(planMemory(limit, { maxmemory, clientsBytes }).clients).toBe(clientsBytes);
});

it('lends unused data memory to a snapshot, except what a few commands could fill', () => {
  const planOf = (maxmemory: number) =>
    planMemory(sized(16_384), { maxmemory: maxmemory * MiB, clientsBytes: 32 * MiB });
  const [small, large] = [planOf(128), planOf(4096)];
  expect(cowBytesMax(small, 20 * MiB)).toBe(small.snapshots);
  expect(cowBytesMax(large, large.data)).toBe(large.snapshots);
  expect(cowBytesMax(large, large.data - 1128 * MiB)).toBe(large.snapshots + 500 * MiB);
});

it('has the sizes of the manual', () => {
  const page = readFileSync('docs/operate/sizing.md', 'utf8');
  for (const limit of [512, 1024, 2048, 3072, 4096, 6144, 8192, 16_384]) {
    const sizes = [limit * MiB, autoMaxmemory(sized(limit)), lendableBytes(sized(limit)) / 6];
    expect(page).toContain(sizes.map((each) => `${Math.floor(each / MiB)} MiB`).join(' | '));
  }
});

it('has the sizes of the manual with a small reserve', () => {
  const page = readFileSync('docs/operate/sizing.md', 'utf8');
  const inMiB = (bytes: number) => `${Math.floor(bytes / MiB)} MiB`;
  for (const limit of [256, 512, 1024, 2048]) {
    const small = { ...sized(limit), hasSmallReserve: true };
    const sizes = [
      limit * MiB,
      autoMaxmemory(small),
      lendableBytes(small) / 6,
      commandBytes(small),
    ];
    expect(page).toContain(sizes.map(inMiB).join(' | '));
  }
});

it('never holds less data with a small reserve', () => {
  const size = fc.record({ limitBytes: bytes, ioProcesses: fc.nat(16) });
  const property = fc.property(size, bytes, fc.boolean(), (size, maxmemory, isAuto) => {
    const small = capacityBytes({ ...size, hasSmallReserve: true }, maxmemory, isAuto);
    expect(small).toBeGreaterThanOrEqual(capacityBytes(size, maxmemory, isAuto));
  });
  fc.assert(property, { numRuns: 1000, seed: 1 });
});

it("keeps a small reserve's overdraft above the gaps that start a compaction", () => {
  for (let limit = 256; limit < 1e5; limit *= 1.1) {
    const small = { ...sized(Math.floor(limit)), hasSmallReserve: true };
    const gapBytes = Math.max(agreedLimits.compactionBytesMin, capacityBytes(small, 0, false) / 32);
    expect(lendableBytes(small) / 4).toBeGreaterThan(gapBytes);
  }
});
