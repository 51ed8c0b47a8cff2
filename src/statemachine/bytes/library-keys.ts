/**
 * Recognizes the keys that the client library stores for its own bookkeeping, so that statistics
 * can leave them out. Each has a NUL followed by a known word; see "What is stored" in
 * src/client/README.md. The application chooses the prefix, so the NUL can be anywhere in the key.
 */
import type { Args } from '../../resp/args.js';

const words = ['fills', 'load:', 'miss:', 'tag:', 'source:', 'line:', 'waits:', 'limit:', 'first'];

export function isLibraryKey(args: Args, index: number): boolean {
  const { bytes } = args;
  const end = args.end(index);
  for (let at = args.start(index); at < end; at++) {
    if (bytes[at] === 0 && startsWithWord(bytes, at + 1, end)) return true;
  }
  return false;
}

function startsWithWord(bytes: Uint8Array, start: number, end: number): boolean {
  for (const word of words) {
    let at = 0;
    while (at < word.length && start + at < end && bytes[start + at] === word.charCodeAt(at)) at++;
    if (at === word.length) return true;
  }
  return false;
}
