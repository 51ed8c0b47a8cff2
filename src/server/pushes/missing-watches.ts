/**
 * Makes EXEC fail if a watched key that didn't exist is created, even if it is then deleted again.
 * Comparing versions can't detect that, because a deleted key has none. This check covers the
 * entries that this node has applied when the client sends EXEC. EXEC looks up the remaining ones
 * in the history of removals, which is shorter and less exact.
 */

import type { Group } from '../../group/group.js';
import { watchName } from '../../statemachine/api/commands.js';
import { ABSENT, type KeyListener } from '../../statemachine/api/keys.js';
import { slotOf } from '../../statemachine/api/shards.js';
import type { Session } from '../clients/session.js';
import type { KeyListeners } from './key-listeners.js';

interface MissingKey {
  readonly key: Uint8Array;
  readonly database: number;
  readonly sessions: Set<Session>;
}

export class MissingWatches implements KeyListener {
  /** The watched keys of each client are bounded by client-query-buffer-limit. */
  private readonly keys = new Map<string, MissingKey>();
  private hasSwapped = false;
  /** The watched keys that the running command has created, and their number at each savepoint. */
  private readonly created = new Set<MissingKey>();
  private readonly undoableFrom: number[] = [];

  constructor(
    private readonly group: Pick<Group, 'keyspace'>,
    private readonly listeners: Pick<KeyListeners, 'add' | 'use'>,
  ) {}

  add(session: Session, key: Uint8Array): void {
    const { database } = session;
    const name = watchName(key, database);
    const missing = this.keys.get(name) ?? { key, database, sessions: new Set() };
    if (missing.sessions.has(session)) return;
    missing.sessions.add(session);
    this.keys.set(name, missing);
    this.listeners.add(this);
    session.missingWatches.push(() => {
      missing.sessions.delete(session);
      if (missing.sessions.size === 0) this.keys.delete(name);
      this.listeners.use(this, this.keys.size > 0);
    });
  }

  /** Called before EXEC is built, so that it only checks the entries that we haven't seen. */
  vouchFor({ missingWatches, transaction }: Session): void {
    if (missingWatches.length === 0 || transaction.hasMissedEntries) return;
    const keyspace = this.group.keyspace();
    if (!keyspace.isReleased) transaction.advanceMarks(keyspace.versions.historyMark());
  }

  forget({ session }: { readonly session: Session }): void {
    session.endMissingWatches();
  }

  event(
    kind: string,
    _name: string,
    bytes: Uint8Array,
    start: number,
    end: number,
    database: number,
  ) {
    if (kind !== 'n') return;
    const missing = this.keys.get(watchName(bytes.subarray(start, end), database));
    if (missing !== undefined) this.created.add(missing);
  }

  undoable(depth: number): void {
    this.undoableFrom[depth] = this.created.size;
  }

  undone(depth: number): void {
    for (const missing of [...this.created].slice(this.undoableFrom[depth]))
      this.created.delete(missing);
  }

  databases(event: string): void {
    this.hasSwapped ||= event === 'swapdb';
  }

  settled(): void {
    if (this.hasSwapped) this.lookUpAll();
    if (this.created.size === 0) return;
    for (const missing of this.created) failWatches(missing);
    this.created.clear();
  }

  /** Fails the watches on keys that have moved to another shard, where we can't observe them. */
  servedSlotsChanged(left: Uint8Array): void {
    for (const missing of this.keys.values()) {
      if (left[slotOf(missing.key, 0, missing.key.length)] === 1) failWatches(missing);
    }
  }

  replaced(): void {
    for (const { sessions } of this.keys.values()) {
      for (const { transaction } of sessions) transaction.hasMissedEntries = true;
    }
    this.lookUpAll();
  }

  /**
   * A snapshot and SWAPDB can both create keys without an event for each, so this looks up every
   * watched key.
   */
  private lookUpAll(): void {
    this.hasSwapped = false;
    const keyspace = this.group.keyspace();
    for (const missing of this.keys.values()) {
      const { key, database } = missing;
      if (keyspace.find(key, 0, key.length, database) !== ABSENT) failWatches(missing);
    }
  }
}

function failWatches({ sessions }: MissingKey): void {
  for (const { transaction } of sessions) transaction.hasChangedKey = true;
}
