/**
 * A logarithmic histogram of durations from one microsecond to about half an hour. It has eight
 * buckets per doubling, so it overestimates a duration by at most an eighth.
 */
const bucketsPerDoubling = 8;
const doublings = 31;

export class LatencyHistogram {
  private readonly counts = new Float64Array(bucketsPerDoubling * doublings);
  /** Sum of the weights. */
  total = 0;
  /** Weighted sum of the durations in microseconds. */
  totalUs = 0;

  /** `weight` is the number of measurements that this one represents. */
  note(us: number, weight: number): void {
    this.counts[bucketOf(us)]! += weight;
    this.total += weight;
    this.totalUs += us * weight;
  }

  add(other: LatencyHistogram): void {
    for (let bucket = 0; bucket < this.counts.length; bucket++) {
      this.counts[bucket]! += other.counts[bucket]!;
    }
    this.total += other.total;
    this.totalUs += other.totalUs;
  }

  clear(): void {
    this.counts.fill(0);
    this.total = 0;
    this.totalUs = 0;
  }

  /** Returns the number of measurements that were not longer than this. */
  atMost(us: number): number {
    let seen = 0;
    for (let bucket = 0; bucket <= bucketOf(us); bucket++) seen += this.counts[bucket]!;
    return seen;
  }

  /** Returns the duration in microseconds that `percent` of the measurements do not exceed. */
  percentile(percent: number): number {
    const wanted = Math.max((this.total * percent) / 100, Number.MIN_VALUE);
    let seen = 0;
    for (let bucket = 0; bucket < this.counts.length; bucket++) {
      seen += this.counts[bucket]!;
      if (seen >= wanted) return upperUs(bucket);
    }
    return 0;
  }

  /**
   * Returns the buckets of LATENCY HISTOGRAM: upper bounds in microseconds, each about twice the
   * previous one, with the number of measurements up to each. Empty buckets are left out. To report
   * the same bounds as Redis, they are multiples of 1.032 microseconds, about one percent above our
   * own multiples of 1.024.
   */
  cumulative(): [us: number, count: number][] {
    const found: [number, number][] = [];
    let seen = 0;
    for (let doubling = 0; doubling < doublings && seen < this.total; doubling++) {
      const before = seen;
      for (let at = 0; at < bucketsPerDoubling; at++) {
        seen += this.counts[doubling * bucketsPerDoubling + at]!;
      }
      if (seen > before) found.push([Math.floor((1032 * 2 ** doubling - 1) / 1000), seen]);
    }
    return found;
  }
}

/**
 * The first doubling contains everything up to 1.024 microseconds, like the first bucket in Redis.
 */
function bucketOf(us: number): number {
  const bucket = Math.ceil((Math.log2(us / 1.024) + 1) * bucketsPerDoubling) - 1;
  // Also covers durations of zero, whose logarithm is not finite.
  if (!(bucket > 0)) return 0;
  return Math.min(bucket, bucketsPerDoubling * doublings - 1);
}

function upperUs(bucket: number): number {
  return 1.024 * 2 ** ((bucket + 1) / bucketsPerDoubling - 1);
}
