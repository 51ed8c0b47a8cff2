/**
 * Writes directly to a socket's file descriptor, bypassing its stream. A stream needs the bytes to
 * stay unchanged until its callback runs. Here the caller learns immediately how much the kernel
 * took, so it can send from a buffer that is about to be reused.
 */
import { writeSync, writevSync } from 'node:fs';
import type { Socket } from 'node:net';
import { isEncrypted } from './tls/is-encrypted.js';

/** A socket's internal handle. Its descriptor is negative on Windows, and once it is closed. */
interface WithHandle {
  readonly _handle?: { readonly fd?: number } | null;
}

/**
 * Sends as much as the system accepts at once, and returns the number of bytes. Pass the others to
 * write() of the socket. It returns 0 for sockets with TLS, and while earlier bytes are waiting.
 */
export function writeNow(socket: Socket & WithHandle, parts: readonly Uint8Array[]): number {
  return attempt(socket, writeParts, parts, parts.length);
}

/** Like writeNow(), for the first `length` bytes of a buffer. */
export function writeFirstNow(
  socket: Socket & WithHandle,
  bytes: Uint8Array,
  length: number,
): number {
  return attempt(socket, writeFirst, bytes, length);
}

const writeFirst = (fd: number, bytes: Uint8Array, length: number) =>
  writeSync(fd, bytes, 0, length);
const writeParts = (fd: number, parts: readonly Uint8Array[], count: number) =>
  count === 1 ? writeSync(fd, parts[0]!) : writevSync(fd, parts);

function attempt<T>(
  socket: Socket & WithHandle,
  write: (fd: number, what: T, count: number) => number,
  what: T,
  count: number,
): number {
  if (socket.writableLength > 0 || isEncrypted(socket)) return 0;
  const fd = socket._handle?.fd ?? -1;
  if (fd < 0) return 0;
  try {
    return write(fd, what, count);
  } catch {
    // Either the system accepts no more bytes now, or write() will fail too and report it.
    return 0;
  }
}

/** Returns the parts after the first `sent` bytes. */
export function partsAfter<P extends Uint8Array>(parts: readonly P[], sent: number): readonly P[] {
  let at = 0;
  let skipped = sent;
  while (at < parts.length && skipped >= parts[at]!.length) skipped -= parts[at++]!.length;
  if (skipped === 0) return parts.slice(at);
  return [parts[at]!.subarray(skipped) as P, ...parts.slice(at + 1)];
}
