/**
 * Lets a node prepare memory before a write needs it, and return memory that is no longer used.
 * This is local to the node, and never changes the replicated state.
 */
import type { PageMemory } from './memory/page-memory.js';
import type { PrefaultedMemory } from './memory/prefaulted-memory.js';
import { ABSENT } from './records/record-table.js';
import type { Entries } from './state/entries.js';
import type { KeyspaceState } from './state/keyspace-state.js';

export class LocalMemory {
  constructor(
    private readonly state: KeyspaceState,
    private readonly entries: Entries,
  ) {}

  /**
   * True if some value is larger than a slab page (1 MiB), so that even a command with short
   * arguments may take long.
   */
  get hasLargeValues(): boolean {
    return this.state.blocks.own.longPages > 0;
  }

  /** Memory for large values. */
  get ready(): PrefaultedMemory {
    return this.state.blocks.own.ready;
  }

  /** Memory for all other values. */
  get pages(): PageMemory {
    return this.state.blocks.pages.memory;
  }

  /**
   * Returns how much new memory a value of `length` bytes needs in separate buffers. Pass ABSENT as
   * the record if the key doesn't exist yet.
   */
  freshBytes(record: number, keyLength: number, length: number): number {
    if (!this.state.blocks.isLarge(keyLength + length)) return 0;
    // The extra 8 bytes allow for rounding the buffer's size up to a multiple of 8.
    return record === ABSENT ? keyLength + length + 8 : this.entries.freshBytes(record, length);
  }

  /** True if returnSurplus() has something to do. */
  get hasSurplus(): boolean {
    return this.state.regions.some((region) => region?.hasSurplus);
  }

  /**
   * Returns some unused memory to the system, in a few ms at most. Returns false if there is too
   * little. It changes nothing of the state. Do not call it while a command runs.
   */
  returnSurplus(free?: (arena: ArrayBuffer) => void): boolean {
    // The reference to the last tree item read would keep its whole arena from being collected.
    this.state.nodes.bytes = new Uint8Array(0);
    return this.state.regions.some((region) => region?.returnMemory(free));
  }
}
