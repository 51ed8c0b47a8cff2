/** Converts between bytes and texts that have one char per byte. */
import { charsOf } from '../../resp/args.js';

export function latin1Bytes(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length);
  for (let at = 0; at < text.length; at++) bytes[at] = text.charCodeAt(at);
  return bytes;
}

export function latin1Text(bytes: Uint8Array): string {
  return textOfBytes(bytes, 0, bytes.length);
}

const textPieceBytes = 4096;
/** V8 keeps a longer concatenation as a chain of its parts, with 32 bytes for each link. */
const flatTextBytes = 12;

export function textOfBytes(bytes: Uint8Array, start: number, end: number): string {
  let text = '';
  if (end - start <= flatTextBytes) {
    for (let at = start; at < end; at++) text += String.fromCharCode(bytes[at]!);
    return text;
  }
  for (let at = start; at < end; at += textPieceBytes) {
    text += charsOf(bytes.subarray(at, Math.min(end, at + textPieceBytes)));
  }
  return text;
}

/** Changes a text piece by piece, because a replacement holds all of its matches in memory. */
export function mapPieces(text: string, change: (piece: string) => string): string {
  if (text.length <= textPieceBytes) return change(text);
  let changed = '';
  for (let at = 0; at < text.length; at += textPieceBytes) {
    changed += change(text.slice(at, at + textPieceBytes));
  }
  return changed;
}
