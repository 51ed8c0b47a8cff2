/**
 * Measures how long the cluster is unavailable for writes. The prober writes continuously through
 * every node, including nodes that join later, and tracks the longest gap between acknowledgements.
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
   * Starts a measurement, whose first gap counts from the latest acknowledgement.
   *
   * If `rests` is true, the prober stops writing. Pass it when the fault affects a majority, since
   * no write can succeed then. Keys expire by a clock that log entries advance, so a probe right
   * after the outage would update that clock, and hide a bug in which reads return keys that
   * expired meanwhile.
   */
  begin(rests: boolean): void {
    this.longestMs = 0;
    this.rests = rests;
  }

  /**
   * Returns the longest gap between acknowledgements in ms, including the gap that is still open.
   */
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
