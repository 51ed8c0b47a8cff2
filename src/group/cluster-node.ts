/** A member of the cluster, as this node knows it. */

import type { HostPort } from '../net/host-port.js';
import type { NodeHealth } from './node-reports.js';

export interface NodeAddress {
  readonly id: string;
  readonly host: string;
  readonly port: number;
  /**
   * The address for TLS clients, or null if there is none. If it equals `host` and `port`, the node
   * has no plain-text port.
   */
  readonly tls?: HostPort | null;
}

export interface ClusterNode extends NodeAddress {
  readonly peerPort: number;
  /**
   * HOST:PORT; null if the node has no HTTP listener, or has not reported it since this node
   * started.
   */
  readonly httpAddress: string | null;
  /** Latitude and longitude, as "LAT,LON". */
  readonly location: string | null;
  readonly role: 'leader' | 'follower' | 'learner';
  /** True for this node until it has formed or joined a cluster. */
  readonly hasNoCluster?: boolean;
  /** True for the node that produces this list. */
  readonly self: boolean;
  readonly connected: boolean;
  /** True for a peer while `listen-when-ready` keeps its client ports closed. */
  readonly isPortClosed?: boolean;
  /** The health that the node last reported. Absent for other shards' nodes. */
  readonly health?: NodeHealth;
  /**
   * Unix time in milliseconds when the connection to this node ended; null if it is open or was
   * never opened.
   */
  readonly lostAt: number | null;
  readonly zone: string | null;
  /**
   * The level that the node's version supports (levels.ts); null if the node has not reported it
   * since this node started.
   */
  readonly level: number | null;
  /** The last index known to be applied or matched at that node; used for replication offsets. */
  readonly offset: number;
}
