/**
 * Decodes a base64 value incrementally, so that an import can handle values whose encoding is too
 * long for a JavaScript string.
 */
import { RecordBytes } from './file-records.js';

export class Base64Value {
  private readonly bytes: RecordBytes;
  /** Leftover characters that don't yet form a complete group of four. */
  private rest = '';
  private isValid = true;

  /** `bytesMax` and `onGrow` configure the RecordBytes that holds the decoded value. */
  constructor(bytesMax: number, onGrow: (bytes: number) => void) {
    this.bytes = new RecordBytes(bytesMax, onGrow);
  }

  clear(): void {
    this.bytes.clear();
    this.rest = '';
    this.isValid = true;
  }

  /** Decodes more input. It also unescapes `\/`, which some JSON encoders write for a slash. */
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

  /** Returns the value in a buffer that will be reused. Throws if it is invalid or too long. */
  end(): Buffer {
    this.decode(this.rest);
    if (!this.isValid) throw new Error('its value is not base64');
    if (this.bytes.isTooLong) throw new Error('its value is longer than proto-max-bulk-len');
    return this.bytes.view;
  }
}
