/** Keeps a node within its memory plan, and warns about what cannot fit. */
import type { EntryMemory } from '../../codec/entry-memory.js';
import type { MemoryShares } from '../../group/node-reports.js';
import { MiB } from '../../limits.js';
import type { Logger } from '../../log.js';
import type { Clock } from '../../ports.js';
import type { Heap } from '../../runtime/heap.js';
import type { AppliedState } from '../consensus/applied-state.js';
import { Garbage } from './garbage.js';
import type { NodeMemory } from './node-memory.js';
import { spareBuffersBytesMax } from './plan.js';
import { SurplusMemory } from './surplus-memory.js';

export interface GovernorOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly memory: Pick<NodeMemory, 'shares' | 'warning' | 'hasSmallReserve'>;
  readonly state: Pick<
    AppliedState,
    'machine' | 'loading' | 'loadingProgress' | 'onKeysReleased' | 'onReplaced'
  >;
  readonly entryMemory: Pick<EntryMemory, 'limitSpare' | 'freeSpare'>;
  readonly derivedBytes: () => number;
  /** Null if the node shares its process, as in tests. */
  readonly heap: Heap | null;
}

/** How often the shares are recomputed. */
const planMs = 100;
/** The same warning is only logged again after it has been absent for this long. */
const sameWarningMs = 10 * 60_000;
/**
 * One entry can write thousands of random keys, and so change much of the keys' tables before a
 * snapshot can hold back the next one. The snapshot then copies about this much.
 */
const copiedBytesPerKey = 32;
const suddenCopyBytesMax = 64 * MiB;

export class Governor {
  private shares: MemoryShares;
  private derivedBytes = 0;
  private plannedMs = Number.NEGATIVE_INFINITY;
  private readonly surplus: SurplusMemory;
  private readonly garbage: Garbage | null;
  private warned = { text: '', seenMs: 0 };

  constructor(private readonly options: GovernorOptions) {
    const { clock, state, memory, heap, derivedBytes } = options;
    const keyspace = () => state.machine.keyspace;
    this.shares = memory.shares;
    const allocatedBytesMax = () => this.shares.data + this.shares.gaps - this.derivedBytes;
    this.garbage =
      heap &&
      new Garbage(clock, heap, {
        shares: () => this.shares,
        hasSmallReserve: () => memory.hasSmallReserve,
        isLoading: () => state.loading,
        heldBytes: () =>
          keyspace().stats.allocatedBytes + state.loadingProgress.restoredBytes + derivedBytes(),
        flushedBytes: () => keyspace().stats.flushedBytes,
        // A view keeps its copies in resizable buffers.
        uncollectedBytes: () =>
          keyspace().stats.untouchedBytes +
          (heap.countsResizableBuffers ? keyspace().stats.cowBytesInUse : 0),
        freeSpareBuffers: () => options.entryMemory.freeSpare(),
        suddenCopyBytes: () => {
          const bytes = Math.min(keyspace().recordLimit * copiedBytesPerKey, suddenCopyBytesMax);
          return Math.max(0, bytes - keyspace().stats.cowBytesInUse);
        },
      });
    this.surplus = new SurplusMemory(clock, keyspace, allocatedBytesMax, this.garbage?.free);
    state.onKeysReleased = (bytes) => this.garbage?.keysReleased(bytes);
    const watchCommands = () => {
      keyspace().budget.onGarbage = this.garbage?.checkWithinCommand ?? null;
    };
    watchCommands();
    state.onReplaced(watchCommands);
  }

  tick(): void {
    const { clock, memory, state, derivedBytes } = this.options;
    const nowMs = clock.monotonicMs();
    if (nowMs - this.plannedMs >= planMs) {
      this.plannedMs = nowMs;
      this.shares = memory.shares;
      this.options.entryMemory.limitSpare(spareBuffersBytesMax(this.shares), this.garbage?.free);
      this.derivedBytes = derivedBytes();
      if (!state.loading && state.machine.settingsInitialised) this.warn(memory.warning, nowMs);
    }
    this.surplus.check();
  }

  private warn(text: string | null, nowMs: number): void {
    if (text === null) return;
    const isNew = text !== this.warned.text || nowMs - this.warned.seenMs > sameWarningMs;
    if (isNew) this.options.logger.warn({}, text);
    this.warned = { text, seenMs: nowMs };
  }

  stop(): void {
    this.surplus.stop();
    this.garbage?.stop();
  }
}
