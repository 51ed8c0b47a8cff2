/**
 * Holds this node's RPC handlers, and calls methods on any member, including this node. That lets
 * every node report on the whole cluster.
 */
import { assert } from '../errors.js';
import {
  dispatchRpc,
  type PeerRpc,
  type RpcHandlers,
  type RpcMethod,
  type RpcParams,
  type RpcResult,
  type RpcResults,
} from '../group/peer-rpc.js';

export class ClusterRpc {
  private readonly handlers: RpcHandlers = {};

  constructor(
    private readonly nodeId: string,
    private readonly peerRpc: PeerRpc,
  ) {}

  register(handlers: RpcHandlers): void {
    for (const method of Object.keys(handlers)) {
      assert(!Object.hasOwn(this.handlers, method), `two handlers for the RPC method ${method}`);
    }
    Object.assign(this.handlers, handlers);
  }

  /** Runs a method on this node. Resolves to undefined if this release doesn't know it. */
  async handle(method: string, params: unknown): Promise<unknown> {
    return dispatchRpc(this.handlers, method, params);
  }

  call<Method extends RpcMethod>(
    node: string,
    method: Method,
    params: RpcParams<Method>,
  ): Promise<RpcResult<Method>> {
    if (node !== this.nodeId) return this.peerRpc.call(node, method, params);
    return this.handle(method, params) as Promise<RpcResult<Method>>;
  }

  /** Calls this node and every connected peer, and returns the results by node ID. */
  async callAll<Method extends RpcMethod>(
    method: Method,
    params: RpcParams<Method>,
    timeoutMs?: number,
  ): Promise<RpcResults<Method>> {
    const [ownResult, others] = await Promise.all([
      this.call(this.nodeId, method, params),
      this.peerRpc.callAll(method, params, timeoutMs),
    ]);
    return new Map([[this.nodeId, ownResult], ...others]);
  }
}
