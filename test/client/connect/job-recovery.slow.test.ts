/** A pop that times out during an outage neither loses nor duplicates its job. */
import { inspect } from 'node:util';
import { beforeEach, expect, it, onTestFinished } from 'vitest';
import { connect } from '../../../src/client/index.js';
import { hostApplications } from '../../harness/scenario/applications.js';
import { type Cluster, now, pass, scenario, startCluster } from '../../harness/scenario/index.js';
import { moveSlots, rangeOfKey, startShards } from '../../harness/scenario/shards.js';
import { useLimits } from '../../harness/sim/profile.js';
import { outcomeOf, takeWarnings } from '../application.js';

beforeEach(hostApplications);

async function start({ RESP = 3, rules = '+@all' } = {}, given?: Cluster) {
  const cluster = given ?? (await startCluster({ nodes: 1 }));
  const node = cluster.leader;
  const run = (line: string) => node.command(...line.split(' '));
  await run(`ACL SETUSER worker on >pw ~* ${rules}`);
  const login = { username: 'worker', password: 'pw' };
  const worker = await connect({ servers: cluster.urls, RESP: RESP as 3, ...login });
  onTestFinished(() => worker.destroy());
  const send = (line: string) => outcomeOf(worker.sendCommand(line.split(' ')));
  /** Lets a pop take what `push` adds, and cuts the network before the reply arrives. */
  const abandon = async (pop: string | string[], push: string) => {
    const producer = await node.connect();
    const pops = [pop].flat();
    const outcomes = Promise.all(pops.map(send));
    await pass(100);
    scenario().wires.cut(node.region, 'test');
    // The producer's reply is cut off too.
    void outcomeOf(producer.call(...push.split(' ')));
    await pass(10);
    cluster.cutClients(node);
    // Pops are sent one at a time.
    expect(await outcomes).toEqual(pops.map((_, nth) => (nth === 0 ? 'UNCERTAIN' : 'TIMEOUT')));
  };
  return { cluster, worker, run, send, abandon, warnings: takeWarnings() };
}

it.each([
  ['BLPOP other q 2', 3],
  ['BRPOP q 2', 2],
  ['BLMPOP 2 2 other q LEFT COUNT 2', 3],
  ['BLMPOP 2 1 q RIGHT COUNT 2', 2],
  ['BZPOPMIN q 2', 3],
  ['BZPOPMAX q 2', 2],
  ['BZMPOP 2 1 q MAX COUNT 2', 3],
])('%s is undone after the outage, with RESP%i', async (pop, RESP) => {
  const { cluster, run, abandon, warnings } = await start({ RESP });
  const isList = !pop.startsWith('BZ');
  await abandon(pop, isList ? 'RPUSH q a b c' : 'ZADD q 0.5 a 2 b inf c');
  cluster.heal();
  await pass(3000);
  const stored = await run(isList ? 'LRANGE q 0 -1' : 'ZRANGE q 0 -1 WITHSCORES');
  expect(String(stored)).toBe(isList ? 'a,b,c' : 'a,0.5,b,2,c,inf');
  expect([await run('KEYS *'), warnings]).toEqual([['q'], []]);
});

it.each(['+@all', '+@all -lpop -lpush'])('a worker with %s gets each job once', async (rules) => {
  onTestFinished(useLimits({ onceBytesMax: 200 }));
  const { cluster, send, abandon } = await start({ rules });
  const large = 'a'.repeat(300);
  await abandon('BLPOP q 2', `RPUSH q ${large} b`);
  expect(await send('BLPOP q 2')).toBe('TIMEOUT');
  const calls = Promise.all(['INCR n', 'BLPOP q 0', 'BLPOP q 0', 'BLPOP q 1'].map(send));
  cluster.heal();
  expect(await calls).toEqual([1, ['q', large], ['q', 'b'], null]);
});

it('a pop that took nothing leaves later jobs alone', async () => {
  const { cluster, run, send, abandon, warnings } = await start();
  await abandon('BLMOVE q active LEFT LEFT 2', 'PING');
  cluster.heal();
  await run('RPUSH q a');
  expect([await send('KEYS *'), warnings]).toEqual([['q'], []]);
});

it.each(['BLMOVE q active LEFT LEFT 2', 'BRPOPLPUSH q active 2'])(
  'the job of %s stays in its destination, where another worker may be running it',
  async (pop) => {
    const { cluster, send, abandon, warnings } = await start();
    await abandon(pop, 'RPUSH q a');
    cluster.heal();
    expect([await send(pop), await send('LRANGE active 0 -1'), warnings]).toEqual([
      null,
      ['a'],
      [],
    ]);
  },
);

it.each([
  ['FLUSHDB', []],
  ['FLUSHALL ASYNC', []],
  ['EXISTS q', ['a']],
])('if %s follows a pop during the outage, the queue then has %j', async (line, jobs) => {
  const { cluster, run, send, abandon, warnings } = await start();
  await abandon('BLPOP q 2', 'RPUSH q a');
  const ran = run(line);
  cluster.heal();
  await ran;
  expect([await send('LRANGE q 0 -1'), warnings]).toEqual([jobs, []]);
});

it.each([
  ['BLMOVEM q active LEFT LEFT 2 COUNT 5 BULK', 'RPUSH q a b', 'LLEN active'],
  ['BZMOVE q active MIN 2 COUNT 5', 'ZADD q 1 a 2 b', 'ZCARD active'],
])('the jobs of %s stay in its destination too', async (pop, push, count) => {
  const { cluster, send, abandon, warnings } = await start();
  await abandon(pop, push);
  cluster.heal();
  expect([await send(pop), await send(count), warnings]).toEqual([null, 2, []]);
});

it('a moved job is not put back if someone else has taken it', async () => {
  const { cluster, run, send, abandon } = await start();
  await abandon('BLMOVE q active LEFT LEFT 2', 'RPUSH q a');
  const taken = run('LPOP active');
  cluster.heal();
  expect([await taken, await send('KEYS *')]).toEqual(['a', []]);
});

it.each([
  ['NOACK STREAMS', '>'],
  ['STREAMS', '>'],
  ['STREAMS', '0'],
])('an entry of XREADGROUP %s is delivered once if the next ID is %s', async (words, id) => {
  const { cluster, run, send, abandon } = await start({ RESP: 2 });
  const read = `XREADGROUP GROUP g c BLOCK 2000 ${words} s`;
  await run('XGROUP CREATE s g $ MKSTREAM');
  await abandon(`${read} >`, 'XADD s 1-1 job a');
  cluster.heal();
  expect(String(await send(`${read} ${id}`))).toBe('s,1-1,job,a');
  expect(await send(`${read} >`)).toBeNull();
});

it.each([
  [['BLPOP q 2', 'BLPOP q 2', 'BLPOP q 2']],
  [['BRPOP q 2', 'BLPOP q 2', 'BRPOP q 1', 'BLMPOP 2 1 q LEFT COUNT 2']],
])('the jobs of %j return in their original order', async (pops) => {
  const { cluster, run, abandon } = await start();
  await abandon(pops, 'RPUSH q a b c d e f');
  cluster.heal();
  await pass(3000);
  expect(await run('LRANGE q 0 -1')).toEqual([...'abcdef']);
});

it("jobs that can't be put back are delivered in their original order", async () => {
  const { cluster, send, abandon } = await start({ rules: '+@all -lpush' });
  const pops = ['BLPOP q 2', 'BLPOP q 2', 'BLPOP q 2'];
  await abandon(pops, 'RPUSH q a b c');
  cluster.heal();
  expect(String(await Promise.all(pops.map(send)))).toBe('q,a,q,b,q,c');
});

const readNew = 'XREADGROUP GROUP g c BLOCK 2000 STREAMS s >';

async function withKeptEntry(options = {}) {
  const started = await start({ RESP: 2, ...options });
  await started.run('XGROUP CREATE s g $ MKSTREAM');
  await started.abandon(readNew, 'XADD s 1-1 job a');
  started.cluster.heal();
  await started.send('EXISTS s');
  return started;
}

it.each([
  'XACK s g 1-1',
  'XAUTOCLAIM s g c 0 0',
  'XCLAIM s g other 0 1-1 JUSTID',
  'XGROUP DELCONSUMER s g c',
])('a recovered entry is not delivered after %s', async (line) => {
  const { run, send, warnings } = await withKeptEntry();
  await run(line);
  await run('XADD s 2-1 job b');
  // The check must not let the second command overtake the first.
  const [read, pending] = await Promise.all([readNew, 'XPENDING s g 2-1 + 9'].map(send));
  expect([String(read), pending, warnings]).toEqual(['s,2-1,job,b', [expect.anything()], []]);
});

it.each([
  ['XREADGROUP GROUP g c STREAMS s 0', null],
  ['XREADGROUP GROUP g other COUNT 1 STREAMS s 0', 's,1-1,job,a'],
  ['XREADGROUP COUNT 1 GROUP g other STREAMS s 0', 's,1-1,job,a'],
])('after %s, a recovered entry is still delivered only once', async (reread, expected) => {
  const { cluster, run, send, abandon } = await start({ RESP: 2 });
  const read = 'XREADGROUP COUNT 1 GROUP g c BLOCK 2000 STREAMS s >';
  await run('XGROUP CREATE s g $ MKSTREAM');
  await abandon(read, 'XADD s 1-1 job a');
  cluster.heal();
  await send('EXISTS s');
  await send(reread);
  expect((await send(read))?.toString() ?? null).toBe(expected);
});

it('a recovered entry is not delivered after its group was deleted', async () => {
  const { worker, run } = await withKeptEntry();
  await run('XGROUP DESTROY s g');
  await expect(worker.sendCommand(readNew.split(' '))).rejects.toThrow('NOGROUP');
});

it("a recovered entry is delivered if the user can't check it", async () => {
  const { send } = await withKeptEntry({ rules: '+@all -xpending' });
  expect([String(await send(readNew)), await send(readNew)]).toEqual(['s,1-1,job,a', null]);
});

it.each(['pause', 'cut'])('a recovered entry stays if its check times out: %s', async (fault) => {
  const { cluster, send } = await withKeptEntry();
  if (fault === 'pause') cluster.leader.pause();
  else cluster.cutClients(cluster.leader);
  expect(await send(readNew)).toBe('UNCERTAIN');
  if (fault === 'pause') cluster.leader.resume();
  else cluster.heal();
  expect([String(await send(readNew)), await send(readNew)]).toEqual(['s,1-1,job,a', null]);
});

it.each([
  ['RESP2', 2, {}, ''],
  ['an object', 3, {}, ''],
  ['a Map', 3, { 37: Map, 36: Buffer }, ''],
  ['an array', 3, { 37: Array }, ''],
  ['claimed entries', 3, {}, 'CLAIM 0 '],
])('only the unhandled entries of a reply are delivered: %s', async (_, RESP, mapping, claim) => {
  const { cluster, worker, run } = await start({ RESP });
  const client = worker.withTypeMapping(mapping);
  const read = () =>
    client.sendCommand(`XREADGROUP GROUP g c BLOCK 2000 ${claim}STREAMS s t > >`.split(' '));
  const add = async (...entries: string[]) => {
    await run('FLUSHDB');
    for (const key of 'st') await run(`XGROUP CREATE ${key} g $ MKSTREAM`);
    for (const entry of entries) await run(`XADD ${entry} job a`);
    if (claim !== '') await run('XREADGROUP GROUP g other STREAMS s t > >');
  };
  const shown = (reply: unknown) => inspect(reply, { depth: null }).replace(/\b\d+,/g, 'idle,');
  await client.set('session', 'open');
  await add('t 2-1');
  const expected = shown(await read());

  await add('s 1-1', 't 1-1', 't 2-1');
  scenario().wires.cut(cluster.leader.region, 'test');
  expect(await outcomeOf(read())).toBe('UNCERTAIN');
  cluster.heal();
  for (const key of 'st') await run(`XACK ${key} g 1-1`);
  expect(shown(await read())).toBe(expected);
});

it('a job follows its slot to another shard', async () => {
  const [from, to] = await startShards(2, { nodes: 1 });
  await to.leader.command('ACL', 'SETUSER', 'worker', 'on', '>pw', '~*', '+@all');
  const { run, send, abandon } = await start({}, from);
  await abandon('BLPOP q 2', 'RPUSH q a b');
  // The worker can't log in again until the slot has moved.
  scenario().wires.reset('test', from.leader.region);
  from.heal();
  await run('ACL SETUSER worker resetpass');
  await moveSlots(from, to, rangeOfKey('q'));
  await run('ACL SETUSER worker >pw');
  await pass(5000);
  expect(await send('LRANGE q 0 -1')).toEqual(['a', 'b']);
});

it('close waits for the job to be put back', async () => {
  const { cluster, worker, run, abandon } = await start();
  await abandon('BLPOP q 2', 'RPUSH q a');
  const closed = worker.close();
  await pass(5000);
  cluster.heal();
  await closed;
  expect(await run('LRANGE q 0 -1')).toEqual(['a']);
});

it('close gives up with a warning if the outage outlasts the command timeout', async () => {
  const { worker, abandon, warnings } = await start();
  await abandon('BLPOP q 2', 'RPUSH q a');
  const beganMs = now();
  await worker.close();
  expect(Math.round((now() - beganMs) / 1000)).toBe(10);
  expect(warnings).toEqual([expect.stringContaining('BLPOP q 2 timed out')]);
});
