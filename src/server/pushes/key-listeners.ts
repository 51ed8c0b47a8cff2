/**
 * The group supports only one key listener, so this class fans its calls out to several. It runs
 * for every change, so the calls must not allocate objects.
 */

import type { GroupHooks } from '../../group/hooks.js';
import type { MemberListener } from '../../statemachine/api/keys.js';
import type { HandOutListener } from '../../statemachine/api/waiting.js';

export class KeyListeners {
  private active: readonly HandOutListener[] = [];

  constructor(private readonly group: { readonly hooks: Pick<GroupHooks, 'listen'> }) {}

  add(listener: HandOutListener): void {
    this.use(listener, true);
  }

  remove(listener: HandOutListener): void {
    this.use(listener, false);
  }

  /** Adds the listener if it is in use, and otherwise removes it. */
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
    details.fieldEvent = (kind, name, key, database, fields) => {
      for (const listener of listeners) listener.fieldEvent?.(kind, name, key, database, fields);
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
    recordChanged(record) {
      for (const listener of listeners) listener.recordChanged?.(record);
    },
    applied(spec, args) {
      for (const listener of listeners) listener.applied?.(spec, args);
    },
    regrouped(bytes, start, end, database) {
      for (const listener of listeners) listener.regrouped?.(bytes, start, end, database);
    },
    lacked(bytes, start, end, database) {
      for (const listener of listeners) listener.lacked?.(bytes, start, end, database);
    },
    changed(bytes, start, end) {
      for (const listener of listeners) listener.changed?.(bytes, start, end);
    },
    removed(bytes, start, end, why, valueBytes) {
      for (const listener of listeners) listener.removed?.(bytes, start, end, why, valueBytes);
    },
    filled() {
      for (const listener of listeners) listener.filled?.();
    },
    invalidated(bytes, start, end, database) {
      for (const listener of listeners) listener.invalidated?.(bytes, start, end, database);
    },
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
    handingOut(...handed) {
      for (const listener of listeners) listener.handingOut?.(...handed);
    },
    handedOut(...handed) {
      for (const listener of listeners) listener.handedOut?.(...handed);
    },
    returned(...about) {
      for (const listener of listeners) listener.returned?.(...about);
    },
    processLost(owner) {
      for (const listener of listeners) listener.processLost?.(owner);
    },
    settled() {
      for (const listener of listeners) listener.settled();
    },
    databases(...about) {
      for (const listener of listeners) listener.databases?.(...about);
    },
    servedSlotsChanged(left, arrived) {
      for (const listener of listeners) listener.servedSlotsChanged?.(left, arrived);
    },
    becameProtected(bytes, start, end) {
      for (const listener of listeners) listener.becameProtected?.(bytes, start, end);
    },
    distrusted() {
      for (const listener of listeners) listener.distrusted?.();
    },
    replaced() {
      for (const listener of listeners) listener.replaced?.();
    },
    event(kind, name, bytes, start, end, database) {
      for (const listener of listeners) listener.event?.(kind, name, bytes, start, end, database);
    },
  };
}
