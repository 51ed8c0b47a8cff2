/**
 * A spare connection that checks whether a node is alive. All clients in a process share one per
 * node, so idle workers don't double the number of connections.
 */

import { monotonicMs } from '../clock.js';
import { codeOf, ownNode } from '../driver/driver.js';
import { bounded, timedOut } from '../waiting.js';
import type { Connection } from './connection.js';
import { isPermissionDenied } from './outcome.js';
import { nameOf } from './servers.js';
import { inputCommand, shouldRestart, type Upload } from './upload-check.js';

/** How long a node has to answer a probe. */
export const answerMsMax = 1000;

/**
 * How long to wait for a spare connection that may already be dead, for example because a NAT has
 * dropped it, before replacing it.
 */
const doubtedMsMax = 250;

const probes = new Map<unknown, SharedProbe>();

export class SharedProbe {
  connection: Connection | null = null;
  /** The monotonic time in ms at which the node last answered. */
  aliveAtMs = Number.NEGATIVE_INFINITY;
  private users = 0;
  private pinging: Promise<boolean> | null = null;
  private reading: Promise<boolean> | null = null;

  private constructor(
    private readonly key: unknown,
    /** True if the probe serves a single connection, instead of all clients of the node. */
    readonly isExclusive: boolean,
  ) {}

  /** Returns the probe for a connection's node. The caller must release it. */
  static acquire(probed: Connection, isExclusive: boolean): SharedProbe {
    const { address, node } = probed;
    // `ownNode` stands for a different address in each client.
    const key = isExclusive || address === ownNode ? probed : `${node.cluster} ${nameOf(address)}`;
    const probe = probes.get(key) ?? new SharedProbe(key, isExclusive);
    probes.set(key, probe);
    probe.users++;
    return probe;
  }

  release(): void {
    if (--this.users > 0) return;
    probes.delete(this.key);
    this.close();
  }

  /**
   * Resolves with false if the spare connection has gone silent, and rejects if none opens. Pass
   * `isDoubted` if the spare connection may have died long ago, so that its silence would say
   * nothing about the node. It is then replaced after a short wait.
   */
  ping(open: () => Promise<Connection>, isDoubted = false): Promise<boolean> {
    this.pinging ??= this.reach(open, isDoubted).finally(() => {
      this.pinging = null;
    });
    return this.pinging;
  }

  /** Resolves with true if the node also serves reads, which it can't do without a leader. */
  read(): Promise<boolean> {
    this.reading ??= this.tryRead().finally(() => {
      this.reading = null;
    });
    return this.reading;
  }

  /**
   * Runs shouldRestart() for an upload on another connection, with the spare one to ask the node.
   */
  confirmsStall({ handle }: Connection, upload: Upload): Promise<boolean> {
    return shouldRestart(upload, async (...options) => {
      if (this.connection === null || handle === null) return null;
      const answer = this.connection.send([...inputCommand, handle, ...options]).catch(() => null);
      const reply = await bounded(answer, { ms: answerMsMax });
      return reply === timedOut ? null : reply;
    });
  }

  /** Pings the node, reconnecting if necessary. Returns false if the ping goes unanswered. */
  private async reach(open: () => Promise<Connection>, isDoubted: boolean): Promise<boolean> {
    // A ping that is queued behind a hanging read would make a live node look dead.
    await this.reading;
    if (this.connection?.isLost === false) {
      // Unlike PING, this command needs no permission. An error reply is a sign of life too.
      const ping = Promise.allSettled([this.connection.send(['HELLO'])]);
      if ((await bounded(ping, { ms: isDoubted ? doubtedMsMax : answerMsMax })) === timedOut) {
        this.close();
        if (!isDoubted) return false;
      }
    }
    if (this.users > 0 && this.connection?.isLost !== false) await this.reopen(open);
    this.aliveAtMs = monotonicMs();
    return true;
  }

  private async reopen(open: () => Promise<Connection>): Promise<void> {
    this.close();
    try {
      this.connection = await open();
      this.connection.client.unref();
      if (this.users === 0) this.close();
    } catch (error) {
      // A node that refuses the connection with a reply, for example at `maxclients`, is alive.
      if (codeOf(error) === null) throw error;
    }
  }

  private async tryRead(): Promise<boolean> {
    if (this.connection === null) return false;
    const read = this.connection.read().then(() => true, isPermissionDenied);
    const isServed = (await bounded(read, { ms: answerMsMax })) === true;
    if (!isServed) this.close();
    return isServed;
  }

  private close(): void {
    this.connection?.close(new Error('the probe has ended'));
    this.connection = null;
  }
}
