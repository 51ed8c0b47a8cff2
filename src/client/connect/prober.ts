/**
 * Finds out why a route's connection is silent, using the shared probe for its node. It holds on to
 * that probe for a while, so a worker that waits for jobs doesn't connect again and again.
 */

import { monotonicMs } from '../clock.js';
import { clearTimeout, setTimeout, type Timer } from '../timers.js';
import { bounded, timedOut } from '../waiting.js';
import { Connection, type ConnectionSettings } from './connection.js';
import type { ClusterIdentity } from './identity.js';
import { nameOf } from './servers.js';
import { answerMsMax, SharedProbe } from './shared-probe.js';
import type { Upload } from './upload-check.js';

/** The time in ms without any answer after which a node is probed. */
export const probeAfterMs = 1000;
/** The time in ms after its last use at which the probe is released. */
const unusedMsMax = 15_000;
/** How long a fragile connection (see probe()) is kept while the network drops all packets. */
const fragileMsMax = 5000;

/**
 * What a silent connection is suspected of. An `Upload` means that it is dead unless the node is
 * still receiving that large command.
 */
export type Suspicion = 'none' | 'dead' | Upload;

export class Prober {
  private shared: SharedProbe | null = null;
  /** The spare connection that is known to lead to this client's cluster. */
  private admitted: Connection | null = null;
  private probed: Connection | null = null;
  private unused: Timer | undefined;

  constructor(
    private readonly access: ConnectionSettings & { readonly identity: ClusterIdentity },
    private readonly onSilent: (connection: Connection, reason: Error) => void,
  ) {}

  /**
   * Checks a silent connection's node over a spare connection, and records the result on the silent
   * one, where silence.ts acts on it. If the connection appears to be dead, the node is also sent a
   * read. An answer shows that a new connection to the same node would work.
   *
   * A connection is *fragile* if closing it would fail commands that can't be resent. It gets its
   * own probe, so that it isn't closed because another client's probe failed.
   */
  async probe(connection: Connection, suspicion: Suspicion, isFragile: boolean): Promise<void> {
    if (this.probed !== null) return;
    if (this.shared?.isExclusive !== isFragile) this.reset();
    this.probed = connection;
    clearTimeout(this.unused);
    this.shared ??= SharedProbe.acquire(connection, isFragile);
    const { shared } = this;
    const { bytesRead } = connection;
    try {
      const isRecent = monotonicMs() - shared.aliveAtMs < probeAfterMs;
      if (suspicion !== 'none' || !isRecent) await this.ping(shared, connection);
      if (this.probed !== connection) return;
      await this.admit(shared.connection);
      connection.aliveAtMs = shared.aliveAtMs;
      const isDead =
        typeof suspicion === 'object'
          ? await shared.confirmsStall(connection, suspicion)
          : suspicion === 'dead';
      if (!isDead) connection.servesAtMs = null;
      else if (await shared.read()) connection.servesAtMs ??= monotonicMs();
    } catch (cause) {
      const reason = new Error(`${nameOf(connection.address)} does not answer`, { cause });
      const isStillSilent = this.probed === connection && connection.bytesRead === bytesRead;
      if (isStillSilent) this.onSilent(connection, reason);
    } finally {
      if (this.probed === connection) {
        this.probed = null;
        this.unused = setTimeout(() => this.reset(), unusedMsMax).unref();
      }
    }
  }

  /** Call it when the probed connection is no longer used. */
  reset(): void {
    clearTimeout(this.unused);
    this.shared?.release();
    this.shared = null;
    this.admitted = null;
    this.probed = null;
  }

  private async ping(shared: SharedProbe, connection: Connection): Promise<void> {
    const { makeClient, database } = this.access;
    const { address, reopenMs, openedAtMs } = connection;
    const msMax = Math.max(answerMsMax, reopenMs);
    const open = async () => {
      const opening = Connection.open({ makeClient, database }, address, msMax);
      // node-redis can't cancel a TCP handshake, so `opening` may reject long after `msMax`.
      const ms = Math.max(msMax, shared.isExclusive ? fragileMsMax : 0);
      const opened = await bounded(opening, { ms });
      if (opened === timedOut) throw new Error(`no answer within ${ms} ms`);
      return opened;
    };
    const isDoubted = openedAtMs > shared.aliveAtMs;
    if (await shared.ping(open, isDoubted)) return;
    // Another client's ping may have been running already.
    if (isDoubted && (await shared.ping(open))) return;
    throw new Error('no answer in time');
  }

  /**
   * Throws if the spare connection leads to a cluster that this client doesn't accept, since the
   * address may have been reassigned. Several clients share that connection, but each keeps its own
   * record of which cluster it uses, so each must run this check.
   */
  private async admit(spare: Connection | null): Promise<void> {
    if (spare === null || spare === this.admitted) return;
    await this.access.identity.admit(spare.address, spare.node);
    this.admitted = spare;
  }
}
