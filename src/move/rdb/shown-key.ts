/** Formats keys, which may be long or binary, for messages to operators. */

/** Longer keys are truncated to this many bytes. */
const shownBytesMax = 200;

/** Returns a printable form of a key, with \xNN escapes for control characters and binary data. */
export function shownKey(key: Uint8Array): string {
  const { buffer, byteOffset, length } = key;
  const bytes = Buffer.from(buffer, byteOffset, Math.min(length, shownBytesMax));
  const text = bytes.toString();
  const hex = (char: string) => `\\x${char.charCodeAt(0).toString(16).padStart(2, '0')}`;
  const isCut = length > shownBytesMax;
  // Ignore the last character of a truncated key, because it may have been cut in half.
  const isText = !(isCut ? text.slice(0, -1) : text).includes('\ufffd');
  const shown = isText
    ? text.replace(/\p{Cc}/gu, hex)
    : bytes.toString('latin1').replace(/[^\x20-\x7e]/g, hex);
  return isCut ? `${shown}...` : shown;
}

/** Appends the database number to a message about a key, unless it is database 0. */
export function withDatabase(line: string, database: number): string {
  return database === 0 ? line : `${line} (database ${database})`;
}
