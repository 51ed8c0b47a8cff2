/** phpredis, in a process of its own. It gives nodes no name. */
import { needs } from '../processes/tools.js';
import { type Address, startClient } from './process-client.js';

/** `each`: a connection for each command. `cluster`: one RedisCluster. */
export function phpredis(mode: 'each' | 'cluster', addresses: readonly Address[]) {
  needs('phpredis');
  return startClient('php', 'php_client.php', mode, addresses);
}
