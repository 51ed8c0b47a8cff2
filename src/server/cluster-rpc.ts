/**
 * The requests that nodes send each other about their state, so that any node can show the whole
 * cluster. Each request has a name, under which its handler is added. Requests and responses are
 * JSON.
 */
import { assert } from '../errors.js';
import type { PeerRpc } from '../group/membership.js';
import type { Answerer } from './extension.js';

export class ClusterRpc {
  private readonly answers = new Map<string, Answerer>();

  constructor(
    private readonly nodeId: string,
    private readonly peerRpc: PeerRpc,
  ) {}

  register(answers: Readonly<Record<string, Answerer>>): void {
    for (const [about, answer] of Object.entries(answers)) {
      assert(!this.answers.has(about), `two answers to the request ${about}`);
      this.answers.set(about, answer);
    }
  }

  /** Resolves to undefined if this version does not know the request. */
  async handle(about: string, details: unknown): Promise<unknown> {
    return this.answers.get(about)?.(details);
  }

  /**
   * Sends a request to another node, or answers it here if `id` is this node. Resolves to undefined
   * if there is no response.
   */
  call(id: string, about: string, details: unknown = null): Promise<unknown> {
    return id === this.nodeId ? this.handle(about, details) : this.peerRpc.call(id, about, details);
  }

  /**
   * Returns the responses of this node and of all others; undefined for each node that did not
   * respond.
   */
  async callAll(
    about: string,
    details: unknown = null,
    msMax?: number,
  ): Promise<ReadonlyMap<string, unknown>> {
    const [own, others] = await Promise.all([
      this.handle(about, details),
      this.peerRpc.callAll(about, details, msMax),
    ]);
    return new Map([[this.nodeId, own], ...others]);
  }
}
