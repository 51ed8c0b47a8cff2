/** Sends answers piece by piece, as their content becomes available. */
import type { OutgoingHttpHeaders, ServerResponse } from 'node:http';

/**
 * Interval in ms at which an event stream sends something. Proxies close connections that are idle
 * for longer.
 */
export const aliveMs = 15_000;

/** Sends the headers. `x-accel-buffering` prevents nginx from buffering the pieces. */
export function beginStream(
  response: ServerResponse,
  type: string,
  headers: OutgoingHttpHeaders = {},
): void {
  response.writeHead(200, {
    'content-type': type,
    'cache-control': 'no-store',
    'x-accel-buffering': 'no',
    ...headers,
  });
}
