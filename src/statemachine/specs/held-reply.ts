/** Keeps the reply of a write until it is certain that its changes remain. */
import { agreedLimits } from '../../agreed-limits.js';
import type { ReplySink, StreamedReply } from '../../resp/reply-sink.js';
import { PackedStrings } from '../bytes/packed-strings.js';

type Part = (reply: ReplySink) => void;

export class HeldReply implements ReplySink {
  /** A number stands for that many consecutive bulk strings. */
  private readonly parts: (Part | number)[] = [];
  private strings: PackedStrings | null = null;
  private readonly streamed: StreamedReply[] = [];
  /** The argument of the last call of defers(). */
  private deferredBytes = 0;

  sendTo(reply: ReplySink): void {
    const { strings } = this;
    let at = 0;
    for (const part of this.parts) {
      if (typeof part !== 'number') part(reply);
      else {
        for (const end = at + part; at < end; at++) {
          reply.bulk(strings!.bytes, strings!.start(at), strings!.end(at));
        }
      }
    }
  }

  /** Call instead of sendTo(), before the changes are undone. */
  discard(): void {
    for (const late of this.streamed) late.close();
  }

  defers(bytes: number): boolean {
    this.deferredBytes = bytes;
    return bytes > agreedLimits.streamedPieceBytes;
  }

  late(late: StreamedReply): void {
    const bytes = this.deferredBytes;
    this.streamed.push(late);
    this.parts.push((reply) => {
      if (reply.defers(bytes)) return reply.late(late);
      while (!late.next(reply));
      late.close();
    });
  }

  bulk(bytes: Uint8Array, start: number, end: number): void {
    const { parts } = this;
    this.strings ??= new PackedStrings();
    this.strings.add(bytes, start, end);
    const last = parts.at(-1);
    if (typeof last === 'number') parts[parts.length - 1] = last + 1;
    else parts.push(1);
  }

  raw(bytes: Uint8Array): void {
    const copy = new Uint8Array(bytes);
    this.parts.push((reply) => reply.raw(copy));
  }

  byProtocol(write: (reply: ReplySink, protocol: 2 | 3) => void): void {
    this.parts.push((reply) => reply.byProtocol(write));
  }

  ok(): void {
    this.parts.push((reply) => reply.ok());
  }

  simple(text: string): void {
    this.parts.push((reply) => reply.simple(text));
  }

  error(text: string): void {
    this.parts.push((reply) => reply.error(text));
  }

  integer(value: number | bigint): void {
    this.parts.push((reply) => reply.integer(value));
  }

  text(value: string): void {
    this.parts.push((reply) => reply.text(value));
  }

  nil(): void {
    this.parts.push((reply) => reply.nil());
  }

  nilArray(): void {
    this.parts.push((reply) => reply.nilArray());
  }

  array(length: number): void {
    this.parts.push((reply) => reply.array(length));
  }

  map(length: number): void {
    this.parts.push((reply) => reply.map(length));
  }

  set(length: number): void {
    this.parts.push((reply) => reply.set(length));
  }

  pairs(length: number): void {
    this.parts.push((reply) => reply.pairs(length));
  }

  pair(): void {
    this.parts.push((reply) => reply.pair());
  }

  nestedMap(length: number): void {
    this.parts.push((reply) => reply.nestedMap(length));
  }

  nested(): void {
    this.parts.push((reply) => reply.nested());
  }

  double(value: number, text?: string): void {
    this.parts.push((reply) => reply.double(value, text));
  }

  bigNumber(digits: string): void {
    this.parts.push((reply) => reply.bigNumber(digits));
  }

  boolean(value: boolean): void {
    this.parts.push((reply) => reply.boolean(value));
  }

  verbatim(format: string, text: string): void {
    this.parts.push((reply) => reply.verbatim(format, text));
  }
}
