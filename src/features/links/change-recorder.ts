/**
 * Records which keys change while other clusters copy them from this one. It listens to the entries
 * that are applied here and writes the names of keys into the log of changed keys. Values are read
 * when a link sends them, so a key that changes often costs little.
 */

import type { Group, SharedSettings } from '../../group/group.js';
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
 * Events that change nothing, or that happen in the other cluster too: it expires its copies by
 * itself.
 */
const ignored: ReadonlySet<EventClass> = new Set(['m', 'n', 'x']);
/** Expired fields belong to these too, but their event has the class of hashes. */
const fieldsExpired = 'hexpired';
/**
 * Events that change no value, only when it expires, or add a consumer to a stream. Some of them
 * follow another event that named the members.
 */
const withoutValue: ReadonlySet<string> = new Set([
  'expire',
  'hexpire',
  'hpersist',
  'hdel',
  'xtrim',
  'xgroup-createconsumer',
]);
const noMembers: readonly Uint8Array[] = [];

type Mutable<T> = { -readonly [Name in keyof T]: T[Name] };

export class ChangeRecorder implements KeyListener {
  private prefixes: readonly Uint8Array[] = [];
  /** The prefixes whose home is about to move. Otherwise each cluster evicts by its own limits. */
  private moving: readonly Uint8Array[] = [];
  private isOn = false;
  /**
   * The names of members that the current command has changed so far; null if they are too many.
   */
  private named: readonly Uint8Array[] | null = noMembers;
  private names: Uint8Array[] = [];
  /** One object serves all changes, as each write of a client calls this. */
  private readonly change: Mutable<KeyChange> = {
    kind: RecordKind.key,
    bytes: new Uint8Array(0),
    start: 0,
    end: 0,
    database: 0,
    members: noMembers,
  };
  private readonly waiting = new Set<() => void>();
  private hasNews = false;
  private willTell = false;
  private readonly notifySoon = () => {
    this.willTell = false;
    this.notifyWaiting();
  };

  constructor(private readonly parts: ChangeRecorderParts) {
    parts.sharedSettings.onSettings(() => this.follow());
  }

  /** Records as long as another cluster is registered, beginning with the next entry. */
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

  /** Called when a snapshot replaced the state, also at a start. */
  replaced(): void {
    const { keyLog, group } = this.parts;
    if (keyLog.through < group.appliedIndex) keyLog.restart(endOf(group.appliedIndex));
    this.notifyWaiting();
  }

  distrusted(): void {
    this.replaced();
  }

  /** Called periodically. */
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
    if (ignored.has(kind) || name === fieldsExpired) return;
    if (kind === 'e' && !this.moving.some((prefix) => startsWith(bytes, start, end, prefix)))
      return;
    // A command that needs room may evict a key, or delete a hash whose last fields have expired,
    // before the event of its own key. So these events leave the names to that one.
    if (name === 'del' || kind === 'e')
      return this.add(RecordKind.key, bytes, start, end, database, noMembers);
    // Likewise, a key may lose an imposed TTL while a command changes another one.
    if (name === 'persist')
      return this.add(RecordKind.members, bytes, start, end, database, noMembers);
    const { named } = this;
    this.named = noMembers;
    const isPart = named !== null && (named.length > 0 || withoutValue.has(name));
    const record = isPart ? RecordKind.members : RecordKind.key;
    this.add(record, bytes, start, end, database, named ?? noMembers);
  }

  /** Events of the same command have already reported what was named before them. */
  regrouped(bytes: Uint8Array, start: number, end: number, database: number): void {
    const { named } = this;
    if (named === noMembers) return;
    this.named = noMembers;
    const record = named === null ? RecordKind.key : RecordKind.members;
    this.add(record, bytes, start, end, database, named ?? noMembers);
  }

  /** A key that was evicted here may still exist in the other cluster, and is deleted there. */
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
    // After a start, entries are applied again whose changes are known.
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
   * All keys of a database have changed. Links copy what there is now, as the changes would be too
   * many.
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
