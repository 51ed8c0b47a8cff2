/** Converts between bytes and texts that have one char per byte. */
import { textOfBytes } from '../../resp/args.js';

export { textOfBytes };

export function latin1Bytes(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length);
  for (let at = 0; at < text.length; at++) bytes[at] = text.charCodeAt(at);
  return bytes;
}

export function latin1Text(bytes: Uint8Array): string {
  return textOfBytes(bytes, 0, bytes.length);
}

const textPieceBytes = 4096;

/** Transforms a text in pieces, because a regex replacement keeps all its matches in memory. */
export function mapPieces(text: string, change: (piece: string) => string): string {
  if (text.length <= textPieceBytes) return change(text);
  let changed = '';
  for (let at = 0; at < text.length; at += textPieceBytes) {
    changed += change(text.slice(at, at + textPieceBytes));
  }
  return changed;
}
