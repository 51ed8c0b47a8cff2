/**
 * Runs single commands on keys with /v1/command, at the shard that has the keys. Arguments and
 * replies preserve every byte.
 */
import type {
  CommandAnswer,
  CommandReply,
  CommandWord,
} from '../../src/features/http/shapes/command.js';
import { change, type Outcome, readJson, readOnlyRefusal } from './api.js';
import { keyOfBytes, keyText, shortened, shown, textOf } from './bytes.js';

export function wordOf(bytes: Uint8Array): CommandWord {
  const text = textOf(bytes);
  if (text !== null) return text;
  let chars = '';
  for (const byte of bytes) chars += String.fromCharCode(byte);
  return { base64: btoa(chars) };
}

export function bytesOfWord(word: CommandWord): Uint8Array<ArrayBuffer> {
  if (typeof word === 'string') return new TextEncoder().encode(word);
  return Uint8Array.from(atob(word.base64), (char) => char.charCodeAt(0));
}

/** Returns a text that is equal for equal words only. */
export function idOfWord(word: CommandWord): string {
  return typeof word === 'string' ? `"${word}` : word.base64;
}

/** Returns a word as one line of text, shortened in the middle. */
export function wordTitle(word: CommandWord, charsMax = 80): string {
  if (typeof word === 'string') return word === '' ? '""' : shown(shortened(word, charsMax));
  return shortened(keyText(keyOfBytes(bytesOfWord(word))), charsMax);
}

/**
 * Sends a command that changes nothing, to another node if the current one does not respond. The
 * reply is undefined if it is too long.
 */
export async function readReply(
  db: number,
  words: readonly CommandWord[],
  signal: AbortSignal,
): Promise<CommandReply | undefined> {
  const body = JSON.stringify(words);
  const options = { method: 'POST', body, signal, shard: null };
  return (await readJson<CommandAnswer>(`v1/command?db=${db}`, options)).reply;
}

/** Sends a command that may change something once, unless read-only mode is on. */
export async function sendWrite(db: number, words: readonly CommandWord[]): Promise<Outcome> {
  const options = { body: JSON.stringify(words), shard: null };
  return readOnlyRefusal() ?? change('POST', `v1/command?db=${db}`, options);
}
