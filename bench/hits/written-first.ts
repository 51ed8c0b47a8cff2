/**
 * Workloads of data that is written first and never loaded again: results, sessions and markers.
 * The cache begins full of keys that were read twice. Time is counted in new keys, and a turnover
 * is as many of them as the cache holds.
 */
import { Prng } from '../../src/statemachine/bytes/prng.js';
import { type Cache, type Capacity, noTtlMs, type Trace } from './trace.js';

export interface WrittenFirst {
  readonly name: string;
  /** The turnovers between the write of a key and its first use, and between its further uses. */
  readonly gaps: readonly number[];
  /** One new key in this many is such data. The others are loaded after a miss. */
  readonly oneIn: number;
  /** True if those are read in a loop of 1.5 capacities, and not by Zipf's law. */
  readonly hasLoop?: true;
  /** True if a use is a write. */
  readonly isRewritten?: true;
}

const fourReads = [0.1, 0.1, 0.1, 0.1];

export const writtenFirst: readonly WrittenFirst[] = [
  { name: 'results', gaps: [0.3], oneIn: 1 },
  { name: 'results 1/2, pages', gaps: [0.3], oneIn: 2 },
  { name: 'results 1/10, pages', gaps: [0.3], oneIn: 10 },
  { name: 'results 1/10, loop', gaps: [0.3], oneIn: 10, hasLoop: true },
  { name: 'sessions', gaps: fourReads, oneIn: 1 },
  { name: 'sessions 1/10, pages', gaps: fourReads, oneIn: 10 },
  { name: 'results 1/50, pages', gaps: [0.3], oneIn: 50 },
  { name: 'sessions with pauses', gaps: [0.01, 0.02, 0.05, 0.2], oneIn: 1 },
  { name: 'markers', gaps: [0.3], oneIn: 1, isRewritten: true },
];

/** Shares from 0 to 1, from the third turnover on. */
export interface Found {
  readonly data: number;
  readonly worstTurnover: number;
  /** NaN if the workload has no keys that are loaded. */
  readonly loaded: number;
}

const pagesPerCapacity = 20;
const zipfExponent = 0.9;
const uncountedTurnovers = 2;
/** A turnover takes long enough for the LRU clock of Redis, which counts seconds. */
const requestMs = 10;

/** Returns a function that draws a page by Zipf's law. */
export function zipfPages(count: number): () => number {
  let sum = 0;
  const sums = Float64Array.from({ length: count }, (_, rank) => {
    sum += (rank + 1) ** -zipfExponent;
    return sum;
  });
  const prng = new Prng();
  prng.seed(7);
  return () => {
    const drawn = (prng.next() / 2 ** 32) * sum;
    let [low, high] = [0, count - 1];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (sums[middle]! < drawn) low = middle + 1;
      else high = middle;
    }
    return low;
  };
}

export function runWrittenFirst(
  { gaps, oneIn, hasLoop, isRewritten }: WrittenFirst,
  create: (trace: Trace, capacity: Capacity) => Cache,
  { keys, turnovers } = { keys: 10_000, turnovers: 30 },
): Found {
  const firstOld = pagesPerCapacity * keys;
  const firstData = firstOld + keys;
  const nkeys = firstData + turnovers * keys;
  const ttlMs = new Float64Array(nkeys).fill(2 * noTtlMs);
  const trace = { n: 0, nkeys, dtMs: requestMs, key: new Uint32Array(), op: null, size: null };
  const cache = create({ ...trace, ttlMs }, { keys, bytes: 0 });
  let requests = 0;
  const next = (): Cache => {
    cache.beginRequest(requests++);
    return cache;
  };
  for (let key = firstOld; key < firstData; key++) next().set(key);
  for (let read = 0; read < 2 * keys; read++) next().get(firstOld + (read % keys));

  let pageReads = 0;
  const nextPage = hasLoop ? () => pageReads % (1.5 * keys) : zipfPages(firstOld);
  const counts = Array.from({ length: turnovers }, () => ({
    uses: 0,
    found: 0,
    hits: 0,
    loads: 0,
  }));
  for (let written = 0; written < turnovers * keys; written++) {
    const count = counts[Math.floor(written / keys)]!;
    if (written % oneIn === 0) next().set(firstData + written);
    else {
      for (let isHit = true; isHit; pageReads++) {
        const page = nextPage();
        isHit = next().get(page);
        if (isHit) count.hits++;
        else cache.set(page);
      }
      count.loads++;
    }
    let earlier = written;
    for (const gap of gaps) {
      earlier -= Math.round(gap * keys);
      if (earlier < 0 || earlier % oneIn !== 0) continue;
      const key = firstData + earlier;
      count.uses++;
      if (isRewritten ? next().has(key) : next().get(key)) count.found++;
      if (isRewritten) cache.set(key);
    }
  }
  const counted = counts.slice(uncountedTurnovers);
  const total = (name: keyof (typeof counts)[number]) =>
    counted.reduce((sum, each) => sum + each[name], 0);
  return {
    data: total('found') / total('uses'),
    worstTurnover: Math.min(...counted.map(({ found, uses }) => found / uses)),
    loaded: total('hits') / (total('hits') + total('loads')),
  };
}
