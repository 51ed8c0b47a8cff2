/**
 * Records which keys change, for as long as other clusters copy keys from this one. It listens to
 * the entries that this node applies, and writes the names of changed keys to the key log
 * (key-log.ts). Values are only read when a link sends them, so a hot key costs little.
 */

import type { Group } from '../../group/group.js';
import type { SharedSettings } from '../../group/shared-settings.js';
import { limits } from '../../limits.js';
import type { Clock } from '../../ports.js';
import type { KeyListeners } from '../../server/pushes/key-listeners.js';
import type { EventClass, KeyListener, MemberListener } from '../../statemachine/api/keys.js';
import { decodePrefix, startsWith } from '../../statemachine/api/links.js';
import { endOf, type KeyLog } from './key-log.js';
import { type KeyChange, RecordKind } from './key-record.js';
import { movesIn, readersIn } from './link-settings.js';

export interface ChangeRecorderParts {
  readonly group: Pick<Group, 'appliedIndex'>;
  readonly sharedSettings: SharedSettings;
  readonly listeners: KeyListeners;
  readonly clock: Pick<Clock, 'nextIteration'>;
  readonly keyLog: KeyLog;
}

/**
 * The classes of keyspace events that aren't recorded. Misses and new-key events aren't changes by
 * themselves, and the other cluster expires its own copies.
 */
const ignored: ReadonlySet<EventClass> = new Set(['m', 'n', 'x']);
/** The expiry of members is ignored too, but its events are in their type's class, not in `x`. */
const membersExpired: ReadonlySet<string> = new Set(['hexpired', 'sexpired']);
/**
 * Events that don't require resending the whole value even if they name no members. They only
 * change an expiry time or a blessing, or add a stream consumer, or they follow an event that
 * already named the members.
 */
const withoutValue: ReadonlySet<string> = new Set([
  'expire',
  'hexpire',
  'hpersist',
  'hdel',
  'sexpire',
  'spersist',
  'bless',
  'unbless',
  'xtrim',
  'xgroup-createconsumer',
]);
const noMembers: readonly Uint8Array[] = [];

type Mutable<T> = { -readonly [Name in keyof T]: T[Name] };

export class ChangeRecorder implements KeyListener {
  private prefixes: readonly Uint8Array[] = [];
  /**
   * The prefixes whose home is about to move. Evictions are only recorded under these prefixes,
   * because each cluster normally evicts according to its own limits.
   */
  private moving: readonly Uint8Array[] = [];
  private isOn = false;
  /**
   * The members that the current command has changed so far, or null if there are too many to list.
   */
  private named: readonly Uint8Array[] | null = noMembers;
  private names: Uint8Array[] = [];
  /** Reused for every change, to avoid an allocation on each client write. */
  private readonly change: Mutable<KeyChange> = {
    kind: RecordKind.key,
    bytes: new Uint8Array(0),
    start: 0,
    end: 0,
    database: 0,
    members: noMembers,
  };
  private readonly waiting = new Set<() => void>();
  /** True if the current command has recorded a change. */
  private hasNews = false;
  /** True if a call to the `onNews` callbacks is already scheduled. */
  private willTell = false;
  private readonly notifySoon = () => {
    this.willTell = false;
    this.notifyWaiting();
  };

  constructor(private readonly parts: ChangeRecorderParts) {
    parts.sharedSettings.onSettings(() => this.follow());
  }

  /**
   * Turns recording on or off, starting with the next entry. It is on while any reader is
   * registered.
   */
  private follow(): void {
    const { sharedSettings, listeners, group, keyLog } = this.parts;
    const all = readersIn(sharedSettings).flatMap(({ prefixes }) => Object.keys(prefixes));
    this.prefixes = [...new Set(all)].map(decodePrefix);
    this.moving = [...movesIn(sharedSettings).keys()].map(decodePrefix);
    const isWanted = all.length > 0;
    if (isWanted === this.isOn) return;
    this.isOn = isWanted;
    listeners.use(this, isWanted);
    if (isWanted) this.replaced();
    else keyLog.restart(endOf(group.appliedIndex));
  }

  /** If the snapshot skipped entries whose changes weren't recorded, the key log starts over. */
  replaced(): void {
    const { keyLog, group } = this.parts;
    if (keyLog.through < group.appliedIndex) keyLog.restart(endOf(group.appliedIndex));
    this.notifyWaiting();
  }

  /**
   * A node with wrong data may have sent wrong values, so readers must copy all keys again. The key
   * log isn't marked as complete through the entry with that result yet, so replaced() makes it
   * start over.
   */
  distrusted(): void {
    this.replaced();
  }

  /** Writes the recorded changes to disk. Called periodically. */
  tick(): void {
    if (this.isOn) void this.parts.keyLog.store(this.parts.group.appliedIndex);
  }

  /** Calls `run` once, soon after the next change. Returns a function that cancels that. */
  onNews(run: () => void): () => void {
    this.waiting.add(run);
    return () => this.waiting.delete(run);
  }

  private notifyWaiting(): void {
    const { waiting } = this;
    for (const run of [...waiting]) {
      waiting.delete(run);
      run();
    }
  }

  // KeyListener

  readonly members: MemberListener = {
    changed: (bytes, start, end) => {
      if (this.named === null) return;
      if (this.named === noMembers) this.named = this.names = [];
      this.names.push(new Uint8Array(bytes.subarray(start, end)));
      if (this.names.length > limits.linkMembersMax) this.named = null;
    },
    manyChanged: () => {
      this.named = null;
    },
  };

  event(
    kind: EventClass,
    name: string,
    bytes: Uint8Array,
    start: number,
    end: number,
    database: number,
  ): void {
    if (ignored.has(kind) || membersExpired.has(name)) return;
    if (kind === 'e' && !this.moving.some((prefix) => startsWith(bytes, start, end, prefix)))
      return;
    // A command that needs space may evict a key, or delete a hash whose last fields have expired,
    // before it emits the event for its own key. Leave the collected members for that event.
    if (name === 'del' || kind === 'e')
      return this.add(RecordKind.key, bytes, start, end, database, noMembers);
    // A `persist` event can also be about another key than the command's own, if that key loses a
    // TTL that came from `default-ttl` or `max-ttl`. So leave the collected members here too.
    if (name === 'persist')
      return this.add(RecordKind.members, bytes, start, end, database, noMembers);
    const { named } = this;
    this.named = noMembers;
    const isPart = named !== null && (named.length > 0 || withoutValue.has(name));
    const record = isPart ? RecordKind.members : RecordKind.key;
    this.add(record, bytes, start, end, database, named ?? noMembers);
  }

  /** Records the members that no earlier event of the command has reported. */
  regrouped(bytes: Uint8Array, start: number, end: number, database: number): void {
    const { named } = this;
    if (named === noMembers) return;
    this.named = noMembers;
    const record = named === null ? RecordKind.key : RecordKind.members;
    this.add(record, bytes, start, end, database, named ?? noMembers);
  }

  /**
   * The missing key may have been evicted here and still exist in the other cluster, so it is
   * recorded as changed, which deletes it there.
   */
  lacked(bytes: Uint8Array, start: number, end: number, database: number): void {
    this.add(RecordKind.key, bytes, start, end, database, noMembers);
  }

  private add(
    kind: number,
    bytes: Uint8Array,
    start: number,
    end: number,
    database: number,
    members: readonly Uint8Array[],
  ): void {
    const { keyLog, group } = this.parts;
    const index = group.appliedIndex + 1;
    // After a restart, the node reapplies entries whose changes are already in the key log.
    if (index <= keyLog.through) return;
    for (const prefix of this.prefixes) {
      if (!startsWith(bytes, start, end, prefix)) continue;
      const { change } = this;
      change.kind = kind;
      change.bytes = bytes;
      change.start = start;
      change.end = end;
      change.database = database;
      change.members = members;
      keyLog.add(index, change);
      this.hasNews = true;
      return;
    }
  }

  /**
   * A whole database has too many changes to record, so the key log starts over, and readers copy
   * all keys again.
   */
  databases(): void {
    const { keyLog, group } = this.parts;
    const index = group.appliedIndex + 1;
    if (index <= keyLog.through) return;
    keyLog.restart(endOf(index));
    this.hasNews = true;
  }

  settled(): void {
    if (this.named !== noMembers) this.named = noMembers;
    if (!this.hasNews) return;
    this.hasNews = false;
    if (this.willTell || this.waiting.size === 0) return;
    this.willTell = true;
    this.parts.clock.nextIteration(this.notifySoon);
  }
}
