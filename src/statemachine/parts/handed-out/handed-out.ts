/**
 * The table of *handed-out* elements, which have been popped for a blocked client but may not have
 * reached it yet. An entry stays until the client's node reports that the reply was sent. The table
 * is replicated, so if the client or its node is lost first, any node can put the elements back.
 */

import { agreedLimits } from '../../../agreed-limits.js';
import type { DatabaseWatcher, Undo } from '../../specs/command-spec.js';

/** One or more elements from a single key, and the client that they were popped for. */
export interface Handed {
  /** The node process that the client is connected to (see `processName`). */
  readonly owner: string;
  /** The number that this process gave to the client's wait. */
  readonly wait: number;
  readonly database: number;
  /**
   * The command that puts the elements back. Null if they must not be put back, because they were
   * moved to another key or their database was flushed.
   */
  readonly undo: Undo | null;
  /** The key's deadline when the elements were popped, or 0 (keyspace/records/deadline.ts). */
  readonly due: number;
  /** The command's reply, in the format of parts/once/answers.ts. */
  readonly answer: string;
}

/** Approximate memory of an entry in addition to its reply. */
const overheadBytes = 200;

/** Returns the ID of one run of a node, whose random part tells it from runs before a restart. */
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

  /** True if no more elements may be handed out until take() has removed some entries. */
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

  /** Removes and returns an entry. Returns null if it has already been removed. */
  take(owner: string, wait: number): Handed | null {
    const handed = this.find(owner, wait);
    if (handed === null) return null;
    this.entries.delete(nameOf(owner, wait));
    this.bytes -= overheadBytes + handed.answer.length;
    return handed;
  }

  flushed(database: number | null): void {
    this.replace((handed) => {
      const isFlushed = database === null || handed.database === database;
      return isFlushed ? { ...handed, undo: null } : handed;
    });
  }

  swapped(one: number, other: number): void {
    this.replace((handed) => {
      if (handed.database === one) return { ...handed, database: other };
      return handed.database === other ? { ...handed, database: one } : handed;
    });
  }

  /**
   * Builds a new map rather than changing the current one, which a script's rollback may restore.
   */
  private replace(change: (handed: Handed) => Handed): void {
    if (this.count === 0) return;
    this.entries = new Map([...this.entries].map(([name, handed]) => [name, change(handed)]));
  }

  /** No copy is needed, as only `flushed` and `swapped` are called until the savepoint ends. */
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
