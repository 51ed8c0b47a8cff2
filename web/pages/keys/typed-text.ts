/**
 * The text in an editor, and the bytes that it stands for. JSON in one line is edited indented, and
 * becomes one line with its original spacing again. What a text field would change is edited as
 * hexadecimal.
 */
import { textOf } from '../../data/bytes.js';
import { formatted, isJson, isOneLineJson, spacedLike } from './json.js';
import { bytesOfHex, hexOf } from './shown-bytes.js';

export type EditedAs = 'text' | 'hex';

export interface TypedText {
  readonly as: EditedAs;
  readonly text: string;
  /** The bytes that the user began with. What is typed gets their line ends. */
  readonly original: Uint8Array<ArrayBuffer>;
}

const lineEndsOf = (text: string) => [...new Set(text.match(/\r\n|\r|\n/g))];

/** A text field supports only one kind of line end, and no bytes that are not UTF-8. */
export function editedAs(bytes: Uint8Array): EditedAs {
  const text = textOf(bytes);
  return text === null || lineEndsOf(text).length > 1 ? 'hex' : 'text';
}

/** Formatting a long value takes time, and its text is compared after each key press. */
const fieldTexts = new WeakMap<Uint8Array, string>();

function fieldText(bytes: Uint8Array): string {
  const known = fieldTexts.get(bytes);
  if (known !== undefined) return known;
  const text = textOf(bytes)!;
  const shown = isOneLineJson(text) ? formatted(text) : text.replace(/\r\n?/g, '\n');
  fieldTexts.set(bytes, shown);
  return shown;
}

export function typedTextOf(bytes: Uint8Array<ArrayBuffer>, as = editedAs(bytes)): TypedText {
  return { as, text: as === 'hex' ? hexOf(bytes) : fieldText(bytes), original: bytes };
}

/** Returns what was typed. Null if it is not valid hexadecimal. */
export function bytesOf({ as, text, original }: TypedText): Uint8Array<ArrayBuffer> | null {
  if (as === 'hex') return bytesOfHex(text);
  if (text === fieldText(original)) return original;
  const before = textOf(original)!;
  const [lineEnd = '\n'] = lineEndsOf(before);
  const isOneLine = isOneLineJson(before) && isJson(text);
  return new TextEncoder().encode(
    isOneLine ? spacedLike(before, text) : text.replaceAll('\n', lineEnd),
  );
}

/** Returns whether there was JSON, and the text is no longer valid JSON. */
export function breaksJson({ as, text, original }: TypedText): boolean {
  return as === 'text' && isJson(textOf(original)!) && !isJson(text);
}
