/**
 * One client's writes take effect in the order of their calls, while disks fill up, nodes refuse
 * writes and leaders change. Choose seeds with `SEEDS=17` or `SEEDS=1-200`.
 */
import { expect, it } from 'vitest';
import { hostApplications } from '../../harness/scenario/applications.js';
import { type Cluster, pass, startCluster } from '../../harness/scenario/index.js';
import { stream } from '../../harness/sim/profile.js';
import { byTier } from '../../harness/tiers/by-tier.js';
import { fillUp, freeUp } from '../../node/health/full-disks.js';
import { cacheAt, connectTo, takeWarnings } from '../application.js';
import { refuseWrites } from './refusals.js';

const range = process.env.SEEDS ?? `1-${byTier({ usual: 4, full: 300 })}`;
const [first = 1, last = first] = range.split('-').map(Number);
const seeds = Array.from({ length: last - first + 1 }, (_, nth) => first + nth);

type Random = (bound: number) => number;

interface Write {
  readonly key: string;
  /** Null for a deletion. */
  readonly value: string | null;
  outcome: 'pending' | 'done' | 'refused' | 'unknown';
  /** True if a crash may have lost a reply. The write is then resent, even after later ones. */
  mayBeLate: boolean;
}

interface Writer {
  readonly prefix: string;
  set(key: string, value: string): Promise<unknown>;
  delete(key: string): Promise<unknown>;
}

const writers: Record<string, (url: string) => Promise<Writer>> = {
  async 'connect()'(url) {
    const client = await connectTo({ url });
    client.on('error', () => {});
    return {
      prefix: '',
      set: (key, value) => client.set(key, value),
      delete: (key) => client.del(key),
    };
  },
  async 'a near cache'(url) {
    const cache = await cacheAt({ url });
    cache.on('error', () => {});
    return {
      prefix: 'p:',
      set: (key, value) => cache.set(key, value),
      delete: (key) => cache.delete(key),
    };
  },
};

/** Runs every kind of fault once, in a random order. */
async function injectFaults(cluster: Cluster, random: Random, writes: readonly Write[]) {
  const faults = [
    async () => {
      await fillUp(cluster.nodes);
      await pass(random(3000));
      await freeUp(cluster.nodes);
    },
    async () => {
      const release = refuseWrites(cluster.leader, random(2) === 0 ? 'set' : 'del');
      await pass(1000 + random(3000));
      release();
    },
    () => cluster.changeLeader(),
    async () => {
      const node = cluster.nodes[random(cluster.nodes.length)]!;
      for (const write of writes) write.mayBeLate ||= write.outcome === 'pending';
      node.crash();
      await pass(random(2000));
      await node.start();
    },
  ];
  while (faults.length > 0) {
    await pass(random(500));
    await faults.splice(random(faults.length), 1)[0]!();
    await cluster.ready();
  }
}

/** Returns the values that a key may have after these writes, which are in the order of calls. */
function allowedValues(writes: readonly Write[]): (string | null)[] {
  const lastDone = writes.map(({ outcome }) => outcome).lastIndexOf('done');
  const others = writes.filter(
    ({ outcome, mayBeLate }) => outcome === 'unknown' || (mayBeLate && outcome === 'done'),
  );
  return [writes[lastDone]?.value ?? null, ...others.map(({ value }) => value)];
}

const cases = Object.keys(writers).flatMap((name) => seeds.map((seed) => [seed, name] as const));

it.each(cases)('seed %i: the writes of %s stay in order', async (seed, name) => {
  const random = stream(seed, 0);
  hostApplications();
  takeWarnings();
  const cluster = await startCluster({ seed });
  const writer = await writers[name]!(cluster.nodes[random(cluster.nodes.length)]!.url);
  const writes: Write[] = [];
  const calls: Promise<unknown>[] = [];
  const write = (key: string, value: string | null) => {
    const each: Write = { key, value, outcome: 'pending', mayBeLate: false };
    const call = value === null ? writer.delete(key) : writer.set(key, value);
    const outcome = call.then(
      () => 'done' as const,
      ({ code }) => (code === 'UNCERTAIN' ? 'unknown' : 'refused'),
    );
    writes.push(each);
    calls.push(outcome.then((known) => Object.assign(each, { outcome: known })));
  };

  let hasFaults = true;
  const faults = injectFaults(cluster, stream(seed, 1), writes).finally(() => {
    hasFaults = false;
  });
  // Each key only gets a few overlapping writes, so that no later one hides a wrong order.
  const keys: string[] = [];
  while (hasFaults) {
    const key = `k${keys.length}`;
    keys.push(key);
    for (let left = 2 + random(3); left > 0; left--) {
      write(key, random(2) === 0 ? null : `value-${writes.length}`);
      if (random(3) === 0) await pass(random(40));
    }
    await pass(random(200));
  }
  await faults;
  await Promise.all(calls);
  await pass(3000);

  const wrong = [];
  for (const key of keys) {
    const stored = await cluster.leader.command('GET', writer.prefix + key);
    const value = /value-\d+/.exec(String(stored))?.[0] ?? null;
    const ofKey = writes.filter((each) => each.key === key);
    if (!allowedValues(ofKey).includes(value)) wrong.push({ value, writes: ofKey });
  }
  expect(wrong).toEqual([]);
  const countOf = (wanted: string) => writes.filter(({ outcome }) => outcome === wanted).length;
  expect(countOf('done')).toBeGreaterThan(writes.length / 3);
  expect(countOf('refused')).toBeGreaterThan(0);
});
