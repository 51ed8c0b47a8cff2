/** Sends one request to another shard on behalf of the current user, and reads the response. */

import type { Exchange } from '../exchange.js';
import { delivered, onAnswerEnd } from './delivery.js';
import { senderOf } from './forwarded-socket.js';
import { proofOf } from './logins.js';
import { NoAnswer, type OtherShards, type Sender } from './other-shards.js';

export interface Outgoing {
  readonly method: string;
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array;
  /** True if the request goes to that shard because of its keys. It is then not forwarded again. */
  readonly isRouted: boolean;
  /** True if the request contains a blocking command. */
  readonly mayBlock?: boolean;
}

export interface Answer {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  /** Read it to its end, or leave the loop, so that the connection is released. */
  readonly body: AsyncIterable<Buffer>;
}

function senderFor({ server, request, caller }: Exchange, isRouted: boolean): Sender {
  const before = senderOf(request);
  if (before !== null) return { ...before, isRouted };
  const { login } = caller.client.session;
  const { remoteAddress: address = '', remotePort: port = 0 } = request.socket;
  const proof = proofOf(server, request, login);
  const { isOfConsole } = caller;
  const user = login.user.name;
  return { user, proof, isOfConsole, address, port, isRouted, sendsReceipt: true };
}

/** Throws NoAnswer if the shard doesn't respond. Reading the body can throw it too. */
export async function askShard(
  exchange: Exchange,
  shards: OtherShards,
  shard: string,
  { method, url, headers, body, isRouted, mayBlock = false }: Outgoing,
): Promise<Answer> {
  const { client } = exchange.caller;
  // Once a login has been revoked, we can no longer tell which credentials to forward.
  if (!client.isAuthenticated) throw new NoAnswer('the login has ended', { mayHaveRun: false });
  const fields = Object.entries({ ...headers, 'content-length': body.length });
  const lines = [`${method} ${url} HTTP/1.0`, ...fields.map((field) => field.join(': '))];
  const pieces = shards.send(shard, {
    sender: senderFor(exchange, isRouted),
    bytes: [Buffer.from(`${lines.join('\r\n')}\r\n\r\n`, 'latin1'), body],
    // If the request chose its shard with the query parameter `shard`, a 503 may also come from a
    // script that returned an error after writing.
    mayRepeat: isRouted || method === 'GET',
    isWanted() {
      client.markActive();
      // Keep waiting for a write even after CLIENT KILL or a logout, to learn its outcome.
      return (
        !exchange.request.socket.destroyed && !((method === 'GET' || mayBlock) && client.closed)
      );
    },
    onLeft: (run) => onAnswerEnd(exchange, run),
    delivered: () => delivered(exchange),
  });
  let first = Buffer.alloc(0);
  while (!first.includes('\r\n\r\n')) {
    const { value, done } = await pieces.next();
    if (done === true)
      throw new NoAnswer(`the shard ${shard} has sent no answer`, { mayHaveRun: true });
    first = Buffer.concat([first, value]);
  }
  const headEnd = first.indexOf('\r\n\r\n');
  const [statusLine, ...named] = first.toString('latin1', 0, headEnd).split('\r\n');
  const pairOf = (line: string, at = line.indexOf(':')) => [
    line.slice(0, at).toLowerCase(),
    line.slice(at + 1).trim(),
  ];
  return {
    status: Number(statusLine!.split(' ')[1]),
    headers: Object.fromEntries(named.map((line) => pairOf(line))),
    body: joined(first.subarray(headEnd + 4), pieces),
  };
}

async function* joined(first: Buffer, rest: AsyncGenerator<Buffer>): AsyncGenerator<Buffer> {
  try {
    yield first;
    yield* rest;
  } finally {
    await rest.return(undefined);
  }
}

/** Returns the text of an error answer. */
export async function errorIn({ status, body }: Answer, shard: string): Promise<string> {
  const pieces: Buffer[] = [];
  for await (const piece of body) pieces.push(piece);
  const { error } = JSON.parse(Buffer.concat(pieces).toString()) as { error: string };
  // Don't pass on a 401, because the browser would think that it was logged out of this node.
  if (status === 401) return `NOPERM the shard ${shard} does not accept this login: ${error}`;
  if (/^[A-Z]{2,} /.test(error)) return error;
  const code = status === 503 ? 'TRYAGAIN' : status >= 500 ? 'UNCERTAIN' : 'ERR';
  return `${code} the shard ${shard} says: ${error}`;
}

/** Returns the error reply for a missing answer, and throws any other exception again. */
export function failureText(error: unknown, isRead: boolean): string {
  if (!(error instanceof NoAnswer)) throw error;
  return error.mayHaveRun && !isRead
    ? `UNCERTAIN ${error.message}: it may or may not take effect`
    : `CLUSTERDOWN ${error.message}; nothing was done`;
}

/**
 * Returns true for a real redirect. The slot must match too, because a script that has already
 * written may return its own error that starts with MOVED.
 */
export const isMoved = (text: string, slot: number) => text.startsWith(`MOVED ${slot} `);
export const movesTooOften = 'TRYAGAIN the shards do not agree yet on the owner; nothing was done';

/** Returns the shard to try next, after `tries` attempts have been answered with MOVED. */
export async function nextOwner(
  { server }: Exchange,
  shards: OtherShards,
  moved: string,
  tries: number,
): Promise<string> {
  if (tries > 1) await new Promise<void>((resolve) => server.clock.after(movedPauseMs, resolve));
  return shards.targetOf(moved) ?? shards.ownerOf(Number(moved.split(' ')[1]));
}

/** When two shards redirect to each other, this pause gives them time to agree on the owner. */
const movedPauseMs = 100;
