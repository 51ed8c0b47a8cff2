/**
 * Remote procedure calls between the nodes of a cluster. `RpcMethods` is the table of all methods,
 * and the compiler checks both callers and handlers against it. Raft doesn't use these calls.
 */
import type { UncertainWrites } from './leadership-history.js';
import type { CheckAnswer, CheckRequest } from './verification.js';

/**
 * Code above this directory adds its own rows with `declare module`, next to their handlers, so the
 * core doesn't depend on any feature.
 *
 * Parameters and results travel as JSON, and the peer may run an adjacent release. Never rename a
 * method or a field, and make new fields optional. The types aren't checked at runtime, so validate
 * anything that another release might send in a different shape.
 */
export interface RpcMethods {
  'lost-writes': { params: null; result: UncertainWrites };
  /** Asks the leader how many replicas have stored the log up to an index, for WAIT. */
  'replicas-with': { params: number; result: number };
  /**
   * Announces that a Sentinel client has asked for the replicas and is about to connect to one.
   * `params` identifies the client by its library's name and its host. Under `cluster-enabled no`,
   * a follower may call itself a master, but it tells this client that it is a replica
   * (server/shown-role.ts).
   */
  'replica-reader': { params: readonly string[]; result: true };
  /** Asks the leader for a consistency check. */
  'check-request': { params: CheckRequest; result: CheckAnswer };
}

export type RpcMethod = keyof RpcMethods;
export type RpcParams<Method extends RpcMethod> = RpcMethods[Method]['params'];

/**
 * Undefined means that there was no result: the peer is disconnected, too slow, doesn't know the
 * method or declined to answer, or the call exceeded a limit in node/limits.ts. The call may still
 * have taken effect.
 */
export type RpcResult<Method extends RpcMethod> = RpcMethods[Method]['result'] | undefined;

export type RpcResults<Method extends RpcMethod> = ReadonlyMap<string, RpcResult<Method>>;

export type RpcHandlers = {
  readonly [Method in RpcMethod]?: (
    params: RpcParams<Method>,
  ) => RpcResult<Method> | Promise<RpcResult<Method>>;
};

/** Runs the handler for a method that a peer has named. Returns undefined if there is none. */
export function dispatchRpc(handlers: RpcHandlers, method: string, params: unknown): unknown {
  if (!Object.hasOwn(handlers, method)) return undefined;
  return handlers[method as RpcMethod]!(params as never);
}

/** Calls methods on the other members. `timeoutMs` defaults to `limits.rpcTimeoutMs`. */
export interface PeerRpc {
  isConnected(peer: string): boolean;
  call<Method extends RpcMethod>(
    peer: string,
    method: Method,
    params: RpcParams<Method>,
    timeoutMs?: number,
  ): Promise<RpcResult<Method>>;
  /** Calls the node that this node believes to be the leader, which may be this node itself. */
  callLeader<Method extends RpcMethod>(
    method: Method,
    params: RpcParams<Method>,
    timeoutMs?: number,
  ): Promise<RpcResult<Method>>;
  /** Calls every connected peer, and returns the results by node ID. */
  callAll<Method extends RpcMethod>(
    method: Method,
    params: RpcParams<Method>,
    timeoutMs?: number,
  ): Promise<RpcResults<Method>>;
}
