/** Sends the messages of a channel as server-sent events, in the format of the Upstash SDKs. */
import type { IncomingMessage } from 'node:http';
import type { Reply } from '../../../resp/reply.js';
import { ask } from '../ask.js';
import { type Exchange, sendNoContent } from '../exchange.js';
import type { Method, Route } from '../route.js';
import { aliveMs, beginStream } from '../streamed.js';

const lineBreak = /\r\n|\r|\n/;

/**
 * Formats the parts of a message, separated by commas. Each line becomes a `data` line, which
 * EventSource joins again.
 */
function eventOf(push: Reply): string {
  const lines = (push as readonly Reply[]).map(String).join(',').split(lineBreak);
  return `${lines.map((line) => `data: ${line}\n`).join('')}\n`;
}

/**
 * Formats a message for the Upstash SDKs. They take each `data` line for a complete message and
 * parse it as JSON. So line breaks in JSON, where they have no meaning, become spaces, and other
 * text with line breaks becomes a JSON string.
 */
function oneLineEventOf(push: Reply): string {
  const parts = [...(push as readonly Reply[])];
  const text = String(parts.pop());
  return eventOf([...parts, Buffer.from(lineBreak.test(text) ? oneLineOf(text) : text)]);
}

function oneLineOf(text: string): string {
  try {
    JSON.parse(text);
    return text.replace(/[\r\n]+/g, ' ');
  } catch {
    return JSON.stringify(text);
  }
}

/** Upstash SDKs send their own headers with each request. */
function isUpstashSdk({ headers }: IncomingMessage): boolean {
  return Object.keys(headers).some((name) => name.startsWith('upstash-'));
}

async function subscribe(exchange: Exchange, command: string): Promise<void> {
  const { caller, request, response, named } = exchange;
  // A HEAD request would wait forever, because it gets no events.
  if (request.method === 'HEAD') return sendNoContent(response);
  const encode = isUpstashSdk(request) ? oneLineEventOf : eventOf;
  const send = (push: Reply) => void response.write(encode(push));
  // While the client does not read, its messages wait like those of any subscriber.
  response.on('drain', caller.resume);
  // Messages may arrive together with the reply to the command.
  const early: Reply[] = [];
  caller.onPush = (push) => early.push(push);
  const over = new Promise<void>((resolve) => {
    caller.onClose = resolve;
  });
  // This also ends a subscription that is still waiting for its login to be confirmed.
  response.once('close', () => caller.end());
  const first = await ask(caller, command, named.channel!);
  request.resume();
  beginStream(response, 'text/event-stream');
  for (const each of [first, ...early]) send(each);
  caller.onPush = send;
  const endKeepAlive = exchange.server.clock.every(aliveMs, () => response.write(':\n\n'));
  await over;
  endKeepAlive();
  response.end();
}

function route(method: Method, path: string, command: string, about: string): Route {
  const operation = path === 'subscribe' ? 'subscribe' : 'subscribeToPattern';
  return {
    method,
    path: `/${path}/{channel}`,
    operation: method === 'GET' ? operation : `${operation}ByPost`,
    about,
    access: 'user',
    wantsToken: true,
    hasOwnClient: true,
    beginsWithRead: true,
    gives: { type: 'text/event-stream' },
    answers: { 200: 'Events, one for each message.' },
    handle: (exchange) => subscribe(exchange, command),
  };
}

export const subscriptionRoutes: readonly Route[] = (['GET', 'POST'] as const).flatMap((method) => [
  route(method, 'subscribe', 'SUBSCRIBE', 'The messages of a channel, as they arrive.'),
  route(method, 'psubscribe', 'PSUBSCRIBE', 'The messages of all channels that match a pattern.'),
]);
