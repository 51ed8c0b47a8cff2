/** XREAD with DELAYFILLS and PACKED. */
import fc from 'fast-check';
import { expect, it } from 'vitest';
import type { Reply } from '../../../src/client/driver/driver.js';
import { parseFeedEntries, unpack } from '../../../src/client/feed-entries.js';
import { changeLimits } from '../../../src/features/changes/limits.js';
import { pass, type ScenarioNode, startCluster, startNode } from '../../harness/scenario/index.js';
import { stream } from '../../harness/sim/profile.js';
import { byTier } from '../../harness/tiers/by-tier.js';

type Words = readonly (string | number)[];

async function fill(node: ScenarioNode, key: string) {
  const [position] = (await node.command('TGCACHE', 'GET', key)) as string[];
  await node.command('SET', key, 'row', 'EX', 100, 'IFUNCHANGED', position!);
}

/** Collects all changes as `EVENT KEY POSITION`, and checks that no mark has passed one. */
async function readerAt(node: ScenarioNode, options: Words, prefix = 'p:') {
  const client = node.ioredis();
  const changes: string[] = [];
  let [id, markIndex] = ['$', 0];
  const take: Parameters<typeof unpack>[2] = (key, event, { index, nth }) => {
    expect(index).toBeGreaterThan(markIndex);
    changes.push(`${event} ${key} ${index}-${nth}`);
  };
  const read = async (blockMs = 1000) => {
    const words = [...options, 'BLOCK', blockMs, 'STREAMS', `tgcache:changed-keys:${prefix}`, id];
    const entries = parseFeedEntries((await client.callBuffer('XREAD', ...words)) as Reply);
    for (const entry of entries) {
      id = entry.id;
      if (entry.event === 'mark') markIndex = entry.position.index;
      else if (entry.event === 'packed') unpack(entry, 0, take);
      else if (entry.event !== 'place') take(String(entry.key), entry.event, entry.position);
    }
    return entries.length;
  };
  await read(1);
  return { changes, read };
}

const after: readonly (readonly [isReleased: boolean, Words])[] = [
  [true, ['DEL', 'p:absent']],
  [true, ['SET', 'p:new', 1]],
  [true, ['UNLINK', 'p:k']],
  [true, ['SET', 'p:absent', 1, 'XX']],
  [true, ['EXPIRE', 'p:k', 5]],
  [true, ['TGCACHE', 'FENCE', 'p:x']],
  [true, ['FLUSHALL']],
  [true, ['TGCACHE', 'FENCE', 'p']],
  [false, ['TGCACHE', 'FENCE', 'other']],
  [false, ['DEL', 'other']],
  [false, ['SET', 'other', 1]],
];

it.each(byTier({ quick: 1 }, ['n2', 'n1']))(
  'a fill waits at %s for a change under the prefix',
  async (name) => {
    const cluster = await startCluster();
    const { leader } = cluster;
    for (const [isReleased, command] of after) {
      for (const isWaiting of [true, false]) {
        await leader.command('FLUSHALL');
        const { changes, read } = await readerAt(cluster.node(name), ['DELAYFILLS']);
        let answer = isWaiting ? read(150) : null;
        await fill(leader, 'p:k');
        await pass(30);
        expect(changes).toEqual([]);
        await leader.command(...command);
        answer ??= read(150);
        await pass(10);
        expect([command, changes.length > 0]).toEqual([command, isReleased]);
        await answer;
        expect(changes[0]).toMatch(/^set p:k /);
      }
    }
  },
);

it('a refresh does not wait, and a deletion with nothing to release wakes no reader', async () => {
  const node = await startNode();
  await fill(node, 'p:k');
  const { changes, read } = await readerAt(node, ['DELAYFILLS']);
  void read();
  await node.command('DEL', 'p:absent');
  await pass(10);
  await fill(node, 'p:k');
  await pass(5);
  expect(changes).toHaveLength(1);
});

it('an answer that has reached its COUNT does not wait', async () => {
  const node = await startNode();
  const { changes, read } = await readerAt(node, ['DELAYFILLS', 'COUNT', 1]);
  await fill(node, 'p:k').then(() => pass(5));
  void read();
  await pass(5);
  expect(changes).toHaveLength(1);
});

it('nothing waits under a prefix that is too long for the index', async () => {
  const node = await startNode();
  const prefix = 'p'.repeat(changeLimits.nearTextBytesMax + 1);
  const { changes, read } = await readerAt(node, ['DELAYFILLS'], prefix);
  void read();
  await fill(node, prefix);
  await pass(5);
  expect(changes).toHaveLength(1);
});

it('the delayed changes of all readers have a bounded size', { tags: 'release' }, async () => {
  const node = await startNode();
  const readers = await Promise.all(
    Array.from({ length: 64 }, () => readerAt(node, ['DELAYFILLS', 'PACKED'])),
  );
  for (const { read } of readers) void read();
  for (const count of [0, 2]) {
    await fill(node, `p:${count}`.padEnd(changeLimits.delayedBytesMax / 100));
    await pass(20);
    expect(new Set(readers.map(({ changes }) => changes.length))).toEqual(new Set([count]));
  }
});

it.each(byTier({ quick: 1 }, [1, 2, 3, 4, 5]))(
  'all readers get the same changes, with seed %i',
  async (seed) => {
    const node = await startNode({ maxkeys: '8', 'maxmemory-policy': 'allkeys-tlru' });
    const below = stream(seed, 1);
    const packed = ['DELAYFILLS', 'PACKED'];
    const forms = [[], ['DELAYFILLS'], packed, [...packed, 'COUNT', 1], [...packed, 'COUNT', 3]];
    const readers = await Promise.all(forms.map((options) => readerAt(node, options)));
    const reading = readers.map(async ({ read, changes }) => {
      while (!changes.at(-1)?.includes('p:end'))
        await read(1 + below(40)).then(() => pass(below(8)));
    });
    for (let step = 0; step < 150; step++) {
      const key = ['p:', 'p:é', 'q:', `p:${'x'.repeat(700)}`][below(4)]! + below(10);
      if (below(6) > 0) await fill(node, key);
      else await node.command(...(below(2) ? ['DEL', key] : ['SET', key, 1]));
    }
    await node.command('CONFIG', 'SET', 'maxkeys', 0);
    await fill(node, 'p:end');
    await Promise.all(reading);
    expect(readers[0]!.changes.filter((text) => text.startsWith('evicted')).length).toBeGreaterThan(
      20,
    );
    for (const { changes } of readers) expect(changes).toEqual(readers[0]!.changes);
  },
);

it('other streams refuse the options', async () => {
  const client = (await startNode()).ioredis();
  const read = (option: string, name: string) => client.call('XREAD', option, 'STREAMS', name, '$');
  await expect(read('DELAYFILLS', 'tgcache:changes:')).rejects.toThrow('works only with');
  await expect(read('DELAYFILLS', 'jobs')).rejects.toThrow('syntax error');
  await expect(read('PACKED', 'tgcache:changed-keys:')).rejects.toThrow('syntax error');
});

it('the library refuses packed changes that are cut off', () => {
  const keyLists = fc.array(fc.string({ unit: 'grapheme' }), { minLength: 1 });
  const property = fc.property(keyLists, fc.nat(11), (keys, cut) => {
    const parts = keys.flatMap((key) => [
      Buffer.from(Uint32Array.of(0, 1, 2 * Buffer.byteLength(key)).buffer),
      Buffer.from(key),
    ]);
    const whole = Buffer.concat(parts);
    const fields = [
      ...['event', 'packed', 'index', '5', 'changes'].map((text) => Buffer.from(text)),
      whole.subarray(0, whole.length - cut),
    ];
    const parse = () => parseFeedEntries([[Buffer.from('s'), [[Buffer.from('5-1'), fields]]]]);
    if (cut > 0) return void expect(parse).toThrow('unknown format');
    const found: string[] = [];
    unpack(parse()[0]!, 0, (key) => found.push(key));
    expect(found).toEqual(keys);
  });
  fc.assert(property, { seed: 1, numRuns: 200 });
});
