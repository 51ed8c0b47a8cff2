/**
 * Collects keys in their present state, for one answer to another cluster. Three replies describe
 * each key, as the arguments of LINK-APPLY do (statemachine/parts/links/copied-keys.ts), except
 * that commands for changed members are arrays of their words. Long values are not copied until
 * they are sent.
 */
import { limits } from '../../limits.js';
import { ReplyBuffer } from '../../resp/reply-buffer.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import { ABSENT, isImposed, Protection, type StreamedView } from '../../statemachine/api/keys.js';
import { Form, formText, Mark } from '../../statemachine/api/links.js';
import { isTree, replyRange, typeOfValue } from '../../statemachine/api/values.js';
import { moveReplies } from '../changes/feed-entries.js';
import { linkLimits } from './limits.js';

export class KeyBatch {
  count = 0;
  private readonly encoded = new ReplyBuffer(() => {}, true);
  /**
   * The keys in the batch, each with its members, or null if it is there as a whole. A key is its
   * slot, or its name if it does not exist.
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

  /** Adds the key with its whole value, or that it does not exist. */
  add(database: number, bytes: Uint8Array, start: number, end: number): void {
    const { keyspace, encoded } = this;
    const slot = keyspace.find(bytes, start, end, database);
    const name = slot === ABSENT ? nameOf(database, bytes, start, end) : slot;
    if (this.added.get(name) === null) return;
    this.added.set(name, null);
    const isString = slot !== ABSENT && !isTree(keyspace.typeOf(slot));
    const form = slot === ABSENT ? Form.gone : isString ? Form.string : Form.dump;
    this.begin(form, database, slot, bytes, start, end);
    if (slot === ABSENT) encoded.text('');
    else if (isString) replyRange(keyspace, slot, 0, keyspace.valueLength(slot), encoded);
    else typeOfValue(keyspace, slot).dump(keyspace, slot, encoded);
  }

  /**
   * Adds only these members of a large value, as they are now, and when the key expires. Other
   * values are added as a whole.
   */
  addMembers(
    database: number,
    bytes: Uint8Array,
    start: number,
    end: number,
    members: Iterable<Uint8Array>,
  ): void {
    const { keyspace, encoded } = this;
    const slot = keyspace.find(bytes, start, end, database);
    const isLarge = slot !== ABSENT && keyspace.valueSize(slot) > linkLimits.linkSmallValueBytes;
    if (!isLarge || !isTree(keyspace.typeOf(slot))) return this.add(database, bytes, start, end);
    const known = this.added.get(slot);
    if (known === null) return;
    const sent = known ?? new Set<string>();
    const changed = [...members].filter((member) => !sent.has(textOf(member)));
    if (changed.length === 0 && known !== undefined) return;
    for (const member of changed) sent.add(textOf(member));
    this.added.set(slot, sent);
    const { memberCommands } = typeOfValue(keyspace, slot);
    const withoutNames = changed.length > 0 ? null : [];
    const commands = memberCommands
      ? memberCommands.commandsFor(keyspace, slot, changed, sent)
      : withoutNames;
    if (commands === null) return this.add(database, bytes, start, end);
    this.begin(Form.members, database, slot, bytes, start, end);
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
    slot: number,
    bytes: Uint8Array,
    start: number,
    end: number,
  ): void {
    const { keyspace, encoded } = this;
    const dueMs = slot === ABSENT ? 0 : keyspace.dueMs(slot);
    this.count++;
    const wallMs = dueMs === 0 ? 0 : dueMs + keyspace.wallAheadMs;
    encoded.text(formText(form, database, wallMs, slot === ABSENT ? '' : marksOf(keyspace, slot)));
    encoded.bulk(bytes, start, end);
  }

  /** Writes an array of `head` and the keys. */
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

/** Returns the marks of a key, each after a space. */
function marksOf(keyspace: StreamedView, slot: number): string {
  const kept = keyspace.protection(slot) === Protection.waitedFor ? ` ${Mark.kept}` : '';
  return isImposed(keyspace.deadline(slot)) ? `${kept} ${Mark.imposed}` : kept;
}

const textOf = (bytes: Uint8Array) => Buffer.from(bytes).toString('latin1');

export function nameOf(database: number, bytes: Uint8Array, start: number, end: number): string {
  return `${database} ${textOf(bytes.subarray(start, end))}`;
}
