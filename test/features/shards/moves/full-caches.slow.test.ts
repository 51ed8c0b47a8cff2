/** Slots move into shards that are full. */
import { expect, it } from 'vitest';
import { type Cluster, pass, scenario, until } from '../../../harness/scenario/index.js';
import {
  beginMove,
  endOfMove,
  moveSlots,
  rangeOfKey,
  startShards,
  stateOf,
  statusAt,
} from '../../../harness/scenario/shards.js';
import { byTier } from '../../../harness/tiers/by-tier.js';

const success = { state: 'success', message: '' };
const slot = rangeOfKey('b');
const set =
  "for n = 1, ARGV[1] do redis.call('SET', KEYS[1] .. n, ('x'):rep(ARGV[2]), 'EX', 9999) end";
const fill = ({ leader }: Cluster, prefix: string, count: number, bytes = 10_000) =>
  leader.command('EVAL', set, 1, prefix, count, bytes);

/** The first shard has the tag {b} and no limit. The second has {a}, and is full. */
async function pair(policy = 'allkeys-tlru') {
  const [a, b] = await startShards(2, {
    nodes: 1,
    isSpread: true,
    set: { 'keep-prefixes': 'kept:', 'maxmemory-policy': policy },
  });
  await b.leader.command('CONFIG', 'SET', 'maxmemory', '2mb');
  for (const prefix of ['{a}x', '{a}y']) await fill(b, prefix, 120);
  return [a, b] as const;
}

async function beginEvicting(from: Cluster, to: Cluster): Promise<void> {
  const id = String(await to.leader.command('CLUSTER', 'MYID'));
  await from.leader.command('CLUSTER', 'MIGRATESLOTS', 'SLOTSRANGE', ...slot, 'NODE', id, 'EVICT');
}

it('hot and protected keys survive a move that evicts, which must be asked for', async () => {
  const [a, b] = await pair();
  for (let uses = 0; uses < 4; uses++) await fill(a, '{b}hot', 20);
  await fill(a, 'kept:{b}', 20);
  await fill(a, '{b}cold', 300);
  await expect(beginMove(a, b, slot)).rejects.toThrow(/^OOM .* --evict/);
  await beginEvicting(a, b);
  expect(await endOfMove(a)).toEqual(success);
  for (const pattern of ['{b}hot*', 'kept:*'])
    expect(await b.leader.command('KEYS', pattern)).toHaveLength(20);
  expect(b.leader.machine.keyspace.usedBytes).toBeLessThanOrEqual(2 * 2 ** 20);
});

it('a key with two uses arrives with both', async () => {
  const [a, b] = await startShards(2, {
    nodes: 1,
    set: { 'maxmemory-policy': 'allkeys-tlru' },
  });
  await a.leader.command('SET', 'b', 0);
  // Writes in quick succession only count as one use.
  for (let writes = 0; writes < 2; writes++) {
    await pass(5000);
    await a.leader.command('INCR', 'b');
  }
  expect(await a.leader.command('OBJECT', 'FREQ', 'b')).toBe(2);
  await moveSlots(a, b, slot);
  expect(await b.leader.command('OBJECT', 'FREQ', 'b')).toBe(2);
});

it('an empty slot moves into a shard that is evicting', { tags: 'release' }, async () => {
  const [a, b] = await pair();
  scenario().setDistance(a.leader.region, b.leader.region, 10);
  await beginMove(a, b, slot);
  for (let nth = 0; !stateOf(a).moves.at(-1)!.isOver; nth++) await fill(b, `{a}${nth}`, 1);
  expect(await endOfMove(a)).toEqual(success);
});

it.each(byTier({ quick: 1 }, ['volatile-tlru', 'allkeys-tlru', 'tlru-due']))(
  'under %s, large values arrive whole or not at all',
  async (policy) => {
    const [a, b] = await pair(policy);
    await a.leader.command('XADD', '{b}jobs', '*', 'job', 'x'.repeat(300_000));
    await a.leader.command('XGROUP', 'CREATE', '{b}jobs', 'workers', 0);
    await fill(a, '{b}large', 12, 300_000);
    await beginEvicting(a, b);
    expect(await endOfMove(a)).toEqual(success);
    expect(await b.leader.command('XLEN', '{b}jobs')).toBe(1);
    const keys = (await b.leader.command('KEYS', '{b}large*')) as string[];
    expect(keys.length).toBeGreaterThan(0);
    for (const key of keys) {
      expect(await b.leader.command('BITCOUNT', key)).toBe(4 * 300_000);
      expect(await b.leader.command('TTL', key)).toBeLessThan(10_000);
    }
  },
);

it('a key arrives that becomes protected after the target has evicted its copy', {
  tags: 'release',
}, async () => {
  const [a, b] = await pair();
  await a.leader.command('RPUSH', '{b}queue', 'x'.repeat(10_000));
  await a.leader.command('RPUSH', '{b}first', 'job');
  await fill(a, '{b}cold', 900);
  scenario().setDistance(a.leader.region, b.leader.region, 20);
  await beginEvicting(a, b);
  await until(() => stateOf(b).taking[stateOf(a).id]!.batches > 15);
  await a.leader.command('BLPOP', '{b}first', '{b}queue', 1);
  expect((await statusAt(a.leader)).shards[0]!.report!.moves.at(-1)!.phase).toBe('copying');
  expect(await endOfMove(a)).toEqual(success);
  expect(await b.leader.command('LLEN', '{b}queue')).toBe(1);
});

it('protected keys that do not fit are refused, also if that shows only later', {
  tags: 'release',
}, async () => {
  const [a, b] = await pair();
  await fill(a, 'kept:{b}', 150);
  scenario().setDistance(a.leader.region, b.leader.region, 50);
  await beginEvicting(a, b);
  await fill(b, 'kept:{a}', 100);
  expect(await endOfMove(a)).toEqual({
    state: 'failed',
    message: expect.stringContaining('may not be evicted'),
  });
  await expect(beginEvicting(a, b)).rejects.toThrow('bytes that may not be evicted');
  expect(await a.leader.command('KEYS', 'kept:*')).toHaveLength(150);
});

it('the search index of a slot must fit too', { tags: 'release' }, async () => {
  const [a, b] = await startShards(2, { nodes: 1 });
  await a.leader.command('FT.CREATE', 'b', 'PREFIX', 1, '{b}', 'SCHEMA', 't', 'TEXT');
  await a.leader.command(
    'HSET',
    '{b}1',
    't',
    Array.from({ length: 5000 }, (_, nth) => `w${nth}`).join(' '),
  );
  await pass(1000);
  await b.leader.command('CONFIG', 'SET', 'maxmemory', a.leader.machine.keyspace.usedBytes + 1000);
  await expect(beginMove(a, b, slot)).rejects.toThrow(/^OOM/);
  await a.leader.command('FT.DROPINDEX', 'b');
  await moveSlots(a, b, slot);
});

it('a key that is larger than the target does not empty it', { tags: 'release' }, async () => {
  const [a, b] = await pair();
  await a.leader.command('SETRANGE', 'b', 3_000_000, 'x');
  await expect(beginEvicting(a, b)).rejects.toThrow(/^OOM one key has 3000/);
});
