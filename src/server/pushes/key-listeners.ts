/**
 * The group supports only one key listener, so this class fans its calls out to several. It runs
 * for every change, so the calls must not allocate objects.
 */

import type { GroupHooks } from '../../group/group.js';
import type { MemberListener } from '../../statemachine/api/keys.js';
import type { HandOutListener } from '../../statemachine/api/waiting.js';

export class KeyListeners {
  private active: readonly HandOutListener[] = [];

  constructor(private readonly group: { readonly hooks: Pick<GroupHooks, 'listen'> }) {}

  /**
   * Adds or removes a listener. A HandOutListener is a key listener that can also be told when an
   * element is handed to a blocked client.
   */
  use(listener: HandOutListener, inUse: boolean): void {
    if (this.active.includes(listener) === inUse) return;
    this.active = inUse
      ? [...this.active, listener]
      : this.active.filter((other) => other !== listener);
    const [first, ...others] = this.active;
    this.group.hooks.listen(others.length === 0 ? (first ?? null) : all(this.active));
  }
}

/** Combines the listeners for changes to individual members of a collection. */
function allMembers(listeners: readonly MemberListener[]): MemberListener {
  return {
    changed(bytes, start, end) {
      for (const listener of listeners) listener.changed(bytes, start, end);
    },
    // The command has changed too many members to list them.
    manyChanged() {
      for (const listener of listeners) listener.manyChanged();
    },
  };
}

/** Includes each expensive method only if a listener has it, so the keyspace can skip the work. */
function allDetails(listeners: readonly HandOutListener[]): Partial<HandOutListener> {
  const details: Partial<HandOutListener> = {};
  if (listeners.some((listener) => listener.overwritten !== undefined)) {
    details.overwritten = (key, database, isOtherType) => {
      for (const listener of listeners) listener.overwritten?.(key, database, isOtherType);
    };
  }
  if (listeners.some((listener) => listener.fieldEvent !== undefined)) {
    details.fieldEvent = (name, key, database, fields) => {
      for (const listener of listeners) listener.fieldEvent?.(name, key, database, fields);
    };
  }
  return details;
}

/**
 * Combines the listeners into one, which passes each call unchanged to all that have the method.
 */
function all(listeners: readonly HandOutListener[]): HandOutListener {
  const members = listeners.flatMap((listener) => listener.members ?? []);
  return {
    ...(members.length === 0 ? {} : { members: allMembers(members) }),
    ...allDetails(listeners),
    // The key in this keyspace record was created, changed, moved or removed.
    recordChanged(record) {
      for (const listener of listeners) listener.recordChanged?.(record);
    },
    // A write has ended, even within a script or transaction.
    applied(spec, args) {
      for (const listener of listeners) listener.applied?.(spec, args);
    },
    // A command has changed one of a stream's consumer groups.
    regrouped(bytes, start, end, database) {
      for (const listener of listeners) listener.regrouped?.(bytes, start, end, database);
    },
    // A logged command looked up a key that doesn't exist.
    lacked(bytes, start, end, database) {
      for (const listener of listeners) listener.lacked?.(bytes, start, end, database);
    },
    changed(bytes, start, end) {
      for (const listener of listeners) listener.changed?.(bytes, start, end);
    },
    removed(bytes, start, end, why, valueBytes) {
      for (const listener of listeners) listener.removed?.(bytes, start, end, why, valueBytes);
    },
    // The key in the preceding event() call didn't exist before. It was written by a guarded fill
    // (SET ... IFUNCHANGED), with which a client caches a value that it loaded after a miss.
    filled() {
      for (const listener of listeners) listener.filled?.();
    },
    // A command would have removed this key if it had existed.
    invalidated(bytes, start, end, database) {
      for (const listener of listeners) listener.invalidated?.(bytes, start, end, database);
    },
    // TGCACHE FENCE has invalidated the absent keys under this prefix.
    fenced(prefix) {
      for (const listener of listeners) listener.fenced?.(prefix);
    },
    undoable(depth) {
      for (const listener of listeners) listener.undoable?.(depth);
    },
    undone(depth) {
      for (const listener of listeners) listener.undone?.(depth);
    },
    flushed(database) {
      for (const listener of listeners) listener.flushed?.(database);
    },
    // This call and the next come before and after a command runs for a blocked client.
    handingOut(...handed) {
      for (const listener of listeners) listener.handingOut?.(...handed);
    },
    handedOut(...handed) {
      for (const listener of listeners) listener.handedOut?.(...handed);
    },
    // Elements that a blocked client didn't receive were put back into their key.
    returned(...about) {
      for (const listener of listeners) listener.returned?.(...about);
    },
    // A node's process was declared lost, so its blocked clients will receive nothing more.
    processLost(owner) {
      for (const listener of listeners) listener.processLost?.(owner);
    },
    settled() {
      for (const listener of listeners) listener.settled();
    },
    // An event has affected a whole database, as SWAPDB does.
    databases(...about) {
      for (const listener of listeners) listener.databases?.(...about);
    },
    // This shard has stopped serving the slots in `left`, and started serving those in `arrived`.
    servedSlotsChanged(left, arrived) {
      for (const listener of listeners) listener.servedSlotsChanged?.(left, arrived);
    },
    // The key can no longer be evicted.
    becameProtected(bytes, start, end) {
      for (const listener of listeners) listener.becameProtected?.(bytes, start, end);
    },
    // A node was found to have wrong data, so consumers of these changes must start over.
    distrusted() {
      for (const listener of listeners) listener.distrusted?.();
    },
    // A snapshot has replaced the whole state.
    replaced() {
      for (const listener of listeners) listener.replaced?.();
    },
    event(kind, name, bytes, start, end, database) {
      for (const listener of listeners) listener.event?.(kind, name, bytes, start, end, database);
    },
  };
}
