/** A definition is a shared setting with the arguments of FT.CREATE, so backups have it too. */
import type { Meter } from '../store/pages.js';
import { type Definition, parseDefinition } from '../syntax/definition.js';

export function storedText(words: readonly string[]): string {
  return words.map(encodeURIComponent).join(' ');
}

export function definitionOf(text: string, meter: Meter): Definition {
  return parseDefinition(text.split(' ').map(decodeURIComponent), meter);
}
