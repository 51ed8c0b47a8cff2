/** The listener for Redis clients. It accepts connections and runs their periodic checks. */
import type { Socket } from 'node:net';
import { limits } from '../../limits.js';
import type { IoProcesses } from '../../net/io/io-processes.js';
import { ReadBuffer, type Receive } from '../../net/read-into.js';
import { Listener, type Network } from '../../net/sockets.js';
import { isCertified } from '../../net/tls/is-encrypted.js';
import type { RefusalLog } from '../../net/tls/refusal-log.js';
import type { ServerTls } from '../../net/tls/server-tls.js';
import type { Clock } from '../../ports.js';
import type { ClientScheduler } from '../clients/client-scheduler.js';
import type { ClientListener, Connections } from '../clients/connections.js';
import type { LiveSettings } from '../live-settings.js';
import { checkIntervalMs } from '../periodic-checks.js';
import { KeepAlive } from './keep-alive.js';
import { RespConnection, type RespConnectionParts } from './resp-connection.js';

export interface RespListenerOptions {
  /** Defaults to the machine's real network. */
  readonly network?: Network;
  readonly host: string;
  /** 0 selects any free port; see RespListener.port. */
  readonly port: number;
  /** If absent, the port serves plain text. */
  readonly tls?: ServerTls;
  /** Logs connections that were refused. */
  readonly refusals?: Pick<RefusalLog, 'refused'>;
  /** The I/O processes that serve the sockets. If null, the node's own process does. */
  readonly ioProcesses?: IoProcesses | null;
  /**
   * Called when the listening socket fails, for example because of a lack of file descriptors. The
   * server continues.
   */
  readonly onError: (what: string, error: unknown) => void;
}

interface RespListenerParts extends RespConnectionParts {
  readonly clock: Clock;
  readonly connections: Connections;
  readonly stats: RespConnectionParts['stats'] & { rejectedConnections: number };
  readonly live: LiveSettings;
  readonly clientScheduler: Pick<ClientScheduler, 'connectionArrived'>;
  readonly listensAt: { host: string; port: number; tlsPort: number };
}

/** How long a stopping node waits for connections that are still being established. */
const leaveMsMax = 500;
const handshakeCheckMs = 10;

export class RespListener implements ClientListener {
  readonly connections = new Set<RespConnection>();
  private readonly listener: Listener;
  private readonly keepAlive: KeepAlive;
  private arrivals = 0;

  constructor(
    private readonly server: RespListenerParts,
    private readonly options: RespListenerOptions,
  ) {
    const { live } = server;
    this.keepAlive = new KeepAlive({
      connections: this.connections,
      periodMs: () => live.keepAliveMs,
      lookMs: checkIntervalMs,
    });
    this.listener = new Listener({
      network: options.network,
      buffer: new ReadBuffer(limits.clientReadBytes),
      allowHalfOpen: true,
      // Turn off the listener's own TCP keepalive, because `this.keepAlive` manages that per
      // socket.
      keepAlive: false,
      batches: { clock: server.clock, capacity: () => -server.connections.surplus },
      onArrival: () => {
        this.arrivals++;
        server.clientScheduler.connectionArrived();
      },
      refusal: (socket) => this.refusal(socket),
      onSocket: (socket) => this.connected(socket),
      onError: (error) => options.onError('client port', error),
      tls: options.tls ?? null,
      ioProcesses: options.ioProcesses ?? null,
      ...(options.refusals === undefined ? {} : { refusals: options.refusals }),
    });
  }

  /** The port of the listener; 0 before open(). */
  get port(): number {
    return this.listener.port;
  }

  get size(): number {
    return this.connections.size;
  }

  get isEncrypted(): boolean {
    return this.options.tls !== undefined;
  }

  /** Does nothing: Redis clients are never disconnected to make room for new ones. */
  makeRoom(): void {}

  async open(): Promise<void> {
    const { host, port, tls, ioProcesses } = this.options;
    await ioProcesses?.start();
    await this.listener.start(host, port);
    const boundPort = tls === undefined ? { port: this.port } : { tlsPort: this.port };
    Object.assign(this.server.listensAt, { host, ...boundPort });
  }

  /**
   * Closes the port after an iteration that finds the accept queue empty, because the kernel resets
   * queued connections. It still resets any that arrive between that check and the close.
   */
  async leave(): Promise<void> {
    const { clock } = this.server;
    const untilMs = clock.monotonicMs() + leaveMsMax;
    const nextIteration = () => new Promise<void>((resolve) => clock.nextIteration(resolve));
    await nextIteration();
    for (let seen = -1; seen !== this.arrivals && clock.monotonicMs() < untilMs; ) {
      seen = this.arrivals;
      await nextIteration();
    }
    this.listener.closePort();
    while (this.listener.hasHandshakes && clock.monotonicMs() < untilMs) {
      await new Promise<void>((resolve) => clock.after(handshakeCheckMs, resolve));
    }
  }

  close(): Promise<void> {
    return this.listener.close();
  }

  private refusal(socket: Socket): string | null {
    const { connections } = this.server;
    const refusal = connections.refusal(socket.remoteAddress, {
      isCertified: isCertified(socket),
      isEncrypted: this.isEncrypted,
    });
    if (refusal === null) return null;
    this.server.stats.rejectedConnections++;
    return `-${refusal}\r\n`;
  }

  private connected(socket: Socket): Receive {
    this.keepAlive.begin(socket);
    const connection = new RespConnection(socket, this.server);
    this.connections.add(connection);
    socket.on('close', () => this.connections.delete(connection));
    this.server.connections.accepted();
    return (bytes) => connection.receive(bytes);
  }

  check(): void {
    this.keepAlive.check(this.server.clock.wallMs());
    const now = this.server.clock.monotonicMs();
    for (const connection of this.connections) connection.check(now);
  }
}
