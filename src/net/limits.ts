/** The limits of new connections, name look-ups, TLS handshakes and I/O processes. */
import { KiB, MiB } from '../limits.js';

export const netLimits = {
  /** Maximum number of new connections in one batch, and maximum time for which they wait. */
  acceptBatchMax: 64,
  acceptBatchMsMax: 100,
  /**
   * A DNS lookup slower than this falls back to the last answer, unless that is older than the
   * second limit.
   */
  lookupTimeoutMs: 200,
  lookupAgeMsMax: 60_000,
  /**
   * How long to wait for one of a name's addresses before trying the next, as in Node.js 26. The
   * 250 ms of earlier versions is shorter than a round trip between distant regions.
   */
  addressAttemptMsMin: 500,
  /**
   * Number of TLS handshakes that an event loop iteration begins. Each takes about 2 ms, and a
   * thousand clients may connect at once after a restart.
   */
  tlsHandshakesPerIteration: 2,
  /** Maximum number of connections at one port that have not completed the TLS handshake. */
  tlsHandshakesMax: 10_000,
  /** Maximum time from the first byte of a TLS connection to the end of the handshake. */
  tlsHandshakeMsMax: 10_000,
  /** Maximum number of reasons for refused connections that are remembered for the log. */
  refusalReasonsMax: 100,
  /** Maximum number of addresses that are logged per minute for the same reason. */
  refusalAddressesMax: 5,
  /**
   * Limits for the channel between a node and an I/O process (net/io/). `ioFramesBytes` is the size
   * of each side's buffers. While a side has more than `ioWaitingBytesMax` queued for the other, it
   * applies backpressure: the process stops reading from clients, and the node stops reading from
   * the process. Messages that clients receive without a request, such as published messages, can
   * still pile up, so a process is replaced once `ioOutputBytesMax` is queued for it.
   */
  ioFramesBytes: 256 * KiB,
  ioWaitingBytesMax: 1 * MiB,
  ioOutputBytesMax: 1024 * MiB,
  /** An I/O process runs a minor garbage collection after copying this much data. */
  ioGarbageBytesMax: 4 * MiB,
  /** Maximum size of the replies that count as sent without the I/O process's confirmation. */
  ioUnreportedBytes: 32 * KiB,
  /** An I/O process is replaced after this long without a sign of life. */
  ioSilenceMsMax: 10_000,
  /** Stop respawning I/O processes after this many exits per minute. */
  ioProcessEndsMax: 10,
} as const;
