/** The error answer to a request that was not executed, or whose outcome is unknown. */
import type { OutgoingHttpHeaders } from 'node:http';
import { internalError } from '../../server/faults.js';

export class HttpError extends Error {
  constructor(
    readonly status: number,
    message: string,
    readonly headers: OutgoingHttpHeaders = {},
  ) {
    super(message);
  }
}

/** Seconds after which the client should retry. Finding a new leader takes about as long. */
const retryAfter = { 'retry-after': '1' };

export const movedStatus = 421;

/** HTTP status by the first word of an error reply. All except 504 mean that nothing was done. */
const statuses: ReadonlyMap<string, number> = new Map([
  ['NOAUTH', 401],
  ['WRONGPASS', 401],
  ['NOPERM', 403],
  ['WRONGTYPE', 409],
  ['MOVED', movedStatus],
  ['TRYAGAIN', 503],
  ['CLUSTERDOWN', 503],
  ['LOADING', 503],
  ['OOM', 507],
  // The leader was lost after it logged the command, which may or may not take effect.
  ['UNCERTAIN', 504],
]);

/** The reply to all unanswered commands of a client that an exception has closed. */
export const failedClient = `UNCERTAIN ${internalError}`;

export function errorOfReply({ message }: Error): HttpError {
  if (message === failedClient) return new HttpError(500, internalError);
  const status = statuses.get(message.split(' ', 1)[0]!) ?? 400;
  return new HttpError(status, message, status === 503 ? retryAfter : {});
}

export function busy(what: string): HttpError {
  return new HttpError(503, `${what}; nothing was done, try again`, retryAfter);
}
