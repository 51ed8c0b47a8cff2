/** Refuses a source that takes too much memory to compile. */
import type { Budget } from '../bytes/budget.js';
import { sizeOfSource, sizes } from '../lua/sizes.js';

/**
 * Returns an error if the source is too large, or null. The answer doesn't depend on whether this
 * node has compiled it before. `read` is only called if the length alone isn't conclusive.
 */
export function sourceRefusal(budget: Budget, length: number, read: () => string): string | null {
  if (length * (sizes.token + sizes.sourceByte) <= budget.bytesLeft) return null;
  return budget.refusal(0, length * sizes.sourceByte) ?? budget.refusal(0, sizeOfSource(read()));
}
