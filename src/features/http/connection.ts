/**
 * One HTTP connection. It has one client of the server, and runs its requests one after the other.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { isEncrypted } from '../../net/tls/is-encrypted.js';
import { Caller, type CallerParts } from './caller.js';
import { busy } from './http-error.js';
import type { Route } from './route.js';

interface Request {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly begin: () => void;
}

export class Connection {
  private known: Caller | null = null;
  /** The client of the latest request for metrics that found no memory for `known`. */
  private scraper: Caller | null = null;
  /** Whether it has answered a request. */
  hasServed = false;
  /** Requests that are not answered yet. The first one is running. */
  private readonly requests: Request[] = [];
  private isLeaving = false;
  /** True once finish() has been called. */
  private isLast = false;

  constructor(
    private readonly server: CallerParts,
    private readonly socket: Socket,
    /** Closes another connection's idle client, if there is one. */
    private readonly freeTlsClient: () => void,
  ) {
    socket.once('close', () => {
      this.known?.client.close();
      this.scraper?.client.close();
    });
  }

  get hasClient(): boolean {
    return this.known?.client.isClosingOrClosed === false;
  }

  /**
   * The client that runs the requests. Throws HttpError 503 if the server accepts no more clients.
   */
  get caller(): Caller {
    if (this.known === null || !this.hasClient) this.known = this.newCaller();
    return this.known;
  }

  /** Creates a client for one request, if it needs its own. The caller of this method closes it. */
  dedicatedCallerFor({ hasOwnClient, isForMonitoring, access }: Route): Caller | null {
    if (hasOwnClient === true) return this.newCaller();
    const isScrape = isForMonitoring === true && access === 'user';
    if (!isScrape || this.hasClient || !this.isShortOfMemory) return null;
    // Without its metrics, a node that refuses clients for lack of memory would seem to be down.
    this.scraper = this.newCaller({ isForOneScrape: true });
    return this.scraper;
  }

  private get isShortOfMemory(): boolean {
    return isEncrypted(this.socket) && !this.server.connections.hasMemoryForEncrypted;
  }

  private newCaller({ isForOneScrape = false } = {}): Caller {
    if (!isForOneScrape && this.isShortOfMemory) this.freeTlsClient();
    const refusal = this.server.connections.refusal(undefined, {
      isEncrypted: isEncrypted(this.socket) && !isForOneScrape,
    });
    if (refusal !== null) throw busy(refusal);
    return new Caller(this.server, this.socket, isForOneScrape);
  }

  /** The number of requests that are not answered yet. */
  get length(): number {
    return this.requests.length;
  }

  /** The running request, if its body is still arriving, and otherwise null. */
  get arriving(): IncomingMessage | null {
    const first = this.requests[0]?.request;
    return first === undefined || first.complete ? null : first;
  }

  /** Whether it can be closed: no request is running, and it is not being closed already. */
  get isIdle(): boolean {
    return this.requests.length === 0 && !this.isLast;
  }

  /**
   * Starts a request after those before it are answered, because it may depend on their effects. It
   * never starts if the connection is closed first.
   */
  take(request: Request): void {
    // The connection is closing, so the client would never learn the request's outcome.
    if (this.isLast && this.requests.length === 0) return;
    this.requests.push(request);
    if (this.requests.length === 1) this.beginFirst();
  }

  private beginFirst(): void {
    const { response, begin } = this.requests[0]!;
    response.once('close', () => this.answered());
    // Settings that the previous request chose, such as a database, do not apply to this one.
    this.known?.client.session.reset();
    this.announceClose();
    begin();
  }

  private answered(): void {
    this.requests.shift();
    this.hasServed = true;
    if (this.socket.destroyed || this.socket.writableEnded) return;
    if (this.requests.length > 0) this.beginFirst();
    else if (this.isLast) this.socket.destroySoon();
  }

  /** Closes the connection after the next answer, whose headers tell the client. */
  leave(): void {
    this.isLeaving = true;
    this.announceClose();
  }

  private announceClose(): void {
    if (!this.isLeaving || this.requests.length !== 1) return;
    const { response } = this.requests[0]!;
    if (!response.headersSent) response.setHeader('connection', 'close');
  }

  /** Answers the requests that have arrived and then closes the connection. */
  finish(): void {
    this.isLast = true;
    this.leave();
    if (this.requests.length > 0) return;
    // Close our client before the socket has closed, so that it immediately stops counting toward
    // the server's limit on clients.
    this.known?.client.close();
    this.socket.destroySoon();
  }
}
