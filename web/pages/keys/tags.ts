/** Recognizes the tags that the Node.js library appends to a value (src/client/tagged.ts). */
import { textOf } from '../../data/bytes.js';
import { isJson } from './json.js';

const ending = new TextEncoder().encode('\0tags\0');

export interface Tagged {
  /** The value without its tags. */
  readonly bytes: Uint8Array;
  readonly tags: readonly string[];
}

/** Returns null if the value has no tags. */
export function splitTags(stored: Uint8Array): Tagged | null {
  const end = stored.length - ending.length;
  if (end <= 0 || !ending.every((byte, at) => stored[end + at] === byte)) return null;
  const start = stored.lastIndexOf(0, end - 1);
  const text = start < 0 ? null : textOf(stored.subarray(start + 1, end));
  if (text === null || !text.startsWith('{') || !isJson(text)) return null;
  const versions: Record<string, unknown> = JSON.parse(text);
  const tags = Object.keys(versions);
  if (tags.length === 0 || tags.some((tag) => typeof versions[tag] !== 'string')) return null;
  return { bytes: stored.subarray(0, start), tags };
}
