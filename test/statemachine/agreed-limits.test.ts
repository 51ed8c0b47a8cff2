/**
 * Pins the limits that decide the state. If this fails, do not change a number here: clusters work
 * at these levels, and their logs were applied with these values. A new value needs a new limit,
 * which applies from a new level on.
 */
import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { agreedLimits, FAR_DUE_MAX_MS } from '../../src/agreed-limits.js';
import { newestLevel } from '../../src/levels.js';

const KiB = 1024;
const MiB = 1024 * KiB;

/** The limits that each level has brought. */
const pinned: Readonly<Record<number, Readonly<Record<string, number>>>> = {
  1: {
    snapshotChunkBytes: 1 * MiB,
    scanRecordsMax: 10_000,
    expirePerEntryMax: 1000,
    cascadePerEntryMax: 2000,
    evictPerWriteMax: 1024,
    evictionStepsMax: 256,
    firstBuckets: 1024,
    sweepPerEntryMax: 4096,
    touchRecordsMax: 32_768,
  },
  2: {
    deadlinesSeenPerEntryMax: 32_768,
    deadlinesMovedPerEntryMax: 2000,
    FAR_DUE_MAX_MS: 2 ** 63 - 1024,
  },
  3: {
    streamedPieceBytes: 256 * KiB,
    streamedPieceKeys: 2048,
    scriptBytesMax: 16 * MiB,
    scriptStepsMax: 5_000_000,
    scriptMadeBytesMax: 1024 * MiB,
    onceSessionsMax: 10_000,
    onceAnswersMax: 4096,
    onceAnswerBytesMax: 64 * KiB,
    onceBytesMax: 64 * MiB,
  },
  4: {
    randomRepeatsMax: 100_000,
    unpackedBytesMax: 1024 * MiB,
    sortedBytesMax: 1024 * MiB,
    blocksFreedPerEntry: 100,
    entryBytesPerFreedBlock: 256,
  },
  5: {
    scriptUndoBytesMax: 2048 * MiB,
    scriptCallStepsMax: 40_000_000,
    handedOutMax: 10_000,
    handedOutBytesMax: 64 * MiB,
    handedAnswerBytes: 16 * MiB,
    handedAnswerBytesMax: 512 * MiB - 1 * KiB,
    waitedNamesMax: 10_000,
    waitedNameBytesMax: 1 * KiB,
    keepPrefixesMax: 100,
    scanBytesMax: 1 * MiB,
    bytesFreedPerEntry: 256 * KiB,
    pacedBytesMin: 64 * KiB,
  },
  6: {
    leaseMs: 400,
    onceHeldBytesMax: 256 * MiB,
    onceHeldAnswerBytesMax: 16 * MiB,
    onceHeldMs: 60_000,
    producerRepeatsMax: 100,
    polygonVerticesMax: 10_000,
    bloomBytesMax: 400 * MiB,
    bloomLayersMax: 1100,
    bloomHashesMax: 1100,
    bloomProbesBase: 2_000_000,
    bloomProbesPerItem: 64,
    bloomProbesMax: 50_000_000,
    jsonBytesMax: 64 * MiB,
    jsonDepthMax: 127,
    jsonPathBytesMax: 256 * KiB,
    jsonFilterDepthMax: 32,
    jsonRegexSizeMax: 10_000,
    jsonReadStepsMax: 6_000_000,
    jsonWriteStepsMax: 24_000_000,
    jsonWriteBytesMax: 1024 * MiB,
    collectedBytesMax: 4095 * MiB,
    foundPositionsMax: 100_000_000,
    restoredPendingMax: 2 ** 24,
    slabPagesMax: 2 ** 15,
    reservedPages: 512,
    removalPages: 512,
    blockBytesMax: 24 * 1024 * MiB,
    quickWriteBytesMax: 512 * MiB,
    keysMax: 500_000_000,
    reservedKeys: 30_000_000,
    chargedBytesMax: 2 ** 52,
    treeItemsMax: 1_000_000_000,
    treeBytesMax: 2 ** 40,
    streamNumberMax: 2 ** 32 - 2,
    expiryRetryMs: 1000,
    compactionStepsPerEntry: 256,
    compactionStepsPerMs: 10_000,
    compactionStepsPerKiB: 512,
    compactionStepsMax: 128 * 1024,
    compactionBytesMin: 4 * MiB,
    spareTableEntriesMax: 64 * 1024,
    pageBlocksMax: 128 * 1024,
  },
  7: {
    shardMovesMax: 64,
    shardSweepRecordsMax: 16_384,
    shardSweepKeysMax: 2048,
  },
  8: { shardEpochsSkipped: 256 },
  10: {
    historyEntriesMax: 65_536,
    historyRemovalsMax: 65_536,
    historyFencesMax: 1024,
    fenceBytesMax: 256,
    streamedValueBytesMin: 16 * KiB,
    borrowingBytesMax: 1024 * MiB,
  },
  11: {
    savedEvictionStepsMax: 16_384,
    otherQueueSteps: 16,
    touchMissesMax: 8192,
    probationPeriods: 16,
    probationShrinking: 10_000,
    probationKeysPerLoss: 16,
    probationLoadsPerFailure: 32,
  },
  12: {
    creationPeriodMs: 1000,
    flushedBytesPerEntry: 256 * KiB,
    flushedBytesPerRecord: 8,
    flushedBytesPerKeyMax: 1 * KiB,
    scanSkippedRecords: 8192,
  },
  15: {
    relayedPrefixesMax: 100,
    relayedPrefixBytesMax: 256,
    relayCauseBytesMax: 500,
    relayRunningMs: 3000,
  },
  16: {
    overshootShare: 1 / 4,
    overshootBytesMin: 4 * MiB,
    overshootBytesPerKey: 1 * KiB,
    relayAddressesMax: 16,
    relayIdentityBytesMax: 300,
    relayLapseMs: 60_000,
    relayContestMs: 600_000,
  },
};
const actual = { ...agreedLimits, FAR_DUE_MAX_MS };

it.each(Object.entries(pinned))('the limits of level %s never change', (level, values) => {
  expect(actual).toMatchObject(values);
  expect(Number(level)).toBeLessThanOrEqual(newestLevel());
});

it('each agreed limit is pinned at one level', () => {
  const names = Object.values(pinned).flatMap((values) => Object.keys(values));
  expect(names.sort()).toEqual(Object.keys(actual).sort());
});

/**
 * Bounds of layouts, of Lua and of single commands stand beside their code, and most of them decide
 * the state too. Update the list with `vitest -u` only for new ones, or if no result changes.
 */
it('the bounds within the files of the state machine do not change unnoticed', async () => {
  const folder = path.join(import.meta.dirname, '../../src/statemachine');
  const bound = /^(?:export )?const (\w*(?:Max|MAX|Min|_MIN|Share|Steps)\w* = [^;\n]+);$/gm;
  const lines = readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.ts'))
    .flatMap((name) =>
      [...readFileSync(path.join(folder, name), 'utf8').matchAll(bound)].map(
        ([, text]) => `${path.basename(name)}: ${text}\n`,
      ),
    );
  await expect(lines.sort().join('')).toMatchFileSnapshot('local-bounds.txt');
});
