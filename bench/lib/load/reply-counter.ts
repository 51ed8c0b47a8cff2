/**
 * Counts complete RESP2 replies in a stream without looking at what they hold. It allocates
 * nothing, so that counting a reply costs less than making it. An error reply ends the run: a bench
 * of errors measures nothing.
 */
const [minus, dollar, star, zero, nine, newline] = [45, 36, 42, 48, 57, 10];
const noType = 0;

export class ReplyCounter {
  /** Bytes of a bulk string, with its line end, that have not come yet. */
  private skip = 0;
  /** Elements of arrays still to come before the reply is complete. */
  private elements = 0;
  /** The first byte of the current line. */
  private type = noType;
  /** The length that the current line states so far. That of nil is negative. */
  private length = 0;
  private error = '';

  /** Returns the number of replies that the first `size` bytes complete. */
  feed(bytes: Uint8Array, size: number): number {
    let done = 0;
    for (let at = 0; at < size; ) {
      if (this.skip > 0) {
        const step = Math.min(this.skip, size - at);
        this.skip -= step;
        at += step;
        if (this.skip === 0) done += this.ended();
        continue;
      }
      const byte = bytes[at++]!;
      if (this.type === noType) this.type = byte;
      else if (byte === newline) done += this.lineEnded();
      else if (this.type === minus) this.error += String.fromCharCode(byte);
      else if (this.type === dollar || this.type === star) this.readLength(byte);
    }
    return done;
  }

  private readLength(byte: number): void {
    if (byte === minus) this.length = -1;
    else if (byte >= zero && byte <= nine) this.length = this.length * 10 + byte - zero;
  }

  private lineEnded(): number {
    const { type, length } = this;
    this.type = noType;
    this.length = 0;
    if (type === minus) throw new Error(`an error reply: -${this.error.trim()}`);
    if (type === dollar && length >= 0) {
      this.skip = length + 2;
      return 0;
    }
    if (type === star && length > 0) {
      // An array within another one is one of its elements.
      this.elements += this.elements > 0 ? length - 1 : length;
      return 0;
    }
    return this.ended();
  }

  private ended(): number {
    if (this.elements === 0) return 1;
    this.elements--;
    return this.elements === 0 ? 1 : 0;
  }
}
