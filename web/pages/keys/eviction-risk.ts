/** What the key page can say about a key's risk of being evicted. */
import type { KeyFacts } from '../../../src/features/inspection/shapes/key-facts.js';
import { percent } from '../../data/format.js';
import { readsRecordedFrom } from '../eviction/texts.js';

/** A small key begins with up to two uses, so their number does not say how often it was read. */
const risksByUses = [
  'high (no recent use recorded)',
  'medium (small or recently used)',
  'low (small or recently used)',
  'low (recently used)',
] as const;

/** Returns null if the key is protected, if there is no limit, or if its uses aren't counted. */
export function evictionRisk(
  facts: Pick<KeyFacts, 'uses' | 'kept' | 'limitUsed' | 'isEvictable'>,
): string | null {
  const { uses, kept, limitUsed, isEvictable } = facts;
  if (uses === null || kept !== null || limitUsed === null) return null;
  if (!isEvictable) return "none (the policy doesn't evict this key)";
  if (limitUsed >= readsRecordedFrom) return risksByUses[uses] ?? null;
  return `not rated yet (the cache is at ${percent(limitUsed)} of its limit)`;
}
