/**
 * Declares what NodeHost needs from the code that assembles a node: a clock, randomness, the disk,
 * the network and the server for clients. src/assembly provides the real ones, and the simulator
 * provides its own.
 */

import type { TgError } from '../errors.js';
import type { PublishedMessage } from '../group/cluster-subscribers.js';
import type { Group } from '../group/group.js';
import type { GroupReport } from '../group/group-report.js';
import type { Membership } from '../group/membership.js';
import type { SharedSettings } from '../group/shared-settings.js';
import type { Release } from '../levels.js';
import type { Logger } from '../log.js';
import type { Clock, PeerHello, PeerRefusal, Random, Transport } from '../ports.js';
import type { Heap } from '../runtime/heap.js';
import type { DataDirectory } from '../storage/data-directory.js';
import type { Broadcast } from './members/broadcast.js';
import type { BackupLoader } from './members/restorer.js';
import type { RpcEndpoint } from './members/rpc-endpoint.js';
import type { DetectedMemory } from './memory/node-memory.js';

export interface NodeHooks {
  readonly logger: Logger;
  /** Called when a client has sent SHUTDOWN. */
  onShutdownCommand(): void;
  /** Absolute path of the configuration file, or null if none was given. */
  readonly configFile: string | null;
  /** Present if the node has its process to itself, and so decides when garbage is collected. */
  readonly heap?: Heap;
}

/** The parts of a node that the server for clients uses. */
export interface NodeServices {
  readonly group: Group;
  readonly sharedSettings: SharedSettings;
  readonly report: GroupReport;
  readonly broadcast: Broadcast;
  readonly peerRpc: RpcEndpoint;
  readonly membership: Membership;
  readonly isJustUpgraded: boolean;
}

/** The server for clients. */
export interface ClientServer {
  /**
   * Starts the server. With `listen-when-ready`, the client ports stay closed until the node is
   * ready, and `onFailed` is called if one of them is unavailable by then.
   */
  start(onFailed: (error: TgError) => void): Promise<unknown>;
  /** Whether the client ports are still waiting to be opened. */
  isPortClosed(): boolean;
  /** Sets the function that is called when they open. */
  onPortOpened(run: () => void): void;
  /** Rejects if a port that `listen-when-ready` is still keeping closed is unavailable now. */
  checkPorts(): Promise<void>;
  /** Lets the server use the data directory, which isn't locked yet when start() is called. */
  openFiles(): Promise<void>;
  /** Stops the server, waiting up to `drainMs` for operations in progress. */
  stop(drainMs: number): Promise<void>;
  /**
   * Returns the size of data derived from the keys, such as indexes. It counts toward maxmemory.
   */
  derivedBytes(): number;
  /**
   * Delivers a message that was published on another node. The server must copy any bytes it keeps.
   */
  deliver(from: string, message: PublishedMessage): void;
  /** Runs a method for a peer. Resolves to undefined if the method is unknown. */
  handleRpc(method: string, params: unknown): Promise<unknown>;
}

export interface NodeAdapters<Server extends ClientServer = ClientServer> {
  readonly clock: Clock;
  readonly random: Random;
  /** Provides the default of `memory-limit`. */
  readonly detectedMemory: DetectedMemory;
  /** Feature level of the build (levels.ts). */
  readonly level: number;
  /** Peers of a lower level are refused, and clients aren't served below that level. */
  readonly oldestPeer: Release;
  /** The node's data directory. */
  readonly directory: Pick<
    DataDirectory,
    | 'identity'
    | 'openDatabases'
    | 'logStore'
    | 'snapshotStore'
    | 'undoStore'
    | 'freeBytes'
    | 'readTrust'
    | 'saveTrust'
    | 'setClusterId'
    | 'lastLeaderMs'
    | 'recordLeader'
    | 'close'
  > &
    Partial<Pick<DataDirectory, 'diskShare' | 'hasStartValues' | 'hasPermit'>>;
  readonly transport: Transport & {
    refreshHello(): void;
    /** Absent if the network is simulated. */
    readonly plainTextPeers?: number;
    /** The peers that use `second-cluster-secret`. Absent if the network is simulated. */
    readonly secondSecretPeers?: readonly string[];
    /** Absent if the network is simulated. */
    readonly peerRefusals?: readonly PeerRefusal[];
    /** See `Introduce` in members/callbacks.ts. */
    introduce(address: string): Promise<PeerHello>;
  };
  readonly loadBackup: BackupLoader;
  readonly server: (services: NodeServices) => Server;
}
