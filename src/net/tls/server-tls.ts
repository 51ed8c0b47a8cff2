/**
 * Handles TLS for a listening port. Each connection's first byte shows whether the client speaks
 * TLS. Only a few handshakes start per event loop iteration, so that other work continues while
 * many clients connect. Refused connections are reported to the log.
 */
import type { Socket } from 'node:net';
import { createServer, type Server, type TLSSocket } from 'node:tls';
import { withoutMapping } from '../host-port.js';
import { netLimits } from '../limits.js';
import { refuse } from '../refuse.js';
import { certificateProblem, handshakeProblem } from './causes.js';
import type { Credentials } from './credentials.js';
import { tlsFirstByte } from './is-encrypted.js';
import { hasPeerCertificate } from './peer-certificate.js';
import type { RefusalLog } from './refusal-log.js';

/** Whether clients must show a certificate, may show one, or are not asked for one. */
export type ClientCertificates = 'yes' | 'optional' | 'no';

export interface ServerTlsOptions {
  readonly credentials: Pick<Credentials, 'server' | 'version' | 'onChange' | 'guard'>;
  readonly clientCertificates: () => ClientCertificates;
  /** Returns true if the port serves plain text too. */
  readonly acceptsPlainText?: () => boolean;
  /** Formats a reason for clients. An empty text closes the connection without one. */
  readonly refusalText: (reason: string) => string | Uint8Array;
  readonly refusals: Pick<RefusalLog, 'refused'>;
  /** Maximum number of connections that have not completed the handshake. Others are closed. */
  readonly handshakesMax?: () => number;
}

/**
 * Receives a connection that is ready. `first` contains the bytes that were already read from it,
 * or null.
 */
export type OnReady = (socket: Socket, first: Buffer | null) => void;

/** A connection that has not completed the handshake. */
interface Starting {
  readonly raw: Socket;
  readonly address: string | undefined;
  readonly onReady: OnReady;
  /** True from the first byte of TLS on. */
  speaksTls: boolean;
}

/** A connection that is waiting for its handshake, with the first bytes that it sent. */
interface Hello {
  readonly raw: Socket;
  readonly first: Buffer;
}

const plainTextReason = 'this port accepts only TLS connections, and the client sent plain text';

/** What differs between the ports that use TLS. */
export interface TlsPort {
  /** The name of the port in the log. */
  readonly name: string;
  /** Returns whether clients must show a certificate, which can change while the node runs. */
  readonly clientCertificates: () => ClientCertificates;
  /** Returns what a refused client receives. */
  readonly refusalText: (reason: string) => string;
}

export class ServerTls {
  /**
   * Called in each event loop iteration in which connections are waiting for their handshakes to
   * start. The `Listener` sets it, so that it can report them like newly arriving connections.
   */
  onWaiting: (() => void) | undefined;
  /** By address and port of the other side. */
  private readonly starting = new Map<string, Starting>();
  /** Connections that have sent their first bytes in this iteration, and those of earlier ones. */
  private readonly arrived: Hello[] = [];
  private waiting: Hello[] = [];
  private server: Server | null = null;
  private serverMode: ClientCertificates = 'no';
  private isBeginning = false;

  constructor(readonly options: ServerTlsOptions) {
    options.credentials.onChange(() => {
      this.server = null;
    });
  }

  /** Takes a connection that was accepted and not read yet. */
  take(raw: Socket, onReady: OnReady): void {
    const key = keyOf(raw);
    if (this.starting.size >= this.handshakesMax || key === null) {
      raw.destroy();
      return;
    }
    const address = withoutMapping(raw.remoteAddress!);
    const start: Starting = { raw, address, onReady, speaksTls: false };
    this.starting.set(key, start);
    raw.setTimeout(netLimits.tlsHandshakeMsMax, () => raw.destroy());
    raw.on('error', () => raw.destroy());
    raw.once('close', () => this.closed(key, start));
    raw.once('readable', () => this.begin(key, start));
    raw.read(0);
  }

  get handshakesMax(): number {
    return this.options.handshakesMax?.() ?? netLimits.tlsHandshakesMax;
  }

  get hasHandshakes(): boolean {
    return this.starting.size > 0;
  }

  closeStarting(): void {
    for (const [key, { raw }] of this.starting) {
      this.starting.delete(key);
      raw.destroy();
    }
  }

  private begin(key: string, start: Starting): void {
    const { raw, onReady } = start;
    const first = raw.read() as Buffer | null;
    // Probes of load balancers connect and send nothing.
    if (first === null) return void raw.destroy();
    raw.setTimeout(0);
    if (first[0] === tlsFirstByte) {
      start.speaksTls = true;
      this.arrived.push({ raw, first });
      this.beginSome();
      return;
    }
    this.starting.delete(key);
    if (this.options.acceptsPlainText?.() === true) onReady(raw, first);
    else this.refuse(raw, plainTextReason, start.address);
  }

  /**
   * Starts a few of the waiting handshakes. To avoid wasting one on a client that has given up,
   * each connection waits an extra iteration, in which we would notice it closing, and the newest
   * go first.
   */
  private beginSome(): void {
    if (this.isBeginning) return;
    this.isBeginning = true;
    this.onWaiting?.();
    setImmediate(() => {
      this.isBeginning = false;
      this.waiting = this.waiting.filter(({ raw }) => raw.readable);
      for (const { raw, first } of this.waiting.splice(-netLimits.tlsHandshakesPerIteration)) {
        raw.unshift(first);
        this.current().emit('connection', raw);
      }
      this.waiting.push(...this.arrived.splice(0));
      if (this.waiting.length > 0) this.beginSome();
    });
  }

  /** Returns a server with the current certificates. It never listens by itself. */
  private current(): Server {
    const mode = this.options.clientCertificates();
    if (this.server !== null && this.serverMode === mode) return this.server;
    this.serverMode = mode;
    // A new server also has new keys for session tickets. With the old ones, a client could resume
    // a session although its certificate is no longer trusted.
    this.server = createServer({
      ...this.options.credentials.server,
      requestCert: mode !== 'no',
      // We check the certificate in secured() instead, so that we can tell the client the reason.
      rejectUnauthorized: false,
      handshakeTimeout: netLimits.tlsHandshakeMsMax,
    });
    const { version } = this.options.credentials;
    this.server.on('secureConnection', (socket) => this.secured(socket, mode, version));
    this.server.on('tlsClientError', (error, socket) => this.failed(error, socket));
    return this.server;
  }

  private secured(socket: TLSSocket, mode: ClientCertificates, version: number): void {
    const start = this.finish(socket);
    if (start === undefined) return void socket.destroy();
    // Node.js sets `authorized` even for a client that has resumed a session without a certificate.
    if (!hasPeerCertificate(socket)) socket.authorized = false;
    const problem = mode === 'no' ? null : certificateProblem(socket, mode === 'yes');
    if (problem !== null) return this.refuse(socket, problem, start.address);
    if (mode !== 'no') this.options.credentials.guard(socket, version);
    if (!socket.destroyed) start.onReady(socket, null);
  }

  private failed(error: NodeJS.ErrnoException, socket: TLSSocket): void {
    // If the connection was lost, the socket no longer has an address, so finish() finds nothing.
    // closed() logs the refusal in that case.
    const start = this.finish(socket);
    if (start !== undefined) this.options.refusals.refused(handshakeProblem(error), start.address);
    socket.destroy();
  }

  private closed(key: string, start: Starting): void {
    // The handshake has ended, or a new connection already uses the same port.
    if (this.starting.get(key) !== start) return;
    this.starting.delete(key);
    if (!start.speaksTls) return;
    const reason =
      "the client disconnected during the TLS handshake; it may not trust this node's " +
      'certificate, or it may have timed out';
    this.options.refusals.refused(reason, start.address);
  }

  private finish(socket: Socket): Starting | undefined {
    const key = keyOf(socket) ?? '';
    const start = this.starting.get(key);
    this.starting.delete(key);
    return start;
  }

  private refuse(socket: Socket, reason: string, address: string | undefined): void {
    this.options.refusals.refused(reason, address);
    refuse(socket, this.options.refusalText(reason));
  }
}

/** Returns null if the other side has already disconnected. */
function keyOf({ remoteAddress, remotePort }: Socket): string | null {
  return remoteAddress === undefined ? null : `${remoteAddress} ${remotePort}`;
}
