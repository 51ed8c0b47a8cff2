/** Ten times the work takes at most 15 times the commands and steps, and few log entries. */
import { beforeEach, expect, it } from 'vitest';
import { CommandSender } from '../../../src/client/command-sender.js';
import type { NearCache } from '../../../src/client/index.js';
import { hostApplications } from '../../harness/scenario/applications.js';
import { pass, startNode } from '../../harness/scenario/index.js';
import { cacheAt } from '../application.js';

beforeEach(hostApplications);

type Work = (cache: NearCache<unknown>, names: string[]) => Promise<unknown>;
type Sized = { readonly length?: number; readonly size?: number };

const searches = ['includes', 'indexOf', 'filter', 'some', 'every', 'find', 'map', 'flatMap'];
const iterations = ['keys', 'values', 'entries', 'forEach', Symbol.iterator];

/** A step is one element of a collection that is searched or iterated, also by the node. */
async function costOf(work: () => Promise<unknown>) {
  const cost = { commands: 0, steps: 0 };
  const endings: (() => void)[] = [];
  const watch = (owner: object, names: readonly PropertyKey[], count: (self: Sized) => void) => {
    for (const name of names) {
      const original = Reflect.get(owner, name);
      endings.push(() => Reflect.set(owner, name, original));
      Reflect.set(owner, name, function (this: Sized, ...args: unknown[]) {
        count(this);
        return original.apply(this, args);
      });
    }
  };
  const step = (self: Sized) => {
    cost.steps += self.length ?? self.size ?? 0;
  };
  watch(CommandSender.prototype, ['read', 'write'], () => cost.commands++);
  watch(Array.prototype, searches, step);
  for (const { prototype } of [Map, Set]) watch(prototype, iterations, step);
  try {
    await work();
  } finally {
    for (const end of endings) end();
  }
  return cost;
}

const forEach =
  (call: (cache: NearCache<unknown>, name: string) => Promise<unknown>): Work =>
  (cache, names) =>
    Promise.all(names.map((name) => call(cache, name)));
const both =
  (...works: Work[]): Work =>
  (cache, names) =>
    Promise.all(works.map((work) => work(cache, names)));
const rowsOf = (keys: string[]) => new Map(keys.map((key) => [key, 1]));
const tags = ['t'];
const slowly = () => new Promise((resolve) => setTimeout(resolve, 50, 1));

const works: Record<string, Work> = {
  'invalidations of different tags': forEach((cache, name) => cache.invalidateTags(name)),
  'tagged writes of one key': forEach((cache, name) => cache.set('k', name, { tags })),
  'writes of one key with new tags': forEach((cache, name) => cache.set('k', 1, { tags: [name] })),
  'tagged writes and deletions of one key': forEach((cache) =>
    Promise.all([cache.set('k', 1, { tags }), cache.delete('k')]),
  ),
  'invalidations of the tag of many writes': both(
    forEach((cache, name) => cache.set(name, 1, { tags })),
    forEach((cache) => cache.invalidateTags('t')),
  ),
  'invalidations of the tag of many loads': both(
    forEach((cache, name) => cache.getOrLoad(name, slowly, { tags })),
    forEach((cache) => cache.invalidateTags('t')),
  ),
  'one invalidation of the tags of many writes': both(
    forEach((cache, name) => cache.set(name, 1, { tags: [name] })),
    (cache, names) => cache.invalidateTags(...names),
  ),
  'a value with many tags': (cache, names) => cache.getOrLoad('k', () => 1, { tags: names }),
  'callers of one load': forEach((cache) => cache.getOrLoad('k', () => 1)),
  'updates of different keys': forEach((cache, name) => cache.update(name, () => 1)),
  'a batch that loads further keys, and their deletion': async (cache, names) => {
    const loadParents = forEach((_, name) => cache.getOrLoad(`${name}+`, () => 1));
    await cache.getManyOrLoad(names, (keys) => loadParents(cache, keys).then(() => rowsOf(keys)));
    await cache.delete(...names);
  },
};

it.each(Object.keys(works))('%s', async (name) => {
  const node = await startNode();
  const position = async () => Number(((await node.command('TGCACHE', 'GET', 'k')) as string[])[0]);
  const run = async (count: number) => {
    const cache = await cacheAt(node, { prefix: `${count}:` });
    const names = Array.from({ length: count }, (_, nth) => `n${nth}`);
    const before = await position();
    const cost = await costOf(() => works[name]!(cache, names).then(() => pass(20)));
    await cache.close();
    return { ...cost, entries: (await position()) - before };
  };
  const [few, many] = [await run(50), await run(500)];
  expect(many.commands).toBeLessThanOrEqual(15 * few.commands);
  expect(many.steps).toBeLessThanOrEqual(15 * few.steps);
  expect(many.entries).toBeLessThan(50);
});
