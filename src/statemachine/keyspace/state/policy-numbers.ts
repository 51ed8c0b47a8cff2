/** The names of the eviction policies, and the numbers under which the header stores them. */

/**
 * The values of maxmemory-policy. Those with `tlru` (time-aware LRU) are tgcache's own, and the
 * others have Redis's names. The numbers are part of the snapshot format.
 */
export const policyNumbers = {
  noeviction: 0,
  'allkeys-tlru': 1,
  'volatile-tlru': 2,
  'tlru-due': 3,
  'allkeys-lru': 4,
  'volatile-lru': 5,
  'volatile-ttl': 6,
  'reloadable-tlru': 7,
} as const;

export type PolicyName = keyof typeof policyNumbers;

const policyNames: (PolicyName | undefined)[] = [];
for (const name of Object.keys(policyNumbers) as PolicyName[]) {
  policyNames[policyNumbers[name]] = name;
}

/** Returns null if no policy has this number. */
export function policyName(number: number): PolicyName | null {
  return policyNames[number] ?? null;
}
