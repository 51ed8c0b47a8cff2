/** Converts replies of commands to Lua values, and the result of a script to a reply. */

import { textOfDouble } from '../../resp/double-text.js';
import type { ReplySink, StreamedReply } from '../../resp/reply-sink.js';
import type { Budget } from '../bytes/budget.js';
import { textOfBytes } from '../bytes/latin1.js';
import { sizeOfString, sizes } from '../lua/sizes.js';
import { Table } from '../lua/table.js';
import type { Value } from '../lua/value.js';

const bytesPerStep = 16;
const zeroCode = 48;

export function tableWith(name: string, value: Value): Table {
  const table = new Table();
  table.set(name, value);
  return table;
}

type AggregateKind = 'list' | 'map' | 'set';

/** A list, map or set whose elements are still being added. */
class Open {
  /** In a map, the key whose value comes next. */
  private key: Value = undefined;

  constructor(
    private readonly kind: AggregateKind,
    private readonly elements: Table,
    /** The value that the script gets. A map or a set is wrapped in another table. */
    readonly whole: Table,
    /** The number of values that are still missing. A map's keys count too. */
    public left: number,
    readonly outer: Open | null,
  ) {}

  add(value: Value): void {
    if (this.kind === 'list') this.elements.append(value);
    else if (this.kind === 'set') this.elements.set(value, true);
    else if (this.left % 2 === 0) this.key = value;
    else this.elements.set(this.key, value);
    this.left--;
  }
}

/** Converts one reply at a time to a Lua value. With protocol 3, some types become tables. */
export class LuaSink implements ReplySink {
  /** The value of the whole reply. */
  private value: Value = undefined;
  isError = false;
  /**
   * Total length of all strings. With the number of values, it counts towards the limits for
   * scripts.
   */
  bytes = 0;
  values = 0;
  /** What the value counts towards the memory of the script. */
  memoryBytes = 0;
  /** The work that the command has reported through worked(). */
  private workSteps = 0;
  /** The innermost aggregate that is not complete yet. */
  private open: Open | null = null;
  /** The encoded bytes that are not converted yet. */
  private encoded = '';
  /** Minimum length of `encoded` at which it contains another complete string. */
  private encodedNeeded = 0;
  private protocol: 2 | 3 = 2;
  private stepsMax = Number.POSITIVE_INFINITY;

  constructor(private readonly budget: Pick<Budget, 'fits'>) {}

  /** The caller must end the script if the reply takes more than `stepsMax`, or does not fit. */
  begin(protocol: 2 | 3, stepsMax: number): void {
    this.protocol = protocol;
    this.stepsMax = stepsMax;
    this.isError = false;
    this.bytes = 0;
    this.values = 0;
    this.memoryBytes = 0;
    this.workSteps = 0;
    this.encodedNeeded = 0;
  }

  /** Returns the value of the reply, and releases it along with any incomplete parts. */
  take(): Value {
    const { value } = this;
    this.value = undefined;
    this.open = null;
    this.encoded = '';
    return value;
  }

  /** The steps for the work of the command and for its strings. */
  get steps(): number {
    return this.workSteps + Math.floor(this.bytes / bytesPerStep);
  }

  /**
   * True once the reply exceeds a limit, after which further strings are dropped. Otherwise, a
   * command that names a large value thousands of times could exhaust every node's memory before
   * the script is stopped.
   */
  private get isTooLong(): boolean {
    return this.steps > this.stepsMax || !this.budget.fits(this.memoryBytes);
  }

  private put(value: Value): void {
    this.values++;
    if (this.open !== null) this.memoryBytes += sizes.filledSlot;
    if (typeof value === 'object') this.memoryBytes += sizes.table + sizes.filledSlot;
    if (!this.budget.fits(this.memoryBytes)) return;
    let whole = value;
    for (let inner = this.open; inner !== null; inner = this.open) {
      inner.add(whole);
      if (inner.left > 0) return;
      this.open = inner.outer;
      whole = inner.whole;
    }
    this.value = whole;
  }

  private beginAggregate(kind: AggregateKind, left: number): void {
    const elements = new Table();
    const whole = kind === 'list' ? elements : tableWith(kind, elements);
    if (left === 0) return this.put(whole);
    this.memoryBytes += sizes.table + sizes.shortList;
    if (!this.budget.fits(this.memoryBytes)) return;
    this.open = new Open(kind, elements, whole, left, this.open);
  }

  /** Asks commands to stream their reply once it is too long, so that late() can drop it. */
  defers(): boolean {
    return this.isTooLong;
  }

  /** Reads a streamed reply to its end, or until it exceeds a limit. */
  late(reply: StreamedReply): void {
    while (!this.isTooLong && !reply.next(this));
    reply.close();
  }

  byProtocol(write: (reply: ReplySink, protocol: 2 | 3) => void): void {
    write(this, this.protocol);
  }

  worked(steps: number): void {
    this.workSteps += steps;
  }

  ok(): void {
    this.simple('OK');
  }

  simple(text: string): void {
    this.put(tableWith('ok', text));
  }

  error(text: string): void {
    if (this.open === null) this.isError = true;
    this.put(tableWith('err', text));
  }

  integer(value: number | bigint): void {
    this.put(Number(value));
  }

  /** A string that doesn't fit is counted without being created, which makes `isTooLong` true. */
  bulk(bytes: Uint8Array, start: number, end: number): void {
    if (!this.budget.fits(this.memoryBytes + end - start)) this.memoryBytes += end - start;
    this.text(this.isTooLong ? '' : textOfBytes(bytes, start, end));
  }

  text(value: string): void {
    this.bytes += value.length;
    this.memoryBytes += sizeOfString(value.length);
    this.put(value);
  }

  nil(): void {
    this.put(this.protocol === 3 ? undefined : false);
  }

  nilArray(): void {
    this.nil();
  }

  array(length: number): void {
    this.beginAggregate('list', length);
  }

  map(length: number): void {
    if (this.protocol === 2) return this.array(length * 2);
    this.memoryBytes += length * sizes.filledSlot;
    this.beginAggregate('map', length * 2);
  }

  set(length: number): void {
    if (this.protocol === 2) return this.array(length);
    this.memoryBytes += length * 2 * sizes.filledSlot;
    this.beginAggregate('set', length);
  }

  pairs(length: number): void {
    this.array(this.protocol === 2 ? length * 2 : length);
  }

  pair(): void {
    if (this.protocol === 3) this.array(2);
  }

  nestedMap(length: number): void {
    if (this.protocol === 2) this.array(length);
    else this.map(length);
  }

  nested(): void {
    if (this.protocol === 2) this.array(2);
  }

  double(value: number, text?: string): void {
    if (this.protocol === 2) this.text(text ?? textOfDouble(value));
    else this.put(tableWith('double', value));
  }

  bigNumber(digits: string): void {
    if (this.protocol === 2) this.text(digits);
    else this.put(tableWith('big_number', digits));
  }

  boolean(value: boolean): void {
    this.put(this.protocol === 2 ? Number(value) : value);
  }

  verbatim(format: string, text: string): void {
    if (this.protocol === 2) return this.text(text);
    const string = tableWith('string', text);
    string.set('format', format);
    this.put(tableWith('verbatim_string', string));
  }

  /** Large values and lists of keys arrive as RESP bulk strings, split at arbitrary positions. */
  raw(bytes: Uint8Array): void {
    // The pieces are copied once more when a string is complete.
    const pendingBytes = 2 * (this.encoded.length + bytes.length);
    if (!this.budget.fits(this.memoryBytes + pendingBytes)) this.memoryBytes += pendingBytes;
    if (this.isTooLong) return;
    this.encoded += textOfBytes(bytes, 0, bytes.length);
    const { encoded } = this;
    if (encoded.length < this.encodedNeeded) return;
    this.encodedNeeded = 0;
    let from = 0;
    for (;;) {
      const lineEnd = encoded.indexOf('\r\n', from);
      if (lineEnd < 0) break;
      let length = 0;
      // The length begins after the `$`.
      for (let at = from + 1; at < lineEnd; at++) {
        length = length * 10 + encoded.charCodeAt(at) - zeroCode;
      }
      const start = lineEnd + 2;
      const end = start + length + 2;
      if (encoded.length < end) {
        this.encodedNeeded = end - from;
        break;
      }
      this.text(encoded.slice(start, start + length));
      from = end;
    }
    this.encoded = encoded.slice(from);
  }
}

/** Maximum depth of nested tables. Deeper ones are replaced by an error. */
export const depthMax = 200;

const oneLine = (text: string) => text.replace(/[\r\n]/g, ' ');

/** Writes the result of a script. `protocol` is the one set by redis.setresp(). */
export function replyValue(value: Value, protocol: 2 | 3, reply: ReplySink, depth = 0): void {
  if (typeof value === 'string') return reply.text(value);
  if (typeof value === 'number') return reply.integer(wholeOf(value));
  if (typeof value === 'boolean') {
    if (protocol === 3) return reply.boolean(value);
    return value ? reply.integer(1) : reply.nil();
  }
  if (!(value instanceof Table)) return reply.nil();
  if (depth >= depthMax) return reply.error('ERR reached lua stack limit');
  replyTable(value, protocol, reply, depth + 1);
}

/** Converts to a 64-bit integer. */
function wholeOf(value: number): number | bigint {
  if (Number.isSafeInteger(value)) return value;
  if (!Number.isFinite(value)) return -(2n ** 63n);
  return BigInt.asIntN(64, BigInt(Math.trunc(value)));
}

function replyTable(table: Table, protocol: 2 | 3, reply: ReplySink, depth: number): void {
  if (!table.hasPairs) return replyList(table, protocol, reply, depth);
  const error = table.get('err');
  if (typeof error === 'string') return reply.error(oneLine(error));
  const ok = table.get('ok');
  if (typeof ok === 'string') return reply.simple(oneLine(ok));
  const double = table.get('double');
  if (typeof double === 'number') return reply.double(double);
  const big = table.get('big_number');
  if (typeof big === 'string') return reply.bigNumber(oneLine(big));
  const verbatim = table.get('verbatim_string');
  if (verbatim instanceof Table) {
    const [text, format] = [verbatim.get('string'), verbatim.get('format')];
    if (typeof text === 'string' && typeof format === 'string') return reply.verbatim(format, text);
  }
  const map = table.get('map');
  if (map instanceof Table) {
    const pairs = pairsOf(map);
    reply.map(pairs.length);
    for (const pair of pairs) for (const each of pair) replyValue(each, protocol, reply, depth);
    return;
  }
  const set = table.get('set');
  if (set instanceof Table) {
    const members = pairsOf(set);
    reply.set(members.length);
    for (const [member] of members) replyValue(member, protocol, reply, depth);
    return;
  }
  replyList(table, protocol, reply, depth);
}

function replyList(table: Table, protocol: 2 | 3, reply: ReplySink, depth: number): void {
  let length = 0;
  while (table.get(length + 1) !== undefined) length++;
  reply.array(length);
  for (let at = 1; at <= length; at++) replyValue(table.get(at), protocol, reply, depth);
}

export function pairsOf(table: Table): (readonly [Value, Value])[] {
  const pairs: (readonly [Value, Value])[] = [];
  for (
    let position = table.nextPosition(0);
    position >= 0;
    position = table.nextPosition(position + 1)
  ) {
    pairs.push([table.keyAt(position), table.valueAt(position)]);
  }
  return pairs;
}
