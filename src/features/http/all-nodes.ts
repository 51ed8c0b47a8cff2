/** Collects what all nodes report, so that any of them can show the whole cluster. */
import type { RpcMethod, RpcParams, RpcResult } from '../../group/peer-rpc.js';
import type { Exchange } from './exchange.js';

export interface Reports<T> {
  readonly byNode: ReadonlyMap<string, T>;
  /** Members that did not answer, or whose version does not support the request. */
  readonly silent: readonly string[];
}

/**
 * Sends a request to all nodes, or only to `node`. `parse` checks an answer, which may come from
 * another version, and returns null if it is invalid.
 */
export async function collect<Method extends RpcMethod, T>(
  server: Exchange['server'],
  method: Method,
  params: RpcParams<Method>,
  parse: (answer: RpcResult<Method>) => T | null,
  node: string | null = null,
): Promise<Reports<T>> {
  const members = server.group.nodes().map(({ id }) => id);
  const answers =
    node === null
      ? await server.clusterRpc.callAll(method, params)
      : new Map([[node, await server.clusterRpc.call(node, method, params)]]);
  const byNode = new Map<string, T>();
  for (const [id, answer] of answers) {
    const report = parse(answer);
    if (report !== null) byNode.set(id, report);
  }
  const asked = node === null ? members : [node];
  return { byNode, silent: asked.filter((id) => !byNode.has(id)) };
}
