/** Limits how much a node stores about other nodes. */

export const groupLimits = {
  /** Maximum number of channels, patterns or shard channels that are kept for each other node. */
  subscribedChannelsMax: 1_000_000,
} as const;
