/** The secrets with which peers and other shards prove that they belong to this node. */
import type { Settings } from './settings.js';

/** Returns the secret that this node uses, and the second one if any. Empty means no secret. */
export function clusterSecrets(settings: Pick<Settings, 'get'>): readonly string[] {
  const [own, second] = [settings.get('cluster-secret'), settings.get('second-cluster-secret')];
  return second === '' ? [own] : [own, second === 'none' ? '' : second];
}
