/** Limits with which a few keys are enough for every kind of compaction. */
export const tinyPages = {
  pageBlocksMax: 6,
  compactionBytesMin: 1,
  firstBuckets: 2,
  spareTableEntriesMax: 4,
} as const;
