/**
 * What the parts of compaction cost, in steps of about 15 ns. A node that is writing a snapshot has
 * to copy bytes before it changes them. The costs include those copies even on a node that isn't,
 * because an entry must do the same amount of compaction on all nodes.
 */
export const Steps = {
  /** Inspecting a record, a page or an item. */
  inspect: 1,
  /** Reading a node, a handle or a bucket, which is usually a CPU cache miss. */
  read: 12,
  /** Moving a block, in addition to its bytes. */
  move: 64,
  perByte: 1 / 16,
  /** Releasing a page of blocks. */
  page: 16 * 1024,
  /** Inspecting a page of records and then packing it, for each record. */
  record: 4,
} as const;

/** The steps that are left for the present entry. */
export interface Budget {
  left: number;
}
