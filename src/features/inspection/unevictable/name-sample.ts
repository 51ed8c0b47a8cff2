/**
 * Keeps a bounded sample of key names, from which the size of any group of keys can be estimated.
 * Heavier keys are more likely to be in it (priority sampling). A few keys are simply all kept.
 */
import { hashBytes, latin1Text, rehash } from '../../../statemachine/api/bytes.js';
import { Protection, type StreamedView } from '../../../statemachine/api/keys.js';
import { inspectionLimits } from '../limits.js';

export interface SampledName {
  /** The key's name with one character per byte, or its beginning if `isCut` is true. */
  readonly name: string;
  readonly isCut: boolean;
  readonly isProtected: boolean;
  /** The total weight of the keys that this one stands for. */
  readonly weight: number;
}

export class NameSample {
  private readonly kept: (SampledName & { readonly priority: number })[] = [];
  /** The highest priority that has been discarded. */
  private threshold = 0;

  /** `measure` is what makes a key heavy. With 'keys', all keys weigh the same. */
  constructor(private readonly measure: 'keys' | 'bytes') {}

  add(keyspace: StreamedView, record: number): void {
    const { sampledNameBytesMax, sampledNamesMax } = inspectionLimits;
    const weight = this.measure === 'keys' ? 1 : keyspace.charge(record);
    const length = keyspace.keyLength(record);
    const start = keyspace.keyStart(record);
    const end = start + Math.min(length, sampledNameBytesMax);
    // The hash takes the place of a random number, so a repeated scan gives the same sample.
    const hash = rehash(hashBytes(keyspace.keyBuffer(record), start, end) ^ record) >>> 0;
    const priority = (weight * 2 ** 32) / (hash + 1);
    if (priority <= this.threshold) return;
    this.kept.push({
      name: latin1Text(keyspace.keyBuffer(record).subarray(start, end)),
      isCut: length > sampledNameBytesMax,
      isProtected: keyspace.protections.reasonOf(record) !== Protection.none,
      weight,
      priority,
    });
    if (this.kept.length >= sampledNamesMax) this.discardHalf();
  }

  private discardHalf(): void {
    this.kept.sort((a, b) => b.priority - a.priority);
    this.threshold = this.kept.splice(this.kept.length / 2)[0]!.priority;
  }

  get names(): SampledName[] {
    return this.kept.map((each) => ({ ...each, weight: Math.max(each.weight, this.threshold) }));
  }
}
