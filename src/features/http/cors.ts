/**
 * Allows pages of other sites to use this API from a browser, as configured in `http-allow-origin`.
 * They must send a password or a token. Only pages that a member of this cluster has served may
 * rely on the login cookie, which a browser adds by itself.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Server } from '../../server/server.js';

/**
 * Returns the origin of the page, or null if it is not allowed or the request is not from a page.
 */
export function allowedOrigin(
  { settings }: Pick<Server, 'settings'>,
  { headers }: IncomingMessage,
): string | null {
  const { origin } = headers;
  if (origin === undefined) return null;
  const allowed = (settings.redisValue('http-allow-origin') ?? '').split(' ');
  return allowed.includes(origin) || allowed.includes('*') ? origin : null;
}

/**
 * Allows the page to read the answer. `withCookie` also allows requests with the user's login
 * cookie. It is only true for pages that a member of this cluster has served, such as its console.
 */
export function allowReading(response: ServerResponse, origin: string, withCookie: boolean): void {
  if (withCookie) response.setHeader('access-control-allow-credentials', 'true');
  response.setHeader('access-control-allow-origin', origin);
  response.setHeader('vary', 'origin');
  response.setHeader(
    'access-control-expose-headers',
    'etag, ttl-ms, retry-after, upstash-sync-token',
  );
}

/** Answers the preflight request that a browser sends before one with a password or a token. */
export function answerPreflight({ headers }: IncomingMessage, response: ServerResponse): void {
  const wanted = headers['access-control-request-headers'] ?? '';
  response
    .writeHead(204, {
      'access-control-allow-methods': 'GET, HEAD, PUT, POST, DELETE',
      'access-control-allow-headers': wanted,
      'access-control-max-age': '600',
    })
    .end();
}
