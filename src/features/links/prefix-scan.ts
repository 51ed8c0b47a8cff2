/**
 * Scans the keys under some prefixes in all databases, without blocking the node: it yields to the
 * event loop about once per millisecond.
 */

import type { Group } from '../../group/group.js';
import { limits } from '../../limits.js';
import type { Clock } from '../../ports.js';
import type { StreamedView } from '../../statemachine/api/keys.js';
import { decodePrefix, startsWith } from '../../statemachine/api/links.js';

export interface PrefixScanParts {
  readonly group: Pick<Group, 'keyspace' | 'untilKeys'>;
  readonly clock: Pick<Clock, 'monotonicMs' | 'nextIteration'>;
}

/**
 * Returns false to end the scan. If it returns a promise, the scan waits for it. A key that exists
 * throughout the scan is visited exactly once.
 */
export type VisitRecord = (keyspace: StreamedView, record: number) => boolean | Promise<boolean>;

export async function visitPrefixes(
  { group, clock }: PrefixScanParts,
  prefixes: readonly Uint8Array[],
  visit: VisitRecord,
): Promise<void> {
  let untilMs = clock.monotonicMs() + limits.keyScanStepMs;
  for (let record = 0; record < group.keyspace().recordLimit; record++) {
    if (record % limits.keyScanRecordsBetweenChecks === 0 && clock.monotonicMs() > untilMs) {
      await nextIteration(clock);
      untilMs = clock.monotonicMs() + limits.keyScanStepMs;
    }
    while (group.keyspace().isReleased) await group.untilKeys();
    const keyspace = group.keyspace();
    if (record >= keyspace.recordLimit || !keyspace.isLive(record)) continue;
    const start = keyspace.keyStart(record);
    const end = start + keyspace.keyLength(record);
    const bytes = keyspace.keyBuffer(record);
    if (!prefixes.some((prefix) => startsWith(bytes, start, end, prefix))) continue;
    const goesOn = visit(keyspace, record);
    if (!(typeof goesOn === 'boolean' ? goesOn : await goesOn)) return;
  }
}

/** Returns true if any key exists under these prefixes, which are percent-encoded. */
export async function hasKeys(
  parts: PrefixScanParts,
  prefixes: readonly string[],
): Promise<boolean> {
  if (prefixes.length === 0) return false;
  let found = false;
  await visitPrefixes(parts, prefixes.map(decodePrefix), () => {
    found = true;
    return false;
  });
  return found;
}

export function nextIteration(clock: Pick<Clock, 'nextIteration'>): Promise<void> {
  return new Promise((resolve) => clock.nextIteration(resolve));
}
