/** Refuses a source that takes too much memory to compile. */
import type { Budget } from '../bytes/budget.js';
import { sizeOfSource, sizes } from '../lua/sizes.js';

/**
 * Returns the error, or null. It does not depend on whether this node has compiled the source
 * before. `read` is called only if the length alone does not decide.
 */
export function sourceRefusal(budget: Budget, length: number, read: () => string): string | null {
  if (length * (sizes.token + sizes.sourceByte) <= budget.bytesLeft) return null;
  return budget.refusal(0, length * sizes.sourceByte) ?? budget.refusal(0, sizeOfSource(read()));
}
