/** BITFIELD and BITFIELD_RO, which treat any bits of a string as integers of 1 to 64 bits. */
import type { Args } from '../../../resp/args.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import { parseInt64 } from '../../bytes/numbers.js';
import { ABSENT, type KeyspaceView } from '../../keyspace/keyspace-view.js';
import type { ApplyContext, KeyspaceSpec, KeyUse, ReadContext } from '../../specs/command-spec.js';
import {
  notAnInteger,
  oneKey,
  readSpec,
  syntaxError,
  withKeyUses,
  writeSpec,
} from '../../specs/spec-helpers.js';
import { badBitOffset, bitOffset } from './bit-ranges.js';
import { extended, findString, peekString, stringBytes } from './string-values.js';

/** The letters with which a type such as i16 or u8 begins. */
const SIGNED = 0x69;
const UNSIGNED = 0x75;

const badType =
  'ERR Invalid bitfield type. ' +
  'Use something like i16 u8. Note that u64 is not supported but i64 is.';

type Overflow = 'WRAP' | 'SAT' | 'FAIL';
const overflows: readonly Overflow[] = ['WRAP', 'SAT', 'FAIL'];

interface Field {
  readonly offset: number;
  readonly bits: number;
  readonly signed: boolean;
}

interface FieldOperation extends Field {
  readonly name: 'GET' | 'SET' | 'INCRBY';
  /** The value of SET or the increment of INCRBY. */
  readonly operand: bigint;
  readonly overflow: Overflow;
}

/** A summary of a command's operations. Keeping an object for each could exhaust the heap. */
interface Operations {
  count: number;
  /** The first byte that is written, and the value length that the writes need (0 if none). */
  first: number;
  bytes: number;
}

/** Returns an error text if the operations are invalid. */
function fieldOperations(args: Args): Operations | string {
  const all = { count: 0, first: Number.POSITIVE_INFINITY, bytes: 0 };
  const error = visitOperations(args, ({ name, offset, bits }) => {
    all.count++;
    if (name === 'GET') return;
    all.first = Math.min(all.first, Math.floor(offset / 8));
    all.bytes = Math.max(all.bytes, Math.ceil((offset + bits) / 8));
  });
  return error ?? all;
}

/** Parses the operations from argument 2 on, up to an invalid one. Returns its error, or null. */
function visitOperations(args: Args, visit: (operation: FieldOperation) => void): string | null {
  let overflow: Overflow = 'WRAP';
  for (let at = 2; at < args.count; ) {
    const left = args.count - at - 1;
    if (args.is(at, 'OVERFLOW') && left >= 1) {
      const named = overflows.find((name) => args.is(at + 1, name));
      if (named === undefined) return 'ERR Invalid OVERFLOW type specified';
      overflow = named;
      at += 2;
      continue;
    }
    const name = operationAt(args, at, left);
    if (name === null) return syntaxError;
    const field = fieldAt(args, at + 1);
    if (typeof field === 'string') return field;
    const reads = name === 'GET';
    const operand = reads ? 0 : parseInt64(args.bytes, args.start(at + 3), args.end(at + 3));
    if (operand === null) return notAnInteger;
    // List the fields explicitly, because spread syntax takes several times the time and memory.
    const { offset, bits, signed } = field;
    visit({ offset, bits, signed, name, operand: BigInt(operand), overflow });
    at += reads ? 3 : 4;
  }
  return null;
}

function operationAt(args: Args, at: number, left: number): FieldOperation['name'] | null {
  if (args.is(at, 'GET')) return left >= 2 ? 'GET' : null;
  if (left < 3) return null;
  if (args.is(at, 'SET')) return 'SET';
  return args.is(at, 'INCRBY') ? 'INCRBY' : null;
}

/** Parses a type such as i16 in argument `index` and the offset in the next one. */
function fieldAt(args: Args, index: number): Field | string {
  const sign = args.length(index) > 0 ? args.bytes[args.start(index)] : 0;
  const signed = sign === SIGNED;
  if (!signed && sign !== UNSIGNED) return badType;
  const bits = parseInt64(args.bytes, args.start(index) + 1, args.end(index));
  if (bits === null || bits < 1 || bits > (signed ? 64 : 63)) return badType;
  const offset = bitOffset(args, index + 1, Number(bits));
  return offset < 0 ? badBitOffset : { offset, bits: Number(bits), signed };
}

/** Reads a field as unsigned, whatever its type. Bits past the end of the value read as zero. */
function readBits(keyspace: KeyspaceView, record: number, { offset, bits }: Field): bigint {
  if (record === ABSENT) return 0n;
  const bytes = keyspace.valueBuffer(record);
  const start = keyspace.valueStart(record);
  const length = keyspace.valueLength(record);
  const last = offset + bits - 1;
  let value = 0n;
  for (let at = Math.floor(offset / 8); at <= Math.floor(last / 8); at++) {
    value = (value << 8n) | BigInt(at < length ? bytes[start + at]! : 0);
  }
  return BigInt.asUintN(bits, value >> BigInt(7 - (last % 8)));
}

/** Call only if the value is long enough and writable. */
function writeBits(keyspace: KeyspaceView, record: number, field: Field, value: bigint): void {
  const { offset, bits } = field;
  const bytes = keyspace.valueBuffer(record);
  const start = keyspace.valueStart(record);
  for (let bit = 0; bit < bits; bit++) {
    const position = offset + bits - 1 - bit;
    const at = start + Math.floor(position / 8);
    const mask = 0x80 >>> (position % 8);
    const set = ((value >> BigInt(bit)) & 1n) === 1n;
    bytes[at] = set ? bytes[at]! | mask : bytes[at]! & ~mask;
  }
}

function typed({ bits, signed }: Field, raw: bigint): bigint {
  return signed ? BigInt.asIntN(bits, raw) : raw;
}

/** Returns what to store for `value` + `increment`, or null if OVERFLOW FAIL forbids it. */
function bounded(operation: FieldOperation, value: bigint, increment: bigint): bigint | null {
  const { bits, signed, overflow } = operation;
  const most = (1n << BigInt(signed ? bits - 1 : bits)) - 1n;
  const least = signed ? -most - 1n : 0n;
  // Redis computes `most - value` in 64 bits. For a value far below the minimum, that wraps around
  // to a negative number, so the value counts as too large. We match that.
  const tooLarge =
    value + increment > most || (signed && bits < 64 && BigInt.asIntN(64, most - value) < 0n);
  if (!tooLarge && value + increment >= least) return value + increment;
  if (overflow === 'FAIL') return null;
  if (overflow === 'SAT') return tooLarge ? most : least;
  return typed(operation, BigInt.asUintN(bits, value + increment));
}

/** Returns how the call uses its key, like Redis's bitfieldGetKeys. */
function useOf(args: Args): KeyUse {
  const operations = fieldOperations(args);
  const reads = typeof operations !== 'string' && operations.bytes === 0;
  return reads ? 'RO access' : 'RW access update';
}

function checkBitField(args: Args): string | null {
  const operations = fieldOperations(args);
  return typeof operations === 'string' ? operations : null;
}

function bitField(context: ApplyContext, args: Args, reply: ReplySink): void {
  const operations = fieldOperations(args) as Operations;
  const look = operations.bytes > 0 ? peekString : findString;
  const record = look(context, args, 1, reply);
  if (record === null) return;
  const fields = new Fields(context, args, record, operations);
  reply.array(operations.count);
  visitOperations(args, (operation) => fields.run(operation, reply));
  if (fields.changed) context.notify('$', 'setbit', args, 1);
}

/** Runs one BITFIELD's operations. The value is only made writable once something changes. */
class Fields {
  changed = false;
  /** These two fields are copied from Operations. */
  private readonly first: number;
  private readonly bytes: number;
  private readonly grows: boolean;
  private writable = false;

  /**
   * Extends the value for all writes first, even if OVERFLOW FAIL then prevents them, as Redis
   * does.
   */
  constructor(
    private readonly context: ApplyContext,
    private readonly args: Args,
    private record: number,
    { first, bytes }: Operations,
  ) {
    this.first = first;
    this.bytes = bytes;
    this.grows = this.bytes > (record === ABSENT ? 0 : context.keyspace.valueLength(record));
    if (this.grows) this.makeWritable();
  }

  run(operation: FieldOperation, reply: ReplySink): void {
    const { name, operand, signed } = operation;
    const { keyspace } = this.context;
    const before = typed(operation, readBits(keyspace, this.record, operation));
    if (name === 'GET') return reply.integer(before);
    const after =
      name === 'INCRBY'
        ? bounded(operation, before, operand)
        : bounded(operation, signed ? operand : BigInt.asUintN(64, operand), 0n);
    if (after === null) return reply.nil();
    if (after !== before) {
      this.makeWritable();
      writeBits(keyspace, this.record, operation, after);
    }
    if (this.grows || after !== before) this.changed = true;
    reply.integer(name === 'INCRBY' ? after : before);
  }

  private makeWritable(): void {
    const { context, args, record, first, bytes } = this;
    if (!this.writable) this.record = extended(context, args, 1, record, first, bytes);
    this.writable = true;
  }
}

function bitFieldReadOnly(context: ReadContext, args: Args, reply: ReplySink): void {
  const operations = fieldOperations(args);
  if (typeof operations === 'string') return reply.error(operations);
  if (operations.bytes > 0) {
    return reply.error('ERR BITFIELD_RO only supports the GET subcommand');
  }
  const record = findString(context, args, 1, reply);
  if (record === null) return;
  reply.array(operations.count);
  visitOperations(args, (operation) => {
    reply.integer(typed(operation, readBits(context.keyspace, record, operation)));
  });
}

export const bitFieldCommands: readonly KeyspaceSpec[] = [
  writeSpec(
    105,
    'bitfield',
    -2,
    {
      group: 'bitmap',
      keys: { ...withKeyUses(oneKey, 'RW access update'), useOf },
      flags: ['denyoom'],
      since: '3.2.0',
      complexity: 'O(N)',
      summary: 'Reads and changes integers of up to 64 bits inside a string.',
      resultBytes: (context, args) => {
        const { bytes } = fieldOperations(args) as Operations;
        return bytes === 0 ? 0 : Math.max(stringBytes(context, args, 1), bytes);
      },
      syntax:
        'key [GET encoding offset | [OVERFLOW <WRAP | SAT | FAIL>] ' +
        '<SET encoding offset value | INCRBY encoding offset increment> ...]',
    },
    checkBitField,
    bitField,
  ),
  readSpec(
    106,
    'bitfield_ro',
    -2,
    {
      group: 'bitmap',
      since: '6.0.0',
      complexity: 'O(N)',
      summary: 'Like BITFIELD, but can only read.',
      syntax: 'key [GET encoding offset [GET encoding offset ...]]',
    },
    bitFieldReadOnly,
  ),
];
