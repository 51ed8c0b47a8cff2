/**
 * Measures the read latency of nodes that the client's options rank equally. Distance alone doesn't
 * tell which is fastest: a follower asks the leader before it answers a linearizable read, so it is
 * rarely faster than the leader unless it can answer from its own data.
 *
 * Most clients are near the leader. They skip the measurement, because no node can be much faster.
 */

import { monotonicMs } from '../clock.js';
import type { Address } from '../driver/driver.js';
import { clearTimeout, setTimeout } from '../timers.js';
import { type ClusterMap, sameTimeMs } from './cluster-map.js';
import type { Connection } from './connection.js';
import { nameOf } from './servers.js';

/** The time in ms after which the nodes are measured again. */
const measureEveryMs = 300_000;
/** The number of reads that are sent to each node. Only the fastest one counts. */
const reads = 5;
/** A node that takes longer than this time in ms for all its reads is left out. */
const measureMsMax = 3000;

export class ResponseTimes {
  /** The names of the nodes that were measured last, the leader first. */
  private measured = '';
  private measuredAtMs = 0;
  private measuring: Promise<void> | null = null;
  private readonly connections = new Set<Connection>();
  private isClosed = false;

  constructor(
    private readonly map: ClusterMap,
    private readonly open: (address: Address) => Promise<Connection>,
  ) {}

  /** Updates the response times in the map if necessary. `current` is the connection in use. */
  async update(current: Connection): Promise<void> {
    const { bestNodes: equals } = this.map;
    const [first] = equals;
    const isNearLeader =
      first?.isLeader === true &&
      nameOf(first.address) === nameOf(current.address) &&
      current.roundTripMs <= sameTimeMs;
    if (equals.length < 2 || isNearLeader || !current.forwardsWrites) {
      this.measured = '';
      this.map.responseTimes = new Map();
      return;
    }
    const names = equals.map(({ address }) => nameOf(address)).join(' ');
    const isRecent = monotonicMs() - this.measuredAtMs < measureEveryMs;
    if (this.measuring === null && names === this.measured && isRecent) return;
    this.measuring ??= this.measure(equals).finally(() => {
      this.measuring = null;
      this.measured = names;
      this.measuredAtMs = monotonicMs();
    });
    await this.measuring;
  }

  close(): void {
    this.isClosed = true;
    for (const connection of this.connections) this.end(connection);
  }

  private async measure(nodes: ClusterMap['bestNodes']): Promise<void> {
    const [first, ...others] = nodes;
    const leader = first!.isLeader ? await this.connect(first!.address) : null;
    if (leader !== null && leader.roundTripMs <= sameTimeMs) {
      this.end(leader);
      this.map.responseTimes = new Map();
      return;
    }
    const rest = first!.isLeader ? others : nodes;
    const opened = await Promise.all(rest.map(({ address }) => this.connect(address)));
    const connections = [leader, ...opened].filter((each) => each !== null);
    const times = await Promise.all(connections.map((each) => this.timeOf(each)));
    const timesByName = connections.map(
      ({ address }, at) => [nameOf(address), times[at]!] as const,
    );
    this.map.responseTimes = new Map(timesByName.filter(([, timeMs]) => Number.isFinite(timeMs)));
  }

  /** Resolves to null if the node does not answer. */
  private async connect(address: Address): Promise<Connection | null> {
    const connection = await this.open(address).catch(() => null);
    if (connection === null) return null;
    this.connections.add(connection);
    connection.client.unref();
    if (this.isClosed) this.end(connection);
    return connection;
  }

  /** Resolves to the time in ms of the fastest read, or to infinity if none succeeded. */
  private async timeOf(connection: Connection): Promise<number> {
    const timer = setTimeout(() => this.end(connection), measureMsMax).unref();
    let bestMs = Number.POSITIVE_INFINITY;
    try {
      for (let count = 0; count < reads; count++) {
        const sentMs = monotonicMs();
        await connection.read();
        bestMs = Math.min(bestMs, monotonicMs() - sentMs);
      }
    } catch {
      // If the node refuses a read or stops answering, its earlier reads still count.
    } finally {
      clearTimeout(timer);
      this.end(connection);
    }
    return bestMs;
  }

  private end(connection: Connection): void {
    this.connections.delete(connection);
    connection.close(new Error('the response time was measured'));
  }
}
