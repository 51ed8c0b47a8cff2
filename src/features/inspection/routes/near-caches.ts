/** Lists the applications that keep keys in a near cache, with the data of all nodes merged. */

import type { Invalidation } from '../../../server/pushes/tracking.js';
import { collect } from '../../http/all-nodes.js';
import { type Exchange, sendJson } from '../../http/exchange.js';
import { encodePart } from '../../http/percent.js';
import type { Route } from '../../http/route.js';
import { joinFeeds, type NearCache, newestOf, noFeeds } from '../near-caches.js';
import type { NearApplication, NearCaches, ToldKey } from '../shapes/near-caches.js';

const foldersMax = 10;

const textOf = (latin1: string) => Buffer.from(latin1, 'latin1').toString();
const partOf = (latin1: string) => encodePart(Buffer.from(latin1, 'latin1'));

/** Returns null if the answer is invalid or comes from a version that is not supported. */
function cachesIn(answer: unknown): readonly NearCache[] | null {
  if (!Array.isArray(answer)) return null;
  const isCache = (each: Partial<NearCache> | null) =>
    typeof each?.name === 'string' &&
    typeof each.keys === 'number' &&
    [each.addresses, each.folders, each.prefixes, each.lastTold].every(Array.isArray);
  if (!answer.every(isCache)) return null;
  // Another release may omit these fields.
  return answer.map((each) => ({ feeds: noFeeds, ways: [['', each.instances]], ...each }));
}

const shownTold = ({ key, why, atMs }: Invalidation): ToldKey => ({
  key: key === null ? null : partOf(key),
  why,
  timeMs: atMs,
});

/** Merges what the nodes know about one application. */
function mergeCaches(
  parts: readonly (readonly [node: string, cache: NearCache])[],
): NearApplication {
  const caches = parts.map(([, cache]) => cache);
  const sum = (count: (cache: NearCache) => number) =>
    caches.reduce((total, cache) => total + count(cache), 0);
  const unique = (texts: (cache: NearCache) => readonly string[]) => [
    ...new Set(caches.flatMap(texts)),
  ];
  const folders = new Map<string, number>();
  for (const [folder, keys] of caches.flatMap((cache) => cache.folders)) {
    folders.set(folder, (folders.get(folder) ?? 0) + keys);
  }
  const ways = new Map<string, number>();
  for (const [way, clients] of caches.flatMap((cache) => cache.ways)) {
    ways.set(way, (ways.get(way) ?? 0) + clients);
  }
  const { name, address } = caches[0]!;
  const { reads, lagMs, ...feeds } = caches.map((cache) => cache.feeds).reduce(joinFeeds, noFeeds);
  return {
    name: textOf(name),
    address,
    instances: Math.max(...ways.values()),
    addresses: unique(({ addresses }) => addresses).sort(),
    nodes: parts.map(([node]) => node).sort(),
    keys: sum(({ keys }) => keys),
    isAbout: caches.some(({ isAbout }) => isAbout),
    folders: [...folders]
      .map(([folder, keys]) => ({ folder: partOf(folder), keys }))
      .sort((one, other) => other.keys - one.keys)
      .slice(0, foldersMax),
    prefixes: unique(({ prefixes }) => prefixes).map(partOf),
    told: sum(({ told }) => told),
    lastTold: newestOf(caches.flatMap(({ lastTold }) => lastTold)).map(shownTold),
    ...feeds,
    reads: reads && {
      perSecond: reads.perSecond,
      nearShare: reads.perSecond === 0 ? 0 : reads.hitsPerSecond / reads.perSecond,
      lagMs,
    },
  };
}

async function giveNearCaches({ caller, response, server }: Exchange): Promise<void> {
  const { name } = caller.client.session.user;
  const { byNode, silent } = await collect(server, 'near-caches', name, cachesIn);
  const parts = new Map<string, (readonly [string, NearCache])[]>();
  for (const [node, caches] of byNode) {
    for (const cache of caches) {
      const id = `${cache.address ?? ''} ${cache.name}`;
      parts.set(id, [...(parts.get(id) ?? []), [node, cache]]);
    }
  }
  const all: NearCaches = {
    applications: [...parts.values()]
      .map(mergeCaches)
      .sort((one, other) => other.keys - one.keys || (one.name < other.name ? -1 : 1)),
    silent,
  };
  sendJson(response, 200, all);
}

export const nearCacheRoutes: readonly Route[] = [
  {
    method: 'GET',
    path: '/v1/near-caches',
    operation: 'listNearCaches',
    gives: { shape: 'NearCaches' },
    about:
      'Applications with keys in a near cache (CLIENT TRACKING, or XREAD of changes), at all ' +
      'nodes: how many and which keys, the last changes they were notified of, and the share ' +
      'of reads that they answer from the near cache (TGCACHE NEAR).',
    access: 'user',
    rights: ['client|list'],
    parameters: [],
    answers: {
      200: 'The applications. `silent` names members that did not answer.',
    },
    handle: giveNearCaches,
  },
];
