/**
 * Cached pages alongside traffic that could mislead TLRU: near caches that report their hits, and
 * keys that are built with several commands and never used again.
 */
import { type OwnOptions, OwnReplay } from './own-replay.js';
import { noTtlMs } from './trace.js';
import { zipfPages } from './written-first.js';

export interface SideTraffic {
  readonly name: string;
  readonly nearCaches?: number;
  /** Each request builds a new key with these commands. The key follows the first word. */
  readonly creation?: readonly (readonly [string, ...string[]])[];
}

const value = 'x'.repeat(84);

export const sideTraffic: readonly SideTraffic[] = [
  { name: 'four near caches', nearCaches: 4 },
  { name: 'SET', creation: [['set', value]] },
  { name: 'INCR, EXPIRE', creation: [['incr'], ['expire', '3600']] },
  {
    name: 'LPUSH, LTRIM, EXPIRE',
    creation: [
      ['lpush', value],
      ['ltrim', '0', '99'],
      ['expire', '3600'],
    ],
  },
];

/** Holds the most recently used pages, even after the cluster has evicted them. */
class NearCacheModel {
  private readonly pages = new Set<number>();

  constructor(private readonly pagesMax: number) {}

  /** Returns true for a hit. After a miss, the page is stored. */
  read(page: number): boolean {
    const { pages } = this;
    const isHit = pages.delete(page);
    pages.add(page);
    if (pages.size > this.pagesMax) pages.delete(pages.values().next().value!);
    return isHit;
  }
}

/** Returns the pages' hit ratio in the second half of the run, and probation's final share. */
export function runSideTraffic(
  { nearCaches = 0, creation = [] }: SideTraffic,
  options: Omit<OwnOptions, 'capacity'>,
  { keys, requests } = { keys: 5000, requests: 200_000 },
): { readonly hits: number; readonly probationShare: number } {
  const pages = 20 * keys;
  const ttlMs = new Float64Array(pages).fill(2 * noTtlMs);
  const dtMs = 1000 / options.requestsPerSecond;
  const trace = { n: 0, nkeys: pages, dtMs, key: new Uint32Array(), op: null, size: null, ttlMs };
  const cache = new OwnReplay(trace, { ...options, capacity: { keys, bytes: 0 } });
  const near = Array.from({ length: nearCaches }, () => new NearCacheModel(keys / 3));
  const nextPage = zipfPages(pages);
  let loads = 0;
  for (let request = 0; request < requests; request++) {
    cache.beginRequest(request);
    const page = nextPage();
    if (nearCaches > 0 && near[request % nearCaches]!.read(page)) cache.send('touch', page);
    else if (!cache.get(page)) {
      cache.set(page);
      if (request >= requests / 2) loads++;
    }
    // Each command follows one request later, as if several clients were building keys.
    for (const [step, [name, ...words]] of creation.entries()) {
      if (request >= step) cache.send(name, pages + request - step, ...words);
    }
  }
  return { hits: 1 - loads / (requests / 2), probationShare: cache.probationShare };
}
