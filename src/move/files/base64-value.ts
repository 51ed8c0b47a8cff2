/**
 * Decodes a value in base64 while it arrives. So values of any length can be imported, although a
 * string of JavaScript could not contain them.
 */
import { RecordBytes } from './file-records.js';

export class Base64Value {
  private readonly bytes: RecordBytes;
  /** Characters that do not make whole bytes yet. */
  private rest = '';
  private isValid = true;

  /** `onGrow` is the same as for RecordBytes. */
  constructor(most: number, onGrow: (bytes: number) => void) {
    this.bytes = new RecordBytes(most, onGrow);
  }

  clear(): void {
    this.bytes.clear();
    this.rest = '';
    this.isValid = true;
  }

  /** Some programs write / as \/ in JSON. */
  add(piece: Buffer, from: number, to: number): void {
    const text = (this.rest + piece.toString('latin1', from, to)).replaceAll('\\/', '/');
    const length = text.endsWith('\\') ? text.length - 1 : text.length;
    const whole = length - (length % 4);
    this.decode(text.slice(0, whole));
    this.rest = text.slice(whole);
  }

  private decode(text: string): void {
    this.isValid &&= /^[\w+/-]*={0,2}$/.test(text);
    this.bytes.add(Buffer.from(text, 'base64'));
  }

  /** Returns the whole value, until the next call. Throws an Error if it cannot be used. */
  end(): Buffer {
    this.decode(this.rest);
    if (!this.isValid) throw new Error('its value is not base64');
    if (this.bytes.isTooLong) throw new Error('its value is longer than proto-max-bulk-len');
    return this.bytes.view;
  }
}
