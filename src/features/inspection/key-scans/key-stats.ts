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

  add(keyspace: StreamedView, record: number): void {
    this.keys++;
    this.bytes += keyspace.charge(record);
    const dueMs = keyspace.dueMs(record);
    if (dueMs !== 0 && dueMs <= keyspace.nowMs + soonMs) this.soonGone++;
    const uses = keyspace.uses.countOf(record);
    if (uses === null) this.usedMost = null;
    else if (uses >= usedMost && this.usedMost !== null) this.usedMost++;
    if (keyspace.keyLength(record) > sampleBytesMax) return;
    // This is reservoir sampling, which gives each key the same chance of being in the sample.
    const index = this.random.below(++this.sampled);
    if (this.samples.length < samplesMax) this.samples.push(keyOf(keyspace, record));
    else if (index < samplesMax) this.samples[index] = keyOf(keyspace, record);
  }
}

/** Returns a copy of the key. */
export function keyOf(keyspace: StreamedView, record: number): Uint8Array {
  const start = keyspace.keyStart(record);
  const end = start + keyspace.keyLength(record);
  return new Uint8Array(keyspace.keyBuffer(record).subarray(start, end));
}
