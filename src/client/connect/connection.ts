/**
 * A connection to one node that is ready for commands. It does not reconnect: a new connection
 * replaces a lost one.
 */

import { monotonicMs } from '../clock.js';
import type { ByteCount } from '../driver/byte-count.js';
import type { Address } from '../driver/driver.js';
import { discard, type redis } from '../node-redis.js';
import { clearTimeout, setTimeout } from '../timers.js';
import { ClusterIdentity, identityCommand, identityIn, type NodeIdentity } from './identity.js';
import { isPermissionDenied, isRejectedBeforeLookup, isUnknownCommand } from './outcome.js';
import { inputCommand, parseConnectionId } from './upload-check.js';

/** How many of the latest round-trip times are kept. */
const timesMax = 5;
/**
 * The number of round trips that we allow for opening a connection. TCP, TLS, the login and the
 * checks in open() take up to five, which leaves one to spare.
 */
const openRoundTripsMax = 6;

export type CommandArguments = readonly redis.RedisArgument[];
/** How node-redis should decode a reply. */
export interface DecodeOptions {
  readonly typeMapping?: redis.TypeMapping;
}

/** The part of a node-redis client that a single connection needs. */
export interface NodeClient {
  connect(): Promise<unknown>;
  destroy(): void;
  on(event: 'error', listener: (error: unknown) => void): unknown;
  sendCommand(args: CommandArguments, reading: DecodeOptions): Promise<unknown>;
  readonly bytesRead?: ByteCount;
  ref(): void;
  unref(): void;
}

/** Creates a client that is not connected yet. */
export type MakeClient = (address: Address) => NodeClient;

/** Everything that is needed to open a connection to a node. */
export interface ConnectionSettings {
  readonly makeClient: MakeClient;
  readonly database: number;
  /** The time in ms that the application allows for connecting, if it has chosen one. */
  readonly connectMsMax?: number;
}

/** Returns the time in ms in which a node must accept a connection and answer on it. */
export function openMsMaxOf({ connectMsMax = 0 }: ConnectionSettings): number {
  return Math.max(2000, connectMsMax);
}

/** Creates a `ClusterIdentity` for the cluster at the application's configured addresses. */
export function identityAt(
  given: () => readonly Address[],
  access: ConnectionSettings,
): ClusterIdentity {
  return new ClusterIdentity(given, async (address) => {
    const connection = await Connection.open(access, address, openMsMaxOf(access));
    connection.close(new Error('the node has named its cluster'));
    return connection.node;
  });
}

export class Connection {
  /** The identity that the server reported when the connection was opened. */
  node!: NodeIdentity;
  /**
   * The result of parseConnectionId(), with which another connection can ask the node about this
   * one.
   */
  handle: string | null = null;
  /** True once the connection is lost or closed, at which point its unanswered commands reject. */
  isLost = false;
  /** The error with which the connection was lost or closed, or null while it is open. */
  lostBy: unknown = null;
  /** True if the node or the network closed the connection, rather than this client. */
  wasClosedByPeer = false;
  onLost: () => void = () => {};
  readonly openedAtMs = monotonicMs();
  /** The monotonic time in ms of the last reply. */
  lastReplyMs = monotonicMs();
  /** The monotonic time at which the node last answered a probe on the spare connection. */
  aliveAtMs = Number.NEGATIVE_INFINITY;
  /**
   * The monotonic time at which the node first served a read on the spare connection while this one
   * was silent, which suggests that this one is dead. Null if that hasn't happened.
   */
  servesAtMs: number | null = null;
  /** True if the node forwards writes to the leader, so that any node can serve this client. */
  forwardsWrites = false;
  /** The monotonic time in ms since which the node has refused all reads. Null if it has not. */
  refusesReadsSinceMs: number | null = null;
  /** The round-trip times of the latest timed() commands. */
  private timesMs: readonly number[] = [];
  /** The error of the last tryMulti(), or null if transactions are allowed. */
  refusesMulti: Error | null = null;
  /** True from WATCH until the next transaction or unwatch(). */
  isWatching = false;

  private constructor(
    readonly address: Address,
    readonly client: NodeClient,
    /** The database of the next command. Null if it is unknown. */
    private database: number | null,
  ) {}

  /**
   * Opens a connection. Rejects if the node does not answer within `msMax`, or if an `identity`
   * does not admit it.
   */
  static async open(
    {
      makeClient,
      database,
      identity,
    }: ConnectionSettings & { readonly identity?: ClusterIdentity },
    address: Address,
    msMax: number,
  ): Promise<Connection> {
    const connection = new Connection(address, makeClient(address), database);
    const { client } = connection;
    client.on('error', (error: unknown) => {
      connection.wasClosedByPeer ||= !connection.isLost;
      connection.lost(error);
    });
    const timer = setTimeout(
      () => connection.close(new Error(`no answer within ${msMax} ms`)),
      msMax,
    );
    try {
      await client.connect();
      [connection.node, connection.handle] = await Promise.all([
        identityIn(connection.send(identityCommand)),
        parseConnectionId(connection.send(inputCommand)),
        connection.requestForwarding(),
        connection.tryMulti(),
      ]);
      clearTimeout(timer);
      await identity?.admit(address, connection.node);
      return connection;
    } catch (error) {
      discard(client);
      throw connection.lostBy ?? error;
    } finally {
      clearTimeout(timer);
    }
  }

  /**
   * Asks the node to forward writes to the leader. Nodes that do not support this answer writes
   * with MOVED.
   */
  private async requestForwarding(): Promise<void> {
    try {
      await this.timed(['TGCACHE', 'FORWARD']);
      this.forwardsWrites = true;
    } catch (error) {
      if (!isUnknownCommand(error) && !isPermissionDenied(error)) throw error;
    }
  }

  /**
   * Checks whether the user may use MULTI, by running an empty transaction. A transaction's
   * commands are sent without waiting for the reply to MULTI, so if the node refused it, they would
   * run one by one, outside any transaction. A refusal may be temporary, for example while the node
   * is loading, so the next transaction checks again.
   */
  async tryMulti(): Promise<void> {
    try {
      await Promise.all([this.send(['MULTI']), this.send(['EXEC'])]);
      this.refusesMulti = null;
      this.isWatching = false;
    } catch (error) {
      if (!isRejectedBeforeLookup(error as Error)) throw error;
      this.refusesMulti = error as Error;
    }
  }

  send(args: CommandArguments, reading: DecodeOptions = {}): Promise<unknown> {
    return this.client.sendCommand(args, reading);
  }

  /** Sends a command that the node answers itself, and measures the time until the answer. */
  async timed(args: CommandArguments): Promise<unknown> {
    const sentMs = monotonicMs();
    const answer = await this.send(args);
    this.timesMs = [...this.timesMs, monotonicMs() - sentMs].slice(-timesMax);
    return answer;
  }

  /** Runs a read without keys, which every user with +@read may run. */
  async read(): Promise<void> {
    await this.send(['DBSIZE']);
  }

  /** The number of bytes received so far, or null if the client can't count them. */
  get bytesRead(): number | null {
    return this.client.bytesRead?.() ?? null;
  }

  /** The shortest recent round-trip time. Slower ones may only mean that this process was busy. */
  get roundTripMs(): number {
    return Math.min(...this.timesMs);
  }

  /**
   * An estimate of how long it may take to open another connection to this node, or 0 if unknown.
   */
  get reopenMs(): number {
    return this.timesMs.length === 0 ? 0 : Math.ceil(openRoundTripsMax * this.roundTripMs);
  }

  /**
   * Sends UNWATCH, for when the watched keys' transaction won't run on this connection after all.
   */
  unwatch(): void {
    if (!this.isWatching || this.isLost) return;
    this.isWatching = false;
    this.send(['UNWATCH']).catch((error) => this.close(error));
  }

  /** Called before a command that may change the database. */
  forgetDatabase(): void {
    this.database = null;
  }

  /** Selects the database of the next commands. */
  select(database: number): void {
    if (database === this.database) return;
    this.database = database;
    // Errors are ignored: a caller that selects an invalid database gets the error from its own
    // SELECT.
    this.send(['SELECT', `${database}`]).catch(() => {});
  }

  close(reason: Error): void {
    this.lost(reason);
    discard(this.client);
  }

  private lost(error: unknown): void {
    if (this.isLost) return;
    this.isLost = true;
    this.lostBy = error;
    this.onLost();
  }
}
