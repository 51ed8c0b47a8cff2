/**
 * Streams JSON that contains key names. A name can be hundreds of megabytes long, so it is encoded
 * and sent in pieces, and other clients are served in between.
 */
import type { ServerResponse } from 'node:http';
import type { Clock } from '../../ports.js';
import { encodePart } from './percent.js';

/** A key with the other fields of its JSON object. */
export interface NamedRow<Fields extends object = object> {
  readonly key: Uint8Array;
  readonly fields: Fields;
}

/** Names are encoded in parts of this length. */
const partBytes = 64 * 1024;
/** Output is buffered until it has at least this many characters. */
export const sentAtOnceMin = 64 * 1024;

/**
 * Yields a JSON object without its closing brace: the percent-encoded key, then the other fields.
 */
export function* openObject({ key, fields }: NamedRow): Generator<string> {
  yield '{"key":"';
  for (let at = 0; at < key.length; at += partBytes) {
    yield encodePart(key.subarray(at, at + partBytes));
  }
  const others = JSON.stringify(fields).slice(1, -1);
  yield others === '' ? '"' : `",${others}`;
}

/** Yields a JSON object that has the rows in field `name`, followed by the other fields. */
export function* jsonOfRows(
  name: string,
  rows: readonly NamedRow[],
  fields: object,
): Generator<string> {
  yield `{"${name}":[`;
  for (const [at, row] of rows.entries()) {
    if (at > 0) yield ',';
    yield* openObject(row);
    yield '}';
  }
  yield `],${JSON.stringify(fields).slice(1)}\n`;
}

/**
 * Writes all pieces except the last characters, which it returns. It waits while the client cannot
 * receive more, and serves other clients in between.
 */
export async function writePieces(
  response: ServerResponse,
  clock: Pick<Clock, 'nextIteration'>,
  pieces: Iterable<string>,
): Promise<string> {
  let text = '';
  for (const piece of pieces) {
    text += piece;
    if (text.length < sentAtOnceMin) continue;
    response.write(text);
    text = '';
    if (response.writableNeedDrain) await drained(response);
    else await new Promise<void>((resolve) => clock.nextIteration(resolve));
    if (response.destroyed) return '';
  }
  return text;
}

/** Resolves when the client can receive more, or has disconnected. */
export async function drained(response: ServerResponse): Promise<void> {
  if (!response.writableNeedDrain || response.destroyed) return;
  await new Promise<void>((resolve) => {
    const done = () => {
      response.off('drain', done).off('close', done);
      resolve();
    };
    response.on('drain', done).on('close', done);
  });
}

/** Sends a JSON answer that may be long. */
export async function sendJsonPieces(
  response: ServerResponse,
  clock: Pick<Clock, 'nextIteration'>,
  pieces: Iterable<string>,
): Promise<void> {
  response.setHeader('content-type', 'application/json');
  response.setHeader('cache-control', 'no-store');
  // Node.js adds the length if this is the whole answer.
  response.end(await writePieces(response, clock, pieces));
}
