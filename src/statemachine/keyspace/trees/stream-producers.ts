/**
 * Deduplicates messages for idempotent producers (XADD with IDMP). A producer gives each message a
 * name, and the stream remembers for a while which entry ID that name received.
 *
 * This state is in the stream's tree, under group number 0, which no real group has
 * (stream-groups.ts). After that prefix comes a Part, and then the following. Producers and names
 * are length-prefixed.
 *
 *   settings    seconds u32 | messages per producer u32 | added u64 | duplicates u64
 *   producer    ID of its newest message | producer
 *   message     producer | name | ID
 *   byProducer  producer | ID | name
 *   byAge       ID | producer | name
 *
 * Expired messages are ignored, and are removed lazily: each new message removes a few of them.
 */

import { viewOf } from '../../bytes/byte-ranges.js';
import { xxh3Wide } from '../../bytes/xxh3.js';
import type { DropNodes, ItemTree } from './item-tree.js';
import { lengthBytes, readLength, writeLength } from './lengths.js';
import { Mark } from './stream-groups.js';
import { HALF_BITS, ID_BYTES_MAX, idEnd, readId, type StreamId, writeId } from './stream-ids.js';

const Part = { settings: 0, producer: 1, message: 2, byProducer: 3, byAge: 4 } as const;
const PREFIX_BYTES = 3;
const LENGTH_BYTES_MAX = 5;
const SETTINGS_BYTES = 24;
/** The maximum number of expired messages that each new message removes. */
const sweptMax = 4;

export interface ProducerSettings {
  /** How long messages are remembered. `messagesMax` limits their number per producer. */
  readonly seconds: number;
  readonly messagesMax: number;
  /** Running totals of the messages that were added, and of the duplicates that were detected. */
  readonly added: bigint;
  readonly duplicates: bigint;
}

/** Redis's defaults for a new stream. */
export const usualSettings: ProducerSettings = {
  seconds: 100,
  messagesMax: 100,
  added: 0n,
  duplicates: 0n,
};
export const settingsMax = { seconds: 86_400, messagesMax: 10_000 } as const;

export interface Message {
  readonly producer: Uint8Array;
  readonly name: Uint8Array;
  readonly id: StreamId;
}

type Word = Uint8Array | StreamId;

function keyOf(part: number, ...words: readonly Word[]): Uint8Array {
  let keyBytesMax = PREFIX_BYTES;
  for (const word of words) {
    keyBytesMax += typeof word === 'bigint' ? ID_BYTES_MAX : LENGTH_BYTES_MAX + word.length;
  }
  const key = new Uint8Array(keyBytesMax);
  key.set([Mark.ofGroup, 0, part]);
  let at = PREFIX_BYTES;
  for (const word of words) {
    if (typeof word === 'bigint') at = writeId(key, at, word);
    else {
      at = writeLength(key, at, word.length);
      key.set(word, at);
      at += word.length;
    }
  }
  return key.subarray(0, at);
}

/** Returns a copy of the name at this position, and where it ends. */
function nameAt(bytes: Uint8Array, at: number): readonly [Uint8Array, number] {
  const start = at + lengthBytes(bytes[at]!);
  const end = start + readLength(bytes, at);
  return [bytes.slice(start, end), end];
}

/** Returns the name that IDMPAUTO gives a message in Redis. The order of fields does not matter. */
export function nameOfFields(fields: readonly Uint8Array[]): Uint8Array {
  let [sumLow, sumHigh, mixedLow, mixedHigh] = [0n, 0n, 0n, 0n];
  for (let at = 0; at < fields.length; at += 2) {
    const [field, value] = [fields[at]!, fields[at + 1]!];
    const pair = new Uint8Array(field.length + 8 + value.length);
    pair.set(field);
    new DataView(pair.buffer).setUint32(field.length, field.length, true);
    pair.set(value, field.length + 8);
    const { low, high } = xxh3Wide(pair);
    [sumLow, sumHigh] = [sumLow + low, sumHigh + high];
    [mixedLow, mixedHigh] = [mixedLow ^ low, mixedHigh ^ high];
  }
  const rotated = (value: bigint) => (value << 1n) | (value >> 63n);
  const view = new DataView(new ArrayBuffer(16));
  view.setBigUint64(0, sumLow ^ rotated(mixedHigh), true);
  view.setBigUint64(8, sumHigh ^ rotated(mixedLow), true);
  return new Uint8Array(view.buffer);
}

/** Returns the lowest ID whose message hasn't expired at this wall-clock time. */
export function oldestUnexpiredId({ seconds }: ProducerSettings, unixMs: number): StreamId {
  return BigInt(Math.max(0, unixMs - seconds * 1000 + 1)) << HALF_BITS;
}

export class StreamProducers {
  constructor(private readonly tree: ItemTree) {}

  /** Null if the stream has never had producers or settings. */
  get settings(): ProducerSettings | null {
    if (!this.seek(keyOf(Part.settings))) return null;
    const { bytes, start, end } = this.tree.nodes;
    const view = viewOf(bytes, start + PREFIX_BYTES, end);
    return {
      seconds: view.getUint32(0),
      messagesMax: view.getUint32(4),
      added: view.getBigUint64(8),
      duplicates: view.getBigUint64(16),
    };
  }

  saveSettings({ seconds, messagesMax, added, duplicates }: ProducerSettings): void {
    const item = new Uint8Array(PREFIX_BYTES + SETTINGS_BYTES);
    item.set(keyOf(Part.settings));
    const view = viewOf(item, PREFIX_BYTES, item.length);
    view.setUint32(0, seconds);
    view.setUint32(4, messagesMax);
    view.setBigUint64(8, added);
    view.setBigUint64(16, duplicates);
    if (this.seek(keyOf(Part.settings))) this.tree.replace(item, 0, item.length);
    else this.insert(item);
  }

  /** Returns a message's entry ID, even if the message has expired, or null if it is unknown. */
  find(producer: Uint8Array, name: Uint8Array): StreamId | null {
    const key = keyOf(Part.message, producer, name);
    const { nodes } = this.tree;
    return this.seek(key) ? readId(nodes.bytes, nodes.start + key.length) : null;
  }

  /**
   * Records a message, replacing any of the same name. If the producer then has more than
   * `perProducerMax` messages, its oldest is removed.
   */
  add(message: Message, perProducerMax: number): void {
    const { producer, name, id } = message;
    const oldId = this.find(producer, name);
    if (oldId !== null) this.remove({ producer, name, id: oldId });
    this.changeProducer(producer, () => {
      for (const item of itemsOf(producer, name, id)) this.insert(item);
    });
    const { from, count } = this.rangeOf(keyOf(Part.byProducer, producer));
    if (count > perProducerMax) this.remove(this.messageOf(producer, from));
  }

  /** Removes a few of the messages whose IDs are below `oldest`. */
  sweep(oldest: StreamId): void {
    const [first] = this.messages(0n, 1);
    if (first === undefined || first.id >= oldest) return;
    for (const message of this.messages(0n, sweptMax)) {
      if (message.id < oldest) this.remove(message);
    }
  }

  private remove({ producer, name, id }: Message): void {
    this.changeProducer(producer, () => {
      for (const item of itemsOf(producer, name, id)) if (this.seek(item)) this.tree.remove();
    });
  }

  /** Runs `change`, and then updates the producer's item to hold the ID of its newest message. */
  private changeProducer(producer: Uint8Array, change: () => void): void {
    const before = this.newestOf(producer);
    change();
    const after = this.newestOf(producer);
    if (after === before) return;
    if (before !== null && this.seek(keyOf(Part.producer, before, producer))) this.tree.remove();
    if (after !== null) this.insert(keyOf(Part.producer, after, producer));
  }

  private newestOf(producer: Uint8Array): StreamId | null {
    const { from, count } = this.rangeOf(keyOf(Part.byProducer, producer));
    return count === 0 ? null : this.messageOf(producer, from + count - 1).id;
  }

  /** Decodes the byProducer item at this tree index. */
  private messageOf(producer: Uint8Array, index: number): Message {
    const { tree } = this;
    tree.seekAt(index);
    tree.read();
    const { bytes, start } = tree.nodes;
    const idAt = start + PREFIX_BYTES + lengthBytes(bytes[start + PREFIX_BYTES]!) + producer.length;
    return { producer, id: readId(bytes, idAt), name: nameAt(bytes, idEnd(bytes, idAt))[0] };
  }

  /** Returns up to `limit` messages with IDs from `first` to `last`, in order. */
  messages(first: StreamId, limit = Number.POSITIVE_INFINITY, last?: StreamId): Message[] {
    const { tree } = this;
    const key = keyOf(Part.byAge, first);
    const found: Message[] = [];
    tree.seek(key, 0, key.length);
    for (let more = tree.exists(); more && found.length < limit; more = tree.next()) {
      if (!tree.begins(key, 0, PREFIX_BYTES)) break;
      const { bytes, start } = tree.nodes;
      const id = readId(bytes, start + PREFIX_BYTES);
      if (last !== undefined && id > last) break;
      const [producer, end] = nameAt(bytes, idEnd(bytes, start + PREFIX_BYTES));
      found.push({ producer, name: nameAt(bytes, end)[0], id });
    }
    return found;
  }

  /** Counts the messages with IDs of at least `first`, and their producers. */
  countsFrom(first: StreamId): { readonly producers: number; readonly messages: number } {
    const count = (part: number) => this.rankOf(keyOf(part + 1)) - this.rankOf(keyOf(part, first));
    return { producers: count(Part.producer), messages: count(Part.byAge) };
  }

  /** Forgets all messages, and passes unused subtrees to `drop`. */
  clear(drop: DropNodes): void {
    const from = this.rankOf(keyOf(Part.producer));
    this.tree.removeRange(from, this.rankOf(keyOf(Part.byAge + 1)) - from, drop);
  }

  /** Returns the range of tree items that consist of this prefix followed by an ID. */
  private rangeOf(key: Uint8Array): { readonly from: number; readonly count: number } {
    const after = new Uint8Array(key.length + 1).fill(0xff);
    after.set(key);
    const from = this.rankOf(key);
    return { from, count: this.rankOf(after) - from };
  }

  private rankOf(key: Uint8Array): number {
    this.tree.seek(key, 0, key.length);
    return this.tree.rank();
  }

  /** Moves to the item that begins with the key. Returns false if there is none. */
  private seek(key: Uint8Array): boolean {
    const { tree } = this;
    tree.seek(key, 0, key.length);
    return tree.exists() && tree.begins(key, 0, key.length);
  }

  private insert(item: Uint8Array): void {
    this.tree.seek(item, 0, item.length);
    this.tree.insert(item, 0, item.length);
  }
}

const itemsOf = (producer: Uint8Array, name: Uint8Array, id: StreamId) => [
  keyOf(Part.message, producer, name, id),
  keyOf(Part.byProducer, producer, id, name),
  keyOf(Part.byAge, id, producer, name),
];
