/**
 * Buffers and measures a reply until it is certain to be sent, because its command may still be
 * undone. Every node measures the same size, whether or not it has the client, so a size limit can
 * safely decide whether a write succeeds.
 */
import { agreedLimits } from '../../agreed-limits.js';
import {
  pieceBytesOf,
  type ReplySink,
  type StreamedReply,
  verbatimFormat,
} from '../../resp/reply-sink.js';
import type { Budget } from '../bytes/budget.js';
import { copyBytes } from '../bytes/byte-ranges.js';
import { textOfBytes } from '../bytes/latin1.js';

/** The overhead charged per reply element, and per element that needs its own object. */
export const elementBytes = 16;
const objectBytes = 200;
const firstSegmentBytes = 64;
const segmentBytes = 64 * 1024;
const segmentElements = 4096;
/** A larger reply is sent in pieces, so that it is never in memory twice. */
const copiedBytesMax = 1024 * 1024;

/** ReplySink's methods, grouped by whether they take a number, nothing or bytes. */
type Counted = 'integer' | 'double' | 'array' | 'map' | 'set' | 'pairs' | 'nestedMap';
type Bare = 'ok' | 'nil' | 'nilArray' | 'pair' | 'nested';
type WithBytes = 'bulk' | 'raw' | 'simple' | 'error' | 'bigNumber' | 'verbatim';
type Call = Counted | Bare | WithBytes | 'boolean' | StreamedReply | ((reply: ReplySink) => void);

/** A run of recorded sink calls, each with its numeric argument or the length of its bytes. */
class Segment {
  readonly calls: Call[] = [];
  readonly numbers: number[] = [];
  readonly bytes: Uint8Array;
  /** The number of bytes in `bytes` that are filled. */
  used = 0;
  /** The next call to send, and the position of its bytes. */
  next = 0;
  sent = 0;

  constructor(length: number) {
    this.bytes = new Uint8Array(length);
  }
}

export interface HeldReplyOptions {
  /**
   * Is notified while the reply grows. One command can hold tens of MiB, so the node may first have
   * to collect the garbage of earlier commands.
   */
  readonly budget?: Pick<Budget, 'noteGarbage'>;
  /** Minimum length of a part that is streamed. */
  readonly streamedBytesMin?: number;
  /** True if the client isn't on this node, so the reply is only measured and not stored. */
  readonly isUnread?: boolean;
  /**
   * What the reply belongs to. For a write, streamed parts that could still hit a limit are
   * collected immediately. For a read, once the reply is large, even short values are held by
   * reference, because they only need copying if they change.
   */
  readonly of?: 'read' | 'write';
}

export class HeldReply implements ReplySink, StreamedReply {
  readonly length = 0;
  /** The memory charged so far. Above `bytesMax`, the reply is incomplete and must be closed. */
  bytes = 0;
  bytesMax = Number.POSITIVE_INFINITY;
  /** The most recent error in the reply. EXEC reads it to tell whether a command hit a limit. */
  lastError: string | null = null;
  /**
   * The total length of all strings, which is a lower bound on the reply's size in any protocol.
   */
  private stringBytes = 0;
  private readonly segments: Segment[] = [];
  private readonly streamed = new Set<StreamedReply>();
  /** The argument of the last call of defers(). */
  private deferredBytes = 0;
  /** True while streamed parts call copied() whenever a write forces a copy of their value. */
  private isWatching = false;

  constructor(private readonly options: HeldReplyOptions = {}) {}

  get isTooLarge(): boolean {
    return this.bytes > this.bytesMax;
  }

  // Sending

  /** Sends the reply. Call either this or close(), and do so before undoing any change. */
  sendTo(reply: ReplySink): void {
    if (this.options.isUnread) return this.close();
    this.endWatches();
    if (this.bytes > copiedBytesMax && reply.defers(this.stringBytes)) return reply.late(this);
    this.streamed.clear();
    for (let segment = this.unsent(); segment !== null; segment = this.unsent()) {
      const call = segment.calls[segment.next]!;
      if (typeof call !== 'object') sendCall(segment, call, reply);
      else if (reply.defers(segment.numbers[segment.next++]!)) reply.late(call);
      else {
        while (!call.next(reply));
        call.close();
      }
    }
  }

  next(reply: ReplySink): boolean {
    let left = pieceBytesOf(reply, agreedLimits.streamedPieceBytes);
    for (let segment = this.unsent(); segment !== null; segment = this.unsent()) {
      if (left <= 0) return false;
      const call = segment.calls[segment.next]!;
      if (typeof call !== 'object') left -= sendCall(segment, call, reply);
      else {
        if (!call.next(reply)) return false;
        call.close();
        this.streamed.delete(call);
        segment.next++;
        // If the part's length is unknown (0), assume that it has filled this piece.
        left -= call.length || left;
      }
    }
    return true;
  }

  /** Returns the segment with the next call, or null. Those before it are released. */
  private unsent(): Segment | null {
    const { segments } = this;
    if (segments.length > 0 && segments[0]!.next === segments[0]!.calls.length) segments.shift();
    return segments[0] ?? null;
  }

  get heldBytes(): number {
    let held = 0;
    for (const { bytes, calls } of this.segments)
      held += bytes.length + calls.length * elementBytes;
    for (const late of this.streamed) held += late.heldBytes;
    return held;
  }

  close(): void {
    this.endWatches();
    for (const late of this.streamed) late.close();
    this.streamed.clear();
    this.segments.length = 0;
  }

  /**
   * Stops watching for copies. Runs only once, as a later transaction may watch the same values.
   */
  private endWatches(): void {
    if (this.isWatching) for (const late of this.streamed) late.watchCopy?.(null);
    this.isWatching = false;
  }

  // Recording

  private charge(bytes: number): void {
    this.bytes += bytes;
    this.options.budget?.noteGarbage(bytes);
  }

  /** Counts a call. Returns the segment that has space for its bytes, or null if it is dropped. */
  private add(call: Call, number = 0, length = 0): Segment | null {
    this.charge(length + (typeof call === 'string' ? elementBytes : objectBytes));
    this.stringBytes += length;
    if (this.options.isUnread || this.isTooLarge) return null;
    let last = this.segments.at(-1);
    if (!last || last.calls.length === segmentElements || last.used + length > last.bytes.length) {
      const usual = Math.min(segmentBytes, firstSegmentBytes + 4 * (last?.used ?? 0));
      last = new Segment(4 * length > segmentBytes ? length : Math.max(length, usual));
      this.segments.push(last);
    }
    last.calls.push(call);
    last.numbers.push(number);
    last.used += length;
    return last;
  }

  private addBytes(call: WithBytes, bytes: Uint8Array, start: number, end: number): void {
    const length = end - start;
    const segment = this.add(call, length, length);
    if (segment !== null) copyBytes(segment.bytes, segment.used - length, bytes, start, end);
  }

  /** Copies the text, because it may be a slice that would keep a much longer string alive. */
  private addText(call: WithBytes, text: string): void {
    const { length } = text;
    const segment = this.add(call, length, length);
    if (segment === null) return;
    const start = segment.used - length;
    for (let at = 0; at < length; at++) segment.bytes[start + at] = text.charCodeAt(at);
  }

  get isFull(): boolean {
    return this.options.of === 'read' && this.bytes > copiedBytesMax;
  }

  defers(bytes: number): boolean {
    this.deferredBytes = bytes;
    return bytes >= (this.options.streamedBytesMin ?? agreedLimits.streamedValueBytesMin);
  }

  late(late: StreamedReply): void {
    const isOfWrite = this.options.of === 'write';
    if (isOfWrite && late.mayFail) {
      while (!this.isTooLarge && !late.next(this));
      return late.close();
    }
    this.charge(late.heldBytes);
    const isKept = this.add(late, this.deferredBytes) !== null;
    const isWatched = isOfWrite && late.watchCopy !== undefined && !this.isTooLarge;
    this.isWatching ||= isWatched;
    if (isWatched) late.watchCopy!(this);
    if (isKept || isWatched) this.streamed.add(late);
    else late.close();
  }

  /** Counts a value that had to be copied, because it has changed before it was sent. */
  copied(bytes: number): void {
    this.charge(bytes);
  }

  bulk(bytes: Uint8Array, start: number, end: number): void {
    this.addBytes('bulk', bytes, start, end);
  }

  raw(bytes: Uint8Array): void {
    this.addBytes('raw', bytes, 0, bytes.length);
  }

  /** Records a reply whose shape depends on the protocol. Both shapes count towards the size. */
  byProtocol(write: (reply: ReplySink, protocol: 2 | 3) => void): void {
    const both = new HeldReply({ isUnread: true });
    write(both, 2);
    write(both, 3);
    this.bytes += both.bytes;
    this.add((reply) => reply.byProtocol(write));
  }

  simple(text: string): void {
    this.addText('simple', text);
  }

  error(text: string): void {
    this.lastError = text;
    this.addText('error', text);
  }

  text(value: string): void {
    this.addText('bulk', value);
  }

  bigNumber(digits: string): void {
    this.addText('bigNumber', digits);
  }

  verbatim(format: string, text: string): void {
    this.addText('verbatim', verbatimFormat(format) + text);
  }

  integer(value: number | bigint): void {
    if (typeof value === 'number') this.add('integer', value);
    else this.add((reply) => reply.integer(value));
  }

  double(value: number, text?: string): void {
    if (text === undefined) this.add('double', value);
    else this.add((reply) => reply.double(value, text));
  }

  boolean(value: boolean): void {
    this.add('boolean', Number(value));
  }

  ok(): void {
    this.add('ok');
  }

  nil(): void {
    this.add('nil');
  }

  nilArray(): void {
    this.add('nilArray');
  }

  pair(): void {
    this.add('pair');
  }

  nested(): void {
    this.add('nested');
  }

  array(length: number): void {
    this.add('array', length);
  }

  map(length: number): void {
    this.add('map', length);
  }

  set(length: number): void {
    this.add('set', length);
  }

  pairs(length: number): void {
    this.add('pairs', length);
  }

  nestedMap(length: number): void {
    this.add('nestedMap', length);
  }
}

/** Sends the next call of a segment, and returns its approximate length. */
function sendCall(segment: Segment, call: Exclude<Call, StreamedReply>, reply: ReplySink): number {
  const number = segment.numbers[segment.next++]!;
  const { bytes, sent: start } = segment;
  const end = start + number;
  switch (call) {
    case 'bulk':
      reply.bulk(bytes, start, end);
      break;
    case 'raw':
      reply.raw(bytes.subarray(start, end));
      break;
    case 'simple':
    case 'error':
    case 'bigNumber':
      reply[call](textOfBytes(bytes, start, end));
      break;
    case 'verbatim':
      reply.verbatim(textOfBytes(bytes, start, start + 3), textOfBytes(bytes, start + 3, end));
      break;
    default:
      if (typeof call === 'function') call(reply);
      else if (call === 'boolean') reply.boolean(number === 1);
      else reply[call](number);
      return elementBytes;
  }
  segment.sent = end;
  return elementBytes + number;
}
