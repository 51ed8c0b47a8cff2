/** Lists the secrets that peers and other shards may use to authenticate with this node. */
import type { Settings } from './settings.js';

/** Returns this node's secret, followed by the second one if it is set. '' means no secret. */
export function clusterSecrets(settings: Pick<Settings, 'get'>): readonly string[] {
  const [own, second] = [settings.get('cluster-secret'), settings.get('second-cluster-secret')];
  return second === '' ? [own] : [own, second === 'none' ? '' : second];
}
