/** The clusters of these tests; jepsen-lite runs on the same ones. */

import { NodeCluster } from './shared/node-cluster.js';
import type { NodeClusterOptions } from './shared/places.js';

export { freeBasePort, freePorts } from '../../../src/testing/ports.js';
export { program } from './shared/compiled.js';
export { waitFor } from './shared/wait-for.js';

/**
 * While other tests run, a node may get no processor time for longer than the default election
 * timeout. With this one it remains the leader. A killed leader is replaced as quickly as by
 * default, because its connections close.
 */
const patient = { TGCACHE_ELECTION_TIMEOUT_MS: '5000' };

/**
 * The default election timeout, for clusters whose leader is paused or cut off, and for tests that
 * show that a leader is never too slow to remain one. The latter belong to the release check,
 * because a machine that gives it no processor time for a second has the same effect.
 */
export const defaultElections = 'election-timeout-ms=1000';

export type TestCluster = NodeCluster;
export const TestCluster = {
  start: (options: NodeClusterOptions = {}): Promise<TestCluster> =>
    NodeCluster.start({ ...options, env: (at) => ({ ...patient, ...options.env?.(at) }) }),
};
