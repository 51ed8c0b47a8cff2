/**
 * Tracks whether a response has reached its HTTP client, so that other shards know whether to put
 * back the elements that they popped for it. One request may be waiting for many shards.
 */
import type { ServerResponse } from 'node:http';
import type { Exchange } from '../exchange.js';
import { httpLimits } from '../limits.js';
import { ForwardedSocket } from './forwarded-socket.js';

type OnEnd = (isSent: boolean) => void;

const watchers = new WeakMap<ServerResponse, Set<OnEnd>>();

/** Calls `run` when the answer is sent or its client has left. The result cancels that. */
export function onAnswerEnd({ request: { socket }, response }: Exchange, run: OnEnd): () => void {
  const all = watchers.get(response) ?? new Set();
  if (!watchers.has(response)) {
    watchers.set(response, all);
    const end = (isSent: boolean) => {
      for (const each of all) each(isSent);
      all.clear();
    };
    // Run before Node.js's own listener, which may close the connection.
    response.prependOnceListener('finish', () => end(socket.writable));
    response.once('close', () => end(false));
  }
  all.add(run);
  return () => all.delete(run);
}

export function delivered(exchange: Exchange): Promise<boolean> {
  const { socket } = exchange.request;
  const { clock } = exchange.server;
  if (!socket.writable) return Promise.resolve(false);
  if (socket instanceof ForwardedSocket) {
    socket.askForReceipt();
    return socket.delivered(clock);
  }
  return new Promise((resolve) => {
    const cancel = clock.after(httpLimits.undeliveredMsMax, () => resolve(socket.writable));
    onAnswerEnd(exchange, (isSent) => {
      cancel();
      resolve(isSent);
    });
  });
}
