/** The limits of requests and replies. */
import { KiB, MiB } from '../limits.js';

export const respLimits = {
  /** Maximum size of the free buffers that are kept for the long replies of all clients. */
  replyMemoryBytesMax: 8 * MiB,
  /** Maximum number and length of arguments before authentication, as in Redis. */
  unauthenticatedArgumentsMax: 10,
  unauthenticatedBulkBytesMax: 16 * KiB,
} as const;
