/**
 * Builds one batch for another cluster, from the keys' current state. Each key is sent as three
 * array elements, in the same format as LINK-APPLY's arguments
 * (statemachine/parts/links/copied-keys.ts), except that the commands for changed members are
 * nested arrays. Large values aren't copied until they are sent.
 */

import { limits } from '../../limits.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import { streamingBuffer } from '../../server/streaming-buffer.js';
import { ABSENT, isImposed, Protection, type StreamedView } from '../../statemachine/api/keys.js';
import { Form, formText, Mark } from '../../statemachine/api/links.js';
import { isTree, replyRange, typeOfValue } from '../../statemachine/api/values.js';
import { moveReplies } from '../changes/feed-entries.js';
import { linkLimits } from './limits.js';

export class KeyBatch {
  count = 0;
  /** The keys in RESP. */
  private readonly encoded = streamingBuffer();
  /**
   * Prevents duplicates. It maps each key in the batch to the members that were added, or to null
   * if the whole value was. A key is identified by its record, or by its name if it doesn't exist.
   */
  private readonly added = new Map<number | string, Set<string> | null>();

  constructor(
    private readonly keyspace: StreamedView,
    private readonly bytesMax: number = limits.linkBatchBytesMax,
  ) {}

  get isFull(): boolean {
    return this.count >= linkLimits.linkBatchKeysMax || this.encoded.length >= this.bytesMax;
  }

  get byteLength(): number {
    return this.encoded.length;
  }

  /** Adds a key with its whole value, or as a deletion if it doesn't exist. */
  add(database: number, bytes: Uint8Array, start: number, end: number): void {
    const { keyspace, encoded } = this;
    const record = keyspace.find(bytes, start, end, database);
    const name = record === ABSENT ? nameOf(database, bytes, start, end) : record;
    if (this.added.get(name) === null) return;
    this.added.set(name, null);
    const isString = record !== ABSENT && !isTree(keyspace.typeOf(record));
    const form = record === ABSENT ? Form.gone : isString ? Form.string : Form.dump;
    this.begin(form, database, record, bytes, start, end);
    if (record === ABSENT) encoded.text('');
    else if (isString) replyRange(keyspace, record, 0, keyspace.valueLength(record), encoded);
    else typeOfValue(keyspace, record).dump(keyspace, record, encoded);
  }

  /**
   * Adds the current state of just these members of a large collection, and the key's expiry time.
   * Any other value is added whole.
   */
  addMembers(
    database: number,
    bytes: Uint8Array,
    start: number,
    end: number,
    members: Iterable<Uint8Array>,
  ): void {
    const { keyspace, encoded } = this;
    const record = keyspace.find(bytes, start, end, database);
    const isLarge =
      record !== ABSENT && keyspace.valueSize(record) > linkLimits.linkSmallValueBytes;
    if (!isLarge || !isTree(keyspace.typeOf(record))) return this.add(database, bytes, start, end);
    const known = this.added.get(record);
    if (known === null) return;
    const sent = known ?? new Set<string>();
    const changed = [...members].filter((member) => !sent.has(textOf(member)));
    if (changed.length === 0 && known !== undefined) return;
    for (const member of changed) sent.add(textOf(member));
    this.added.set(record, sent);
    // Even a type without member names needn't be sent whole if only the key's TTL has changed.
    const { memberCommands } = typeOfValue(keyspace, record);
    const withoutNames = changed.length > 0 ? null : [];
    const commands = memberCommands
      ? memberCommands.commandsFor(keyspace, record, changed, sent)
      : withoutNames;
    if (commands === null) return this.add(database, bytes, start, end);
    this.begin(Form.members, database, record, bytes, start, end);
    encoded.array(commands.length);
    for (const words of commands) {
      encoded.array(words.length);
      for (const word of words) {
        if (typeof word === 'string') encoded.text(word);
        else encoded.bulk(word, 0, word.length);
      }
    }
  }

  private begin(
    form: string,
    database: number,
    record: number,
    bytes: Uint8Array,
    start: number,
    end: number,
  ): void {
    const { keyspace, encoded } = this;
    const dueMs = record === ABSENT ? 0 : keyspace.dueMs(record);
    this.count++;
    const wallMs = dueMs === 0 ? 0 : dueMs + keyspace.wallAheadMs;
    encoded.text(
      formText(form, database, wallMs, record === ABSENT ? '' : marksOf(keyspace, record)),
    );
    encoded.bulk(bytes, start, end);
  }

  /** Writes the batch as one array: `head`, followed by the keys. */
  writeTo(reply: ReplySink, head: string): void {
    reply.array(1 + 3 * this.count);
    reply.text(head);
    moveReplies(this.encoded, reply);
  }

  /** Discards the keys. */
  drop(): void {
    this.encoded.clear();
  }
}

/** Returns the `Mark` words that follow a key's form, each preceded by a space. */
function marksOf(keyspace: StreamedView, record: number): string {
  const kept =
    keyspace.protections.reasonOf(record) === Protection.waitedFor ? ` ${Mark.kept}` : '';
  const imposed = isImposed(keyspace.deadline(record)) ? ` ${Mark.imposed}` : '';
  const reloadable = keyspace.isMarkedReloadable(record) ? ` ${Mark.reloadable}` : '';
  return (
    kept + imposed + reloadable + (keyspace.protections.isBlessed(record) ? ` ${Mark.blessed}` : '')
  );
}

const textOf = (bytes: Uint8Array) => Buffer.from(bytes).toString('latin1');

export function nameOf(database: number, bytes: Uint8Array, start: number, end: number): string {
  return `${database} ${textOf(bytes.subarray(start, end))}`;
}
