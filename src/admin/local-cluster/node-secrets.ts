/**
 * Gives the nodes of a local cluster their secrets. These travel in the environment, because every
 * user of the machine can read a command line.
 */
import { randomBytes } from 'node:crypto';
import { gatherSettings, parseSet, setsSecret } from '../../settings/sources.js';
import type { ClusterFile } from './cluster-file.js';

/** Returns the value that the operator's settings give the nodes, or ''. */
function configured({ set, config }: ClusterFile, setting: string): string {
  return gatherSettings(set, config).find(({ name }) => name === setting)?.value ?? '';
}

/**
 * Returns a secret for a new cluster that has a password but no secret. Without it, any user of
 * this machine could get around the password by joining the cluster.
 */
export function generatedSecret(cluster: ClusterFile): string | undefined {
  const isNeeded =
    configured(cluster, 'requirepass') !== '' && configured(cluster, 'cluster-secret') === '';
  return isNeeded ? randomBytes(24).toString('hex') : undefined;
}

/** Returns the environment variables that carry the nodes' secrets. They override our own. */
export function secretVariables(cluster: ClusterFile): Record<string, string> {
  const variables: Record<string, string> = {};
  for (const { name, value } of cluster.set.filter(setsSecret).map(parseSet)) {
    variables[`TGCACHE_${name.toUpperCase().replaceAll('-', '_')}`] = value;
  }
  if (cluster.secret !== undefined && configured(cluster, 'cluster-secret') === '') {
    variables.TGCACHE_CLUSTER_SECRET = cluster.secret;
  }
  return variables;
}
