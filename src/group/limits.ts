/** Limits how much a node stores about other nodes. */

export const groupLimits = {
  /**
   * Nodes tell each other which pub/sub channels and patterns their clients subscribe to. This is
   * the most names that we store per node, counted separately for SUBSCRIBE, PSUBSCRIBE and
   * SSUBSCRIBE.
   */
  subscribedChannelsMax: 1_000_000,
} as const;
