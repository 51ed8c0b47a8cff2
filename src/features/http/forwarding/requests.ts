/**
 * Passes whole requests to another shard: those for a key in their path, and those whose parameter
 * `shard` names it. The answer is streamed back as it is.
 */
import { limits } from '../../../limits.js';
import { slotOf } from '../../../statemachine/api/shards.js';
import type { Exchange } from '../exchange.js';
import { errorOfReply, HttpError, movedStatus } from '../http-error.js';
import { httpLimits } from '../limits.js';
import { drained } from '../long-json.js';
import { encodePart } from '../percent.js';
import { askShard, errorIn, failureText, isMoved, movesTooOften, nextOwner } from './answers.js';
import type { OtherShards } from './other-shards.js';

/**
 * The request headers that affect a response. The login is sent separately, and the origin has
 * already been checked on this node.
 */
const passedHeaders = /^(accept|if-match|if-none-match|last-event-id|upstash-.*)$/;

/** Runs a request for a key at the owner of its slot. `here` is its handler. */
export async function atOwner(
  exchange: Exchange,
  shards: OtherShards,
  key: Buffer,
  here: () => Promise<void> | void,
): Promise<void> {
  const slot = slotOf(key, 0, key.length);
  let shard = shards.ownerOf(slot);
  exchange.bodies.keep(exchange.request);
  for (let tries = 1; tries <= httpLimits.forwardTriesMax; tries++) {
    try {
      // The handler reads the body, so it can run only once.
      if (tries === 1 && shard === shards.own) return await here();
      return await pass(exchange, shards, shard, exchange.request.url!, true);
    } catch (error) {
      if (!(error instanceof HttpError) || !isMoved(error.message, slot)) throw error;
      shard = await nextOwner(exchange, shards, error.message, tries);
    }
  }
  throw errorOfReply(new Error(movesTooOften));
}

/**
 * Forwards the request to `shard`, or returns false if that is this shard. The URL is rebuilt from
 * `exchange.query`, from which the listener has already removed the `shard` parameter.
 */
export async function atChosenShard(exchange: Exchange, shard: string): Promise<boolean> {
  const { shards, request, query } = exchange;
  if (shards === null) {
    throw new HttpError(400, 'the parameter shard needs shards that share their users');
  }
  if (!shards.names.includes(shard)) {
    throw new HttpError(400, `shard must be one of ${shards.names.join(', ')}`);
  }
  if (shard === shards.own) return false;
  const pairs = query.pairs.map(([name, value]) => [Buffer.from(name), value].map(encodePart));
  const url = `${request.url!.split('?', 1)[0]}?${pairs.map((pair) => pair.join('=')).join('&')}`;
  await pass(exchange, shards, shard, url, false);
  return true;
}

/** Forwards the request and streams the response back. */
async function pass(
  exchange: Exchange,
  shards: OtherShards,
  shard: string,
  url: string,
  isRouted: boolean,
): Promise<void> {
  const { bodies, request, response, server } = exchange;
  const method = request.method!;
  const bodyBytesMax = isRouted ? server.live.bulkBytesMax : limits.httpJsonBytesMax;
  const body = bodies.readBefore(request) ?? (await bodies.read(exchange, bodyBytesMax));
  const passed = Object.entries(request.headers).filter(([name]) => passedHeaders.test(name));
  const headers = Object.fromEntries(passed.map(([name, value]) => [name, String(value)]));
  try {
    const answer = await askShard(exchange, shards, shard, {
      method,
      url,
      headers,
      body,
      isRouted,
    });
    // atOwner() follows a MOVED reply.
    if (answer.status === 401 || answer.status === movedStatus) {
      const text =
        method === 'HEAD' ? await textOfHead(answer, exchange) : await errorIn(answer, shard);
      throw errorOfReply(new Error(text));
    }
    const { connection: _, date: __, ...kept } = answer.headers;
    response.writeHead(answer.status, kept);
    // A stream of events may have nothing to say for a long time.
    if (kept['content-length'] === undefined) response.flushHeaders();
    for await (const piece of answer.body) {
      response.write(piece);
      await drained(response);
      if (response.destroyed) return;
    }
    response.end();
  } catch (error) {
    if (error instanceof HttpError) throw error;
    throw errorOfReply(new Error(failureText(error, method === 'GET' || method === 'HEAD')));
  }
}

/** Reconstructs the error from the status, because a response to HEAD has no body. */
async function textOfHead(
  { status, body }: { readonly status: number; readonly body: AsyncIterable<Buffer> },
  { named: { key = Buffer.alloc(0) } }: Exchange,
): Promise<string> {
  for await (const _ of body);
  return status === movedStatus ? `MOVED ${slotOf(key, 0, key.length)} ` : 'NOPERM';
}
