/**
 * Recognizes requests from the web console, including pages that another member served. When a page
 * loses its node, it fails over to this one, so it is trusted like this node's own pages. The
 * browser only sends the login cookie if the nodes share a host name, as on a single machine.
 */
import type { IncomingMessage } from 'node:http';
import { isEncrypted } from '../../net/tls/is-encrypted.js';
import type { Server } from '../../server/server.js';

/**
 * Returns the origins of the pages that the other members serve. They use TLS if this node does, as
 * a browser does not let a page with TLS send requests without it.
 */
export function memberOrigins(
  { group }: Pick<Server, 'group'>,
  { socket }: IncomingMessage,
): readonly string[] {
  const scheme = isEncrypted(socket) ? 'https' : 'http';
  return group
    .nodes()
    .flatMap(({ httpAddress, self }) =>
      httpAddress === null || self ? [] : [`${scheme}://${httpAddress}`],
    );
}

/**
 * Returns whether the request comes from a page that this node served. Browsers add
 * `Sec-Fetch-Site` and `Cookie` automatically, whereas other HTTP clients normally send neither.
 */
export function isConsoleRequest({ headers }: IncomingMessage): boolean {
  return headers['sec-fetch-site'] === 'same-origin' || headers.cookie !== undefined;
}

/** Returns the origin of the page, or null if the request is not from a page of another member. */
export function memberOriginOf(
  server: Pick<Server, 'group'>,
  request: IncomingMessage,
): string | null {
  const { origin } = request.headers;
  return origin !== undefined && memberOrigins(server, request).includes(origin) ? origin : null;
}
