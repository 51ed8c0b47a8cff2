/** Three real nodes that serve HTTP, and a port for a fourth. */
import { expect } from 'vitest';
import { type Answer, exchange, type Sent } from '../scenario/http.js';
import { freePorts, TestCluster } from './clusters.js';

export interface HttpCluster {
  readonly cluster: TestCluster;
  readonly ports: ReadonlyMap<string, number>;
  urlOf(id: string): string;
  /**
   * Sends a request to a node, and repeats it while the answer is 503. Then nothing was done, as
   * there was no leader for more than a second.
   */
  send(id: string, method: string, path: string, options?: Sent): Promise<Answer>;
  /** Runs commands at a node, one after the other, and expects that none fails. */
  run(id: string, ...commands: readonly (readonly string[])[]): Promise<void>;
}

export async function startHttpCluster(set: readonly string[] = []): Promise<HttpCluster> {
  const free = await freePorts(4);
  const ports = new Map(free.map((port, at) => [`n${at + 1}`, port]));
  const cluster = await TestCluster.start({ set, httpPort: (id) => ports.get(id)! });
  const send: HttpCluster['send'] = async (id, method, path, options = {}) => {
    for (;;) {
      const answer = await exchange({ port: ports.get(id)!, method, path, ...options });
      if (answer.status !== 503) return answer;
    }
  };
  const run: HttpCluster['run'] = async (id, ...commands) => {
    for (const command of commands) {
      const { status, body } = await send(id, 'POST', '/', { body: JSON.stringify(command) });
      expect([status, body.toString()]).toEqual([200, expect.any(String)]);
    }
  };
  return { cluster, ports, urlOf: (id) => `http://127.0.0.1:${ports.get(id)}`, send, run };
}
