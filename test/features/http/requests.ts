/** What the tests of HTTP do at a node again and again. */

import { once } from 'node:events';
import http from 'node:http';
import { expect } from 'vitest';
import { type Cluster, type ScenarioNode, until } from '../../harness/scenario/index.js';
import { pendingAt } from '../../harness/scenario/situations.js';

/** Begins a request on a connection of its own. The caller sends the body and ends it. */
export function beginRequest(
  node: ScenarioNode,
  path: string,
  options: http.RequestOptions = {},
): http.ClientRequest {
  const agent = node.newAgent({ keepAlive: true });
  return http.request({ host: '127.0.0.1', port: node.httpPort, path, agent, ...options });
}

/** Sends a GET and resolves when the head of the answer has arrived. */
export async function responseTo(
  node: ScenarioNode,
  path: string,
  headers: http.OutgoingHttpHeaders = {},
): Promise<http.IncomingMessage> {
  const [response] = await once(beginRequest(node, path, { headers }).end(), 'response');
  return response as http.IncomingMessage;
}

/** Sends a GET, expects the status 200, and returns the JSON of the answer. */
export async function getJson<T>(
  node: ScenarioNode,
  path: string,
  headers: http.OutgoingHttpHeaders = {},
): Promise<T> {
  const { status, body } = await node.http('GET', path, { headers });
  expect([status, body.toString()]).toEqual([200, expect.any(String)]);
  return JSON.parse(body.toString());
}

/** Runs commands over HTTP, one after the other, and expects that none fails. */
export async function runAll(node: ScenarioNode, ...commands: readonly (readonly string[])[]) {
  for (const command of commands) {
    const { status, body } = await node.http('POST', '/', { body: JSON.stringify(command) });
    expect([status, body.toString()]).toEqual([200, expect.any(String)]);
  }
}

/** Pauses the followers, so that the leader can answer nothing. The result resumes them. */
export function holdAnswers({ followers }: Cluster): () => void {
  for (const follower of followers) follower.pause();
  return () => {
    for (const follower of followers) follower.resume();
  };
}

export const untilPending = (node: ScenarioNode) => until(() => pendingAt(node) > 0);
