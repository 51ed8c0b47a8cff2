/** The header `upstash-sync-token`, with which a client sees its earlier writes at any node. */
import type { Exchange } from './exchange.js';
import { senderOf } from './forwarding/forwarded-socket.js';
import { busy } from './http-error.js';

/** Throws HttpError 503 if this node is behind the token and cannot catch up. */
export async function syncWith({ caller, request, server, shards }: Exchange): Promise<void> {
  let token = Number(request.headers['upstash-sync-token'] ?? 0);
  const { client } = caller;
  if (token > 0 && (shards !== null || senderOf(request) !== null)) {
    // With shards, the token may be an index in another shard's log, so we can't compare it with
    // ours. Reads can only be stale with `read-consistency local`, and in that case we treat the
    // token as newer than anything here, which makes this node catch up with its leader.
    if (server.settings.redisValue('read-consistency') !== 'local') return;
    token = Number.MAX_SAFE_INTEGER;
  }
  if (!Number.isSafeInteger(token) || token <= client.seenIndex) return;
  const newest = () => server.report.raftNumbers().commitIndex;
  if (token > newest() && !(await server.group.catchUp())) {
    throw busy('no leader has confirmed that this node has what upstash-sync-token names');
  }
  // A token from another cluster, or an invented one, must not make the client wait forever.
  client.seenIndex = Math.max(client.seenIndex, Math.min(token, newest()));
}
