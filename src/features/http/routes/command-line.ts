/**
 * Implements `POST /v1/command`, which runs one command for an interactive prompt like redis-cli's.
 * The JSON response preserves Redis's reply types, so that the prompt can tell a status from a
 * string or an integer.
 */

import { wordJson } from '../../../move/json/utf8-text.js';
import type { Reply } from '../../../resp/reply.js';
import type { Word } from '../../../resp/words.js';
import { throwIfError } from '../ask.js';
import { type Exchange, sendText } from '../exchange.js';
import { RoutedCommands } from '../forwarding/commands.js';
import { HttpError } from '../http-error.js';
import { httpLimits } from '../limits.js';
import type { Route } from '../route.js';
import type { CommandReply } from '../shapes/command.js';
import { bodyOf, commandFrom } from './commands.js';
import { databaseParameter, leaderErrors, select } from './keys.js';

/** Number of values of a reply that one iteration writes as JSON. */
const commandRepliesPerIteration = 2000;

const invalidArgument = () =>
  new HttpError(400, 'ERR an argument must be a string, or {"base64": "..."} if it is not UTF-8');

function wordOf(value: unknown): Word {
  if (typeof value === 'string') return value;
  const { base64 } = Object(value) as { base64?: unknown };
  if (typeof base64 !== 'string') throw invalidArgument();
  const bytes = Buffer.from(base64, 'base64');
  if (bytes.toString('base64') !== base64) throw invalidArgument();
  return bytes;
}

const isArray = (reply: Reply): reply is readonly Reply[] => Array.isArray(reply);

function oneOf(reply: Buffer | string | null | Error): CommandReply {
  if (reply === null) return null;
  if (typeof reply === 'string') return { integer: reply };
  return reply instanceof Error ? { error: reply.message } : wordJson(reply);
}

/** Yields the JSON of a reply, one piece for each value in it. */
function* jsonOf(reply: Reply): Generator<string> {
  if (!isArray(reply)) return yield JSON.stringify(oneOf(reply));
  yield '[';
  for (const [at, each] of reply.entries()) {
    if (at > 0) yield ',';
    yield* jsonOf(each);
  }
  yield ']';
}

/**
 * Builds the JSON of a reply, and lets other clients be served in between. Each value takes about
 * two pieces, as commas are pieces too.
 */
async function wholeJson({ server }: Exchange, reply: Reply): Promise<string> {
  const pieces: string[] = [];
  for (const piece of jsonOf(reply)) {
    pieces.push(piece);
    if (pieces.length % (2 * commandRepliesPerIteration) !== 0) continue;
    await new Promise<void>((resolve) => server.clock.nextIteration(resolve));
  }
  return pieces.join('');
}

async function runCommand(exchange: Exchange): Promise<void> {
  const { response, server } = exchange;
  const command = commandFrom(await bodyOf(exchange), wordOf);
  await select(exchange);
  const begunMs = server.clock.monotonicMs();
  const routed = new RoutedCommands(exchange);
  const reply = throwIfError(await routed.one(command));
  const ms = Math.round((server.clock.monotonicMs() - begunMs) * 100) / 100;
  const { replyBytes: bytes, saidStatus } = routed;
  const figures = `"bytes":${bytes},"ms":${ms}`;
  const isShort = bytes <= httpLimits.commandReplyBytesMax;
  const json = saidStatus
    ? JSON.stringify({ status: String(reply) })
    : isShort && (await wholeJson(exchange, reply));
  const answer = json === false ? `{${figures}}` : `{"reply":${json},${figures}}`;
  sendText(response, 200, 'application/json', answer);
}

export const commandLineRoutes: readonly Route[] = [
  {
    method: 'POST',
    path: '/v1/command',
    operation: 'runCommand',
    allowsProvisional: true,
    gives: { shape: 'CommandAnswer' },
    about:
      'Runs one command, given as an array of its arguments. In arguments and replies, text is ' +
      'a string and other bytes are {"base64": "..."}. {"status"}, {"integer"} and {"error"} ' +
      'are the other reply types of Redis. Commands that need their own connection are refused.',
    access: 'user',
    parameters: [databaseParameter],
    body: {
      type: 'application/json',
      schema: {
        type: 'array',
        minItems: 1,
        items: {
          oneOf: [
            { type: 'string' },
            { type: 'object', properties: { base64: { type: 'string' } }, required: ['base64'] },
          ],
        },
      },
    },
    answers: {
      200: 'Done. The reply is in `reply`, unless it is longer than 2 MiB.',
      409: 'Not done: the value has another type.',
      413: 'Not done: the command is too long.',
      421: 'Not done: another node is the leader.',
      507: 'Not done: the memory is full and no key may be evicted.',
      ...leaderErrors,
    },
    handle: runCommand,
  },
];
