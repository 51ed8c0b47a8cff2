/** Converts between bytes and texts that have one char per byte. */
import { charsOf } from '../../resp/args.js';

export function latin1Bytes(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length);
  for (let at = 0; at < text.length; at++) bytes[at] = text.charCodeAt(at);
  return bytes;
}

export function latin1Text(bytes: Uint8Array): string {
  let text = '';
  for (const byte of bytes) text += String.fromCharCode(byte);
  return text;
}

const textPieceBytes = 4096;

export function textOfBytes(bytes: Uint8Array, start: number, end: number): string {
  let text = '';
  for (let at = start; at < end; at += textPieceBytes) {
    text += charsOf(bytes.subarray(at, Math.min(end, at + textPieceBytes)));
  }
  return text;
}
