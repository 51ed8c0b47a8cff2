/**
 * Runs the commands that another shard has forwarded. Both the request and the response use RESP,
 * which preserves binary values and large integers. Only forwarded requests can reach this route,
 * so it isn't in the route table.
 */
import { type Reply, ReplyReader } from '../../../resp/reply.js';
import { commandOfAll } from '../../../resp/words.js';
import { runTransaction } from '../ask.js';
import type { Exchange } from '../exchange.js';
import type { Route } from '../route.js';
import { select } from '../routes/keys.js';
import { syncWith } from '../sync-token.js';

export const forwardedCommandsPath = '/v1/forwarded-commands';

/** Adds the reply as RESP. Short parts are latin1 texts. */
function encode(reply: Reply, parts: (string | Buffer)[]): void {
  if (reply === null) parts.push('$-1\r\n');
  else if (typeof reply === 'string') parts.push(`:${reply}\r\n`);
  else if (reply instanceof Error) parts.push(Buffer.from(`-${reply.message}\r\n`));
  else if (Buffer.isBuffer(reply)) parts.push(`$${reply.length}\r\n`, reply, '\r\n');
  else {
    parts.push(`*${reply.length}\r\n`);
    for (const each of reply) encode(each, parts);
  }
}

function joined(parts: readonly (string | Buffer)[]): Buffer {
  const bytes = Buffer.allocUnsafe(parts.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const part of parts) {
    at += typeof part === 'string' ? bytes.write(part, at, 'latin1') : part.copy(bytes, at);
  }
  return bytes;
}

async function runCommands(exchange: Exchange): Promise<void> {
  const { bodies, caller, query, response, server } = exchange;
  const { buffer, byteOffset, length } = await bodies.read(exchange, server.live.queryBytesMax);
  const lists: (readonly Buffer[])[] = [];
  const reader = new ReplyReader((words) => lists.push(words as readonly Buffer[]));
  reader.take(Buffer.from(buffer, byteOffset, length));
  const commands = lists.map(commandOfAll);
  await select(exchange);
  await syncWith(exchange);
  const replies = query.flag('transaction')
    ? [await runTransaction(caller, commands)]
    : await Promise.all(commands.map((command) => caller.ask(command)));
  const parts: (string | Buffer)[] = [];
  const [only] = replies;
  if (replies.length === 1 && caller.saidStatus && Buffer.isBuffer(only)) {
    parts.push('+', only, '\r\n');
  } else for (const reply of replies) encode(reply, parts);
  const bytes = joined(parts);
  response.writeHead(200, { 'content-length': bytes.length }).end(bytes);
}

export const forwardedCommandsRoute: Route = {
  method: 'POST',
  path: forwardedCommandsPath,
  operation: 'runForwardedCommands',
  about: 'Runs commands that another shard has forwarded.',
  access: 'user',
  onlyCommands: true,
  answers: { 200: 'The replies.' },
  handle: runCommands,
};
