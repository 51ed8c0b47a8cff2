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
  'strangers at the ports for peers and HTTP must leave files to the node',
);
