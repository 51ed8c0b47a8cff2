/**
 * Accepts HTTP connections, authenticates their requests and passes them to the matching routes.
 */

import {
  createServer,
  type IncomingMessage,
  STATUS_CODES as namesOfStatus,
  type ServerResponse,
} from 'node:http';
import type { Socket } from 'node:net';
import { limits } from '../../limits.js';
import { withoutMapping } from '../../net/host-port.js';
import { Listener, type Network } from '../../net/sockets.js';
import { isEncrypted, tlsAtPlainPort, tlsFirstByte } from '../../net/tls/is-encrypted.js';
import type { RefusalLog } from '../../net/tls/refusal-log.js';
import type { ServerTls } from '../../net/tls/server-tls.js';
import { type ClientListener, fullText } from '../../server/clients/connections.js';
import { internalError } from '../../server/faults.js';
import type { Server } from '../../server/server.js';
import { Access, refuseForeignPage } from './access.js';
import { Bodies } from './command.js';
import { Connection } from './connection.js';
import { allowedOrigin, allowReading, answerPreflight } from './cors.js';
import { type Exchange, sendJson } from './exchange.js';
import { forwardedCommandsPath, forwardedCommandsRoute } from './forwarding/commands-route.js';
import { type ForwardedSocket, senderOf } from './forwarding/forwarded-socket.js';
import type { OtherShards } from './forwarding/other-shards.js';
import { atChosenShard, atOwner } from './forwarding/requests.js';
import { busy, HttpError } from './http-error.js';
import { httpLimits } from './limits.js';
import { isConsoleRequest, memberOriginOf } from './member-origins.js';
import { Query } from './percent.js';
import { checkRequest } from './request-checks.js';
import { type Method, needsUsers, type Route, takesShard } from './route.js';
import { type Match, Router } from './router.js';
import { prepareMetrics } from './routes/metrics.js';

/** How long a stopping node keeps idle connections open, to answer requests that are in flight. */
const httpLeaveMsMax = 1000;

export interface HttpListenerOptions {
  readonly network?: Network;
  readonly routes: readonly Route[];
  readonly otherShards: () => OtherShards | null;
  readonly host: string;
  /** The port to listen on. 0 means any free port, which HttpListener.port then returns. */
  readonly port: number;
  /** Host names and addresses that other machines use for this node. */
  readonly names: readonly string[];
  /** If null, the port serves plain text. */
  readonly tls?: ServerTls | null;
  /** Throws HttpError if the connection may only be used for monitoring (required-tls.ts). */
  readonly checkTls?: (socket: Socket) => void;
  /** Logs connections that are refused because they use TLS on a plain-text port. */
  readonly refusals?: Pick<RefusalLog, 'refused'>;
  /**
   * Called if the port is in use. The node then runs without HTTP. If absent, open() fails instead.
   */
  readonly onTaken?: () => void;
  /** Called if a request fails because of an error in the node. */
  readonly onError: (what: string, error: unknown) => void;
}

/** The error of Node.js for a request that cannot be parsed, and what was received last. */
interface UnreadError extends NodeJS.ErrnoException {
  readonly rawPacket?: Buffer;
}

const askForPassword = { 'www-authenticate': 'Basic realm="tgcache", charset="UTF-8"' };

/** HTTP status for requests that cannot be parsed, by error code. All other codes give 400. */
const unreadable: ReadonlyMap<string | undefined, number> = new Map([
  ['ERR_HTTP_REQUEST_TIMEOUT', 408],
  ['HPE_HEADER_OVERFLOW', 431],
]);

export class HttpListener implements ClientListener {
  private readonly http = createServer(
    {
      maxHeaderSize: httpLimits.httpHeadersBytesMax,
      headersTimeout: httpLimits.httpHeadersMsMax,
      requestTimeout: httpLimits.httpRequestMsMax,
      connectionsCheckingInterval: httpLimits.httpSlowCheckMs,
    },
    (request, response) => this.take(request, response),
  );
  /**
   * Accepts the sockets. It accepts every connection, and makeRoom() closes idle ones if there are
   * too many.
   */
  private readonly listener: Listener;
  private readonly connections = new Map<Socket, Connection>();
  private readonly router: Router;
  private readonly bodies: Bodies;
  private readonly access: Access;
  /** Requests that send their body only after the answer 100 Continue. */
  private readonly asksFirst = new WeakSet<IncomingMessage>();
  /** Requests of authenticated users. They may take longer to send a long body. */
  private readonly known = new WeakSet<IncomingMessage>();
  /** The number of requests that are running. */
  private requests = 0;
  /** Called when the last connection is closed. */
  private onAllClosed: () => void = () => {};

  constructor(
    private readonly server: Server,
    private readonly options: HttpListenerOptions,
  ) {
    this.http.keepAliveTimeout = 1000 * Number(server.settings.redisValue('http-idle-timeout'));
    this.router = new Router(options.routes);
    this.bodies = new Bodies(server.clock);
    this.access = new Access(server, new Set(options.names));
    this.http.on('checkContinue', (request, response) => {
      this.asksFirst.add(request);
      this.take(request, response);
    });
    this.http.on('clientError', (error, socket) => this.refuseUnread(error, socket as Socket));
    this.listener = new Listener({
      network: options.network,
      buffer: null,
      allowHalfOpen: true,
      keepAlive: false,
      onArrival: () => server.clientScheduler.connectionArrived(),
      refusal: () => null,
      onSocket: (socket) => this.connected(socket),
      onError: (error) => options.onError('HTTP port', error),
      tls: options.tls ?? null,
    });
  }

  /** The port on which it listens, or 0 before open(). */
  get port(): number {
    return this.listener.port;
  }

  async open(): Promise<void> {
    const { host, port, onTaken } = this.options;
    // The Node.js server never listens by itself, because it receives its sockets from `listener`.
    // But it only enforces its request timeouts after a `listening` event, so we emit one.
    this.http.emit('listening');
    prepareMetrics(this.server);
    try {
      await this.listener.start(host, port);
    } catch (error) {
      if (onTaken === undefined || (error as NodeJS.ErrnoException).code !== 'EADDRINUSE')
        throw error;
      onTaken();
    }
  }

  get size(): number {
    return this.connections.size;
  }

  get isEncrypted(): boolean {
    return Boolean(this.options.tls);
  }

  check(): void {}

  /**
   * Stops accepting connections, and answers further requests on the open ones with `Connection:
   * close`. Closing them immediately would fail any request that is already on its way. Resolves
   * when all connections are closed, or after `httpLeaveMsMax`, by which time active clients have
   * had a chance to see that header.
   */
  async leave(): Promise<void> {
    const { clock } = this.server;
    const nextIteration = () => new Promise<void>((resolve) => clock.nextIteration(resolve));
    // Wait one iteration, so that we pick up any connections that the kernel has already accepted.
    await nextIteration();
    void this.listener.close();
    for (const connection of this.connections.values()) connection.leave();
    if (this.connections.size === 0) return;
    await new Promise<void>((resolve) => {
      const cancel = clock.after(httpLeaveMsMax, resolve);
      this.onAllClosed = () => {
        cancel();
        resolve();
      };
    });
    await nextIteration();
  }

  close(): Promise<void> {
    for (const connection of this.connections.values()) connection.finish();
    this.http.close();
    return this.listener.close();
  }

  /** Serves the request of another shard. This works without open() too. */
  serveForwarded(socket: ForwardedSocket): void {
    this.connected(socket as unknown as Socket);
  }

  /** Passes a socket to the HTTP server. */
  private connected(socket: Socket): null {
    this.connections.set(socket, new Connection(this.server, socket, () => this.freeTlsClient()));
    socket.once('close', () => {
      this.connections.delete(socket);
      if (this.connections.size === 0) this.onAllClosed();
    });
    this.http.emit('connection', socket);
    if (this.server.connections.surplus > 0) this.makeRoom();
    return null;
  }

  /**
   * Closes the oldest idle keep-alive connection, whose client reconnects when it needs to. If
   * there is none and the limit is reached, it closes a connection that has sent nothing yet, with
   * an error that says why.
   */
  makeRoom(): void {
    let silent: Socket | null = null;
    for (const [socket, connection] of this.connections) {
      if (!connection.isIdle) continue;
      if (connection.hasServed) return connection.finish();
      silent ??= socket;
    }
    if (silent === null || this.server.connections.surplus <= limits.httpSpareConnections) return;
    this.server.stats.rejectedConnections++;
    writeFinalError(silent, busy(fullText));
    this.connections.get(silent)!.finish();
  }

  closeUnused(countMax: number): void {
    let left = countMax;
    for (const connection of this.connections.values()) {
      if (!connection.isIdle || !connection.hasServed || connection.hasClient) continue;
      connection.finish();
      if (--left === 0) return;
    }
  }

  /** Closes the oldest idle keep-alive connection whose client counts toward the memory for TLS. */
  private freeTlsClient(): void {
    for (const [socket, connection] of this.connections) {
      if (connection.isIdle && connection.hasClient && isEncrypted(socket))
        return connection.finish();
    }
  }

  private take(request: IncomingMessage, response: ServerResponse): void {
    const connection = this.connections.get(request.socket);
    if (connection === undefined) return;
    if (connection.length >= httpLimits.httpPipelinedMax) {
      return this.refuse(request, response, busy('too many pipelined requests on this connection'));
    }
    const begin = () => void this.execute(connection, request, response);
    connection.take({ request, response, begin });
  }

  private async execute(
    connection: Connection,
    request: IncomingMessage,
    response: ServerResponse,
  ): Promise<void> {
    this.requests++;
    try {
      if (this.requests > httpLimits.httpRequestsMax) throw busy('too many requests at once');
      await this.answer(connection, request, response);
    } catch (error) {
      this.refuse(request, response, error);
    } finally {
      this.requests--;
    }
  }

  private async answer(
    connection: Connection,
    request: IncomingMessage,
    response: ServerResponse,
  ): Promise<void> {
    // A request through a proxy may contain the absolute URL.
    request.url = request.url!.replace(/^https?:\/\/[^/?]*/i, '');
    const member = memberOriginOf(this.server, request);
    const origin = member ?? allowedOrigin(this.server, request);
    if (origin !== null) allowReading(response, origin, member !== null);
    if (origin !== null && request.method === 'OPTIONS') return answerPreflight(request, response);
    const [path, query = ''] = splitOnce(request.url, '?');
    const sender = senderOf(request);
    const { route, named } =
      sender !== null && path === forwardedCommandsPath
        ? { route: forwardedCommandsRoute, named: {} }
        : this.choose(path, request.method ?? 'GET');
    // A forwarded request was checked by the node that received it.
    if (sender === null && !route.isForMonitoring) this.options.checkTls?.(request.socket);
    const given = Query.of(query);
    const shard = takesShard(route) ? given.text('shard') : null;
    const { server, bodies, access } = this;
    const dedicatedCaller = connection.dedicatedCallerFor(route);
    let requestCaller = dedicatedCaller;
    const exchange: Exchange = {
      parts: null,
      server,
      request,
      response,
      bodies,
      access,
      named,
      query: shard === null ? given : given.without('shard'),
      shards: sender?.isRouted === true ? null : this.options.otherShards(),
      namesShard: shard !== null || sender !== null,
      get caller() {
        // A request keeps the same client throughout, because a replacement could have another
        // user's permissions.
        requestCaller ??= connection.caller;
        return requestCaller;
      },
    };
    try {
      if (route.access === 'user') {
        exchange.caller.isOfConsole =
          sender?.isOfConsole ?? (member !== null || isConsoleRequest(request));
        if (needsUsers(route)) await this.access.untilLoaded();
        await this.access.check(request, exchange.caller, route);
        // Viewing a key in the console must not count as a use for eviction.
        exchange.caller.client.session.noTouch = exchange.caller.isOfConsole;
        this.known.add(request);
      } else if (route.method !== 'GET') refuseForeignPage(request, member);
      await this.handle(exchange, route, shard);
    } finally {
      requestCaller?.memory.release();
      dedicatedCaller?.client.close();
    }
  }

  /** `shard` is the shard that the request names. */
  private async handle(exchange: Exchange, route: Route, shard: string | null): Promise<void> {
    const { request, response, named, shards } = exchange;
    if (request.method === 'PUT' && request.headers['content-range'] !== undefined) {
      throw new HttpError(400, 'Content-Range: a value can only be set as a whole');
    }
    await checkRequest(exchange, route);
    if (this.asksFirst.delete(request)) response.writeContinue();
    if (shard !== null && (await atChosenShard(exchange, shard))) return;
    if (shards === null || named.key === undefined) return route.handle(exchange);
    return atOwner(exchange, shards, named.key, () => route.handle(exchange));
  }

  private choose(path: string, method: string): Match {
    const matches = this.router.find(path);
    // An unknown path under /v1/ is a mistake, and not a command for the catch-all route.
    const isLost = path.startsWith('/v1/') && matches[0]?.route.path === '/{command...}';
    if (matches.length === 0 || isLost) {
      const hint = isLost ? '; write a slash within a key as %2F' : '';
      throw new HttpError(404, `unknown path ${path.slice(0, 200)}${hint}`);
    }
    const wanted = method === 'HEAD' ? 'GET' : method;
    const match = matches.find(({ route }) => route.method === wanted);
    if (match !== undefined) return match;
    const allowedMethods = matches.map(({ route }) => route.method satisfies Method).join(', ');
    throw new HttpError(405, `method not allowed; this path accepts ${allowedMethods}`, {
      allow: allowedMethods,
    });
  }

  private refuse(request: IncomingMessage, response: ServerResponse, error: unknown): void {
    if (request.socket.destroyed) return;
    const { status, message, headers } = this.errorOf(error);
    // The client already has a part of the answer. It must see that the rest is missing.
    if (response.headersSent) return void request.socket.destroy();
    // A browser would show its own password dialog before the page receives the answer.
    const isByPage = request.headers['x-requested-with'] !== undefined;
    const asks = status === 401 && !isByPage ? askForPassword : {};
    // The client may or may not send the body after this answer, so the connection cannot be
    // reused.
    const last = this.asksFirst.has(request) ? { connection: 'close' } : {};
    sendJson(response, status, { error: message }, { ...headers, ...asks, ...last });
    // The rest of the body is read and discarded. If the connection were closed now, a client that
    // is still sending would not receive the answer.
    request.resume();
  }

  /** Answers a request that is malformed, too long or too slow. Nothing after it can be parsed. */
  private refuseUnread(error: UnreadError, socket: Socket): void {
    if (error.rawPacket?.[0] === tlsFirstByte && !isEncrypted(socket)) {
      this.options.refusals?.refused(tlsAtPlainPort, withoutMapping(socket.remoteAddress ?? ''));
    }
    const connection = this.connections.get(socket);
    const arriving = connection?.arriving ?? null;
    const isTimeout = error.code === 'ERR_HTTP_REQUEST_TIMEOUT';
    if (isTimeout && arriving !== null && this.known.has(arriving)) return;
    // If a request is running, the client would mistake the error for that request's response.
    const isAlone = connection?.length === 0;
    if (!isAlone || !socket.writable) return void socket.destroy();
    const status = unreadable.get(error.code) ?? 400;
    writeFinalError(socket, new HttpError(status, `the request cannot be read: ${error.message}`));
    socket.destroySoon();
  }

  private errorOf(error: unknown): HttpError {
    if (error instanceof HttpError) return error;
    this.server.faults.report('an HTTP request', error);
    return new HttpError(500, internalError);
  }
}

/**
 * Writes an answer directly to the socket if there is no request to answer. The caller closes the
 * connection.
 */
function writeFinalError(socket: Socket, { status, message, headers }: HttpError): void {
  const body = `${JSON.stringify({ error: message })}\n`;
  const lines = [
    `HTTP/1.1 ${status} ${namesOfStatus[status]}`,
    'connection: close',
    'content-type: application/json',
    `content-length: ${Buffer.byteLength(body)}`,
    ...Object.entries(headers).map(([name, value]) => `${name}: ${value}`),
  ];
  socket.write(`${lines.join('\r\n')}\r\n\r\n${body}`);
}

function splitOnce(text: string, separator: string): readonly [string, string?] {
  const at = text.indexOf(separator);
  return at < 0 ? [text] : [text.slice(0, at), text.slice(at + 1)];
}
