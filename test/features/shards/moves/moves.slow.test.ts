/** What clients and operators see while slots move, also when shards fail. */
import { afterEach, expect, it } from 'vitest';
import { type Cluster, pass, scenario, until } from '../../../harness/scenario/index.js';
import {
  beginMove,
  endOfMove,
  moveSlots,
  rangeOfKey,
  slotOfKey,
  startShards,
  stateOf,
  statusAt,
} from '../../../harness/scenario/shards.js';
import { currentLimits, setLimits } from '../../../harness/set-limits.js';
import { byTier } from '../../../harness/tiers/by-tier.js';

const limitsBefore = currentLimits();
afterEach(() => setLimits(limitsBefore));

const everything = [0, 16_383] as const;
const slot = rangeOfKey('k');
const movedTo = ({ leader }: Cluster) =>
  new Error(`MOVED ${slotOfKey('k')} 127.0.0.1:${leader.port}`);
const pair = () => startShards(2, { nodes: 1 });
const phaseAt = (target: Cluster) => Object.values(stateOf(target).taking)[0]?.phase;
const isGiven = (source: Cluster) => stateOf(source).giving?.isGiven === true;

/** Begins to move the slot of `k`, and stops the target when the source has given it. */
async function pauseHandOver(a: Cluster, b: Cluster): Promise<void> {
  const begun = beginMove(a, b, slot);
  await until(() => isGiven(a));
  b.leader.pause();
  await begun;
}

it('moves all databases with their TTLs and without events, and leaves no key', async () => {
  const [a, b] = await startShards(2, { nodes: 1, set: { 'notify-keyspace-events': 'KEAn' } });
  const [source, target] = [await a.leader.connect(), await b.leader.connect()];
  await source.pipeline([
    ['SET', 'k', 'zero', 'PX', 90_000],
    ['SELECT', 5],
    ['HSETEX', 'k', 'PX', 80_000, 'FIELDS', 1, 'f', 'five'],
  ]);
  const reads = [
    ['SELECT', 0],
    ['GET', 'k'],
    ['PEXPIRETIME', 'k'],
    ['SELECT', 5],
    ['HPEXPIRETIME', 'k', 'FIELDS', 1, 'f'],
    ['DBSIZE'],
  ];
  const before = await source.pipeline(reads);
  const listeners = [await a.leader.connect(), await b.leader.connect()];
  for (const listener of listeners) await listener.call('PSUBSCRIBE', '__key*');

  await moveSlots(a, b, everything);

  expect(await target.pipeline(reads)).toEqual(before);
  expect(await source.reply('GET', 'k')).toEqual(movedTo(b));
  expect(a.leader.machine.keyspace.size).toBe(0);
  for (const listener of listeners) expect(await listener.call('PING')).toEqual(['pong', '']);
  const [move] = (await source.call('CLUSTER', 'GETSLOTMIGRATIONS')) as string[][];
  expect(move!.join(' ')).toMatch(/operation EXPORT slot_ranges 0-16383 .* state success/);
});

it('holds commands during the hand-over, and hides the keys that arrive', async () => {
  const [a, b] = await pair();
  await a.leader.command('SET', 'k', 1);
  const [source, target] = [await a.leader.connect(), await b.leader.connect()];
  const begun = beginMove(a, b, slot);
  await until(() => phaseAt(b) === 'ready');
  a.leader.pause();
  expect(await target.pipeline([['KEYS', '*'], ['SCAN', 0], ['RANDOMKEY']])).toEqual([
    [],
    ['0', []],
    null,
  ]);
  await expect(target.call('FLUSHALL')).rejects.toThrow('while slots are being moved');
  const early = target.reply('INCR', 'k');
  await pass(500);
  a.leader.resume();
  await until(() => isGiven(a));
  const late = source.reply('INCR', 'k');
  expect([await early, await late, await begun]).toEqual([2, movedTo(b), undefined]);
});

it('keeps a given slot closed while its target is silent, and says why', {
  tags: 'release',
}, async () => {
  const [a, b] = await pair();
  await a.leader.command('SET', 'k', 1);
  await pauseHandOver(a, b);
  await a.leader.command('CLUSTER', 'CANCELSLOTMIGRATIONS');
  await expect(a.leader.command('GET', 'k')).rejects.toThrow(/^CLUSTERDOWN .* being moved/);
  expect(await a.leader.command('SET', 'other', 1)).toBe('OK');
  const { report } = (await statusAt(a.leader)).shards[0]!;
  expect(report!.moves[0]).toMatchObject({
    state: 'running',
    message: expect.stringContaining('b does not answer'),
  });
  expect((await a.leader.http('GET', '/metrics')).body.toString()).toMatch(
    /tgcache_shard_move_idle_seconds\{.*\} 3\d/,
  );
  b.leader.crash();
  await b.nodes[0]!.start();
  expect((await endOfMove(a)).state).toBe('cancelled');
  expect(await a.leader.command('GET', 'k')).toBe('1');
  await until(() => b.leader.machine.keyspace.size === 0);
});

const moments = {
  given: (a: Cluster) => isGiven(a),
  copying: (_: Cluster, b: Cluster) => b.leader.machine.keyspace.size > 0,
  taken: (_: Cluster, b: Cluster) => phaseAt(b) === 'taken',
  sweeping: (a: Cluster) => stateOf(a).leftovers.length > 0,
};
const failures = Object.entries(moments).flatMap(([name, holds]) =>
  (['source', 'target'] as const).map((who) => [who, name, holds] as const),
);

it.each(byTier({ quick: 1 }, failures))(
  'goes on if the leader of the %s dies at "%s"',
  async (who, _, holds) => {
    setLimits({ moveBatchBytes: 500, wholeValueBytesMax: 500 });
    const [a, b] = await startShards(2);
    const jobs = Array.from({ length: 2000 }, (_, at) => `job ${at}`);
    await a.leader.command('RPUSH', 'k', ...jobs);
    await beginMove(a, b, slot);
    await until(() => holds(a, b));
    const { leader } = who === 'source' ? a : b;
    leader.crash();
    expect((await endOfMove(a)).state).toBe('success');
    await leader.start();
    await Promise.all([a.ready(), b.ready()]);
    await b.leader.command('DEBUG', 'RELOAD');
    expect(await b.followers[0]!.command('LRANGE', 'k', 0, -1)).toEqual(jobs);
    expect(await a.leader.command('DBSIZE')).toBe(0);
    await Promise.all([a.equalDigest(), b.equalDigest()]);
  },
);

it('sends waiting clients, subscribers and caches to the new owner', async () => {
  const [a, b] = await pair();
  await a.leader.command('XGROUP', 'CREATE', '{k}s', 'g', '$', 'MKSTREAM');
  const send = async (...words: string[]) => (await a.leader.connect()).reply(...words);
  const waits = [
    send('BLPOP', 'k', '0'),
    send('XREAD', 'BLOCK', '0', 'STREAMS', '{k}s', '$'),
    send('XREADGROUP', 'GROUP', 'g', 'c', 'BLOCK', '0', 'STREAMS', '{k}s', '>'),
  ];
  const listener = await a.leader.connect();
  listener.send('HELLO 3\r\nCLIENT TRACKING ON\r\nGET k\r\nSSUBSCRIBE k\r\n');
  await pass(2000);
  await moveSlots(a, b, slot);
  expect(await Promise.all(waits)).toEqual(waits.map(() => movedTo(b)));
  expect(listener.received).toMatch(/invalidate\r\n_\r\n.*sunsubscribe\r\n\$1\r\nk\r\n:0/s);
  await b.leader.command('RPUSH', 'k', 'job');
  expect(b.leader.machine.keyspace.protectedKeys).toBe(2);
});

it('fails a transaction whose watched slot has left, also if it has come back', async () => {
  const [a, b] = await pair();
  const [one, other] = [await a.leader.connect(), await a.leader.connect()];
  for (const client of [one, other]) await client.call('WATCH', 'k');
  const transaction = [['MULTI'], ['SET', 'k', 1], ['EXEC']];
  await moveSlots(a, b, slot);
  expect(await one.pipeline(transaction)).toEqual(['OK', 'QUEUED', null]);
  await moveSlots(b, a, slot);
  expect(await other.pipeline(transaction)).toEqual(['OK', 'QUEUED', null]);
});

it('repeats the stored answers of ONCE after a move, and stores MOVED', async () => {
  const [a, b] = await pair();
  const client = await a.leader.connect();
  const session = String(await client.call('TGCACHE', 'SESSION'));
  const once = (number: number, ...words: string[]) => [
    'TGCACHE',
    'ONCE',
    session,
    number,
    ...words,
  ];
  const writes = [once(1, 'INCR', 'k'), ['MULTI'], ['INCR', 'k'], once(2, 'EXEC')];
  expect(await client.pipeline(writes)).toEqual([1, 'OK', 'QUEUED', [2]]);
  await moveSlots(a, b, slot);
  expect(await client.pipeline(writes)).toEqual([1, 'OK', movedTo(b), [2]]);
  expect(await client.reply(...once(3, 'INCR', 'k'))).toEqual(movedTo(b));
  await moveSlots(b, a, slot);
  expect(await client.pipeline([once(3, 'INCR', 'k'), ['GET', 'k']])).toEqual([movedTo(b), '2']);
});

it('refuses a move that does not fit, and ends one when the target has filled up', async () => {
  const [a, b] = await pair();
  await a.leader.command('SETRANGE', 'k', 2_000_000, 'x');
  await b.leader.command('CONFIG', 'SET', 'maxmemory', '1mb');
  await expect(beginMove(a, b, slot)).rejects.toThrow(/^OOM the slots have 2000058 bytes.* b has/);
  await b.leader.command('CONFIG', 'SET', 'maxmemory', '3mb');
  scenario().setDistance(a.leader.region, b.leader.region, 50);
  await beginMove(a, b, slot);
  await b.leader.command('CONFIG', 'SET', 'maxmemory', '1mb');
  expect(await endOfMove(a)).toEqual({
    state: 'failed',
    message: expect.stringContaining('do not fit'),
  });
  expect(await a.leader.command('STRLEN', 'k')).toBe(2_000_001);
});

it('counts a key that changes during its move only once towards maxkeys', async () => {
  const [a, b] = await startShards(2, { nodes: 1, set: { 'maxmemory-policy': 'allkeys-tlru' } });
  const client = await a.leader.connect();
  await client.call('INCR', 'k');
  await b.leader.command('CONFIG', 'SET', 'maxkeys', 1);
  await beginMove(a, b, slot);
  while (!stateOf(a).moves[0]!.isOver) await client.pipeline([['INCR', 'k']]);
  expect(await endOfMove(a)).toEqual({ state: 'success', message: '' });
});

it.each(byTier({ quick: 1 }, ['proto-max-bulk-len', 'client-query-buffer-limit']))(
  'ends a move whose batches exceed %s of the target',
  async (name) => {
    const [a, b] = await pair();
    await a.leader.command('RPUSH', 'k', 'x'.repeat(1_100_000));
    await b.leader.command('CONFIG', 'SET', name, '1mb');
    await beginMove(a, b, slot);
    expect(await endOfMove(a)).toEqual({ state: 'failed', message: expect.stringContaining(name) });
  },
);

it('refuses wrong orders with their cause', async () => {
  const [a, b] = await pair();
  const [own, other] = [
    await a.leader.command('CLUSTER', 'MYID'),
    await b.leader.command('CLUSTER', 'MYID'),
  ];
  await moveSlots(a, b, [0, 9]);
  await b.leader.command('CONFIG', 'SET', 'keep-prefixes', 'jobs:');
  for (const [words, cause] of [
    [`5 12 NODE ${other}`, 'does not own the slots 5-9'],
    [`10 12 NODE ${own}`, 'a node of this shard'],
    ['10 12 NODE x', 'Unknown node'],
    [`12 10 NODE ${other}`, 'greater than'],
    [`10 16384 NODE ${other}`, 'out of range'],
    [`10 12 12 13 NODE ${other}`, 'overlap'],
    [`10 12 13 NODE ${other}`, 'syntax error'],
    [`10 12 NODE ${other} SLOTSRANGE 12 13 NODE ${other}`, '12-12 are being moved'],
    [`10 12 NODE ${other}`, "keep-prefixes is '' in the source and 'jobs:' in the target"],
  ]) {
    const sent = a.leader.command('CLUSTER', 'MIGRATESLOTS', 'SLOTSRANGE', ...words!.split(' '));
    await expect(sent).rejects.toThrow(cause);
  }
  expect(stateOf(a).moves).toHaveLength(1);
});

it('moves an index with its slot, and refuses one for several slots', async () => {
  const [a, b] = await pair();
  const create = (name: string, prefix: string) =>
    a.leader.command('FT.CREATE', name, 'PREFIX', 1, prefix, 'SCHEMA', 't', 'TAG');
  for (const prefix of ['k', '{k', '{other}'])
    await expect(create('k', prefix)).rejects.toThrow('need one hash tag');
  await create('k', '{k}:');
  await a.leader.command('HSET', '{k}:1', 't', 'x');
  const query = ['FT.SEARCH', 'k', '@t:{x}', 'NOCONTENT'];
  await expect(b.leader.command(...query)).rejects.toEqual(movedTo(a));
  await moveSlots(a, b, slot);
  expect(await b.leader.command(...query)).toEqual([1, '{k}:1']);
  const read = ['FT.CURSOR', 'READ', 'k', 1];
  await expect(a.leader.command(...read)).rejects.toEqual(movedTo(b));
  await expect(b.leader.command(...read)).rejects.toThrow('Cursor not found');
  await expect(create('idx:{k}', '{k}:')).rejects.toEqual(movedTo(b));
  await b.leader.command('FT.DROPINDEX', 'k');
  await moveSlots(b, a, slot);
  expect(await a.leader.command('FT._LIST')).toEqual([]);
});
