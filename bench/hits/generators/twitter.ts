/**
 * Generates a week of traffic from the statistics of a Twitter cache cluster. The parameters follow
 * the March 2020 tables in twitter/cache-trace (Yang, Yue and Rashmi, OSDI 2020; CC BY 4.0).
 */
import { Op, type Trace } from '../trace.js';
import { TraceBuilder } from './trace-builder.js';
import { day, hour, type TtlMix } from './ttls.js';

type Cluster = readonly [
  requestsPerKey: number,
  oneHitPercent: number,
  zipfExponent: number,
  keyBytes: number,
  valueBytes: number,
  getShare: number,
  setShare: number,
  ttls: TtlMix,
];

// biome-ignore format: One row per cluster is easier to compare with the published table.
export const twitterClusters: Readonly<Record<string, Cluster>> = {
  c4: [26.5, 29.33, 1.1, 67, 2439, 0.93, 0.07,
    [[60, 0.39], [300, 0.24], [hour, 0.13], [600, 0.12], [4 * hour, 0.09], [day, 0.03]]],
  c7: [72.9, 0.01, 1.07, 17, 1936, 0.82, 0.18,
    [[1.8 * hour, 0.28], [1.7 * hour, 0.24], [1.9 * hour, 0.23], [1.6 * hour, 0.13],
      [2 * hour, 0.12]]],
  c14: [35.4, 10.94, 1.3, 96, 414, 0.65, 0.13, [[day, 1]]],
  c19: [4.7, 7.46, 0.735, 42, 101, 0.75, 0.25,
    [[7.5 * hour, 0.25], [7 * hour, 0.25], [6.6 * hour, 0.25], [7.2 * hour, 0.25]]],
  c22: [4.3, 41.48, 0.76, 54, 4, 0.72, 0.28, [[day, 0.86], [hour, 0.11], [1800, 0.03]]],
  c24: [134.8, 5.65, 1.37, 32, 699, 0.99, 0.01,
    [[14 * day, 0.73], [60, 0.19], [30 * day, 0.03], [day, 0.03], [hour, 0.02]]],
  c26: [13.0, 0.11, 0.63, 122, 1745, 0.71, 0.29,
    [[60, 0.67], [120, 0.1], [360, 0.09], [600, 0.09], [660, 0.03], [180, 0.02]]],
  c27: [9.0, 22.21, 1.065, 66, 8, 0.85, 0.15,
    [[92 * day, 0.28], [day, 0.25], [hour, 0.21], [4 * hour, 0.18], [6 * hour, 0.06],
      [12 * hour, 0.02]]],
  c28: [66.2, 27.13, 1.5, 45, 85, 0.94, 0.06, [[3 * hour, 0.56], [1.2 * day, 0.44]]],
  c29: [22.5, 23.04, 1.23, 36, 799, 0.87, 0.13, [[hour, 0.67], [2 * hour, 0.33]]],
  c40: [11.8, 0.1, 0.855, 44, 155, 0.5, 0.5, [[8 * hour, 0.95], [day, 0.05]]],
  c46: [5.2, 0.12, 0.8, 44, 928, 0.68, 0.32, [[12 * hour, 0.59], [hour, 0.41]]],
  c48: [3.5, 44.28, 0.82, 44, 70, 0.65, 0.35, [[day, 1]]],
  c50: [22.1, 7.86, 1.28, 18, 67485, 0.52, 0.48, [[900, 0.73], [1200, 0.27]]],
  c52: [32.6, 19.36, 1.21, 20, 273, 0.93, 0.07, [[day, 0.65], [14 * day, 0.27], [12 * hour, 0.08]]],
  c54: [9.8, 54.83, 1.61, 19, 246, 0.97, 0.03, [[3.4 * hour, 0.5], [3.8 * hour, 0.5]]],
};

/** Each hour, this share of the keys trades popularity with another key. */
const churn = 0.005;
/** 15% of the requests repeat one of this many recent requests. */
const recentMax = 256;

export function generateTwitter(requests: number, cluster: Cluster): Trace {
  const [requestsPerKey, oneHitPercent, exponent, keyBytes, valueBytes, gets, sets, ttls] = cluster;
  const trace = new TraceBuilder(requests, 7 * day);
  const { random } = trace;
  const keys = Math.max(200, Math.round(requests / requestsPerKey));
  const oneHitKeys = Math.round((keys * oneHitPercent) / 100);
  const addKey = () => trace.addKey(keyBytes + random.logNormal(valueBytes, 0.8), ttls);
  const ranked = Array.from({ length: keys - oneHitKeys }, addKey);
  for (let at = ranked.length - 1; at > 0; at--) swap(ranked, at, random.below(at + 1));
  const drawRank = random.zipf(ranked.length, exponent);
  const recent = new Uint32Array(recentMax);
  const drawKey = (): number => {
    const kind = random.fraction();
    if (kind < oneHitKeys / requests) return addKey();
    if (kind <= 0.85 || trace.length <= recentMax) return ranked[drawRank()]!;
    const age = Math.floor(recentMax * random.fraction() * random.fraction());
    return recent[(trace.length - 1 - age) % recentMax]!;
  };
  let nextChurnMs = hour * 1000;
  while (!trace.isFull) {
    if (trace.length * trace.dtMs >= nextChurnMs) {
      nextChurnMs += hour * 1000;
      for (let swaps = 0; swaps < ranked.length * churn; swaps++) {
        swap(ranked, random.below(ranked.length), random.below(ranked.length));
      }
    }
    const key = drawKey();
    recent[trace.length % recentMax] = key;
    const kind = random.fraction();
    const write = kind < gets + sets ? Op.set : Op.del;
    trace.request(key, kind < gets ? Op.get : write);
  }
  return trace.build();
}

function swap(list: number[], first: number, second: number): void {
  [list[first], list[second]] = [list[second]!, list[first]!];
}
