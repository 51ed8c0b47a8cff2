/** Limits that apply to a node's process as a whole, such as its use of file descriptors. */
import { assert } from '../src/errors.js';
import { limits } from '../src/limits.js';

export const processLimits = {
  /**
   * The number of file descriptors that a node reserves for its own use when it lowers `maxclients`
   * to fit the open file limit.
   */
  filesKeptFromClients: 128,
} as const;

// Even with the peers' handshakes and the spare HTTP connections at their limits, 48 descriptors
// must remain for the node's other files and sockets.
assert(
  processLimits.filesKeptFromClients >= limits.peerHandshakesMax + limits.httpSpareConnections + 48,
  "unauthenticated peer and HTTP connections must not use up the node's file descriptors",
);
