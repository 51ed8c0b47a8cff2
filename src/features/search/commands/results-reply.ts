/** Writes the results of FT.SEARCH and FT.AGGREGATE, in pieces if they are long. */
import { agreedLimits } from '../../../agreed-limits.js';
import { pieceBytesOf, type ReplySink, type StreamedReply } from '../../../resp/reply-sink.js';
import type { Pieces } from '../documents.js';
import type { Table } from '../run/table.js';
import type { Steps } from '../steps.js';

/** One result. Its null properties are omitted from the reply. */
export interface Entry {
  readonly key: string | null;
  readonly score: number | null;
  readonly content: readonly (readonly [name: Pieces, value: Pieces | null])[] | null;
}

export interface Results {
  /** The number of results before LIMIT is applied. */
  readonly total: number;
  /** The number of entries in this reply. */
  readonly count: number;
  /** Every entry must have the same properties set to null. */
  readonly entryAt: (nth: number) => Entry;
  /** Approximate memory of the entries. */
  readonly bytes: number;
  /** The ID of the cursor for the remaining entries, or 0 if the cursor is exhausted. */
  readonly cursor?: number;
}

/** The fixed cost of each step in writing the reply, in addition to the bytes that it writes. */
const TEXT_COST_BYTES = 64;

/** Formats a number as Redis does, rounding non-integers to 12 significant digits. */
export function numberText(number: number): string {
  if (Number.isNaN(number)) return 'nan';
  if (!Number.isFinite(number)) return number < 0 ? '-inf' : 'inf';
  return String(Number.isInteger(number) ? number : Number(number.toPrecision(12)));
}

/** Returns a range of a table's rows, without keeping the other rows in memory. */
export function resultsOf(table: Table, from = 0, to = table.rows.length): Results {
  const { names, total, showsNull } = table;
  const rows = table.rows.slice(from, to);
  const entryAt = (nth: number): Entry => {
    const all = rows[nth]!.map((value, column) => {
      const text = typeof value === 'number' ? numberText(value) : value;
      return [[names[column]!], text === null ? null : [text]] as const;
    });
    return { key: null, score: null, content: all.filter(([, value]) => showsNull || value) };
  };
  return { total, count: rows.length, entryAt, bytes: table.bytesOf(from, to) };
}

export function replyResults(results: Results, reply: ReplySink, protocol: 2 | 3): void {
  const streamed = new ResultsReply(results, protocol);
  if (reply.defers(results.bytes)) reply.late(streamed);
  else while (!streamed.next(reply));
}

class ResultsReply implements StreamedReply {
  readonly length = 0;
  readonly heldBytes: number;
  private readonly steps: Steps;
  private reply!: ReplySink;
  private leftBytes = 0;

  constructor(results: Results, protocol: 2 | 3) {
    this.heldBytes = results.bytes;
    const entries = protocol === 2 ? this.asArray(results) : this.asMap(results);
    this.steps = results.cursor === undefined ? entries : this.withCursor(entries, results.cursor);
  }

  next(reply: ReplySink): boolean {
    this.reply = reply;
    this.leftBytes = pieceBytesOf(reply, agreedLimits.streamedPieceBytes);
    do {
      if (this.steps.next().done) return true;
      this.leftBytes -= TEXT_COST_BYTES;
    } while (this.leftBytes > 0);
    return false;
  }

  close(): void {
    this.steps.return();
  }

  private *withCursor(entries: Steps, cursor: number): Steps {
    this.reply.array(2);
    yield* entries;
    this.reply.integer(cursor);
  }

  private *asArray({ total, count, entryAt }: Results): Steps {
    this.reply.array(1 + (count === 0 ? 0 : count * countParts(entryAt(0))));
    this.reply.integer(total);
    for (let nth = 0; nth < count; nth++) yield* this.entry(entryAt(nth), () => {});
  }

  private *asMap({ total, count, entryAt }: Results): Steps {
    const name = (text: string) => this.reply.simple(text);
    this.reply.map(5);
    name('attributes');
    this.reply.array(0);
    name('total_results');
    this.reply.integer(total);
    for (const text of ['format', 'STRING', 'results']) name(text);
    this.reply.array(count);
    for (let nth = 0; nth < count; nth++) {
      const entry = entryAt(nth);
      this.reply.map(countParts(entry) + 1);
      yield* this.entry(entry, name);
      name('values');
      this.reply.array(0);
    }
    name('warning');
    this.reply.array(0);
  }

  private *entry({ key, score, content }: Entry, name: (text: string) => void): Steps {
    if (key !== null) {
      name('id');
      yield* this.text([key]);
    }
    if (score !== null) {
      name('score');
      this.reply.double(score);
    }
    if (content === null) return;
    name('extra_attributes');
    this.reply.map(content.length);
    for (const [field, value] of content) {
      yield* this.text(field);
      if (value === null) this.reply.nil();
      else yield* this.text(value);
    }
    yield;
  }

  private *text(pieces: Pieces): Steps {
    const length = pieces.reduce((sum, piece) => sum + piece.length, 0);
    const isWhole = pieces.length === 1;
    for (const piece of isWhole ? pieces : [`$${length}\r\n`, ...pieces, '\r\n']) {
      const isString = typeof piece === 'string';
      if (!isWhole) this.reply.raw(isString ? Buffer.from(piece, 'latin1') : piece);
      else if (isString) this.reply.text(piece);
      else this.reply.bulk(piece, 0, piece.length);
      this.leftBytes -= piece.length;
      yield;
    }
  }
}

function countParts({ key, score, content }: Entry): number {
  return Number(key !== null) + Number(score !== null) + Number(content !== null);
}
