/** The limits of the connections between nodes. */
import { assert } from '../errors.js';
import { KiB, MiB } from '../limits.js';

export const transportLimits = {
  /**
   * Maximum size of a frame between nodes. Large messages stay below it, because they are split
   * into frames of `bulkFrameBytes`.
   */
  peerFrameBytesMax: 4 * MiB,
  /**
   * Maximum size of a message between nodes: enough for a command with two arguments of 512 MiB,
   * the largest that the setting `proto-max-bulk-len` allows.
   */
  peerMessageBytesMax: 1100 * MiB,
  /**
   * Maximum size of the data that waits in a peer's socket. Above it, messages to the peer are
   * dropped.
   */
  peerOutputBytesMax: 128 * MiB,
  /**
   * Snapshots and large messages are sent in frames of this size, so that a slow link still shows
   * progress, and small messages only wait briefly for their turn.
   */
  bulkFrameBytes: 256 * KiB,
  /**
   * Maximum size of received snapshot data that is not installed yet. Above it, the sender has to
   * wait.
   */
  snapshotQueueBytesMax: 4 * MiB,
} as const;

assert(
  transportLimits.peerMessageBytesMax > 1024 * MiB,
  'two values of 512 MiB must fit one message',
);
assert(
  transportLimits.peerFrameBytesMax > transportLimits.bulkFrameBytes,
  'a piece of a long message must fit one frame',
);
