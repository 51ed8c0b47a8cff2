/**
 * Reads and writes keys under /v1/keys. The body is the value itself. Long values are transferred
 * in pieces, at the speed of the client. An ETag is the version of the key, which WATCH compares
 * too: it changes with every change of the key and is the same at all nodes.
 */
import type { OutgoingHttpHeaders, ServerResponse } from 'node:http';
import { jsonOfDump, membersOfDump } from '../../../move/json/collection-json.js';
import type { Reply } from '../../../resp/reply.js';
import { commandOf, type Word } from '../../../resp/words.js';
import { typeOfDump } from '../../../statemachine/api/values.js';
import { ask, askIfAllowed, nullIfDenied, throwIfError } from '../ask.js';
import type { Caller, PieceTaker } from '../caller.js';
import { isExcluded, isMatched, onlyVersionIn, tagOf } from '../conditions.js';
import { type Exchange, sendNoContent } from '../exchange.js';
import { busy, HttpError } from '../http-error.js';
import type { Parameter, Route } from '../route.js';
import type { CollectionAnswer } from '../shapes/keys.js';

export const noSuchKey = () => new HttpError(404, 'no such key');
const hasChanged = () => new HttpError(412, 'precondition failed; nothing was done');
const noVersion = () =>
  new HttpError(403, 'NOPERM this condition requires permission to run WATCH on the key');
const noDump = () =>
  new HttpError(
    403,
    'NOPERM a value that is not a string requires permission to run DUMP on the key; ' +
      'add +dump to the user, or send a command of its type to POST /',
  );
export const databaseParameter: Parameter = {
  name: 'db',
  type: 'integer',
  about: 'The number of the database. The default is 0.',
};
/** The OpenAPI descriptions of the errors that occur when the cluster has no working leader. */
export const leaderErrors = {
  503: 'Not done: no leader is known, or the node is busy. Try again.',
  504: 'The leader was lost in the meantime. The request may or may not take effect.',
} as const;

/** The media type in which a string key's value is sent and received. */
const bytesType = 'application/octet-stream';

/** Selects the database that the query names. */
export async function select({ caller, query }: Exchange): Promise<void> {
  const database = query.number('db') ?? 0;
  if (database !== caller.client.database) await ask(caller, 'SELECT', String(database));
}

/** Writes a value that is too long for one piece to the response, as it is read. */
class ValueToResponse implements PieceTaker {
  isBegun = false;
  private isDiscarded = false;
  /** Bytes of the value that are still to be written. */
  private left = 0;
  /** Null until the headers are known. */
  private headers: OutgoingHttpHeaders | null = null;

  constructor(
    private readonly response: ServerResponse,
    /** Makes the caller pass on more pieces. */
    private readonly goOn: () => void,
  ) {
    response.on('drain', goOn);
  }

  begin(headers: OutgoingHttpHeaders): void {
    this.headers = headers;
    this.goOn();
  }

  /** Drains the value without sending it. Otherwise, it would block the client's later commands. */
  discard(): void {
    this.isDiscarded = true;
    this.goOn();
  }

  get isFull(): boolean {
    if (this.isDiscarded) return false;
    return this.headers === null || this.response.writableNeedDrain;
  }

  take(pieces: readonly Buffer[]): void {
    if (this.isDiscarded) return;
    for (const piece of pieces) this.write(this.isBegun ? piece : this.afterLength(piece));
  }

  /** Removes the RESP header `$LENGTH\r\n` from the first bytes. */
  private afterLength(piece: Buffer): Buffer {
    const lineEnd = piece.indexOf('\r\n');
    this.left = Number(piece.toString('latin1', 1, lineEnd));
    this.isBegun = true;
    this.response.writeHead(200, { ...this.headers, 'content-length': this.left });
    return piece.subarray(lineEnd + 2);
  }

  /** Writes a piece without the line end after the value. */
  private write(piece: Buffer): void {
    const part = piece.subarray(0, this.left);
    this.left -= part.length;
    this.response.write(part);
  }
}

/** Returns the TTL headers: `expires` in seconds, and `ttl-ms` for clients that need it exactly. */
function ttlHeaders(ttlMs: number, nowMs: number): OutgoingHttpHeaders {
  return ttlMs < 0 ? {} : { 'ttl-ms': ttlMs, expires: new Date(nowMs + ttlMs).toUTCString() };
}

/**
 * Returns the version of a watched key. 0 means that the key does not exist, null that the user may
 * not run WATCH.
 */
export async function versionOf(
  caller: Caller,
  watched: Promise<Reply>,
  key: Buffer,
): Promise<number | null> {
  const { session } = caller.client;
  const version = nullIfDenied(await watched) === null ? null : session.watchedVersion(key);
  session.unwatch();
  return version;
}

/** Returns true if the key's prefix is past its deadline. Call it after a read of the key. */
function isHidden({ server, caller, named }: Exchange): boolean {
  const keyspace = server.group.keyspace();
  return keyspace.relayed.hides(commandOf(named.key!), 0, caller.client.database, keyspace.nowMs);
}

async function getKey(exchange: Exchange): Promise<void> {
  const { caller, request, response, named } = exchange;
  await select(exchange);
  const key = named.key!;
  const isHead = request.method === 'HEAD';
  // The version is read first. If the value changes in between, the tag is older than the value,
  // never newer.
  const watched = askIfAllowed(exchange, 'watch', key);
  const ttl = askIfAllowed(exchange, 'pttl', key);
  const headers: OutgoingHttpHeaders = {
    'content-type': bytesType,
    'cache-control': 'no-cache',
    // The value may be HTML of any origin and must not run as a page of this server.
    'content-security-policy': "default-src 'none'; sandbox",
  };
  const pieces = new ValueToResponse(response, () => caller.resume());
  const askValue = () => caller.ask(commandOf(isHead ? 'STRLEN' : 'GET', key), pieces);
  // With conditions the value is read after they are checked, because a long value may not be
  // needed.
  const { 'if-match': match, 'if-none-match': none } = request.headers;
  const early = match === undefined && none === undefined ? askValue() : null;
  let version: number | null;
  let ttlMs: number;
  try {
    version = await versionOf(caller, watched, key);
    ttlMs = Number(nullIfDenied(await ttl) ?? -1);
  } catch (error) {
    // Consume the outstanding replies instead of closing the client. If the error is MOVED, this
    // request still needs the client, because it continues on another shard.
    pieces.discard();
    await Promise.all([ttl, early]);
    throw error;
  }
  if (version) headers.etag = tagOf(version);
  Object.assign(headers, ttlHeaders(ttlMs, exchange.server.clock.wallMs()));
  if (version === null && match !== undefined) throw noVersion();
  // GET misses by itself, but these answers don't depend on it.
  if (version && early === null && isHidden(exchange)) throw noSuchKey();
  if (version && !isMatched(version, request.headers)) throw hasChanged();
  if (version && isExcluded(version, request.headers)) {
    return void response.writeHead(304, headers).end();
  }
  pieces.begin(headers);
  const reply = await (early ?? askValue());
  const found = isWrongType(reply) ? await collectionAt(exchange, reply) : throwIfError(reply);
  if (isWrongType(reply)) headers['content-type'] = 'application/json; charset=utf-8';
  if (pieces.isBegun) return void response.end();
  if (found === null || ttlMs === -2 || (isHead && (version === 0 || isHidden(exchange))))
    throw noSuchKey();
  const length = Buffer.isBuffer(found) ? found.length : Number(found);
  response.writeHead(200, { ...headers, 'content-length': length });
  response.end(Buffer.isBuffer(found) ? found : undefined);
}

/** Longer values are not converted to JSON, which would block the node. */
const jsonBytesMax = 256 * 1024;

const isWrongType = (reply: Reply): reply is Error =>
  reply instanceof Error && reply.message.startsWith('WRONGTYPE ');

/**
 * Returns a non-string value as JSON, or null if the key no longer exists. Throws `refusal` if the
 * client only accepts bytes, and HttpError 403 if the user may not run DUMP on the key.
 */
async function collectionAt(exchange: Exchange, refusal: Error): Promise<Buffer | null> {
  const { caller, named, request, server } = exchange;
  if (request.headers.accept === bytesType) throwIfError(refusal);
  const command = commandOf('DUMP', named.key!);
  if (caller.client.user.check(server.table.named('dump')!, command) !== null) throw noDump();
  const payload = throwIfError(await caller.ask(command)) as Buffer | null;
  if (payload === null) return null;
  const isLong = payload.length > jsonBytesMax;
  const value = isLong ? null : jsonOfDump(payload);
  const { group } = server;
  const answer = {
    type: typeOfDump(payload)!.name,
    ...(value === null ? { base64: payload.toString('base64') } : { value }),
    ...(value === null && !isLong
      ? { members: membersOfDump(payload, group.clockMs + group.keyspace().wallAheadMs) }
      : {}),
  } as CollectionAnswer;
  return Buffer.from(JSON.stringify(answer));
}

/** Returns the arguments of SET for the TTL. */
function ttlArguments({ query }: Exchange): readonly string[] {
  const [seconds, ms] = [query.number('ttl'), query.number('px')];
  const given = [
    ...(seconds === null ? [] : [['EX', String(seconds)]]),
    ...(ms === null ? [] : [['PX', String(ms)]]),
    ...(query.flag('keepttl') ? [['KEEPTTL']] : []),
  ];
  if (given.length > 1) throw new HttpError(400, 'only one of ttl, px and keepttl can be given');
  return given[0] ?? [];
}

/**
 * Returns the argument of SET that has the same effect as the condition headers, or null if there
 * is none.
 */
function wordFor({ request }: Exchange): 'NX' | 'XX' | null {
  const { 'if-match': match, 'if-none-match': none } = request.headers;
  if (match === '*' && none === undefined) return 'XX';
  return none === '*' && match === undefined ? 'NX' : null;
}

/**
 * Returns the version that the key must still have when it is changed. Throws HttpError 412 if the
 * conditions do not hold.
 */
async function versionFor({ caller, named, request }: Exchange): Promise<number> {
  const only = onlyVersionIn(request.headers);
  if (only !== null) return only;
  const key = named.key!;
  const version = await versionOf(caller, caller.ask(commandOf('WATCH', key)), key);
  if (version === null) throw noVersion();
  const holds = isMatched(version, request.headers) && !isExcluded(version, request.headers);
  if (!holds) throw hasChanged();
  return version;
}

/** Runs the command only if the key has this version. Returns null if it has another one. */
async function onlyAt(
  caller: Caller,
  key: Buffer,
  version: number,
  command: ReturnType<typeof commandOf>,
): Promise<Reply> {
  // If MULTI failed, the command after it would run without the condition.
  await ask(caller, 'MULTI');
  caller.client.session.watch(key, version);
  const [queued, done] = await Promise.all([caller.ask(command), caller.ask(commandOf('EXEC'))]);
  throwIfError(queued);
  const answers = throwIfError(done) as readonly Reply[] | null;
  return answers === null ? null : throwIfError(answers[0]!);
}

/**
 * Runs the command if the conditions in the headers hold. `isChecked` means that the command checks
 * them itself. Throws HttpError 412.
 */
async function change(
  exchange: Exchange,
  isChecked: boolean,
  command: ReturnType<typeof commandOf>,
): Promise<Reply> {
  const { caller, named, request } = exchange;
  const { 'if-match': match, 'if-none-match': none } = request.headers;
  const isFree = isChecked || (match === undefined && none === undefined);
  const reply = isFree
    ? throwIfError(await caller.ask(command))
    : await onlyAt(caller, named.key!, await versionFor(exchange), command);
  if (reply !== null) return reply;
  // A null reply means that nothing was written. That normally means a failed condition (412). But
  // if we checked If-None-Match ourselves and there is no If-Match, it only shows that the key
  // changed after our check. The new version may satisfy the condition too, so ask the client to
  // retry.
  throw isFree || match !== undefined ? hasChanged() : busy('the key was changed in the meantime');
}

async function putKey(exchange: Exchange): Promise<void> {
  const { response, bodies, named, server } = exchange;
  const word = wordFor(exchange);
  const after: readonly Word[] = [...(word === null ? [] : [word]), ...ttlArguments(exchange)];
  const before = ['SET', named.key!];
  const command = await bodies.command(exchange, before, after, server.live.bulkBytesMax);
  await select(exchange);
  await change(exchange, word !== null, command);
  sendNoContent(response);
}

async function deleteKey(exchange: Exchange): Promise<void> {
  const { response, named } = exchange;
  await select(exchange);
  const mustExist = wordFor(exchange) === 'XX';
  const count = await change(exchange, mustExist, commandOf('DEL', named.key!));
  if (Number(count) === 0) throw mustExist ? hasChanged() : noSuchKey();
  sendNoContent(response);
}

async function expireKey(exchange: Exchange): Promise<void> {
  const { caller, response, named, query } = exchange;
  const [seconds, ms] = [query.number('ttl'), query.number('px')];
  if ((seconds === null) === (ms === null)) {
    throw new HttpError(400, 'either ttl (seconds) or px (ms) is required; 0 removes the TTL');
  }
  await select(exchange);
  const mustExist = wordFor(exchange) === 'XX';
  const key = named.key!;
  const ttl = ms ?? seconds!;
  const words =
    ttl === 0 ? ['PERSIST', key] : [ms === null ? 'EXPIRE' : 'PEXPIRE', key, String(ttl)];
  const done = await change(exchange, mustExist, commandOf(...words));
  // PERSIST returns 0 for a key without a TTL too.
  const isThere = Number(done) === 1 || (ttl === 0 && Number(await ask(caller, 'EXISTS', key)));
  if (!isThere) throw mustExist ? hasChanged() : noSuchKey();
  sendNoContent(response);
}

const keyPath = '/v1/keys/{key}';
const conditions: readonly Parameter[] = [
  {
    name: 'If-Match',
    type: 'string',
    about: 'Only if the key has one of these tags from `ETag`. `*` means that it must exist.',
  },
  {
    name: 'If-None-Match',
    type: 'string',
    about: 'Only if the key has none of these tags. `*` means that it must not exist.',
  },
];

export const keyRoutes: readonly Route[] = [
  {
    method: 'GET',
    path: keyPath,
    operation: 'getKey',
    about:
      'Returns the value: a string as bytes, other types as JSON with `type` and `value`, as in ' +
      'an export, unless `Accept` is `application/octet-stream`. If fields expire or strings are ' +
      'not UTF-8, `members` and `base64` take the place of `value`. HEAD returns only the headers.',
    access: 'user',
    onlyCommands: true,
    parameters: [databaseParameter],
    headers: conditions,
    gives: {
      type: bytesType,
      shape: 'CollectionAnswer',
      headers: [
        { name: 'ETag', type: 'string', about: 'The version of the key.' },
        { name: 'Ttl-Ms', type: 'integer', about: 'The TTL in ms, if the key has one.' },
      ],
    },
    answers: {
      200: 'The value. `ETag` is its version, `Ttl-Ms` its TTL.',
      304: 'The key still has a version that `If-None-Match` names.',
      403: 'The user has no permission, or not for DUMP, which other types than strings need.',
      404: 'There is no such key.',
      409: 'The value is not a string, and the client accepts only bytes.',
      412: 'The condition in `If-Match` does not hold.',
      ...leaderErrors,
    },
    handle: getKey,
  },
  {
    method: 'PUT',
    path: keyPath,
    operation: 'setKey',
    about:
      'Sets the value to the body, also if the key has a value of another type. Without ttl, ' +
      'px or keepttl the key does not expire.',
    access: 'user',
    onlyCommands: true,
    parameters: [
      { name: 'ttl', type: 'integer', least: 1, about: 'The TTL in seconds.' },
      { name: 'px', type: 'integer', least: 1, about: 'The TTL in ms.' },
      { name: 'keepttl', type: 'boolean', about: 'Keeps the current TTL.' },
      databaseParameter,
    ],
    headers: conditions,
    body: { type: bytesType },
    answers: {
      204: 'Done.',
      412: 'Not done: the condition in `If-Match` or `If-None-Match` does not hold.',
      413: 'Not done: the body is longer than `proto-max-bulk-len`.',
      507: 'Not done: the memory is full and no key may be evicted.',
      ...leaderErrors,
    },
    handle: putKey,
  },
  {
    method: 'DELETE',
    path: keyPath,
    operation: 'deleteKey',
    about: 'Deletes the key.',
    access: 'user',
    onlyCommands: true,
    parameters: [databaseParameter],
    headers: conditions,
    answers: {
      204: 'Done.',
      404: 'There is no such key.',
      412: 'Not done: the condition in `If-Match` or `If-None-Match` does not hold.',
      ...leaderErrors,
    },
    handle: deleteKey,
  },
  {
    method: 'POST',
    path: `${keyPath}/expire`,
    operation: 'expireKey',
    about: 'Sets the TTL of the key; 0 removes it.',
    access: 'user',
    onlyCommands: true,
    parameters: [
      { name: 'ttl', type: 'integer', about: 'The TTL in seconds.' },
      { name: 'px', type: 'integer', about: 'The TTL in ms.' },
      databaseParameter,
    ],
    headers: conditions,
    answers: {
      204: 'Done.',
      404: 'There is no such key.',
      412: 'Not done: the condition in `If-Match` or `If-None-Match` does not hold.',
      ...leaderErrors,
    },
    handle: expireKey,
  },
];
