/** Lists the secrets that peers and other shards may use to authenticate with this node. */
import type { Settings } from './settings.js';

/**
 * Returns this node's secret, followed by the second one that it accepts during a rotation, if that
 * is set. '' stands for having no secret, which `second-cluster-secret none` accepts from peers.
 */
export function clusterSecrets(settings: Pick<Settings, 'get'>): readonly string[] {
  const [first, second] = [settings.get('cluster-secret'), settings.get('second-cluster-secret')];
  return second === '' ? [first] : [first, second === 'none' ? '' : second];
}
