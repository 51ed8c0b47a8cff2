/** The limits of the process. */
import { assert } from '../src/errors.js';
import { limits } from '../src/limits.js';

export const processLimits = {
  /**
   * Number of file descriptors reserved for the node itself when `maxclients` is adapted to the
   * limit of open files.
   */
  filesKeptFromClients: 128,
} as const;

assert(
  processLimits.filesKeptFromClients >= limits.peerHandshakesMax + limits.httpSpareConnections + 48,
  "unauthenticated peer and HTTP connections must not use up the node's file descriptors",
);
