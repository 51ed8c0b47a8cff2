/**
 * Finds out why a connection is silent, with a second one to the same node. That one stays open
 * while it is needed, so a worker that waits for jobs does not connect again and again.
 */
import type { Address } from '../driver/driver.js';
import { bounded, timedOut } from '../waiting.js';
import type { Connection } from './connection.js';
import { isRefused } from './outcome.js';
import { nameOf } from './servers.js';

/** The time in ms that a node has for an answer. */
const answerMsMax = 1000;
/** The time in ms after its last use at which the second connection is closed. */
const unusedMsMax = 15_000;

export class Prober {
  private second: Connection | null = null;
  private probed: Connection | null = null;
  private unused: NodeJS.Timeout | undefined;

  constructor(
    private readonly open: (address: Address, msMax: number) => Promise<Connection>,
    private readonly onSilent: (connection: Connection, reason: Error) => void,
  ) {}

  /** Sets `aliveAtMs` if the node answers, and `servesAtMs` if it also answers a wanted read. */
  async probe(connection: Connection, wantsRead: boolean): Promise<void> {
    if (this.probed !== null) return;
    this.probed = connection;
    clearTimeout(this.unused);
    try {
      const second = await this.reach(connection);
      if (this.probed !== connection) return second.close(new Error('the probe is not needed'));
      this.second = second;
      connection.aliveAtMs = performance.now();
      if (!wantsRead) return;
      const read = second.read().then(() => true, isRefused);
      const serves = (await bounded(read, { ms: answerMsMax })) === true;
      if (serves) connection.servesAtMs ??= performance.now();
      else second.close(new Error('the node answers no read'));
    } catch (cause) {
      const reason = new Error(`${nameOf(connection.address)} does not answer`, { cause });
      if (this.probed === connection) this.onSilent(connection, reason);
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
    this.second?.close(new Error('the probe is not needed'));
    this.second = null;
    this.probed = null;
  }

  /** Resolves with a connection on which the node has just answered. */
  private async reach({ address, reopenMs }: Connection): Promise<Connection> {
    const { second } = this;
    if (second !== null && !second.isLost) {
      // This command needs no permission, unlike PING. An error of the node is an answer too.
      const ping = Promise.allSettled([second.send(['HELLO'])]);
      if ((await bounded(ping, { ms: answerMsMax })) === timedOut)
        throw new Error('no answer in time');
      if (!second.isLost || this.second !== second) return second;
    }
    const opened = await this.open(address, Math.max(answerMsMax, reopenMs));
    opened.client.unref();
    return opened;
  }
}
