/** One request and its answer, as the handlers of routes see them. */
import type { IncomingMessage, OutgoingHttpHeaders, ServerResponse } from 'node:http';
import { limits } from '../../limits.js';
import type { Server } from '../../server/server.js';
import type { Access } from './access.js';
import type { Caller } from './caller.js';
import type { Bodies } from './command.js';
import type { OtherShards } from './forwarding/other-shards.js';
import { HttpError } from './http-error.js';
import type { Query } from './percent.js';

export interface Exchange<Parts = unknown> {
  readonly server: Server;
  /** The parts of the feature that has added the route. */
  readonly parts: Parts;
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly bodies: Bodies;
  readonly access: Access;
  /**
   * The client that runs the commands of this request. It is created on first use, so health checks
   * need none.
   */
  readonly caller: Caller;
  /** The values of the path parameters, which the path of the route names in braces. */
  readonly named: Readonly<Record<string, Buffer>>;
  readonly query: Query;
  /** Forwards requests for other shards' keys. Null if this request isn't to be forwarded. */
  readonly shards: OtherShards | null;
  /** True if the client has chosen this shard, so that commands without keys go to no other. */
  readonly namesShard: boolean;
}

/**
 * Returns the exchange with another feature's parts. It inherits from the original, because copying
 * would invoke the `caller` getter and create a client.
 */
export function withParts<Parts>(exchange: Exchange, parts: Parts): Exchange<Parts> {
  return Object.create(exchange, { parts: { value: parts } });
}

/**
 * Parses the body as a short JSON object. A missing body gives an empty object. Throws HttpError
 * 400 for anything else.
 */
export async function parseJsonObject(exchange: Exchange): Promise<Record<string, unknown>> {
  // We reuse Redis's limit for a request line as the limit for the body.
  const text = Buffer.from(await exchange.bodies.read(exchange, limits.inlineBytesMax)).toString();
  try {
    const body = text === '' ? {} : JSON.parse(text);
    if (typeof body === 'object' && body !== null && !Array.isArray(body)) return body;
  } catch {
    // The error is thrown below.
  }
  throw new HttpError(400, 'the body must be a JSON object');
}

/** Prevents caches from storing an answer that may change. */
const fresh = { 'cache-control': 'no-store' };

export function sendJson(
  response: ServerResponse,
  status: number,
  value: unknown,
  headers: OutgoingHttpHeaders = {},
): void {
  sendText(response, status, 'application/json', `${JSON.stringify(value)}\n`, headers);
}

export function sendText(
  response: ServerResponse,
  status: number,
  type: string,
  text: string,
  headers: OutgoingHttpHeaders = {},
): void {
  const bytes = Buffer.from(text);
  const lines = { 'content-type': type, 'content-length': bytes.length, ...fresh, ...headers };
  response.writeHead(status, lines).end(bytes);
}

export function sendNoContent(response: ServerResponse, headers: OutgoingHttpHeaders = {}): void {
  response.writeHead(204, { ...fresh, ...headers }).end();
}
