/**
 * Reads text files as editors save them: UTF-8 or UTF-16, with or without a byte order mark, and
 * with any line ending. Changed text is written in the same format.
 */

export interface TextFile {
  /** The text with \n as the line ending, whatever the file uses. */
  readonly text: string;
  /** False if the file uses a legacy encoding. `text` then contains its bytes as latin1. */
  readonly isUnicode: boolean;
  /** Converts text with \n to the bytes for the file. */
  readonly encode: (text: string) => Buffer;
}

const mark = '\ufeff';

export function decodeText(bytes: Buffer): TextFile {
  const encoding = encodingOf(bytes);
  const decoded = decode(bytes, encoding);
  const whole = decoded ?? bytes.toString('latin1');
  const end = /\r\n|\r|\n/.exec(whole)?.[0] ?? '\n';
  const before = whole.startsWith(mark) ? mark : '';
  return {
    text: whole.slice(before.length).replace(/\r\n?/g, '\n'),
    isUnicode: decoded !== null,
    encode: (text) => encode(before + text.replaceAll('\n', end), encoding),
  };
}

type Encoding = 'utf-8' | 'utf-16le' | 'utf-16be';

/**
 * Detects the encoding by the byte order mark. Without one, UTF-16 text that begins with an ASCII
 * character has a zero byte there.
 */
function encodingOf([first, second]: Buffer): Encoding {
  if (first === undefined || second === undefined) return 'utf-8';
  if ((first === 0xff && second === 0xfe) || (first !== 0 && second === 0)) return 'utf-16le';
  if ((first === 0xfe && second === 0xff) || (first === 0 && second !== 0)) return 'utf-16be';
  return 'utf-8';
}

/** Returns null if the bytes are not valid in this encoding. */
function decode(bytes: Buffer, encoding: Encoding): string | null {
  try {
    return new TextDecoder(encoding, { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch {
    return null;
  }
}

function encode(text: string, encoding: Encoding): Buffer {
  if (encoding === 'utf-8') return Buffer.from(text);
  const bytes = Buffer.from(text, 'utf16le');
  return encoding === 'utf-16be' ? bytes.swap16() : bytes;
}
