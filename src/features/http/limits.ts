/** The limits of the HTTP listener. */
import { KiB, MiB } from '../../limits.js';

export const httpLimits = {
  /** Maximum number of concurrent HTTP requests. */
  httpRequestsMax: 10_000,
  /** Maximum number of unanswered requests on one HTTP connection. */
  httpPipelinedMax: 1000,
  /** Limits of one HTTP request: its headers, and commands in one pipeline. */
  httpHeadersBytesMax: 32 * KiB,
  httpCommandsMax: 4096,
  /**
   * Maximum depth of an array or object that is sent as an argument. Deeper ones get status 400.
   * In Node.js 24, JSON.stringify() already runs out of stack at about 6,200, which results in the
   * same error. This limit is for versions that can go deeper.
   */
  httpNestingMax: 16_384,
  /** Maximum size of the replies that one request collects before they are sent as JSON. */
  httpRepliesBytesMax: 128 * MiB,
  /**
   * Timeouts for receiving a request's headers and the whole request, and how often they are
   * checked. An authenticated user's body may take longer, as long as it keeps arriving.
   */
  httpHeadersMsMax: 10_000,
  httpRequestMsMax: 300_000,
  httpSlowCheckMs: 10_000,
  /** Maximum pause between two parts of a body. */
  httpIdleMsMax: 65_000,
  /** Maximum size of a reply of /v1/command. */
  commandReplyBytesMax: 2 * MiB,
  /** Maximum size of one piece of the answer to a request that another shard has forwarded. */
  forwardedPieceBytes: 256 * KiB,
  /**
   * An element that a command such as BLPOP has popped is put back unless the response reaches the
   * client. But a later command in the same request may delay that response forever. So after this
   * time, the element counts as delivered if the client is still connected. Slots can't migrate
   * until that is settled.
   */
  undeliveredMsMax: 1000,
  /** Maximum number of shards that a request tries while they answer MOVED. */
  forwardTriesMax: 20,
} as const;
