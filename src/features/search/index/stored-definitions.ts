/**
 * Serializes an index definition as its percent-encoded FT.CREATE arguments. The result is stored
 * in a shared setting, so backups include it.
 */
import type { Meter } from '../store/pages.js';
import { type Definition, parseDefinition } from '../syntax/definition.js';

export function storedText(words: readonly string[]): string {
  return words.map(encodeURIComponent).join(' ');
}

export function definitionOf(text: string, meter: Meter): Definition {
  return parseDefinition(text.split(' ').map(decodeURIComponent), meter);
}
