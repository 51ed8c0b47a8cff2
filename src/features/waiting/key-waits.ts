/**
 * Wakes clients that are blocked in XREAD. They wait on their own node, which applies every change
 * anyway, so neither the log nor other nodes need to know about them.
 */

import type { Group } from '../../group/group.js';
import type { Clock } from '../../ports.js';
import type { KeyListeners } from '../../server/pushes/key-listeners.js';
import {
  ABSENT,
  type EventClass,
  type KeyListener,
  type StreamedView,
} from '../../statemachine/api/keys.js';
import { type StreamId, StreamItems, typeOfCode } from '../../statemachine/api/values.js';

export interface KeyWaitsParts {
  readonly listeners: KeyListeners;
  readonly clock: Pick<Clock, 'endOfIteration'>;
  readonly group: Pick<Group, 'keyspace'>;
}

/** The clients that wait for entries of one stream. */
interface WaitedStream {
  readonly database: number;
  readonly key: Uint8Array;
  /** What to call for each client, and the ID after which it wants entries. */
  readonly readers: Map<() => void, StreamId>;
  /**
   * A lower bound on the readers' IDs. While the stream has nothing newer, we can skip them all.
   */
  lowestId: StreamId;
}

const streamEvents: EventClass = 't';

/** The non-stream events that can put a different value under a key. */
const replacing: ReadonlySet<string> = new Set(['restore', 'rename_to', 'copy_to', 'move_to']);

export class KeyWaits implements KeyListener {
  /** By database and key. */
  private readonly streams = new Map<string, WaitedStream>();
  /** The streams that have changed, and will be checked at the end of this event loop iteration. */
  private readonly written = new Set<WaitedStream>();

  constructor(private readonly parts: KeyWaitsParts) {}

  /**
   * Calls `check` soon after any change that leaves `keys[i]` with entries newer than `ids[i]`.
   * Returns a function that stops the calls.
   */
  add(
    database: number,
    keys: readonly Uint8Array[],
    ids: readonly StreamId[],
    check: () => void,
  ): () => void {
    const { streams, parts } = this;
    const names = keys.map((key) => nameOf(database, key, 0, key.length));
    for (const [at, name] of names.entries()) {
      const id = ids[at]!;
      const known = streams.get(name);
      const stream = known ?? { database, key: keys[at]!, readers: new Map(), lowestId: id };
      if (known === undefined) streams.set(name, stream);
      // The same key may be there several times.
      const lowest = lower(id, stream.readers.get(check) ?? id);
      stream.readers.set(check, lowest);
      stream.lowestId = lower(lowest, stream.lowestId);
    }
    parts.listeners.add(this);
    return () => {
      for (const name of names) {
        const stream = streams.get(name);
        stream?.readers.delete(check);
        if (stream?.readers.size === 0) streams.delete(name);
      }
      if (streams.size === 0) parts.listeners.remove(this);
    };
  }

  /** The keys for which clients of this node wait, each with its database. */
  get names(): Iterable<string> {
    return this.streams.keys();
  }

  event(
    kind: EventClass,
    name: string,
    bytes: Uint8Array,
    start: number,
    end: number,
    database: number,
  ): void {
    if (kind !== streamEvents && !replacing.has(name)) return;
    const stream = this.streams.get(nameOf(database, bytes, start, end));
    if (stream !== undefined) this.checkSoon([stream]);
  }

  databases(): void {
    this.checkSoon(this.streams.values());
  }

  replaced(): void {
    this.checkSoon(this.streams.values());
  }

  servedSlotsChanged(): void {
    this.checkSoon(this.streams.values());
  }

  /** Readers are woken by checkSoon() instead. */
  settled(): void {}

  private checkSoon(streams: Iterable<WaitedStream>): void {
    const { written } = this;
    const wasEmpty = written.size === 0;
    for (const stream of streams) written.add(stream);
    if (!wasEmpty || written.size === 0) return;
    // The check must come after committed entries have been applied.
    this.parts.clock.endOfIteration(() => {
      const served = new Set([...written].flatMap((stream) => this.servedBy(stream)));
      written.clear();
      for (const check of served) check();
    }, 'clients');
  }

  /** Returns the callbacks of the clients that will get new entries from this stream, or MOVED. */
  private servedBy(stream: WaitedStream): (() => void)[] {
    const { database, key, readers } = stream;
    const keyspace = this.parts.group.keyspace();
    if (!keyspace.slots.serves(key, 0, key.length)) return [...readers.keys()];
    const newest = newestIdAt(keyspace, keyspace.find(key, 0, key.length, database));
    if (newest <= stream.lowestId) return [];
    const served: (() => void)[] = [];
    let lowest: StreamId | null = null;
    for (const [check, id] of readers) {
      if (id < newest) served.push(check);
      lowest = lower(id, lowest ?? id);
    }
    stream.lowestId = lowest ?? stream.lowestId;
    return served;
  }
}

/** Returns the ID of the newest entry of the stream in this record, or 0 if there is none. */
function newestIdAt(keyspace: StreamedView, record: number): StreamId {
  if (record === ABSENT) return 0n;
  const stream = typeOfCode(keyspace.typeOf(record)).openMembers?.(keyspace, record).collection;
  return stream instanceof StreamItems ? stream.newestId : 0n;
}

function lower(one: StreamId, other: StreamId): StreamId {
  return one < other ? one : other;
}

function nameOf(database: number, bytes: Uint8Array, start: number, end: number): string {
  return `${database} ${Buffer.from(bytes.subarray(start, end)).toString('latin1')}`;
}
