/**
 * Lets parts store their state in a snapshot as latin1 text. The text is split into numbered
 * chunks, each with a checksum.
 */

import { agreedLimits } from '../../agreed-limits.js';
import { textOfBytes } from '../bytes/latin1.js';
import { CHUNK_HEADER_BYTES, checksum, corrupt } from '../keyspace/snapshots/snapshot-format.js';
import type { PartView } from './part.js';

const chunkChars = agreedLimits.snapshotChunkBytes / 2;

/**
 * Returns a view that writes `texts`, with `count` as its summary. The texts must no longer change.
 */
export function tableView(kind: number, count: number, texts: Iterable<string>): PartView {
  const chunks = textChunks(kind, texts);
  return { summary: count === 0 ? null : String(count), next: () => chunks.next().value ?? null };
}

/** Concatenates the texts and splits them into chunks, without regard to their boundaries. */
function* textChunks(
  kind: number,
  texts: Iterable<string>,
): Generator<Uint8Array, undefined, void> {
  let text = '';
  let chunks = 0;
  for (const each of texts) {
    text += each;
    for (; text.length >= chunkChars; text = text.slice(chunkChars)) {
      yield textChunk(kind, text.slice(0, chunkChars), chunks++);
    }
  }
  if (text !== '') yield textChunk(kind, text, chunks);
}

/** Reassembles the text from the chunks that tableView() wrote. */
export class ChunkedText {
  private readonly texts: string[] = [];

  constructor(private readonly kind: number) {}

  /** Implements `PartRestorer.take`. */
  take(bytes: Uint8Array): boolean {
    const text = textInChunk(this.kind, bytes, this.texts.length);
    if (text !== null) this.texts.push(text);
    return text !== null;
  }

  get text(): string {
    return this.texts.join('');
  }
}

/** Encodes one chunk. `nth` is its position among the chunks of this kind, starting at 0. */
export function textChunk(kind: number, text: string, nth: number): Uint8Array {
  const words = new Int32Array(CHUNK_HEADER_BYTES / 4 + 1 + Math.ceil(text.length / 4));
  const bytes = new Uint8Array(words.buffer);
  const start = CHUNK_HEADER_BYTES + 4;
  for (let at = 0; at < text.length; at++) bytes[start + at] = text.charCodeAt(at);
  const payload = words.subarray(CHUNK_HEADER_BYTES / 4);
  payload[0] = text.length;
  words.set([kind, nth, 0, checksum(payload)]);
  return bytes;
}

/** Decodes a chunk, verifying its checksum and position. Returns null if it is of another kind. */
export function textInChunk(kind: number, bytes: Uint8Array, nth: number): string | null {
  const aligned = bytes.byteOffset % 4 === 0 ? bytes : new Uint8Array(bytes);
  const words = new Int32Array(aligned.buffer, aligned.byteOffset, aligned.length >> 2);
  if (words[0] !== kind) return null;
  const payload = words.subarray(CHUNK_HEADER_BYTES / 4);
  if (words[3] !== checksum(payload)) throw corrupt('checksum');
  if (words[1] !== nth) throw corrupt('order of texts');
  const start = CHUNK_HEADER_BYTES + 4;
  return textOfBytes(aligned, start, start + payload[0]!);
}
