/**
 * Sends RPC requests to peers, matches them with their responses, and serves the peers' requests.
 * Nothing is retried: a call that times out or loses its connection resolves to undefined.
 */

import {
  decodeRpcRequest,
  decodeRpcResponse,
  encodeRpcRequest,
  encodeRpcResponse,
  type SendToPeer,
} from '../../codec/application.js';
import type { ByteReader } from '../../codec/byte-cursor.js';
import type { PeerRpc, RpcMethod, RpcParams, RpcResult, RpcResults } from '../../group/peer-rpc.js';
import { limits } from '../../limits.js';
import type { Clock } from '../../ports.js';
import type { NodeId } from '../../raft/types.js';
import { nodeLimits } from '../limits.js';

export interface RpcEndpointOptions {
  readonly self: NodeId;
  readonly clock: Pick<Clock, 'after'>;
  /** Returns null if no leader is known. */
  readonly leader: () => NodeId | null;
  readonly send: SendToPeer;
  /** Runs a method on this node. If it rejects, a remote caller gets an empty response. */
  readonly handle: (method: string, params: unknown) => Promise<unknown>;
}

interface PendingCall {
  readonly peer: NodeId;
  readonly settle: (result: unknown) => void;
}

export class RpcEndpoint implements PeerRpc {
  private readonly connected = new Set<NodeId>();
  private readonly pending = new Map<number, PendingCall>();
  private lastId = 0;

  constructor(private readonly options: RpcEndpointOptions) {}

  peerUp(id: NodeId): void {
    this.connected.add(id);
  }

  peerDown(id: NodeId): void {
    this.connected.delete(id);
    for (const { peer, settle } of [...this.pending.values()]) if (peer === id) settle(undefined);
  }

  isConnected(peer: NodeId): boolean {
    return this.connected.has(peer);
  }

  call<Method extends RpcMethod>(
    peer: NodeId,
    method: Method,
    params: RpcParams<Method>,
    timeoutMs: number = limits.rpcTimeoutMs,
  ): Promise<RpcResult<Method>> {
    if (!this.connected.has(peer) || this.pending.size >= nodeLimits.pendingRpcsMax) {
      return Promise.resolve(undefined);
    }
    this.lastId = (this.lastId + 1) >>> 0;
    const id = this.lastId;
    return new Promise((resolve) => {
      const settle = (result: unknown) => {
        this.pending.delete(id);
        cancel();
        resolve(result as RpcResult<Method>);
      };
      const cancel = this.options.clock.after(timeoutMs, () => settle(undefined));
      this.pending.set(id, { peer, settle });
      const request = encodeRpcRequest({ id, method, params: JSON.stringify(params) });
      if (!this.options.send(peer, request)) settle(undefined);
    });
  }

  callLeader<Method extends RpcMethod>(
    method: Method,
    params: RpcParams<Method>,
    timeoutMs?: number,
  ): Promise<RpcResult<Method>> {
    const leader = this.options.leader();
    if (leader === null) return Promise.resolve(undefined);
    if (leader !== this.options.self) return this.call(leader, method, params, timeoutMs);
    return this.options.handle(method, params) as Promise<RpcResult<Method>>;
  }

  async callAll<Method extends RpcMethod>(
    method: Method,
    params: RpcParams<Method>,
    timeoutMs?: number,
  ): Promise<RpcResults<Method>> {
    const peers = [...this.connected];
    const calls = peers.map((peer) => this.call(peer, method, params, timeoutMs));
    const results = await Promise.all(calls);
    return new Map(peers.map((peer, at) => [peer, results[at]]));
  }

  /** @throws TgError PROTOCOL if the request is malformed. */
  receivedRequest(from: NodeId, reader: ByteReader): void {
    const { id, method, params } = decodeRpcRequest(reader);
    const respond = (text: string) => void this.options.send(from, encodeRpcResponse(id, text));
    this.responseTo(method, params).then(respond, () => respond(''));
  }

  receivedResponse(from: NodeId, reader: ByteReader): void {
    const { id, text } = decodeRpcResponse(reader);
    const call = this.pending.get(id);
    if (call?.peer === from) call.settle(text === '' ? undefined : JSON.parse(text));
  }

  /** Returns the result as JSON, or an empty string if there is none or it is too long. */
  private async responseTo(method: string, params: string): Promise<string> {
    const result = await this.options.handle(method, JSON.parse(params));
    const text = result === undefined ? '' : JSON.stringify(result);
    return text.length > nodeLimits.rpcResponseLengthMax ? '' : text;
  }
}
