/**
 * Checks that one client's writes take effect in the order of their calls, while nodes refuse
 * writes, replies and connections are lost, disks fill up, leaders change and slots migrate. A
 * failed invalidation is retried, and must then take effect as if it had succeeded in its turn.
 */
import { connect, nearCache } from '../../../src/client/index.js';
import { refuseWrites } from '../../client/connect/refusals.js';
import { fillUp, freeUp } from '../../node/health/full-disks.js';
import { breakConnections, hostApplications, loseReplies } from '../scenario/applications.js';
import { type Cluster, pass, startCluster, until } from '../scenario/index.js';
import { moveSlots, ownerOf, startShards } from '../scenario/shards.js';
import { stream } from '../sim/profile.js';
import type { World } from './world.js';

type Random = (bound: number) => number;
type Client = Awaited<ReturnType<World['connect']>>;
/** A key's content in the model. Null means that it has none. */
type Content = string | null;

interface Write {
  readonly name: string;
  readonly send: () => Promise<unknown>;
  readonly effect: (before: Content) => Content;
  /** True if the library retries it after `UNCERTAIN`, so that it must take effect. */
  readonly isRetried?: boolean;
}

type Outcome = 'done' | 'refused' | 'unknown';
type Ended = readonly [Write, Outcome];

interface Writer {
  /** Returns the ways to write a key. `value` has never been used. */
  writes(key: string, value: string): readonly Write[];
  /** Waits for any retries, and returns the keys' contents. */
  finish(keys: readonly string[]): Promise<Content[]>;
}

const remove = () => null;

export const writers = {
  /** Each key is a list, which shows the order of all its writes since the last deletion. */
  'connect()'(client: Client): Writer {
    return {
      writes(key, value) {
        const effect = (before: Content) => (before === null ? value : `${before},${value}`);
        return [
          { name: `rPush ${value}`, send: () => client.rPush(key, value), effect },
          { name: `multi ${value}`, send: () => client.multi().rPush(key, value).exec(), effect },
          { name: 'del', send: () => client.del(key), effect: remove },
          { name: 'del', send: () => client.del(key), effect: remove },
          { name: 'invalid set', send: () => client.set(key, value, { PX: -1 }), effect: remove },
        ];
      },
      finish: (keys) =>
        Promise.all(keys.map(async (key) => String(await client.lRange(key, 0, -1)) || null)),
    };
  },
  /** Each key has its own tag. */
  'a near cache'(client: Client): Writer {
    const options = { prefix: 'p:', ttl: '1h' } as const;
    const cache = nearCache<string>(client, options).on('error', () => {});
    return {
      writes(key, value) {
        const tagged = `${value} with a tag`;
        const tags = [key];
        const isRetried = true;
        const invalidateTags: Write = {
          name: 'invalidateTags',
          // With shards, the other tags are usually in a different one.
          send: () => cache.invalidateTags(key, `${value} 1`, `${value} 2`),
          effect: (before) => (before?.endsWith('with a tag') ? null : before),
          isRetried,
        };
        return [
          { name: `set ${value}`, send: () => cache.set(key, value), effect: () => value },
          { name: tagged, send: () => cache.set(key, tagged, { tags }), effect: () => tagged },
          { name: tagged, send: () => cache.set(key, tagged, { tags }), effect: () => tagged },
          { name: 'delete', send: () => cache.delete(key), effect: remove, isRetried },
          invalidateTags,
          invalidateTags,
        ];
      },
      async finish(keys) {
        await until(() => cache.stats.pendingInvalidations === 0);
        await cache.close();
        await using reader = nearCache<string>(client, options);
        const values = await reader.getMany(keys);
        return keys.map((key) => values.get(key) ?? null);
      },
    };
  },
};

/** Runs every kind of fault once, in a random order. Some of them also lose their replies. */
async function injectFaults(clusters: readonly Cluster[], random: Random): Promise<void> {
  const pick = <Item>(items: readonly Item[]) => items[random(items.length)]!;
  const losingReplies = async (ms: number) => {
    await pass(random(1000));
    loseReplies();
    await pass(ms);
  };
  const faults: ((cluster: Cluster) => Promise<unknown>)[] = [
    async ({ nodes }) => {
      await fillUp(nodes);
      await losingReplies(random(300));
      await freeUp(nodes);
      breakConnections();
    },
    async ({ leader }) => {
      const release = refuseWrites(leader, ...pick([['set', 'rpush'], ['del'], ['exec', 'set']]));
      await pass(1000 + random(3000));
      if (random(2) === 0) await losingReplies(1700);
      release();
      breakConnections();
    },
    () => losingReplies(random(1500)).then(breakConnections),
    async ({ nodes }) => {
      const node = pick(nodes);
      node.crash();
      await pass(random(5000));
      await node.start();
    },
    async (cluster) => {
      if (cluster.nodes.length === 1) return;
      await cluster.changeLeader();
      cluster.isolate(cluster.leader);
      await pass(random(4000));
      cluster.heal();
    },
    async () => {
      // The slots return immediately, so that a shard may redirect one write and run the next.
      const from = ownerOf(clusters, '');
      const to = clusters.find((each) => each !== from)!;
      await moveSlots(from, to, [0, 8191]);
      if (random(2) === 0) loseReplies();
      await moveSlots(to, from, [0, 8191]);
      breakConnections();
    },
  ];
  if (clusters.length === 1) faults.pop();
  while (faults.length > 0) {
    await pass(random(500));
    await faults.splice(random(faults.length), 1)[0]!(pick(clusters));
    for (const cluster of clusters) await cluster.ready();
  }
}

/** Returns the contents that a key may have after these writes, which are in the order of calls. */
function allowedContents(writes: readonly Ended[]): Content[] {
  let contents: Content[] = [null];
  for (const [{ effect }, outcome] of writes) {
    if (outcome === 'done') contents = contents.map(effect);
    else if (outcome === 'unknown') contents = [...contents, ...contents.map(effect)];
  }
  return contents;
}

function outcomeOf(write: Write): Promise<Ended> {
  const uncertain = write.isRetried ? 'done' : 'unknown';
  return write.send().then(
    () => [write, 'done'],
    ({ code }) => [write, code === 'UNCERTAIN' ? uncertain : 'refused'],
  );
}

/** Returns violations of rule 2 in check.ts. Even seeds have shards. */
export async function checkOrder(
  seed: number,
  writerName: keyof typeof writers,
): Promise<World['violations']> {
  const random = stream(seed, 0);
  hostApplications();
  const clusters: readonly Cluster[] =
    seed % 2 === 0
      ? await startShards(2, { seed, nodes: seed % 8 === 0 ? 3 : 1, isSpread: true })
      : [await startCluster({ seed })];
  const { urls } = clusters[0]!;
  const client = await connect({
    servers: urls,
    preferred: [urls[random(urls.length)]!],
    // With the short timeout, the client gives up on some writes and moves past them.
    commandOptions: { timeout: random(3) === 0 ? 10_000 : 2000 },
  });
  const writer = writers[writerName](client);

  let hasFaults = true;
  const faults = injectFaults(clusters, stream(seed, 1)).finally(() => {
    hasFaults = false;
  });
  // Each key only gets a few overlapping writes, so that no later one hides a wrong order.
  const calls = new Map<string, Promise<Ended>[]>();
  while (hasFaults) {
    const key = `k${calls.size}`;
    const ofKey: Promise<Ended>[] = [];
    calls.set(key, ofKey);
    for (let left = 2 + random(3); left > 0; left--) {
      const writes = writer.writes(key, `${key}-${left}`);
      ofKey.push(outcomeOf(writes[random(writes.length)]!));
      if (random(3) === 0) await pass(random(40));
    }
    await pass(random(150));
  }
  await faults;
  const ended = await Promise.all([...calls.values()].map((ofKey) => Promise.all(ofKey)));
  await pass(3000);
  const contents = await writer.finish([...calls.keys()]);
  client.destroy();
  await pass(10);
  for (const cluster of clusters) cluster.end();

  const count = (wanted: Outcome) => ended.flat().filter(([, each]) => each === wanted).length;
  if (count('done') < ended.length / 2 || count('refused') === 0)
    throw new Error(`too little was checked: ${count('done')} done, ${count('refused')} refused`);
  return ended.flatMap((writes, nth) => {
    if (allowedContents(writes).includes(contents[nth]!)) return [];
    const history = writes.map(([{ name }, outcome]) => `${name}: ${outcome}`).join('; ');
    return [{ rule: 2, text: `k${nth} has ${contents[nth]} after ${history}` }];
  });
}
