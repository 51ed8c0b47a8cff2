/**
 * Remembers what happened to each key, whether or not anyone is watching: which client and command
 * changed or deleted it, or that it expired or was evicted. Each node records what it applies, so
 * all nodes know the same changes. But only the node that a client is connected to knows which
 * changes that client made. The others find out a moment later (sender-exchange.ts).
 *
 * There are three separate rings, because a cache sets, expires and evicts keys all the time, and
 * those changes must not push out the few keys that were deleted by a command.
 */

import type { Group } from '../../../group/group.js';
import { limits } from '../../../limits.js';
import type { Sender, Senders } from '../../../server/clients/senders.js';
import type { KeyListeners } from '../../../server/pushes/key-listeners.js';
import { hashBytes } from '../../../statemachine/api/bytes.js';
import { specByName } from '../../../statemachine/api/commands.js';
import type { DatabaseEvent, EventClass } from '../../../statemachine/api/keys.js';
import { fullName, type SpecBase } from '../../../statemachine/api/specs.js';
import type { HandOutListener } from '../../../statemachine/api/waiting.js';
import type { WaitingClients } from '../../waiting/waiting-clients.js';
import { inspectionLimits } from '../limits.js';
import { HistoryRing, type RecordedEvent } from './history-ring.js';

/** `deleted` includes keys that were renamed or flushed, `expired` those that were evicted. */
export type ChangeKind = 'deleted' | 'expired' | 'changed';

/** A change as nodes report it to each other. */
export interface PastChange {
  readonly index: number;
  /** The number of the change within its log entry. Released nodes expect this name. */
  readonly place: number;
  readonly timeMs: number;
  /** The name in Redis' keyspace notifications, or flushall, flushdb or swapdb. */
  readonly event: string;
  readonly isNew: boolean;
  /** The full name of the command; null if something expired or was evicted. */
  readonly command: string | null;
  /** The node and the number of the client there (clients/senders.ts), or null if not known. */
  readonly sender: readonly [node: string, number: number] | null;
  /** What the reporting node knows about that client. */
  readonly client?: Sender | null;
}

/** The client of a change, as nodes report it to each other. */
export type ChangeSender = readonly [
  index: number,
  ordinal: number,
  /** The hash of the key, or 0 for a change of a whole database. */
  hash: number,
  node: string,
  number: number,
];

/** The clients of changes, each list beginning with the newest. */
export interface ChangeSenders {
  readonly deleted: readonly ChangeSender[];
  readonly changed: readonly ChangeSender[];
  /** Changes of whole databases. */
  readonly databases: readonly ChangeSender[];
}

export interface PastChanges {
  /** The newest comes first. */
  readonly changes: readonly PastChange[];
  /** Unix time in milliseconds since which all changes of each kind are known. */
  readonly since: Readonly<Record<ChangeKind, number>>;
}

export interface HistoryRequest {
  /** Latin1 text. */
  readonly key: string;
  readonly database: number;
  readonly count: number;
}

export interface KeyHistoryParts {
  readonly nodeId: string;
  readonly group: Pick<Group, 'appliedIndex' | 'keyspace' | 'hooks' | 'state'>;
  readonly listeners: Pick<KeyListeners, 'add'>;
  readonly senders: Pick<Senders, 'of'>;
  readonly waitingClients: Pick<WaitingClients, 'senderOf'>;
}

interface DatabaseChange extends PastChange {
  /** The affected databases. It is empty for FLUSHALL, which affects all of them. */
  readonly databases: readonly number[];
}

/** Returns whether the key no longer exists after the event. */
const isEnding = (name: string) => name === 'del' || name === 'rename_from' || name === 'move_from';

/**
 * Combines a key's last four bytes, or a shorter key's length and bytes, into one number. The rings
 * don't store key names, so they identify a key by this number together with its hash.
 */
function tailOf(bytes: Uint8Array, start: number, end: number): number {
  let tail = end - start;
  for (let at = Math.max(start, end - 4); at < end; at++) tail = (tail << 8) ^ bytes[at]!;
  return tail | 0;
}

export class KeyHistory implements HandOutListener {
  private readonly rings: Readonly<Record<ChangeKind, HistoryRing>> = {
    deleted: new HistoryRing(inspectionLimits.keyHistoryChangesMax),
    expired: new HistoryRing(inspectionLimits.keyHistoryChangesMax),
    changed: new HistoryRing(inspectionLimits.keyHistoryChangesMax),
  };
  /** Changes of whole databases, the newest first. */
  private databaseChanges: readonly DatabaseChange[] = [];
  /** The state of the history at each savepoint, for rolling back. */
  private readonly before: {
    readonly deleted: number;
    readonly expired: number;
    readonly changed: number;
    readonly databaseChanges: readonly DatabaseChange[];
  }[] = [];
  // The rings only store numbers, which these tables map to event names, commands and node IDs.
  private readonly events = new Numbered<string>();
  private readonly commands = new Numbered<SpecBase | null>([null]);
  private readonly nodes = new Numbered<string>();
  /** The newest change. */
  private readonly newest: RecordedEvent = {
    hash: 0,
    tail: 0,
    database: 0,
    index: 0,
    ordinal: 0,
    timeMs: 0,
    event: 0,
    command: 0,
    isNew: false,
    sender: 0,
    node: 0,
  };
  /** The log entry whose changes are counted, and their number so far. */
  private countedIndex = 0;
  private ordinal = 0;
  /** Whether the current command has already changed a key. */
  private isNoting = false;
  /**
   * The blocking command that is being served, and its client's sender number on this node, or 0.
   */
  private served: { readonly command: SpecBase; readonly sender: number } | null = null;
  /** Whether the current command has created the key that it reports next. */
  private isNew = false;

  constructor(private readonly parts: KeyHistoryParts) {
    this.replaced();
    parts.listeners.add(this);
  }

  /** Answers the request of another node. Returns undefined if it is invalid. */
  answer(details: unknown): PastChanges | undefined {
    const { key, database, count } = Object(details) as Partial<HistoryRequest>;
    const isValid =
      typeof key === 'string' && Number.isInteger(database) && Number.isInteger(count);
    if (!isValid) return undefined;
    const countMax = Math.min(count!, limits.keyHistoryShownMax);
    return this.of(Buffer.from(key, 'latin1'), database!, countMax);
  }

  private of(key: Uint8Array, database: number, countMax: number): PastChanges {
    const { deleted, expired, changed } = this.rings;
    const [hash, tail] = [hashBytes(key, 0, key.length), tailOf(key, 0, key.length)];
    const ofKey = [deleted, expired, changed]
      .flatMap((ring) => ring.find(hash, tail, database, countMax))
      .map((event) => this.shown(event));
    const ofDatabase = this.databaseChanges
      .filter(({ databases }) => databases.length === 0 || databases.includes(database))
      .map(({ databases: _, ...change }) => change);
    const changes = [...ofKey, ...ofDatabase].sort(
      (one, other) => other.index - one.index || other.place - one.place,
    );
    return {
      changes: changes.slice(0, countMax).map((change) => {
        return { ...change, client: change.sender && this.parts.senders.of(...change.sender) };
      }),
      since: { deleted: deleted.sinceMs, expired: expired.sinceMs, changed: changed.sinceMs },
    };
  }

  private shown({ index, ordinal, timeMs, isNew, ...event }: RecordedEvent): PastChange {
    const command = this.commands.at(event.command);
    return {
      index,
      place: ordinal,
      timeMs,
      isNew,
      event: this.events.at(event.event),
      command: command === null ? null : fullName(command),
      sender: event.sender === 0 ? null : [this.nodes.at(event.node), event.sender],
    };
  }

  get newestIndex(): number {
    return this.newest.index;
  }

  /** Returns the newest changes after a log index that clients of this node have made. */
  sendersAfter(after: number): ChangeSenders {
    const { nodeId } = this.parts;
    const node = this.nodes.numberOf(nodeId);
    const ofRing = (ring: HistoryRing): readonly ChangeSender[] =>
      ring
        .ofNodeAfter(node, after, inspectionLimits.keyHistorySendersMax)
        .map(({ index, ordinal, hash, sender }) => [index, ordinal, hash, nodeId, sender]);
    return {
      deleted: ofRing(this.rings.deleted),
      changed: ofRing(this.rings.changed),
      databases: this.databaseChanges.flatMap(({ index, place, sender }) =>
        index > after && sender?.[0] === nodeId ? [[index, place, 0, ...sender] as const] : [],
      ),
    };
  }

  /** Adds what sendersAfter() has returned at another node. */
  learnSenders({ deleted, changed, databases }: ChangeSenders): void {
    const add = (ring: HistoryRing, changes: readonly ChangeSender[]) =>
      ring.addSenders(
        changes.map(([index, ordinal, hash, node, sender]) => {
          return { index, ordinal, hash, sender, node: this.nodes.numberOf(node) };
        }),
      );
    add(this.rings.deleted, deleted);
    add(this.rings.changed, changed);
    for (const [index, ordinal, , ...sender] of databases) {
      const isIt = (change: PastChange) => change.index === index && change.place === ordinal;
      this.databaseChanges = this.databaseChanges.map((change) =>
        isIt(change) ? { ...change, sender } : change,
      );
    }
  }

  // HandOutListener

  event(
    kind: EventClass,
    name: string,
    bytes: Uint8Array,
    start: number,
    end: number,
    database: number,
  ): void {
    if (kind === 'm') return;
    if (kind === 'n') {
      this.isNew = true;
      return;
    }
    const { newest } = this;
    this.countOffset();
    const isExpired = kind === 'x' || kind === 'e';
    const ring = this.rings[isExpired ? 'expired' : isEnding(name) ? 'deleted' : 'changed'];
    if (!ring.takes(this.parts.group.keyspace().unixMs)) return;
    const hash = hashBytes(bytes, start, end);
    const tail = tailOf(bytes, start, end);
    const isSameKey = hash === newest.hash && tail === newest.tail && database === newest.database;
    // SET with a TTL is one change, not two.
    if (this.isNoting && isSameKey && (name === 'expire' || name === 'persist')) return;
    newest.hash = hash;
    newest.tail = tail;
    newest.database = database;
    this.note(name, !isExpired);
    // `isNew` belongs to the next event after which the key exists. In a RENAME, `rename_from` for
    // the old name comes first, so the flag must survive until `rename_to` for the new name.
    if (ring === this.rings.changed) {
      newest.isNew = this.isNew;
      this.isNew = false;
    }
    ring.add(newest);
  }

  /**
   * Numbers the changes within a log entry. Skipped changes count too, because another node may
   * record them, and all nodes must give a change the same position.
   */
  private countOffset(): void {
    const index = this.parts.group.appliedIndex + 1;
    if (index !== this.countedIndex) {
      this.countedIndex = index;
      this.ordinal = 0;
    }
    this.ordinal++;
  }

  /** Fills in what does not depend on the key. */
  private note(name: string, isByCommand: boolean): void {
    const { newest, parts } = this;
    const { group } = parts;
    const index = group.appliedIndex + 1;
    if (index !== newest.index) {
      newest.index = index;
      newest.timeMs = group.keyspace().unixMs;
    }
    newest.ordinal = this.ordinal;
    newest.isNew = false;
    newest.event = this.events.numberOf(name);
    // There is no command when hash fields expire, since that happens between commands.
    const { command, sender } = this.served ?? {
      command: group.state.command,
      sender: group.hooks.applyingOrigin?.sender ?? 0,
    };
    newest.command = this.commands.numberOf(isByCommand ? command : null);
    newest.sender = isByCommand && command !== null ? sender : 0;
    newest.node = newest.sender === 0 ? 0 : this.nodes.numberOf(parts.nodeId);
    this.isNoting = true;
  }

  handingOut(owner: string, wait: number, name: string): void {
    const sender = this.parts.waitingClients.senderOf(owner, wait);
    this.served = { command: specByName(name)!, sender };
  }

  databases(event: DatabaseEvent, database: number, other: number): void {
    this.countOffset();
    this.note(event, true);
    const databases = event === 'flushall' ? [] : [database, other];
    const all = [{ ...this.shown(this.newest), databases }, ...this.databaseChanges];
    const dropped = all[inspectionLimits.keyHistoryFlushesMax];
    this.databaseChanges = all.slice(0, inspectionLimits.keyHistoryFlushesMax);
    if (dropped === undefined) return;
    // We have forgotten a flush or swap, so the history of deletions is incomplete up to its time.
    this.rings.deleted.missedUntil(dropped.timeMs);
  }

  undoable(depth: number): void {
    const { deleted, expired, changed } = this.rings;
    this.before[depth] = {
      deleted: deleted.total,
      expired: expired.total,
      changed: changed.total,
      databaseChanges: this.databaseChanges,
    };
  }

  undone(depth: number): void {
    const { rings } = this;
    const before = this.before[depth]!;
    rings.deleted.forgetAfter(before.deleted);
    rings.expired.forgetAfter(before.expired);
    rings.changed.forgetAfter(before.changed);
    this.databaseChanges = before.databaseChanges;
    this.settled();
  }

  settled(): void {
    this.served = null;
    this.isNoting = false;
    this.isNew = false;
  }

  /** The changes that led to the snapshot are unknown. */
  replaced(): void {
    const { group } = this.parts;
    const sinceMs = group.appliedIndex === 0 ? 0 : group.keyspace().unixMs;
    for (const ring of Object.values(this.rings)) ring.missedUntil(sinceMs);
  }
}

/** Gives each value a number. The last one is cached, because the next is usually the same. */
class Numbered<T> {
  private last: T | null = null;
  private lastNumber = 0;

  constructor(private readonly known: T[] = []) {}

  numberOf(value: T): number {
    if (value === this.last) return this.lastNumber;
    const at = this.known.indexOf(value);
    this.last = value;
    this.lastNumber = at >= 0 ? at : this.known.push(value) - 1;
    return this.lastNumber;
  }

  at(number: number): T {
    return this.known[number]!;
  }
}
