/**
 * Requests between nodes for reports on the whole cluster, such as connected clients or metrics.
 * The cluster works without the answers. A node that does not answer in time, or does not know
 * the request, counts as silent.
 */
import {
  decodeRpcRequest,
  decodeRpcResponse,
  encodeRpcRequest,
  encodeRpcResponse,
} from '../../codec/application.js';
import type { ByteReader } from '../../codec/byte-cursor.js';
import type { PeerRpc } from '../../group/membership.js';
import { limits } from '../../limits.js';
import type { Clock } from '../../ports.js';
import type { NodeId } from '../../raft/types.js';
import { nodeLimits } from '../limits.js';

export interface RpcEndpointOptions {
  readonly self: NodeId;
  readonly clock: Pick<Clock, 'after'>;
  /** Returns null if no leader is known. */
  readonly leader: () => NodeId | null;
  /** Returns false if the message was certainly not sent. */
  readonly send: (to: NodeId, payload: Uint8Array) => boolean;
  /** Returns this node's answer. A rejection means that there is none. */
  readonly answer: (about: string, details: unknown) => Promise<unknown>;
}

interface Asked {
  readonly to: NodeId;
  readonly answered: (answer: unknown) => void;
}

export class RpcEndpoint implements PeerRpc {
  /** The connected peers. */
  private readonly peers = new Set<NodeId>();
  private readonly asked = new Map<number, Asked>();
  private lastId = 0;

  constructor(private readonly options: RpcEndpointOptions) {}

  peerUp(id: NodeId): void {
    this.peers.add(id);
  }

  peerDown(id: NodeId): void {
    this.peers.delete(id);
    for (const { to, answered } of [...this.asked.values()]) if (to === id) answered(undefined);
  }

  isConnected(id: NodeId): boolean {
    return this.peers.has(id);
  }

  call(
    to: NodeId,
    about: string,
    details: unknown = null,
    msMax: number = limits.rpcTimeoutMs,
  ): Promise<unknown> {
    if (!this.peers.has(to) || this.asked.size >= nodeLimits.pendingRpcsMax) {
      return Promise.resolve(undefined);
    }
    this.lastId = (this.lastId + 1) >>> 0;
    const id = this.lastId;
    return new Promise((resolve) => {
      const answered = (answer: unknown) => {
        this.asked.delete(id);
        cancel();
        resolve(answer);
      };
      const cancel = this.options.clock.after(msMax, () => answered(undefined));
      this.asked.set(id, { to, answered });
      const question = encodeRpcRequest({ id, method: about, params: JSON.stringify(details) });
      if (!this.options.send(to, question)) answered(undefined);
    });
  }

  callLeader(about: string, details: unknown = null, msMax?: number): Promise<unknown> {
    const leader = this.options.leader();
    if (leader === null) return Promise.resolve(undefined);
    if (leader === this.options.self) return this.options.answer(about, details);
    return this.call(leader, about, details, msMax);
  }

  async callAll(
    about: string,
    details: unknown = null,
    msMax?: number,
  ): Promise<ReadonlyMap<NodeId, unknown>> {
    const ids = [...this.peers];
    const answers = await Promise.all(ids.map((id) => this.call(id, about, details, msMax)));
    return new Map(ids.map((id, at) => [id, answers[at]]));
  }

  /** Handles a request of a peer. @throws TgError PROTOCOL if it is damaged. */
  receivedRequest(from: NodeId, reader: ByteReader): void {
    const { id, method: about, params: details } = decodeRpcRequest(reader);
    const reply = (text: string) => void this.options.send(from, encodeRpcResponse(id, text));
    this.answerTo(about, details).then(reply, () => reply(''));
  }

  receivedResponse(from: NodeId, reader: ByteReader): void {
    const { id, text } = decodeRpcResponse(reader);
    const asked = this.asked.get(id);
    if (asked?.to === from) asked.answered(text === '' ? undefined : JSON.parse(text));
  }

  private async answerTo(about: string, details: string): Promise<string> {
    const answer = await this.options.answer(about, JSON.parse(details));
    const text = answer === undefined ? '' : JSON.stringify(answer);
    return text.length > nodeLimits.rpcResponseLengthMax ? '' : text;
  }
}
