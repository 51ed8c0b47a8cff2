/**
 * Sends document values as JSON text. A large reply is streamed in pieces, from a copy of the pages
 * as they were when the command ran.
 */
import { agreedLimits } from '../../../agreed-limits.js';
import type { ReplySink, StreamedReply } from '../../../resp/reply-sink.js';
import { Allowance } from '../../bytes/budget.js';
import { capacityErrorText } from '../../bytes/capacity-error.js';
import type { StreamedView } from '../../keyspace/keyspace-view.js';
import type { HeldTree } from '../../keyspace/trees/held-tree.js';
import { bulkHeader, lineEnd } from '../../values/streamed-replies.js';
import { ByteBuffer } from './byte-buffer.js';
import { type Layout, type Shown, TextWriter } from './json-text.js';
import { type Document, type JsonLocation, locationOf, PAGE_BYTES, Page } from './pages.js';
import { Reader } from './reader.js';
import { Refusal, Work } from './work.js';

/**
 * Wraps a text of the given length in an envelope, such as a DUMP payload. The output is `head`,
 * then the result of add() for each part of the text, and then the result of finish(). The returned
 * `length` is the size of all that output.
 */
export type Frame = (length: number) => {
  readonly length: number;
  readonly head: Uint8Array;
  add(part: Uint8Array): Uint8Array;
  finish(): Uint8Array;
};

export interface Text {
  readonly keyspace: StreamedView;
  readonly document: Document;
  readonly shown: Shown;
  readonly layout: Layout;
  readonly frame?: Frame;
}

const noBytes = new Uint8Array(0);
const plain: Frame = (length) => ({
  length,
  head: noBytes,
  add: (part) => part,
  finish: () => noBytes,
});
const text = new ByteBuffer();

/** Sends the text, and returns the number of bytes processed now rather than streamed later. */
export function replyText(wanted: Text, reply: ReplySink): number {
  const { document, shown, layout, frame } = wanted;
  const { budget } = wanted.keyspace;
  let [weight, inlineBytes] = [0, 0];
  mapped(shown, (location) => {
    weight += location.weight;
    inlineBytes += location.end - location.at;
    return location;
  });
  // DUMP is never refused, because keys must be able to leave the cluster.
  const allowance = frame === undefined ? new Allowance(budget) : null;
  // Estimate the memory as three times the size of the values that are stored inline.
  if (allowance !== null && !budget.admits(0, 3 * inlineBytes, reply)) return 0;
  // Most pages are at least half full, and most values are longer as text.
  if (weight > 0 && reply.defers((weight * PAGE_BYTES) / 2))
    return streamed(wanted, allowance, reply);
  const writer = new TextWriter(new Reader(document, new Work()), text.clear(), layout);
  const parts: Uint8Array[] = [];
  try {
    for (const steps = writer.write(shown); !steps.next().done; ) {
      // If the very first part turns out to be large, discard it and stream the reply instead.
      if (writer.taken === 0 && reply.defers(text.length)) {
        text.clear();
        return streamed(wanted, allowance, reply);
      }
      takePart(writer, text, parts, allowance);
    }
  } catch (error) {
    text.clear();
    refuse(error, reply);
    return writer.taken;
  }
  const length = writer.taken + text.length;
  if (parts.length === 0 && frame === undefined) reply.bulk(text.bytes, 0, length);
  else for (const steps = send([...parts, text.view()], frame, () => reply); !steps.next().done; );
  text.clear();
  return length;
}

/** Returns the JSON of a value, all at once. */
export function textOf(reader: Reader, location: JsonLocation, layout: Layout): Uint8Array {
  const out = new ByteBuffer();
  for (const steps = new TextWriter(reader, out, layout).write(location); !steps.next().done; );
  reader.work.addBytes(4 * out.length);
  return out.view();
}

function refuse(error: unknown, reply: ReplySink): void {
  reply.error(error instanceof Refusal ? error.message : capacityErrorText(error));
}

function takePart(
  writer: TextWriter,
  out: ByteBuffer,
  parts: Uint8Array[],
  allowance: Allowance | null,
): void {
  allowance?.take(2 * out.length);
  writer.taken += out.length;
  parts.push(out.take());
}

/** Pauses after each part. */
function* send(parts: Uint8Array[], frame: Frame = plain, sink: () => ReplySink) {
  const framed = frame(parts.reduce((sum, part) => sum + part.length, 0));
  sink().raw(bulkHeader(framed.length));
  sink().raw(framed.head);
  for (let part = parts.shift(); part !== undefined; part = parts.shift()) {
    for (let at = 0; at < part.length; at += agreedLimits.streamedPieceBytes) {
      sink().raw(framed.add(part.subarray(at, at + agreedLimits.streamedPieceBytes)));
      yield;
    }
  }
  sink().raw(framed.finish());
  sink().raw(lineEnd);
}

/** Converts each value in `shown`, keeping the array or map around them. */
function mapped<From, To>(shown: Shown<From>, convert: (value: From) => To): Shown<To> {
  if (Array.isArray(shown)) return shown.map(convert);
  if (!(shown instanceof Map)) return convert(shown as From);
  return new Map([...shown].map(([name, value]) => [name, mapped(value, convert) as To]));
}

/** Starts a streamed reply. Returns the number of bytes that it had to copy immediately. */
function streamed(
  { keyspace, document, shown, layout, frame }: Text,
  allowance: Allowance | null,
  reply: ReplySink,
): number {
  const copies = new ByteBuffer();
  let [first, end] = [Number.POSITIVE_INFINITY, 0];
  const copied = mapped(shown, ({ bytes, at, end: after, rank, weight }: JsonLocation) => {
    if (weight > 0) [first, end] = [Math.min(first, rank), Math.max(end, rank + weight)];
    copies.add(bytes, at, after);
    return { at: copies.length - (after - at), rank };
  });
  const locations = mapped(copied, ({ at, rank }) => locationOf(copies.bytes, at, rank));
  if (end === 0) first = 0;
  document.tree.seekAt(first);
  const held = keyspace.streamedReads.holdTree(document.tree, end - first);
  reply.late(new TextReply(held, first, locations, layout, frame, allowance));
  return copies.length;
}

class TextReply implements StreamedReply {
  readonly length = 0;
  private reply!: ReplySink;
  private readonly steps = this.write();
  private readonly parts: Uint8Array[] = [];
  private pagesBytes = 0;

  constructor(
    private readonly held: HeldTree,
    /** The rank of the first held page. */
    private readonly first: number,
    private readonly shown: Shown,
    private readonly layout: Layout,
    private readonly frame: Frame | undefined,
    private readonly allowance: Allowance | null,
  ) {}

  get mayFail(): boolean {
    return this.allowance !== null;
  }

  get heldBytes(): number {
    const partsBytes = this.parts.reduce((sum, part) => sum + part.length, 0);
    return PAGE_BYTES + this.held.heldBytes + this.pagesBytes + partsBytes;
  }

  next(reply: ReplySink): boolean {
    this.reply = reply;
    try {
      return this.steps.next().done === true;
    } catch (error) {
      refuse(error, reply);
      return true;
    }
  }

  close(): void {
    this.held.close();
  }

  private *write(): Generator<undefined> {
    yield* this.writeParts(yield* this.copyPages());
    this.pagesBytes = 0;
    yield* send(this.parts, this.frame, () => this.reply);
  }

  private *copyPages(): Generator<undefined, readonly Page[]> {
    const { held } = this;
    const pages: Page[] = [];
    while (held.exists()) {
      const piece = new ByteBuffer();
      const ends: number[] = [];
      for (; piece.length < agreedLimits.streamedPieceBytes && held.exists(); held.next()) {
        held.read();
        piece.add(held.bytes, held.start, held.end);
        ends.push(piece.length);
      }
      for (const [nth, end] of ends.entries()) {
        pages.push(new Page(this.first + pages.length, piece.bytes, ends[nth - 1] ?? 0, end));
      }
      this.pagesBytes += piece.bytes.length;
      if (held.exists()) yield;
    }
    return pages;
  }

  private *writeParts(pages: readonly Page[]): Generator<undefined> {
    const reader = new Reader({ page: (rank) => pages[rank - this.first]! }, new Work());
    const out = new ByteBuffer();
    const writer = new TextWriter(reader, out, this.layout);
    for (const steps = writer.write(this.shown); !steps.next().done; yield) {
      takePart(writer, out, this.parts, this.allowance);
    }
    takePart(writer, out, this.parts, this.allowance);
  }
}
