/**
 * Exports keys as lines of JSON, as fast as the client reads them. A string is written as text, and
 * other values as in collection-json.ts. Values that are long or not UTF-8 are written as base64:
 * the bytes of a string, and the payload of DUMP for other types.
 */

import type { ServerResponse } from 'node:http';
import { jsonOfDump } from '../../../move/json/collection-json.js';
import { utf8TextOf } from '../../../move/json/utf8-text.js';
import { ReplyBuffer } from '../../../resp/reply-buffer.js';
import type { StreamedReply } from '../../../resp/reply-sink.js';
import { ReadableKeys } from '../../../server/acl/readable-keys.js';
import { remainingTtlMs } from '../../../server/remaining-ttl.js';
import type { Server } from '../../../server/server.js';
import { streamingBuffer } from '../../../server/streaming-buffer.js';
import { Protection, type StreamedView } from '../../../statemachine/api/keys.js';
import { type HeldValue, isTree, typeOfValue } from '../../../statemachine/api/values.js';
import { type Exchange, sendNoContent } from '../../http/exchange.js';
import { HttpError } from '../../http/http-error.js';
import {
  drained,
  type NamedRow,
  openObject,
  sentAtOnceMin,
  writePieces,
} from '../../http/long-json.js';
import { encodePart } from '../../http/percent.js';
import type { Route } from '../../http/route.js';
import { databaseParameter, leaderErrors, select } from '../../http/routes/keys.js';
import { beginStream } from '../../http/streamed.js';
import { keyOf } from '../key-scans/key-stats.js';
import type { ScanParts } from './key-pages.js';
import { startKeyScan } from './key-pages.js';

/** A multiple of three bytes, which base64 encodes without padding. */
const pieceBytes = 3 * 64 * 1024;

function valueAt(keyspace: StreamedView, record: number): Buffer {
  const start = keyspace.valueStart(record);
  const { buffer, byteOffset } = keyspace.valueBuffer(record);
  return Buffer.from(buffer, byteOffset + start, keyspace.valueLength(record));
}

/** The bytes of a long string, piece by piece. */
function* piecesOf(value: HeldValue): Generator<Buffer> {
  try {
    for (let at = 0; at < value.length; at += pieceBytes) {
      const piece = value.view(at, Math.min(at + pieceBytes, value.length));
      yield Buffer.from(piece.buffer, piece.byteOffset, piece.length);
    }
  } finally {
    value.release();
  }
}

/** The payload in a long reply to DUMP, piece by piece, without the length and the line end. */
function* piecesOfDump(dump: StreamedReply): Generator<Buffer> {
  const reply = new ReplyBuffer();
  let left = -1;
  try {
    while (left !== 0) {
      dump.next(reply);
      for (const part of reply.takeParts()) {
        const from = left < 0 ? part.indexOf('\r\n') + 2 : 0;
        if (left < 0) left = Number(part.toString('latin1', 1, from - 2));
        const bytes = part.subarray(from, from + left);
        left -= bytes.length;
        yield bytes;
      }
      // DUMP hasn't produced any output yet. Yield an empty piece, so that other work can run.
      if (left < 0) yield Buffer.alloc(0);
    }
  } finally {
    dump.close();
  }
}

/** Encodes pieces of any length as one base64 text. */
function* base64Of(pieces: Iterable<Buffer>): Generator<string> {
  let rest: Buffer = Buffer.alloc(0);
  for (const piece of pieces) {
    const bytes = rest.length === 0 ? piece : Buffer.concat([rest, piece]);
    const whole = bytes.length - (bytes.length % 3);
    rest = bytes.subarray(whole);
    yield bytes.toString('base64', 0, whole);
  }
  yield rest.toString('base64');
}

/** Copies the key, because the keyspace may reuse its memory before it is sent. */
const copyOf = ({ key, fields }: NamedRow): NamedRow => ({ key: new Uint8Array(key), fields });

class Lines {
  /** The parts of the last line if it is long. They are encoded while they are sent. */
  private long: readonly Iterable<string>[] = [];
  private text = '';

  constructor(
    private readonly response: ServerResponse,
    private readonly server: Pick<Server, 'clock' | 'group'>,
  ) {}

  /**
   * Adds the line of a key. Returns false if no more lines may be added before send() has finished.
   */
  add(keyspace: StreamedView, record: number): boolean {
    const start = keyspace.keyStart(record);
    const key = keyspace.keyBuffer(record).subarray(start, start + keyspace.keyLength(record));
    const ttlMs = remainingTtlMs(this.server.group, record);
    const { name: type } = typeOfValue(keyspace, record);
    // A collection that replaced such a string is protected too, but no import could restore that.
    const isProtected =
      type === 'string' && keyspace.protections.reasonOf(record) === Protection.untilDue;
    const marks = {
      ...(isProtected && { noEvict: true }),
      ...(keyspace.protections.isBlessed(record) && { blessed: true }),
      ...(keyspace.isMarkedReloadable(record) && { reloadable: true }),
    };
    const row = { key, fields: { keyEncoding: 'percent', type, ttlMs, ...marks } };
    if (isTree(keyspace.typeOf(record))) return this.addCollection(row, keyspace, record);
    if (keyspace.valueLength(record) > pieceBytes) {
      return this.addLong(row, piecesOf(keyspace.streamedReads.holdValue(record)));
    }
    const bytes = valueAt(keyspace, record);
    return this.addShort(row, utf8TextOf(bytes), bytes);
  }

  private addCollection(row: NamedRow, keyspace: StreamedView, record: number): boolean {
    const reply = streamingBuffer();
    typeOfValue(keyspace, record).dump(keyspace, record, reply);
    if (reply.nextLate !== null) return this.addLong(row, piecesOfDump(reply.nextLate));
    const bulk = reply.take()!;
    const payload = bulk.subarray(bulk.indexOf('\r\n') + 2, -2);
    return this.addShort(row, jsonOfDump(payload), payload);
  }

  private addLong(row: NamedRow, pieces: Generator<Buffer>): boolean {
    this.long = [openObject(copyOf(row)), [',"base64":"'], base64Of(pieces), ['"}\n']];
    return false;
  }

  /** `value` is null if only base64 can express it. */
  private addShort({ key, fields }: NamedRow, value: unknown, bytes: Buffer): boolean {
    const content = value === null ? { base64: bytes.toString('base64') } : { value };
    if (key.length > pieceBytes) {
      this.long = [openObject(copyOf({ key, fields: { ...fields, ...content } })), ['}\n']];
      return false;
    }
    this.text += `${JSON.stringify({ key: encodePart(key), ...fields, ...content })}\n`;
    return this.text.length < sentAtOnceMin;
  }

  /** Sends the lines and waits until the client can receive more. */
  async send(): Promise<void> {
    const { long, response, server, text } = this;
    this.long = [];
    this.text = '';
    response.write(text);
    await drained(response);
    // Start every part even if the client has disconnected, so that it releases the value it holds.
    for (const part of long) response.write(await writePieces(response, server.clock, part));
  }
}

/**
 * Returns a test for keys that an export cannot contain: those that only DUMP can read, if the user
 * lacks permission for it.
 */
export function undumpable({ caller, server }: Exchange) {
  const dumpable = new ReadableKeys(caller.client.user, server.table.named('dump')!);
  return (keyspace: StreamedView, record: number): boolean => {
    if (!isTree(keyspace.typeOf(record))) return false;
    const start = keyspace.keyStart(record);
    return !dumpable.has(keyspace.keyBuffer(record), start, start + keyspace.keyLength(record));
  };
}

/**
 * Throws HttpError 403 if the export would leave out keys. Returns false if the client has
 * disconnected.
 */
async function canExportAll(exchange: Exchange<ScanParts>): Promise<boolean> {
  const { caller, request, parts } = exchange;
  const { user } = caller.client;
  if (user.unrestricted) return true;
  const isLeftOut = undumpable(exchange);
  let found: string | null = null;
  const visit = (keyspace: StreamedView, record: number) => {
    if (!isLeftOut(keyspace, record)) return;
    const name = encodePart(keyOf(keyspace, record).subarray(0, 100));
    found = `'${name}' is a ${typeOfValue(keyspace, record).name}`;
    scan.rest();
  };
  const scan = await startKeyScan(exchange, visit, { permittedCommand: 'get' });
  const isConnected = await parts.keyScans.schedule(scan, () => request.socket.destroyed);
  if (found === null) return isConnected;
  throw new HttpError(
    403,
    `NOPERM the export would not contain all keys: ${found}, and the user has no permission to ` +
      "run DUMP on it; add 'type=string' to export only strings",
  );
}

async function exportKeys(exchange: Exchange<ScanParts>): Promise<void> {
  const { caller, request, response, server, parts } = exchange;
  await select(exchange);
  const { user } = caller.client;
  const { changedIndex } = user;
  if (!(await canExportAll(exchange))) return;
  const lines = new Lines(response, server);
  const isLeftOut = undumpable(exchange);
  let isWhole = true;
  const scan = await startKeyScan(
    exchange,
    (keyspace, record) => {
      if (isLeftOut(keyspace, record)) isWhole = false;
      else if (lines.add(keyspace, record)) return;
      scan.rest();
    },
    { permittedCommand: 'get' },
  );
  if (request.method === 'HEAD') return sendNoContent(response);
  server.securityLog.record('export-started', caller.client, { by: 'http' });
  while (!scan.isWhole) {
    if (!(await parts.keyScans.schedule(scan, () => request.socket.destroyed))) return;
    // Delay the headers until the first lines are ready, so that we can still respond with an
    // error.
    if (!response.headersSent) {
      beginStream(response, 'application/x-ndjson', {
        'content-disposition': 'attachment; filename="keys.ndjson"',
      });
    }
    // Keys that the user may not read any more, or that were set since the check, would be missing
    // from an answer that looks complete.
    if (!isWhole || user.changedIndex !== changedIndex) response.destroy();
    // Call this even on a destroyed response, because it releases the value of a long line.
    await lines.send();
    if (response.destroyed) return;
  }
  response.end();
}

export const exportRoutes: readonly Route<ScanParts>[] = [
  {
    method: 'GET',
    path: '/v1/export',
    beginsWithRead: true,
    operation: 'exportKeys',
    about:
      'All keys that match, as lines of JSON: `key`, percent-encoded as in a path, which ' +
      '`keyEncoding` says, `type`, `ttlMs`, `noEvict` if NOEVICT protects a string, ' +
      '`blessed` if BLESS protects the key, ' +
      '`reloadable` if a string is marked as such, and the value as `value`, or as ' +
      '`base64` if it is long or not UTF-8. For types other than strings, `base64` is what DUMP ' +
      'returns, and the user needs permission for it. Keys are read one after the other, not ' +
      'all at the same moment. The answer is cut off if the permissions of the user change.',
    access: 'user',
    rights: ['get', 'scan'],
    parameters: [
      { name: 'match', type: 'string', about: 'Only keys that match this pattern, as in KEYS.' },
      { name: 'type', type: 'string', about: 'Only values of this type.' },
      databaseParameter,
    ],
    gives: { type: 'application/x-ndjson' },
    answers: {
      200: 'The lines.',
      403: 'The user has no permission, or not for DUMP, which some of the keys need.',
      ...leaderErrors,
    },
    handle: exportKeys,
  },
];
