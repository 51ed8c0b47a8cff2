/**
 * Decides what becomes of a connection without answers. Its node may hang or wait for a leader, a
 * command may be slow or blocking, or a NAT may have forgotten the connection. The last looks like
 * a slow command, so a command that was sent again gets much more time.
 */
import type { Connection } from './connection.js';
import type { InFlight } from './in-flight.js';
import type { Operation } from './operation.js';
import { probeAfterMs } from './prober.js';
import type { Route } from './route.js';

/** The time in ms that a connection has to answer, after its node has answered on another one. */
const lastChanceMs = 400;
/** Each replacement multiplies the time for which the same command may be silent by this factor. */
const backOff = 10;
/** The time in ms for which a slow command makes the client wait longer for others. */
const slowMemoryMs = 30_000;
/** The progress of an upload isn't visible, so a command gets the time it needs at this rate. */
const uploadBytesPerMs = 20;

/** Returns true if a blocking command isn't expected to have a reply yet. */
function isWaiting({ kind, blockTime }: Operation): boolean {
  return kind.mayBlock && (blockTime === null || blockTime.leftMs > 0);
}

export class Silence {
  /** How long the last command that was sent again has taken then, and until when that counts. */
  private slow = { ms: 0, untilMs: 0 };
  /** The byte count at the previous check, and when a part of the next reply last arrived. */
  private bytesRead: number | null = null;
  private inputAtMs = Number.NEGATIVE_INFINITY;

  constructor(
    private readonly route: Route,
    private readonly inFlight: InFlight,
  ) {}

  /** Begins to measure the silence from now. */
  begin(connection: Connection): void {
    connection.lastReplyMs = performance.now();
    connection.servesAtMs = null;
    this.bytesRead = connection.bytesRead;
    this.inputAtMs = Number.NEGATIVE_INFINITY;
  }

  /** Returns true if a reply is streaming in. Call it before each `check`. */
  checkInput(): boolean {
    const { connection } = this.route;
    if (connection === null) return false;
    if (connection.bytesRead !== this.bytesRead) this.inputAtMs = performance.now();
    this.bytesRead = connection.bytesRead;
    return performance.now() - this.inputAtMs < probeAfterMs;
  }

  answered(connection: Connection, { silences, kind }: Operation): void {
    const sinceMs = connection.lastReplyMs;
    this.begin(connection);
    const ms = connection.lastReplyMs - sinceMs;
    if (silences === 0 || kind.mayBlock || ms < probeAfterMs) return;
    this.slow = { ms, untilMs: connection.lastReplyMs + slowMemoryMs };
  }

  /** Call it regularly. `lostMs` is the time in which the process could not read answers. */
  check(lostMs: number): void {
    const { route, inFlight } = this;
    const { connection } = route;
    if (connection === null || inFlight.size === 0) return;
    connection.lastReplyMs += lostMs;
    const nowMs = performance.now();
    const silentMs = nowMs - Math.max(connection.lastReplyMs, this.inputAtMs);
    if (silentMs < probeAfterMs || lostMs > 0) connection.servesAtMs = null;
    if (nowMs - connection.lastReplyMs < probeAfterMs) return;
    const open = [...inFlight].filter(({ isSettled }) => !isSettled);
    const canRepeat = open.every(
      ({ kind, attempt }) => kind.repeat === 'again' || attempt !== null,
    );
    if (canRepeat && open.length < inFlight.size) {
      // An operation has exceeded its time limit. The node may lack data that a read waits for.
      return route.abandon(connection, new Error('the connection does not answer'));
    }
    if (silentMs < probeAfterMs) return;
    const isNeeded = connection.isWatching || open.some(({ kind }) => kind.needsConnection);
    const isSuspect = canRepeat && !isNeeded && this.isOverdue(inFlight.oldest!, silentMs);
    if (isSuspect && nowMs - (connection.servesAtMs ?? nowMs) >= lastChanceMs) {
      for (const operation of open) operation.silences++;
      connection.close(new Error('the node answers only on other connections'));
    } else if (nowMs - connection.aliveAtMs >= probeAfterMs) {
      const isFragile = (!canRepeat || isNeeded) && !isWaiting(inFlight.oldest!);
      void route.prober.probe(connection, isSuspect, isFragile);
    }
  }

  private isOverdue(operation: Operation, silentMs: number): boolean {
    const { silences } = operation;
    // Without a byte count, a large reply can't be told from silence.
    if (this.bytesRead === null) return false;
    if (isWaiting(operation)) return false;
    const slowMs = performance.now() < this.slow.untilMs ? this.slow.ms : 0;
    const uploadMs = operation.bytes / uploadBytesPerMs;
    return silentMs >= Math.max(probeAfterMs * backOff ** silences, 2 * slowMs, uploadMs);
  }
}
