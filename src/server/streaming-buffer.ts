/** Creates reply buffers for commands that the node runs on its own behalf. */

import { ReplyBuffer } from '../resp/reply-buffer.js';

/**
 * Returns a buffer that accepts streamed replies, so that large values are only copied as they are
 * sent. Its error replies don't count in the statistics.
 */
export function streamingBuffer(): ReplyBuffer {
  const takesLate = true;
  return new ReplyBuffer(undefined, takesLate);
}
