/**
 * Decides what to do about a connection that isn't getting replies. Its node may be hung or waiting
 * for a leader, a command may be slow or blocking, or a NAT may have dropped the connection. That
 * last case looks just like a slow command. So after replacing a silent connection, we wait much
 * longer for the commands that we resend, in case they were only slow.
 */

import { monotonicMs } from '../clock.js';
import type { Connection } from './connection.js';
import type { InFlight } from './in-flight.js';
import type { Operation } from './operation.js';
import { probeAfterMs, type Suspicion } from './prober.js';
import type { Route } from './route.js';

/**
 * How much longer a silent connection is kept after its node has served a read on the spare
 * connection. `uploading` applies while a large command is being sent, `pipelined` to several
 * writes in an unordered session (unordered-writes.ts), and `dead` otherwise.
 *
 * A node lets a write wait for up to 1.6 seconds before it refuses it and runs the next one. Such a
 * pipeline must outlast that, or we would miss the refusal and resend the write out of order.
 */
const lastChanceMs = { dead: 400, pipelined: 600, uploading: 800 };
/**
 * Each time that a silent connection is replaced, the silence that its commands tolerate is
 * multiplied by this factor.
 */
const backOff = 10;
/** How long a slow command raises the silence threshold for other commands. */
const slowMemoryMs = 30_000;
/** The slowest upload rate that is tolerated, unless the node reports a stalled upload. */
const uploadBytesPerMs = 20;

/** Returns true if a blocking command isn't expected to have a reply yet. */
function isWaiting({ kind, blockTime }: Operation): boolean {
  return kind.mayBlock && (blockTime === null || blockTime.leftMs > 0);
}

export class SilenceDetector {
  /** How long the last slow resent command took to complete, and until when that is remembered. */
  private slow = { ms: 0, untilMs: 0 };
  /** The byte count at the previous check, and when a part of the next reply last arrived. */
  private bytesRead: number | null = null;
  private inputAtMs = Number.NEGATIVE_INFINITY;

  constructor(
    private readonly route: Route,
    private readonly inFlight: InFlight,
  ) {}

  /** Restarts the measurement of the silence. */
  begin(connection: Connection): void {
    connection.lastReplyMs = monotonicMs();
    connection.servesAtMs = null;
    this.bytesRead = connection.bytesRead;
    this.inputAtMs = Number.NEGATIVE_INFINITY;
  }

  /** Returns true if a reply is streaming in. Call it before each `check`. */
  checkInput(): boolean {
    const { connection } = this.route;
    if (connection === null) return false;
    if (connection.bytesRead !== this.bytesRead) this.inputAtMs = monotonicMs();
    this.bytesRead = connection.bytesRead;
    return monotonicMs() - this.inputAtMs < probeAfterMs;
  }

  /** Records the reply to an operation. */
  answered(connection: Connection, { silences, kind }: Operation): void {
    const sinceMs = connection.lastReplyMs;
    this.begin(connection);
    const ms = connection.lastReplyMs - sinceMs;
    if (silences === 0 || kind.mayBlock || ms < probeAfterMs) return;
    this.slow = { ms, untilMs: connection.lastReplyMs + slowMemoryMs };
  }

  /**
   * Probes or closes the connection if it has been silent for too long. Call it regularly. `lostMs`
   * is how long the process was too busy or paused to read replies.
   */
  check(lostMs: number): void {
    const { route, inFlight } = this;
    const { connection } = route;
    if (connection === null || inFlight.size === 0) return;
    const nowMs = monotonicMs();
    connection.lastReplyMs = Math.min(connection.lastReplyMs + lostMs, nowMs);
    const silentMs = nowMs - Math.max(connection.lastReplyMs, this.inputAtMs);
    if (silentMs < probeAfterMs || lostMs > 0) connection.servesAtMs = null;
    if (nowMs - connection.lastReplyMs < probeAfterMs) return;
    const open = [...inFlight].filter(({ isSettled }) => !isSettled);
    const canRepeat = open.every(
      ({ kind, attempt }) => kind.resend === 'as-is' || attempt !== null,
    );
    if (canRepeat && open.length < inFlight.size) {
      // An operation has already timed out on this connection, and the others can be resent. So try
      // another node, because this one may be missing data that a read is waiting for.
      return route.abandon(connection, new Error('the connection does not answer'));
    }
    if (silentMs < probeAfterMs) return;
    const isNeeded = connection.isWatching || open.some(({ kind }) => kind.needsConnection);
    const suspicion = canRepeat && !isNeeded ? this.judge(inFlight.oldest!, silentMs) : 'none';
    const isUploading = typeof suspicion === 'object';
    const isStalled = isUploading && connection.servesAtMs !== null;
    const isPipelined =
      open.filter(({ attempt }) => attempt?.session.isOrdered === false).length > 1;
    const graceMs = lastChanceMs[isUploading ? 'uploading' : isPipelined ? 'pipelined' : 'dead'];
    if (suspicion !== 'none' && nowMs - (connection.servesAtMs ?? nowMs) >= graceMs) {
      for (const operation of open) operation.silences++;
      connection.close(new Error('the node answers only on other connections'));
    } else if (isStalled || nowMs - connection.aliveAtMs >= probeAfterMs) {
      const isFragile = (!canRepeat || isNeeded) && !isWaiting(inFlight.oldest!);
      void route.prober.probe(connection, suspicion, isFragile);
    }
  }

  /** Decides whether this much silence is suspicious, given the oldest operation in flight. */
  private judge(operation: Operation, silentMs: number): Suspicion {
    const { silences } = operation;
    // Without a byte count, a large reply can't be told from silence.
    if (this.bytesRead === null) return 'none';
    if (isWaiting(operation)) return 'none';
    const slowMs = monotonicMs() < this.slow.untilMs ? this.slow.ms : 0;
    if (silentMs < Math.max(probeAfterMs * backOff ** silences, 2 * slowMs)) return 'none';
    const { bytes, deadlineMs } = operation;
    if (silentMs >= bytes / uploadBytesPerMs) return 'dead';
    const { handle, reopenMs } = this.route.connection!;
    if (handle === null) return 'none';
    return { bytes, elapsedMs: silentMs, leftMs: deadlineMs - monotonicMs() - reopenMs };
  }
}
