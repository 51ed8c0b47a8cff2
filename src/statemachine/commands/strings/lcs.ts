/** LCS, which finds the longest common subsequence of two strings. */
import type { Args } from '../../../resp/args.js';
import type { ReplySink, StreamedReply } from '../../../resp/reply-sink.js';
import { parseInt64 } from '../../bytes/numbers.js';
import { ABSENT } from '../../keyspace/keyspace-view.js';
import type { KeyspaceSpec, ReadContext } from '../../specs/command-spec.js';
import { copyValue } from '../../specs/key-access.js';
import {
  notAnInteger,
  readSpec,
  stringBytesMax,
  syntaxError,
  twoKeys,
} from '../../specs/spec-helpers.js';
import { sendStreamed } from '../../values/streamed-replies.js';
import { isString } from './string-values.js';

const redisCellBytes = 4;

const notStrings = 'ERR The specified keys must contain string values';
const lengthAndIndexes = 'ERR If you want both the length and indexes, please just use IDX.';
const tooMuchMemory =
  'ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len';

interface LcsOptions {
  /** These four fields hold LEN, IDX, WITHMATCHLEN and MINMATCHLEN. */
  length: boolean;
  indexes: boolean;
  withLengths: boolean;
  leastLength: number;
}

function lcsOptions(args: Args): LcsOptions | string {
  const found = { length: false, indexes: false, withLengths: false, leastLength: 0 };
  for (let at = 3; at < args.count; at++) {
    if (args.is(at, 'IDX')) found.indexes = true;
    else if (args.is(at, 'LEN')) found.length = true;
    else if (args.is(at, 'WITHMATCHLEN')) found.withLengths = true;
    else if (args.is(at, 'MINMATCHLEN') && at + 1 < args.count) {
      const least = parseInt64(args.bytes, args.start(++at), args.end(at));
      if (least === null) return notAnInteger;
      found.leastLength = Math.max(0, Number(least));
    } else return syntaxError;
  }
  return found.length && found.indexes ? lengthAndIndexes : found;
}

/**
 * The standard dynamic programming table of LCS lengths for all pairs of prefixes. To save memory,
 * it keeps only the last two rows, plus one bit per cell for the traceback. That bit is set if the
 * cell's length came from the shorter prefix of `a`.
 */
class LcsTable {
  readonly heldBytes: number;
  private readonly fromShorterA: Uint8Array;
  private readonly width: number;
  private above: Uint32Array;
  private row: Uint32Array;
  /** The position of the next cell to fill. */
  private i = 1;
  private j = 1;

  constructor(
    readonly a: Uint8Array,
    readonly b: Uint8Array,
  ) {
    this.width = b.length + 1;
    this.fromShorterA = new Uint8Array(Math.ceil(((a.length + 1) * this.width) / 8));
    this.above = new Uint32Array(this.width);
    this.row = new Uint32Array(this.width);
    const rowBytes = 2 * this.row.byteLength;
    this.heldBytes = a.length + b.length + this.fromShorterA.length + rowBytes;
  }

  /** Fills up to `cells` more cells. Returns true when all are filled. */
  step(cells: number): boolean {
    for (let left = cells; this.i <= this.a.length; ) {
      if (left <= 0) return false;
      const end = Math.min(this.width, this.j + left);
      this.fill(this.i, this.j, end);
      left -= Math.max(1, end - this.j);
      this.j = end;
      if (end < this.width) continue;
      [this.above, this.row] = [this.row, this.above];
      this.i++;
      this.j = 1;
    }
    return true;
  }

  /** The length of the result. Valid once all cells are filled. */
  get length(): number {
    return this.above[this.b.length]!;
  }

  private fill(i: number, from: number, end: number): void {
    const { b, width, fromShorterA, above, row } = this;
    const char = this.a[i - 1]!;
    for (let j = from; j < end; j++) {
      if (char === b[j - 1]) row[j] = above[j - 1]! + 1;
      else if (above[j]! > row[j - 1]!) {
        row[j] = above[j]!;
        const cell = i * width + j;
        fromShorterA[cell >>> 3]! |= 1 << (cell & 7);
      } else row[j] = row[j - 1]!;
    }
  }

  /**
   * Traces back through the table, and yields the matching ranges from last to first. Each has its
   * end offsets in `a` and `b`, and its length.
   */
  *matches(): Generator<{ readonly endA: number; readonly endB: number; readonly size: number }> {
    const { a, b } = this;
    let i = a.length;
    let j = b.length;
    while (i > 0 && j > 0) {
      let size = 0;
      while (size < i && size < j && a[i - 1 - size] === b[j - 1 - size]) size++;
      if (size > 0) yield { endA: i, endB: j, size };
      i -= size;
      j -= size;
      if (size > 0) continue;
      if (this.leadsFromShorterA(i, j)) i--;
      else j--;
    }
  }

  private leadsFromShorterA(i: number, j: number): boolean {
    const cell = i * this.width + j;
    return ((this.fromShorterA[cell >>> 3]! >>> (cell & 7)) & 1) === 1;
  }
}

function replySequence(table: LcsTable, reply: ReplySink): void {
  const sequence = new Uint8Array(table.length);
  let at = table.length;
  for (const { endA, size } of table.matches()) {
    at -= size;
    sequence.set(table.a.subarray(endA - size, endA), at);
  }
  reply.bulk(sequence, 0, sequence.length);
}

function replyIndexes(table: LcsTable, options: LcsOptions, reply: ReplySink): void {
  const matches = [...table.matches()].filter(({ size }) => size >= options.leastLength);
  reply.map(2);
  reply.text('matches');
  reply.array(matches.length);
  for (const { endA, endB, size } of matches) {
    reply.array(options.withLengths ? 3 : 2);
    for (const end of [endA, endB]) {
      reply.array(2);
      reply.integer(end - size);
      reply.integer(end - 1);
    }
    if (options.withLengths) reply.integer(size);
  }
  reply.text('len');
  reply.integer(table.length);
}

function lcs(context: ReadContext, args: Args, reply: ReplySink): void {
  const records = [context.find(args, 1), context.find(args, 2)];
  const { keyspace } = context;
  const areStrings = records.every((record) => record === ABSENT || isString(context, record));
  if (!areStrings) return reply.error(notStrings);
  const options = lcsOptions(args);
  if (typeof options === 'string') return reply.error(options);
  const lengths = records.map((record) => (record === ABSENT ? 0 : keyspace.valueLength(record)));
  // Match Redis's size limit, which comes from the size of its table.
  if ((lengths[0]! + 1) * (lengths[1]! + 1) * redisCellBytes > stringBytesMax)
    return reply.error(tooMuchMemory);
  const [height, width] = [lengths[0]! + 1, lengths[1]! + 1];
  // The memory includes one bit per cell and the first string. The work is the number of cells,
  // plus a fixed overhead of 8 cells per row.
  const bytes = Math.ceil((height * width) / 8) + height + columnBytes * width;
  if (!keyspace.budget.admits((height * (width + 8)) / cellsPerStep, bytes, reply)) return;
  keyspace.budget.replied(bytes);
  const copied = (record: number) =>
    record === ABSENT ? new Uint8Array(0) : copyValue(keyspace, record);
  const table = new LcsTable(copied(records[0]!), copied(records[1]!));
  const isLong = table.a.length * table.b.length > cellsAtOnce;
  sendStreamed(new LcsReply(table, options), isLong, reply);
}

const cellsPerStep = 8;
/** The memory per column: one byte of the second string, and a cell in each of two rows. */
const columnBytes = 9;
/** About one ms of work. */
const cellsAtOnce = 256 * 1024;

class LcsReply implements StreamedReply {
  readonly length = 0;

  constructor(
    private readonly table: LcsTable,
    private readonly options: LcsOptions,
  ) {}

  get heldBytes(): number {
    return this.table.heldBytes;
  }

  next(reply: ReplySink): boolean {
    const { table, options } = this;
    if (!table.step(cellsAtOnce)) return false;
    if (options.indexes) replyIndexes(table, options, reply);
    else if (options.length) reply.integer(table.length);
    else replySequence(table, reply);
    return true;
  }

  close(): void {}
}

export const lcsCommands: readonly KeyspaceSpec[] = [
  readSpec(
    107,
    'lcs',
    -3,
    {
      keys: twoKeys,
      flags: [],
      since: '7.0.0',
      complexity: 'O(N*M)',
      summary: 'Finds the longest common subsequence of two strings.',
      syntax: 'key1 key2 [LEN] [IDX] [MINMATCHLEN min-match-len] [WITHMATCHLEN]',
    },
    lcs,
  ),
];
