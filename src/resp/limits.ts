/** The limits of requests and replies. */
import { KiB, MiB } from '../limits.js';

export const respLimits = {
  /** Maximum total size of the free buffers that are pooled for large replies (reply-memory.ts). */
  replyMemoryBytesMax: 8 * MiB,
  /** Maximum number and length of arguments before authentication, as in Redis. */
  unauthenticatedArgumentsMax: 10,
  unauthenticatedBulkBytesMax: 16 * KiB,
} as const;
