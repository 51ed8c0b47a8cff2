/**
 * Encodes Raft messages. All messages to one peer from one event loop iteration are encoded
 * together, as a "set".
 *
 * A set is a count u32, and then for each message: kind u8, group u32, term f64 and that kind's
 * fields. The sender and the receiver are omitted, because the connection identifies them, and the
 * format's version is in the enclosing frame. Entries are sent as their records (log-record.ts), so
 * the disk and all followers share the same bytes. Large records are passed on as separate buffers
 * instead of being copied.
 */
import { TgError } from '../errors.js';
import type { Message } from '../raft/messages.js';
import type { Entry, NodeId } from '../raft/types.js';
import { ByteReader, ByteWriter, damaged } from './byte-cursor.js';
import { type Fields, Layout } from './layout.js';
import { decodeVerifiedEntry, encodeEntry } from './log-record.js';

type Kind = Message['kind'];
type Envelope = 'kind' | 'group' | 'from' | 'to' | 'term';
type Own<K extends Kind> = Omit<Extract<Message, { kind: K }>, Envelope | 'leaseMs'>;
/** These are on every command's path, so they have hand-written codecs instead of a Layout. */
type Frequent = `${'append' | 'heartbeat'}-${'request' | 'response'}`;
type Rare = Exclude<Kind, Frequent>;

/** The kind byte of each message. */
const numbers: Readonly<Record<Kind, number>> = {
  'vote-request': 1,
  'vote-response': 2,
  'append-request': 3,
  'append-response': 4,
  'heartbeat-request': 5,
  'heartbeat-response': 6,
  'read-index-request': 7,
  'read-index-response': 8,
  'timeout-now': 9,
  'lease-request': 10,
  'lease-grant': 11,
  'lease-return': 12,
};
/**
 * A flag in the kind byte: the message ends with `leaseMs` (u32), which says how much longer read
 * leases may last.
 */
const withLease = 128;
const leaseBytes = 4;
/** A flag that every heartbeat has in its kind byte, to announce `majorityAnswered`. */
const withMajority = 64;

const envelopeBytes = 1 + 4 + 8;
/** The size of an append-request's fields, which come before its entries. */
const appendBytes = 3 * 8;
/** The fields after the envelope. */
const fields: { readonly [K in Rare]: Fields<Own<K>> } = {
  'vote-request': {
    preVote: 'flag',
    transfer: 'flag',
    lastLogIndex: 'integer',
    lastLogTerm: 'integer',
  },
  'vote-response': { preVote: 'flag', granted: 'flag', requestTerm: 'integer' },
  'read-index-request': { token: 'integer' },
  'read-index-response': { token: 'integer', index: 'integerOrNone' },
  'timeout-now': {},
  'lease-request': { holder: 'integer', askedMs: 'integer' },
  'lease-grant': { holder: 'integer', askedMs: 'integer', index: 'integer', logMs: 'integer' },
  'lease-return': { holder: 'integer' },
};

const layouts = new Map<Kind, Layout<object>>();
const kinds: Kind[] = [];
for (const kind of Object.keys(fields) as Rare[])
  layouts.set(kind, new Layout<object>(fields[kind]));
for (const kind of Object.keys(numbers) as Kind[]) kinds[numbers[kind]] = kind;

/** Records of at least this size are written without a copy. */
const ownPartBytes = 16 * 1024;

const mayHaveLease = (kind: Kind) => kind === 'heartbeat-request' || kind === 'vote-response';

function leaseMsOf(message: Message): number {
  return mayHaveLease(message.kind) ? ((message as { leaseMs?: number }).leaseMs ?? 0) : 0;
}

/** Returns the size of one message within a set. */
export function messageBytes(message: Message): number {
  return envelopeBytes + fieldBytes(message) + (leaseMsOf(message) === 0 ? 0 : leaseBytes);
}

function fieldBytes(message: Message): number {
  switch (message.kind) {
    case 'append-request': {
      let bytes = appendBytes + 4;
      for (const entry of message.entries) bytes += 4 + encodeEntry(entry).length;
      return bytes;
    }
    case 'append-response':
      return 1 + 3 * 8;
    case 'heartbeat-request':
      return 5 * 8;
    case 'heartbeat-response':
      return 8;
    default:
      return layouts.get(message.kind)!.fixedBytes;
  }
}

/** Returns the parts of one set, to be written in order. */
export function encodeMessages(messages: readonly Message[]): Uint8Array[] {
  const writer = new PartWriter(copiedBytes(messages));
  writer.bytes.u32(messages.length);
  for (const message of messages) putMessage(writer, message);
  return writer.finish();
}

function copiedBytes(messages: readonly Message[]): number {
  let bytes = 4;
  for (const message of messages) {
    bytes += messageBytes(message);
    if (message.kind !== 'append-request') continue;
    for (const entry of message.entries) {
      const { length } = encodeEntry(entry);
      if (length >= ownPartBytes) bytes -= length;
    }
  }
  return bytes;
}

class PartWriter {
  readonly bytes: ByteWriter;
  readonly #parts: Uint8Array[] = [];
  #partStart = 0;

  constructor(copied: number) {
    this.bytes = new ByteWriter(copied);
  }

  record(record: Uint8Array): void {
    this.bytes.u32(record.length);
    if (record.length < ownPartBytes) {
      this.bytes.raw(record);
    } else {
      this.#closePart();
      this.#parts.push(record);
    }
  }

  finish(): Uint8Array[] {
    if (this.#partStart === 0) return [this.bytes.since(0)];
    this.#closePart();
    return this.#parts;
  }

  #closePart(): void {
    if (this.bytes.length > this.#partStart) this.#parts.push(this.bytes.since(this.#partStart));
    this.#partStart = this.bytes.length;
  }
}

function putMessage(out: PartWriter, message: Message): void {
  const leaseMs = leaseMsOf(message);
  const isHeartbeat = message.kind === 'heartbeat-request';
  const flags = (leaseMs === 0 ? 0 : withLease) | (isHeartbeat ? withMajority : 0);
  out.bytes.u8(numbers[message.kind] | flags);
  out.bytes.u32(message.group);
  out.bytes.integer(message.term);
  putFields(out, message);
  if (leaseMs !== 0) out.bytes.u32(leaseMs);
}

function putFields(out: PartWriter, message: Message): void {
  const { bytes } = out;
  switch (message.kind) {
    case 'append-request':
      bytes.integer(message.prevLogIndex);
      bytes.integer(message.prevLogTerm);
      bytes.integer(message.leaderCommit);
      bytes.u32(message.entries.length);
      for (const entry of message.entries) out.record(encodeEntry(entry));
      return;
    case 'append-response':
      bytes.flag(message.success);
      bytes.integer(message.index);
      bytes.integer(message.hintIndex);
      bytes.integer(message.hintTerm);
      return;
    case 'heartbeat-request':
      bytes.integer(message.leaderCommit);
      bytes.integer(message.committed);
      bytes.integer(message.round);
      bytes.integer(message.answered);
      bytes.integer(message.majorityAnswered);
      return;
    case 'heartbeat-response':
      bytes.integer(message.round);
      return;
    default:
      layouts.get(message.kind)!.put(bytes, message);
  }
}

/**
 * Entries contain views of `bytes`, which must not change afterwards.
 *
 * @throws TgError PROTOCOL if the set is damaged.
 */
export function decodeMessages(bytes: Uint8Array, from: NodeId, to: NodeId): Message[] {
  const reader = new ByteReader(bytes);
  const count = reader.u32();
  const messages: Message[] = [];
  // The count is untrusted, so don't use it to preallocate the array.
  for (let i = 0; i < count; i++) messages.push(takeMessage(reader, from, to));
  reader.end();
  return messages;
}

/**
 * Predicts a set's total size from its first bytes, so that the receiver can allocate memory for a
 * large entry up front. Returns 0 unless the first message is an append-request with one entry.
 */
export function announcedBytes(begin: Uint8Array): number {
  const reader = new ByteReader(begin);
  reader.u32();
  if (reader.u8() !== numbers['append-request']) return 0;
  reader.skip(envelopeBytes - 1 + appendBytes);
  if (reader.u32() !== 1) return 0;
  const length = reader.u32();
  return begin.length - reader.remaining + length;
}

function takeMessage(reader: ByteReader, from: NodeId, to: NodeId): Message {
  const number = reader.u8();
  const kind = kinds[number & ~(withLease | withMajority)] ?? damaged(`unknown kind ${number}`);
  if (number >= withLease && !mayHaveLease(kind)) damaged(`unknown kind ${number}`);
  const hasMajority = (number & withMajority) !== 0;
  if (hasMajority !== (kind === 'heartbeat-request')) damaged(`unknown kind ${number}`);
  const message = takeFields(reader, kind, from, to);
  return number < withLease ? message : ({ ...message, leaseMs: reader.u32() } as Message);
}

function takeFields(reader: ByteReader, kind: Kind, from: NodeId, to: NodeId): Message {
  const group = reader.u32();
  const term = reader.integer();
  switch (kind) {
    case 'append-request': {
      const prevLogIndex = reader.integer();
      const prevLogTerm = reader.integer();
      const leaderCommit = reader.integer();
      const entries = takeEntries(reader, prevLogIndex + 1);
      return { kind, group, from, to, term, prevLogIndex, prevLogTerm, leaderCommit, entries };
    }
    case 'append-response': {
      const success = reader.flag();
      const index = reader.integer();
      const hintIndex = reader.integer();
      return { kind, group, from, to, term, success, index, hintIndex, hintTerm: reader.integer() };
    }
    case 'heartbeat-request': {
      const leaderCommit = reader.integer();
      const committed = reader.integer();
      const round = reader.integer();
      const answered = reader.integer();
      const majorityAnswered = reader.integer();
      return {
        kind,
        group,
        from,
        to,
        term,
        leaderCommit,
        committed,
        round,
        answered,
        majorityAnswered,
      };
    }
    case 'heartbeat-response':
      return { kind, group, from, to, term, round: reader.integer() };
    default:
      return layouts.get(kind)!.take(reader, { kind, group, from, to, term }) as Message;
  }
}

function takeEntries(reader: ByteReader, first: number): Entry[] {
  const count = reader.u32();
  const entries: Entry[] = [];
  for (let i = 0; i < count; i++) entries.push(takeEntry(reader, first + i));
  return entries;
}

function takeEntry(reader: ByteReader, index: number): Entry {
  const record = reader.view(reader.u32());
  const entry = decodeRecord(record);
  if (entry.index !== index) damaged('an entry out of place');
  return entry;
}

/**
 * The checksum of the frame covers the record, so its own checksum is verified only when it is read
 * from disk.
 */
function decodeRecord(record: Uint8Array): Entry {
  try {
    return decodeVerifiedEntry(record);
  } catch (error) {
    throw new TgError('PROTOCOL', 'an unreadable entry in a message of a peer', { cause: error });
  }
}
