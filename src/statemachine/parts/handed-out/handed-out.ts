/**
 * The elements that were removed from keys for clients that waited for them, until the node of the
 * client reports that the reply has left. They are part of the state and equal on every node. So an
 * element returns to its key if the client or its node is lost first.
 */

import { agreedLimits } from '../../../agreed-limits.js';
import type { DatabaseWatcher, Undo } from '../../specs/command-spec.js';

/** An element, or several of one key, with the client that gets it. */
export interface Handed {
  /** The process of the node that has the client (processName). */
  readonly owner: string;
  /** The number of the wait in that process. */
  readonly wait: number;
  readonly database: number;
  /** Null if the elements must not return: they are in another key, or their key was flushed. */
  readonly undo: Undo | null;
  /**
   * The deadline of the key when the elements were removed, or 0 (keyspace/records/deadline.ts).
   */
  readonly due: number;
  /** The reply of the command (parts/once/answers.ts). */
  readonly answer: string;
}

/** Approximate memory of an entry in addition to its reply. */
const overheadBytes = 200;

/** Returns the name by which the state knows a process of a node. */
export function processName(node: string, random: string): string {
  return `${node}/${random}`;
}

export function nodeOfProcess(owner: string): string {
  return owner.slice(0, owner.lastIndexOf('/'));
}

const nameOf = (owner: string, wait: number) => `${wait} ${owner}`;

export class HandedOut implements DatabaseWatcher {
  /** Approximate size of all entries. */
  bytes = 0;
  private entries = new Map<string, Handed>();
  /** The entries at each savepoint. */
  private readonly before: Map<string, Handed>[] = [];

  get count(): number {
    return this.entries.size;
  }

  /** True if no more elements may be handed out until some are settled. */
  get isFull(): boolean {
    return this.count >= agreedLimits.handedOutMax || this.bytes >= agreedLimits.handedOutBytesMax;
  }

  /** All entries, in the order in which they were added. */
  get all(): readonly Handed[] {
    return [...this.entries.values()];
  }

  find(owner: string, wait: number): Handed | null {
    return this.entries.get(nameOf(owner, wait)) ?? null;
  }

  add(handed: Handed): void {
    this.entries.set(nameOf(handed.owner, handed.wait), handed);
    this.bytes += overheadBytes + handed.answer.length;
  }

  /** Removes and returns an entry, or null if it was settled already. */
  take(owner: string, wait: number): Handed | null {
    const handed = this.find(owner, wait);
    if (handed === null) return null;
    this.entries.delete(nameOf(owner, wait));
    this.bytes -= overheadBytes + handed.answer.length;
    return handed;
  }

  /** Called when all keys of a database are deleted; null stands for all databases. */
  flushed(database: number | null): void {
    this.replace((handed) => {
      const isFlushed = database === null || handed.database === database;
      return isFlushed ? { ...handed, undo: null } : handed;
    });
  }

  /** Called when two databases swap their keys. */
  swapped(one: number, other: number): void {
    this.replace((handed) => {
      if (handed.database === one) return { ...handed, database: other };
      return handed.database === other ? { ...handed, database: one } : handed;
    });
  }

  /** Leaves the map as it was, because a script may be undone. */
  private replace(change: (handed: Handed) => Handed): void {
    if (this.count === 0) return;
    this.entries = new Map([...this.entries].map(([name, handed]) => [name, change(handed)]));
  }

  /** Until the savepoint ends, only flushed() and swapped() are called. */
  beginUndoable(): void {
    this.before.push(this.entries);
  }

  keepChanges(): void {
    this.before.pop();
  }

  undoChanges(): void {
    this.entries = this.before.pop()!;
  }
}
