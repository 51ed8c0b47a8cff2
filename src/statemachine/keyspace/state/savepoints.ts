/**
 * Lets a script, transaction or single write that hits a limit be rolled back. While a savepoint is
 * open, each unit of the state is copied before its first change (memory/undo-log.ts). Savepoints
 * nest, because a transaction may contain scripts.
 */
import type { KeyListener } from '../records/key-listener.js';
import type { KeyspaceState } from './keyspace-state.js';
import type { RemovalHistory } from './removal-history.js';

export interface SavepointsOptions {
  readonly state: () => KeyspaceState;
  /** Makes a state current again after its changes have been undone. */
  readonly mount: (state: KeyspaceState) => void;
  readonly listener: () => KeyListener | null;
  readonly history: RemovalHistory;
}

interface Savepoint {
  /** A flush replaces the whole state, so undoing it means going back to this object. */
  readonly state: KeyspaceState;
  /** These BlockStore counters pace expiry and lazy freeing. The undo log doesn't cover them. */
  readonly newBytes: number;
  readonly newLongBytes: number;
}

export class Savepoints {
  /** The outermost savepoint comes first. */
  private readonly open: Savepoint[] = [];
  /**
   * How far the data already exceeded its capacity when the outermost savepoint was set. Without
   * this allowance, a script would be charged for memory that earlier writes took.
   */
  private excessBefore = 0;

  constructor(private readonly options: SavepointsOptions) {}

  /** True while any savepoint is open. */
  get isUndoable(): boolean {
    return this.open.length > 0;
  }

  /** Sets a savepoint, which must end with either keepChanges() or undoChanges(). */
  beginUndoable(): void {
    const { listener, history } = this.options;
    const state = this.options.state();
    listener()?.undoable?.(this.open.length);
    if (!this.isUndoable) this.excessBefore = Math.max(0, -state.capacity.untouchedMemoryBytes);
    const { newBytes, newLongBytes } = state.blocks;
    this.open.push({ state, newBytes, newLongBytes });
    state.views.undoable(true);
    state.undoLog.begin();
    history.beginUndoable();
  }

  keepChanges(): void {
    this.options.history.keepChanges();
    this.open.pop()!.state.undoLog.end();
    this.options.state().views.undoable(this.isUndoable);
  }

  undoChanges(): void {
    const { history, mount, listener } = this.options;
    history.undoChanges();
    const { state, newBytes, newLongBytes } = this.open.pop()!;
    state.undoLog.undo();
    state.blocks.newBytes = newBytes;
    state.blocks.newLongBytes = newLongBytes;
    state.views.undoable(this.isUndoable);
    mount(state);
    listener()?.undone?.(this.open.length);
  }

  /** The size of the copies. It is the same on every node, so limits may depend on it. */
  get undoBytes(): number {
    return this.retainedBytes(false);
  }

  /** How far the copies, flushed keys and new data together exceed the memory for data. */
  get undoExcessBytes(): number {
    const free = this.options.state().capacity.untouchedMemoryBytes + this.excessBefore;
    return Math.max(0, this.retainedBytes(true) - free);
  }

  /** The memory for data that neither the data nor undo is using, or 0 without a memory limit. */
  get spareBytes(): number {
    const free = this.options.state().capacity.untouchedMemoryBytes - this.retainedBytes(true);
    return Number.isFinite(free) ? Math.max(0, Math.floor(free)) : 0;
  }

  private retainedBytes(withFlushed: boolean): number {
    let bytes = 0;
    let last: KeyspaceState | null = null;
    for (let depth = 0; depth < this.open.length; depth++) {
      const { state } = this.open[depth]!;
      if (state === last) continue;
      last = state;
      const { records, blocks } = state;
      // Only count the records, the slab and the separate buffers. The other regions may have spare
      // pages that a node restored from a snapshot lacks, so their copies could differ between
      // nodes.
      bytes +=
        records.region.undo.keptBytes + blocks.pages.undo.keptBytes + blocks.own.undo.keptBytes;
      if (withFlushed && state !== this.options.state()) bytes += state.capacity.memoryBytes;
    }
    return bytes;
  }
}
