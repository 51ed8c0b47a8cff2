/**
 * Runs any command with the requests and answers of the Upstash REST API, so that its SDKs work
 * unchanged: a single command as a JSON array or as a path, a pipeline, or a transaction.
 */
import { limits } from '../../../limits.js';
import type { Args } from '../../../resp/args.js';
import type { Reply } from '../../../resp/reply.js';
import { commandOf, commandOfAll, type Word } from '../../../resp/words.js';
import { throwIfError } from '../ask.js';
import { type Exchange, sendText } from '../exchange.js';
import { RoutedCommands } from '../forwarding/commands.js';
import { HttpError } from '../http-error.js';
import { httpLimits } from '../limits.js';
import { decodePart } from '../percent.js';
import { base64JsonOf, jsonOf } from '../reply-json.js';
import type { Body, Method, Route, Schema } from '../route.js';
import { syncWith } from '../sync-token.js';

/**
 * Commands that change the state of a connection or wait for messages. They are refused, because a
 * request has no connection of its own.
 */
const forConnections: ReadonlySet<string> = new Set([
  'auth',
  'hello',
  'quit',
  'reset',
  'select',
  'readonly',
  'readwrite',
  'asking',
  'multi',
  'exec',
  'discard',
  'watch',
  'unwatch',
  'himport',
  'monitor',
  'sync',
  'replconf',
  'subscribe',
  'psubscribe',
  'ssubscribe',
  'unsubscribe',
  'punsubscribe',
  'sunsubscribe',
]);
/** Subcommands of CLIENT that do not change the state of the connection. */
const ofClient: ReadonlySet<string> = new Set([
  'list',
  'kill',
  'info',
  'id',
  'help',
  'pause',
  'unpause',
  'unblock',
  'getname',
]);

function refuseConnectionCommands(args: Args): void {
  // Decode at most 100 bytes, which is more than any name in the lists above.
  const name = args.text(0, 100).toLowerCase();
  const isOther =
    name === 'client' && args.count > 1 && !ofClient.has(args.text(1, 100).toLowerCase());
  if (!forConnections.has(name) && !isOther) return;
  throw new HttpError(
    400,
    `ERR ${name.toUpperCase()} needs a connection of its own and cannot be used over HTTP`,
  );
}

function wordOf(value: unknown): string {
  if (typeof value === 'string') return value;
  if (typeof value === 'number' && Number.isInteger(value) && !Number.isSafeInteger(value)) {
    throw new HttpError(400, 'ERR JSON cannot represent this number exactly: send it as a string');
  }
  if (typeof value !== 'object') return String(value);
  try {
    if (!isTooDeep(value)) return JSON.stringify(value);
  } catch (error) {
    // Depending on the version of Node.js, the stack may overflow before our limit is reached.
    if (!(error instanceof RangeError)) throw error;
  }
  throw new HttpError(400, 'ERR an argument is nested too deeply: send it as a string');
}

function isTooDeep(value: unknown): boolean {
  let level = [value].filter(isContainer);
  for (let depth = 1; level.length > 0; depth++) {
    if (depth > httpLimits.httpNestingMax) return true;
    const next: object[] = [];
    for (const container of level) {
      const members = Array.isArray(container) ? container : Object.values(container);
      for (const member of members) if (isContainer(member)) next.push(member);
    }
    level = next;
  }
  return false;
}

function isContainer(value: unknown): value is object {
  return typeof value === 'object' && value !== null;
}

export function commandFrom(value: unknown, toWord: (value: unknown) => Word = wordOf): Args {
  if (!Array.isArray(value) || value.length === 0) {
    throw new HttpError(400, 'ERR a command must be an array with its name and arguments');
  }
  if (value.length > limits.argumentsMax) {
    throw new HttpError(413, `ERR more than ${limits.argumentsMax} arguments`);
  }
  const command = commandOfAll(value.map(toWord));
  refuseConnectionCommands(command);
  return command;
}

export async function bodyOf(exchange: Exchange): Promise<unknown> {
  const bytes = Buffer.from(await exchange.bodies.read(exchange, limits.httpJsonBytesMax));
  try {
    return JSON.parse(bytes.toString());
  } catch (error) {
    throw new HttpError(400, `ERR the body is not valid JSON: ${(error as Error).message}`);
  }
}

async function commandsOf(exchange: Exchange): Promise<readonly Args[]> {
  const body = await bodyOf(exchange);
  if (!Array.isArray(body)) throw new HttpError(400, 'ERR the body must be an array of commands');
  if (body.length > httpLimits.httpCommandsMax) {
    throw new HttpError(413, `ERR more than ${httpLimits.httpCommandsMax} commands at once`);
  }
  return body.map((each) => commandFrom(each));
}

/** Returns the encoder for the format that the client accepts. */
function encoderFor({ request }: Exchange): (reply: Reply) => string {
  return request.headers['upstash-encoding'] === 'base64' ? base64JsonOf : (reply) => jsonOf(reply);
}

/**
 * Sends an answer with the log index that covers the command. A later request with this token sees
 * the effects of the command at any node.
 */
function sendWithToken(exchange: Exchange, json: string): void {
  const { caller, response, server } = exchange;
  const applied = server.report.raftNumbers().lastApplied;
  const token = String(Math.max(applied, caller.client.seenIndex));
  sendText(response, 200, 'application/json', json, { 'upstash-sync-token': token });
}

/** Runs a command and sends its reply. */
async function runOne(exchange: Exchange, command: Args): Promise<void> {
  await syncWith(exchange);
  const reply = throwIfError(await new RoutedCommands(exchange).one(command));
  sendWithToken(exchange, `{"result":${encoderFor(exchange)(reply)}}`);
}

async function runBody(exchange: Exchange): Promise<void> {
  await runOne(exchange, commandFrom(await bodyOf(exchange)));
}

/**
 * Runs a path such as /set/key/value?EX=100. The body, if any, is an argument between those of the
 * path and those of the query.
 */
async function runPath(exchange: Exchange): Promise<void> {
  const { request, bodies, query } = exchange;
  if (query.has('_token')) {
    throw new HttpError(
      401,
      'a token in the address ends up in logs: send it as Authorization: Bearer',
    );
  }
  const path = request.url!.split('?', 1)[0]!;
  const words: Word[] = path.slice(1).split('/').map(decodePart);
  const options = query.pairs.flatMap(([name, value]) =>
    value.length === 0 ? [name] : [name, value],
  );
  const hasBody =
    request.headers['content-length'] !== undefined ||
    request.headers['transfer-encoding'] !== undefined;
  const isEmpty = request.headers['content-length'] === '0';
  const command =
    hasBody && !isEmpty
      ? await bodies.command(exchange, words, options, exchange.server.live.bulkBytesMax)
      : commandOf(...words, ...options);
  refuseConnectionCommands(command);
  await runOne(exchange, command);
}

function eachAnswer(exchange: Exchange, replies: readonly Reply[]): string {
  const encode = encoderFor(exchange);
  const answers = replies.map((reply) =>
    reply instanceof Error ? `{"error":${jsonOf(reply)}}` : `{"result":${encode(reply)}}`,
  );
  return `[${answers.join(',')}]`;
}

async function runPipeline(exchange: Exchange): Promise<void> {
  const commands = await commandsOf(exchange);
  await syncWith(exchange);
  const replies = await new RoutedCommands(exchange).pipeline(commands);
  sendWithToken(exchange, eachAnswer(exchange, replies));
}

async function runTransaction(exchange: Exchange): Promise<void> {
  const commands = await commandsOf(exchange);
  await syncWith(exchange);
  const done = await new RoutedCommands(exchange).transaction(commands);
  const replies = throwIfError(done) as readonly Reply[];
  sendWithToken(exchange, eachAnswer(exchange, replies));
}

const answers = {
  200: 'The reply is in `result`.',
  400: 'The command is invalid or failed. `error` contains the reason.',
  403: 'The user has no permission.',
  503: 'Not done: no leader is known, or the node is busy. Try again.',
  504: 'The leader was lost in the meantime. The command may or may not take effect.',
} as const;

const syncToken = 'upstash-sync-token';

/** The fields that all routes of this file share. */
const shared = {
  access: 'user',
  onlyCommands: true,
  wantsToken: true,
  headers: [
    {
      name: 'Upstash-Encoding',
      type: 'string',
      about: '`base64`: all strings in the answer are base64-encoded, except a reply that is `OK`.',
    },
    {
      name: syncToken,
      type: 'string',
      about:
        'The token of an earlier answer. The request sees everything that was done before it, ' +
        'at any node.',
    },
  ],
  answers,
} as const satisfies Partial<Route>;

const givesToken = [
  { name: syncToken, type: 'string', about: 'The token for later requests.' },
] as const;

const pathRoute = (method: Method, body?: Body): Route => ({
  ...shared,
  method,
  path: '/{command...}',
  operation: `${method.toLowerCase()}CommandInPath`,
  about:
    'Runs one command. The segments of the path are its name and arguments. The body, if any, ' +
    'is the last argument.',
  gives: { shape: 'CommandResult', headers: givesToken },
  ...(body === undefined ? {} : { body }),
  handle: runPath,
});

const lastArgument: Body = {
  type: 'application/octet-stream',
  isOptional: true,
};
const command: Schema = { type: 'array', minItems: 1, items: {} };
const severalCommands: Schema = { type: 'array', items: command };

const bodyRoute = (
  path: string,
  operation: string,
  shape: 'CommandResult' | 'CommandResults',
  about: string,
  schema: Schema,
  handle: Route['handle'],
): Route => ({
  ...shared,
  method: 'POST',
  path,
  operation,
  about,
  gives: { shape, headers: givesToken },
  body: { type: 'application/json', schema },
  handle,
});

export const commandRoutes: readonly Route[] = [
  bodyRoute(
    '/',
    'runCommandArray',
    'CommandResult',
    'Runs one command, given as an array.',
    command,
    runBody,
  ),
  bodyRoute(
    '/pipeline',
    'runPipeline',
    'CommandResults',
    'Runs several commands, one after the other.',
    severalCommands,
    runPipeline,
  ),
  bodyRoute(
    '/multi-exec',
    'runTransaction',
    'CommandResults',
    'Runs several commands as one transaction.',
    severalCommands,
    runTransaction,
  ),
  pathRoute('GET'),
  pathRoute('POST', lastArgument),
  pathRoute('PUT', lastArgument),
];
