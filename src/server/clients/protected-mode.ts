/**
 * Implements the protected mode of Redis: while no password is required, only clients on the same
 * machine are accepted, whatever address the node listens on.
 */
import { isLoopback, withoutMapping } from '../../net/host-port.js';

/** The address is undefined if the connection is already closed. */
export function isLocalAddress(remoteAddress: string | undefined): boolean {
  return remoteAddress === undefined || isLoopback(withoutMapping(remoteAddress));
}

/** Clients recognize this error by its opening words, which is why they mention Redis. */
export const protectedModeText =
  'DENIED Redis is running in protected mode: this tgcache node has no password, so it only ' +
  'accepts clients on its own machine. To allow other clients, set requirepass on every node. If ' +
  'everyone who can reach this port is trusted, you can set protected-mode to no instead.';
