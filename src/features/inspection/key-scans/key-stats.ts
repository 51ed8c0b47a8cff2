/** Statistics of many keys, shown before a job changes all of them. */
import type { Random } from '../../../ports.js';
import type { StreamedView } from '../../../statemachine/api/keys.js';

const samplesMax = 5;
/** Keys with longer names are not part of the sample. */
const sampleBytesMax = 1024;
const soonMs = 30 * 60_000;
/** The highest use count that eviction distinguishes. */
const usedMost = 3;

export class KeyStats {
  keys = 0;
  bytes = 0;
  /** Number of keys that will expire within half an hour. */
  soonGone = 0;
  /** Number of keys with the highest use count; null if the eviction policy does not count uses. */
  usedMost: number | null = 0;
  /** A random sample of the keys. */
  readonly samples: Uint8Array[] = [];
  private sampled = 0;

  constructor(private readonly random: Random) {}

  add(keyspace: StreamedView, slot: number): void {
    this.keys++;
    this.bytes += keyspace.charge(slot);
    const dueMs = keyspace.dueMs(slot);
    if (dueMs !== 0 && dueMs <= keyspace.nowMs + soonMs) this.soonGone++;
    const uses = keyspace.useCount(slot);
    if (uses === null) this.usedMost = null;
    else if (uses >= usedMost && this.usedMost !== null) this.usedMost++;
    if (keyspace.keyLength(slot) > sampleBytesMax) return;
    const place = this.random.below(++this.sampled);
    if (this.samples.length < samplesMax) this.samples.push(keyOf(keyspace, slot));
    else if (place < samplesMax) this.samples[place] = keyOf(keyspace, slot);
  }
}

/** Returns a copy of the key. */
export function keyOf(keyspace: StreamedView, slot: number): Uint8Array {
  const start = keyspace.keyStart(slot);
  const end = start + keyspace.keyLength(slot);
  return new Uint8Array(keyspace.keyBuffer(slot).subarray(start, end));
}
