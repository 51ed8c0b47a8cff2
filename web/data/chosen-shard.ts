/** The shard that pages about one shard show, and how requests name it. */
import { Store } from './store.js';

/** Null unless the node forwards requests to other shards. */
export const chosenShard = new Store<string | null>(null);

/** These paths are about the login, all shards or one key, so they take no shard. */
const withoutShard =
  /^(?!v1\/)|^v1\/((login|logout|me|shards|shard-names|import)\b|(keys|key-facts|key-history)\/)/;

/** With null, the path stays as it is. */
export function pathAt(path: string, shard: string | null): string {
  if (shard === null || withoutShard.test(path)) return path;
  return `${path}${path.includes('?') ? '&' : '?'}shard=${encodeURIComponent(shard)}`;
}
