/** Generates reads from the distributions that Meta publishes with CacheLib, scaled down. */
import type { Trace } from '../trace.js';
import { TraceBuilder } from './trace-builder.js';
import type { TtlMix } from './ttls.js';

/** The fields that we use from CacheBench's `pop.json` and `sizes.json`. */
export interface MetaDistributions {
  readonly popularityBuckets: readonly number[];
  readonly popularityWeights: readonly number[];
  readonly valSizeRange: readonly number[];
  readonly valSizeRangeProbability: readonly number[];
}

const keys = 100_000;
const keyBytes = 24;
const valueBytesMax = 65_536;
const oneHitShare = 0.1;

export function generateMeta(requests: number, ttls: TtlMix, meta: MetaDistributions): Trace {
  const trace = new TraceBuilder(requests);
  const { random } = trace;
  const scale = keys / meta.popularityBuckets.reduce((sum, count) => sum + count, 0);
  const weights = meta.popularityBuckets.flatMap((count, bucket) => {
    const exact = count * scale;
    const rounded = Math.floor(exact) + (random.fraction() < exact % 1 ? 1 : 0);
    // The hottest buckets are so small that scaling would drop nearly all of them.
    const least = bucket < 60 && bucket % 4 === 0 ? 1 : 0;
    return Array<number>(Math.max(least, rounded)).fill(meta.popularityWeights[bucket]! / count);
  });
  const drawRange = random.weighted(meta.valSizeRangeProbability);
  const addKey = (): number => {
    const range = drawRange();
    const [low, high] = [meta.valSizeRange[range - 1] ?? 1, meta.valSizeRange[range]!];
    const valueBytes = Math.min(valueBytesMax, low + random.fraction() * (high - low));
    return trace.addKey(keyBytes + valueBytes, ttls);
  };
  const popular = weights.map(addKey);
  const drawRank = random.weighted(weights);
  while (!trace.isFull) {
    trace.request(random.fraction() < oneHitShare ? addKey() : popular[drawRank()]!);
  }
  return trace.build();
}
