/**
 * Checks that all planned migrations fit in their targets' memory before any of them starts. The
 * source shards can't do this, because each only knows about its own migrations.
 */
import { CommandError } from '../command-error.js';
import { sizeText } from '../operator.js';
import type { MeasuredShard, PlannedMove } from './balance.js';
import { eachSlot } from './slot-lists.js';

export interface SizedShard extends MeasuredShard {
  /** The number of bytes in each slot that can't be evicted. */
  readonly protectedBytes: readonly number[];
  readonly freeBytes: number;
}

/** Returns a line for each shard that will evict. Throws CommandError if the keys do not fit. */
export function checkFit(
  shards: readonly SizedShard[],
  moves: readonly Omit<PlannedMove, 'bytes'>[],
  mayEvict: boolean,
): string[] {
  const sizeOf = (field: 'bytes' | 'protectedBytes', parts: typeof moves) =>
    parts
      .flatMap(({ from, slots }) => {
        const sizes = shards.find(({ name }) => name === from)![field];
        return eachSlot(slots).map((slot) => sizes[slot]!);
      })
      .reduce((sum, bytes) => sum + bytes, 0);
  return shards.flatMap(({ name, slots, freeBytes, maxmemory }) => {
    const arriving = moves.filter(({ to }) => to === name);
    const needed = sizeOf('bytes', arriving);
    if (maxmemory === 0 || needed <= freeBytes) return [];
    const refusal = `nothing was moved: shard ${name} would receive ${sizeText(needed)}`;
    const excess = sizeText(needed - freeBytes);
    // Count the shard's existing slots too, by treating them as a move to itself.
    const kept = sizeOf('protectedBytes', [...arriving, { from: name, to: name, slots }]);
    if (kept > maxmemory) {
      throw new CommandError(
        `${refusal}, and would then hold ${sizeText(kept)} that cannot be evicted even with ` +
          `--evict; raise its maxmemory of ${sizeText(maxmemory)}`,
      );
    }
    if (mayEvict) return [`To make space, shard ${name} will evict about ${excess}`];
    throw new CommandError(
      `${refusal}, but only has space for ${sizeText(freeBytes)}; raise its maxmemory, or ` +
        `let it evict about ${excess} with --evict`,
    );
  });
}
