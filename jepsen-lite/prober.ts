/**
 * Writes through every node continuously, including nodes that join later, and records when writes
 * are acknowledged. The longest time without an acknowledgement is how long the cluster was
 * unavailable.
 */

import type { HostPort } from '../src/net/host-port.js';
import type { NodeCluster } from '../test/harness/processes/shared/node-cluster.js';
import { pause } from './client.js';
import { Connection } from './connection.js';

const everyMs = 10;
const answerMsMax = 1000;

export class Prober {
  private readonly loops: Promise<void>[];
  private running = true;
  private rests = false;
  private lastAckMs = performance.now();
  private longestMs = 0;

  constructor(cluster: NodeCluster) {
    const ids = cluster.places.map(({ id }) => id);
    this.loops = ids.map((id) => this.probe(cluster.address(id), `probe:${id}`));
  }

  /**
   * Starts to measure from now, or from the last acknowledgement before. With `rests` nothing more
   * is written, because no write can succeed while a majority is affected. Each write logs the
   * time, and would hide reads of keys that expired while nothing could be logged.
   */
  begin(rests: boolean): void {
    this.longestMs = 0;
    this.rests = rests;
  }

  /** Returns the longest time in ms without an acknowledgement, including the present one. */
  end(): number {
    return Math.max(this.longestMs, performance.now() - this.lastAckMs);
  }

  async stop(): Promise<void> {
    this.running = false;
    await Promise.all(this.loops);
  }

  private async probe(address: HostPort, key: string): Promise<void> {
    let connection: Connection | null = null;
    while (this.running) {
      if (this.rests) break;
      if (connection === null || connection.isClosed) connection = await Connection.open(address);
      const [reply] = (await connection?.ask([['SET', key, 'x']], answerMsMax)) ?? [];
      if (reply === 'OK') this.acknowledged();
      await pause(everyMs);
    }
    connection?.close();
  }

  private acknowledged(): void {
    const now = performance.now();
    this.longestMs = Math.max(this.longestMs, now - this.lastAckMs);
    this.lastAckMs = now;
  }
}
