/**
 * Creates all sockets of this program: a Listener accepts incoming connections, and dial() opens
 * outgoing ones. Clients, HTTP and peers share the options that are set here. Callers need not know
 * whether their sockets are encrypted. The modules of TLS (tls/) are only loaded if they are used.
 */
import dns from 'node:dns';
import { type EventEmitter, errorMonitor } from 'node:events';
import {
  connect,
  createServer,
  getDefaultAutoSelectFamilyAttemptTimeout,
  type Server,
  type ServerOpts,
  type Socket,
} from 'node:net';
import { promisify } from 'node:util';
import { AcceptBatch, type AcceptBatchOptions } from './accept-batch.js';
import { type HostPort, withoutMapping } from './host-port.js';
import type { IoProcesses } from './io/io-processes.js';
import { netLimits } from './limits.js';
import { NameLookups } from './name-lookups.js';
import { intoBuffer, type ReadBuffer, type Receive } from './read-into.js';
import { refuse } from './refuse.js';
import type { Connect } from './tls/client-tls.js';
import { isEncrypted, tlsAtPlainPort, tlsFirstByte } from './tls/is-encrypted.js';
import type { RefusalLog } from './tls/refusal-log.js';
import type { OnReady, ServerTls } from './tls/server-tls.js';

/** Small writes are sent at once, and idle connections are probed after ten seconds. */
const kernelOptions = { noDelay: true, keepAlive: true, keepAliveInitialDelay: 10_000 };

/** What creates sockets. The simulator has a network of its own. */
export interface Network {
  createServer(options: ServerOpts, accept: (socket: Socket) => void): Server;
  readonly connect: Connect;
}

export const systemNetwork: Network = { createServer, connect };

/** Shared by all connections, because the process has only one thread pool for DNS lookups. */
export const nameLookups = new NameLookups((host, options) => promisify(dns.lookup)(host, options));

export interface ListenerOptions {
  /** If absent, the network of the machine is used. */
  readonly network?: Network | undefined;
  /** The buffer into which the connections read, or null if the caller reads from them. */
  readonly buffer: ReadBuffer | null;
  /** Whether a client that has closed its side can still receive answers. */
  readonly allowHalfOpen: boolean;
  /**
   * Whether idle connections are probed, like those of dial(). If false, the caller is responsible
   * for it.
   */
  readonly keepAlive: boolean;
  /**
   * Returns null to accept the connection. Otherwise it is closed after this text, which may be
   * empty.
   */
  readonly refusal: (socket: Socket) => string | null;
  /**
   * Called for each accepted connection. Returns the function that receives the bytes in the
   * buffer, or null if the caller reads the socket itself.
   */
  readonly onSocket: (socket: Socket) => Receive | null;
  /**
   * A connection could not be accepted, for example because of a lack of file descriptors. Others
   * may still succeed.
   */
  readonly onError: (error: Error) => void;
  /** Called in each event loop iteration in which a connection arrives or awaits its handshake. */
  readonly onArrival?: () => void;
  /** If present, connections in plain text are passed on in batches. Only used with `buffer`. */
  readonly batches?: AcceptBatchOptions;
  /** If absent, the port serves plain text only. */
  readonly tls?: ServerTls | null;
  /** The I/O processes that serve connections when available. Only used with `buffer`. */
  readonly ioProcesses?: IoProcesses | null;
  /** Notes clients that send TLS to a port for plain text. Only used with `buffer`. */
  readonly refusals?: Pick<RefusalLog, 'refused'>;
}

export class Listener {
  private readonly server: Server;
  private readonly open = new Set<Socket>();
  private readonly batch: AcceptBatch<Socket> | undefined;
  private portClosing: Promise<void> | null = null;
  private closing: Promise<void> | null = null;

  constructor(private readonly options: ListenerOptions) {
    const {
      allowHalfOpen,
      keepAlive,
      buffer,
      tls = null,
      ioProcesses,
      network = systemNetwork,
    } = options;
    const onReady: OnReady = (socket, first) => {
      socket.allowHalfOpen = allowHalfOpen;
      this.accept(socket, first);
    };
    if (tls !== null) {
      ioProcesses?.useTls(tls);
      tls.onWaiting = options.onArrival;
    }
    const serverOptions = {
      ...kernelOptions,
      keepAlive,
      // A client that leaves during the handshake needs no answer.
      allowHalfOpen: allowHalfOpen && tls === null,
      pauseOnConnect: buffer !== null || tls !== null,
    };
    const accept = (raw: Socket) => this.accept(raw, null);
    this.batch = options.batches && new AcceptBatch(options.batches, accept);
    this.server = network.createServer(serverOptions, (raw) => {
      options.onArrival?.();
      if (tls === null) return this.batch === undefined ? accept(raw) : this.batch.add(raw);
      if (ioProcesses?.secure(raw, tls, onReady) !== true) tls.take(raw, onReady);
    });
  }

  /** The port on which it listens, or 0 before start(). */
  get port(): number {
    const address = this.server.address();
    return address !== null && typeof address === 'object' ? address.port : 0;
  }

  /**
   * Port 0 means any free port. Resolves when clients can connect, and rejects if the port is not
   * available. The host `::` stands for all addresses, also on a system without IPv6.
   */
  async start(host: string, port: number): Promise<void> {
    await this.listen(host, port).catch((error: NodeJS.ErrnoException) => {
      const lacksIpv6 = error.code === 'EAFNOSUPPORT' || error.code === 'EADDRNOTAVAIL';
      if (host !== '::' || !lacksIpv6) throw error;
      return this.listen('0.0.0.0', port);
    });
    this.server.on('error', this.options.onError);
  }

  private listen(host: string, port: number): Promise<void> {
    return new Promise<void>((resolve, reject) => {
      this.server.once('error', reject);
      this.server.listen(port, host, () => {
        this.server.off('error', reject);
        resolve();
      });
    });
  }

  /** Closes the port, but still passes on the connections that were already accepted. */
  closePort(): void {
    this.portClosing ??= new Promise<void>((resolve) => this.server.close(() => resolve()));
    this.batch?.passAll();
  }

  /** True while an accepted connection hasn't completed its TLS handshake. */
  get hasHandshakes(): boolean {
    const { tls, ioProcesses } = this.options;
    return tls?.hasHandshakes === true || ioProcesses?.hasHandshakes === true;
  }

  /** Accepts no more connections. Resolves when the last one is closed. */
  close(): Promise<void> {
    this.closing ??= this.allClosed();
    return this.closing;
  }

  /** Like close(), but also closes all open connections. */
  closeNow(): Promise<void> {
    const closed = this.close();
    for (const socket of this.open) socket.destroy();
    return closed;
  }

  /**
   * The server of Node.js does not know connections that were moved to another socket, so they are
   * tracked here.
   */
  private async allClosed(): Promise<void> {
    this.closePort();
    this.options.tls?.closeStarting();
    this.options.ioProcesses?.closeStarting();
    const gone = [...this.open].map(
      (socket) => new Promise<void>((resolve) => socket.once('close', () => resolve())),
    );
    await Promise.all([this.portClosing, ...gone]);
  }

  /** See `OnReady` for `first`. */
  private accept(accepted: Socket, first: Buffer | null): void {
    const refusal = this.options.refusal(accepted);
    if (refusal === null) this.take(accepted, first);
    else refuse(accepted, refusal);
  }

  private take(accepted: Socket, first: Buffer | null): void {
    const { buffer, allowHalfOpen, onSocket, ioProcesses } = this.options;
    let receive: Receive | null = null;
    const onBytes: Receive = (bytes) => receive?.(bytes);
    if (buffer === null && first !== null) accepted.unshift(first);
    const socket =
      buffer === null
        ? accepted
        : ((isEncrypted(accepted) ? null : ioProcesses?.take(accepted, onBytes)) ??
          intoBuffer(accepted, buffer, onBytes, { allowHalfOpen }));
    // Node.js stores the address on first use. It would not be available after the other side has
    // disconnected.
    void socket.remoteAddress;
    this.open.add(socket);
    socket.on('close', () => this.open.delete(socket));
    const received = onSocket(socket);
    receive = (bytes) => {
      receive = received;
      if (bytes[0] === tlsFirstByte) this.noteTls(socket);
      received?.(bytes);
    };
    if (buffer !== null && first !== null) receive?.(first);
  }

  /**
   * Logs a client that sent TLS to a plain text port. All that it sees is a "wrong version" error.
   */
  private noteTls(socket: Socket): void {
    if (isEncrypted(socket)) return;
    this.options.refusals?.refused(tlsAtPlainPort, withoutMapping(socket.remoteAddress ?? ''));
  }
}

/** Binds a port and releases it immediately. Rejects like Listener.start(). */
export async function checkPort({ host, port }: HostPort, network?: Network): Promise<void> {
  const listener = new Listener({
    network,
    buffer: null,
    allowHalfOpen: false,
    keepAlive: false,
    refusal: () => '',
    onSocket: () => null,
    // The port closes before it could accept a connection.
    onError: () => {},
  });
  await listener.start(host, port);
  await listener.close();
}

export interface DialOptions {
  /** Makes the socket read into a shared buffer, instead of emitting `data` events. */
  readonly reading?: { readonly buffer: ReadBuffer; readonly receive: Receive } | null;
  readonly open?: Connect | undefined;
}

/**
 * Opens a connection. The caller must set a timeout, because only the caller knows the first answer
 * to expect: a port that accepts connections but stays silent is as bad as a closed one. For TLS,
 * give connectWithTls() of tls/client-tls.ts as `open`. Data can be written from the event
 * `connect` on, and is sent when the certificate of the other side was accepted.
 */
export function dial(
  address: HostPort,
  { reading = null, open = connect }: DialOptions = {},
): Socket {
  const { host, port } = address;
  const socket = open({
    ...kernelOptions,
    host,
    port,
    lookup: nameLookups.lookup,
    autoSelectFamilyAttemptTimeout: Math.max(
      netLimits.addressAttemptMsMin,
      getDefaultAutoSelectFamilyAttemptTimeout(),
    ),
    ...(reading && { onread: reading.buffer.onread(reading.receive) }),
  });
  (socket as EventEmitter).on(errorMonitor, describeAttempts);
  return socket;
}

/** If a name has several addresses and all of them fail, Node.js's error has no message. */
function describeAttempts(error: Error): void {
  if (!(error instanceof AggregateError)) return;
  error.message ||= error.errors.map(({ message }: Error) => message).join(', ');
}
