/** Which writes a relayed prefix takes. The tests play the relay's part. */
import { expect, it } from 'vitest';
import { Level } from '../../src/levels.js';
import { pass, startCluster, startNode } from '../harness/scenario/index.js';
import { moveSlots, rangeOfKey, startShards } from '../harness/scenario/shards.js';
import { causesAt, fill, prove, report } from './relay-commands.js';

const dayMs = 86_400_000;
const refusal = "'p:' is a relayed prefix, which only takes guarded fills";

async function startFilled() {
  const node = await startNode();
  await prove(node, dayMs);
  await node.command('SET', 'other', '1');
  expect(await fill(node, 'p:k', 'RELAYED')).toBe('OK');
  return node;
}

it('a plain write succeeds, but deletes its key and refuses the fills in progress', async () => {
  const node = await startFilled();
  const writes = [
    'SET p:k old',
    'SET p:k old EX 60 RELOADABLE',
    'SETEX p:k 60 old',
    'PSETEX p:k 60000 old',
    'MSET kept 1 p:k old',
    'MSETEX 2 p:k old kept 1 EX 60',
  ];
  for (const line of writes) {
    await node.command('DEL', 'p:k');
    const [position] = (await node.command('TGCACHE', 'GET', 'p:k')) as string[];
    expect(['OK', 1], line).toContain(await node.command(...line.split(' ')));
    expect(await node.command('SET', 'p:k', 'row', 'IFUNCHANGED', position!)).toBeNull();
    expect(await node.command('EXISTS', 'p:k'), line).toBe(0);
  }
  const restore = "return redis.call('RESTORE', 'p:k', 0, redis.call('DUMP', 'other'))";
  expect(await node.command('EVAL', restore, 0)).toBe('OK');
  expect(await node.command('MGET', 'p:k', 'kept')).toEqual([null, '1']);
  expect(causesAt(node)).toEqual([expect.stringMatching(/^RESTORE .* 'p:' in database 0/)]);
  await pass(60_000);
  expect(causesAt(node)).toEqual([]);
});

it('a write that depends on the old value, or moves a string in, is refused', async () => {
  const node = await startFilled();
  const writes = `SET p:k x NX, SET p:new x NX PX 100, SET p:k x XX, SET p:k x GET,
    SET p:k x IFEQ row,
    SETNX p:new x, MSETNX new x p:new x, MSETEX 1 p:new x NX, GETSET p:k x, INCR p:new,
    INCRBYFLOAT p:new 1, APPEND p:k x, SETRANGE p:k 0 x, SETBIT p:k 0 1, BITOP NOT p:k other,
    PFADD p:new x, RENAME other p:k, RENAMENX other p:new, COPY other p:new`;
  for (const line of writes.split(/,\s+/))
    await expect(node.command(...line.split(' ')), line).rejects.toThrow(refusal);
  const elsewhere = await node.connect();
  await elsewhere.call('SELECT', 1);
  await elsewhere.call('SET', 'p:new', 'x');
  await expect(elsewhere.call('MOVE', 'p:new', 0)).rejects.toThrow(refusal);
  await expect(elsewhere.call('COPY', 'p:new', 'p:new', 'DB', 0)).rejects.toThrow(refusal);
  expect(await node.command('MGET', 'p:k', 'p:new', 'other')).toEqual(['row', null, '1']);
});

it('a lock that a script or WATCH guards is refused, but a plain transaction works', async () => {
  const node = await startFilled();
  const add = "return redis.call('EXISTS', KEYS[1]) < 1 and redis.call('SETEX', KEYS[1], 9, 'x')";
  await expect(node.command('EVAL', add, 1, 'p:lock')).rejects.toThrow(refusal);
  const client = await node.connect();
  const exec = async () => {
    for (const line of ['MULTI', 'INCR other', 'SET p:lock x'])
      await client.call(...line.split(' '));
    return client.call('EXEC');
  };
  await client.call('WATCH', 'p:lock');
  await expect(exec()).rejects.toThrow(refusal);
  expect(await exec()).toEqual([2, 'OK']);
  expect(await node.command('EXISTS', 'p:lock')).toBe(0);
});

it("deletions, TTLs, other types and the library's keys still work", async () => {
  const node = await startFilled();
  const writes = `EXPIRE p:k 60, GETEX p:k PERSIST, COPY p:k copy, BITOP NOT bits p:k, HSET p:h a 1,
    RENAME p:h p:hash, SET p:\0tag:t 1 NX, SET p:\0fills 1, APPEND p:\0source:x 1, GETDEL p:k`;
  for (const line of writes.split(/,\s+/)) await node.command(...line.split(' '));
  expect(await node.command('EXISTS', 'copy', 'bits', 'p:hash', 'p:\0tag:t', 'p:\0fills')).toBe(5);
  expect(causesAt(node)).toEqual([]);
});

it('a migration brings its values to a shard that already relays the prefix', async () => {
  const [a, b] = await startShards(2, { nodes: 1 });
  const prefix = '{p}:';
  await a.leader.command('SET', '{p}:k', 'row');
  await prove(a.leader, dayMs, prefix);
  await moveSlots(a, b, rangeOfKey(prefix));
  await moveSlots(b, a, rangeOfKey(prefix));
  expect(await a.leader.command('GET', '{p}:k')).toBe('row');
});

it('RELAYED needs a deadline with a proof, and a finding says where one is missing', async () => {
  const node = await startNode();
  expect(await fill(node, 'p:a:k', 'RELAYED')).toBeNull();
  const refused = 'are refused, because no relay invalidates them.';
  expect(causesAt(node)).toEqual([`Fills under 'p:' in database 0 ${refused}`]);
  await report(node, 'p:a:');
  expect(await fill(node, 'p:a:k', 'RELAYED')).toBeNull();
  await prove(node, dayMs, 'p:a:');
  expect([await fill(node, 'p:a:k', 'RELAYED'), causesAt(node)]).toEqual(['OK', []]);

  const client = await node.connect();
  await client.call('SELECT', 3);
  const [position] = (await client.call('TGCACHE', 'GET', 'p:a:k')) as string[];
  expect(await client.call('SET', 'p:a:k', 'row', 'IFUNCHANGED', position!, 'RELAYED')).toBeNull();
  expect(node.server.diagnosis.problems()).toMatchObject([
    {
      cause: `Fills under 'p:a:' in database 3 ${refused} That prefix is relayed in database 0.`,
      remedy: expect.stringContaining('--db 3'),
    },
  ]);
  await expect(node.command('SET', 'p:a:k', 'row', 'RELAYED')).rejects.toThrow('syntax');
  await expect(fill(node, 'p:a:k', 'RELAYED', 'GUARD', 'g', '1')).rejects.toThrow('syntax');
});

it('RELAYED is refused while a prefix is being retired', async () => {
  const node = await startFilled();
  await pass(3000);
  await node.command('TGCACHE', 'RELAY-RETIRE', 'p:', 'BEGIN');
  expect(await fill(node, 'p:new', 'RELAYED')).toBeNull();
});

it('below its level, RELAYED is an error that raises nothing, and plain writes stay', async () => {
  const cluster = await startCluster({ nodes: 1, level: Level.pairedRelays - 1 });
  const node = cluster.leader;
  await node.stop();
  node.sim.level = Level.pairedRelays;
  await node.start();
  await cluster.ready();
  await prove(node, dayMs);
  await expect(fill(node, 'p:k', 'RELAYED')).rejects.toThrow('ERR syntax error');
  await node.command('SET', 'p:k', '1');
  expect(await node.command('INCR', 'p:k')).toBe(2);
  expect(node.machine.level).toBe(Level.pairedRelays - 1);
});

it("keep-prefixes can't be set to overlap a relayed prefix", async () => {
  const node = await startNode();
  await report(node, '{p}:');
  for (const value of ['{p', 'jobs: {p}:jobs:', '%7Bp%7D:'])
    await expect(node.command('CONFIG', 'SET', 'keep-prefixes', value)).rejects.toThrow(
      "a relay may delete any key under '%7Bp%7D:'",
    );
  expect(await node.command('CONFIG', 'SET', 'keep-prefixes', 'jobs: {p}s')).toBe('OK');
  expect(await report(node, '{p}:')).toMatch(/^\d+$/);
});
