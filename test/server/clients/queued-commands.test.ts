/** The commands of a long transaction are packed, and come out as they went in. */
import { expect, it } from 'vitest';
import { startCluster, startNode } from '../../harness/scenario/index.js';

it.each([
  [256, 1],
  [1025, 1],
  [1030, 4200],
])('a transaction of %i commands with values of %i bytes', async (count, length) => {
  const client = await (await startNode()).connect();
  const values = Array.from({ length: count }, (_, at) => String(at).padEnd(length + (at % 7)));
  await client.call('MULTI');
  const queue = (value: string, at: number) =>
    at % 2 === 0 ? client.call('SET', 'key', value, 'GET') : client.call('ECHO', value);
  await Promise.all(values.map(queue));
  const expected = values.map((value, at) => (at % 2 === 0 ? (values[at - 2] ?? null) : value));
  expect(await client.call('EXEC')).toEqual(expected);
});

const times = <Item>(count: number, make: (at: number) => Item) =>
  Array.from({ length: count }, (_, at) => make(at));

it.each([
  ['the leader', 'n1', 1],
  ['the leader', 'n1', 300],
  ['a follower', 'n2', 300],
])(
  'packed commands run in their database at %s (%s, values of %i bytes)',
  async (_, id, length) => {
    const client = await (await startCluster({ nodes: 2 })).node(id).connect();
    const value = (at: number) => String(at).padEnd(length);
    const push = (at: number) => [at % 2 === 0 ? 'APPEND' : 'SET', `key:${at}`, value(at)];
    const sent = [...times(600, push), ['SELECT', 15], ...times(600, push), ['DBSIZE']];
    const replies = times(600, (at) => (at % 2 === 0 ? value(at).length : 'OK'));
    await client.pipeline([['SELECT', 2], ['MULTI'], ...sent]);
    expect(await client.call('EXEC')).toEqual([...replies, 'OK', ...replies, 600]);
    for (const database of [2, 15]) {
      await client.pipeline([
        ['SELECT', database],
        ['MULTI'],
        ...times(600, (at) => ['GET', `key:${at}`]),
      ]);
      expect(await client.call('EXEC')).toEqual(times(600, value));
    }
  },
);

it('packed commands are checked with the rights that their user has at EXEC', async () => {
  const node = await startNode();
  await node.command('ACL', 'SETUSER', 'app', 'on', '>pw', '+@all', '~a', '~b');
  const client = await node.connect();
  const sent = times(800, (at) => ['INCR', at === 300 ? 'b' : 'a']);
  sent[600] = ['EVAL', "return redis.call('INCR', 'b')", '0'];
  await client.pipeline([['AUTH', 'app', 'pw'], ['MULTI'], ...sent]);
  await node.command('ACL', 'SETUSER', 'app', 'resetkeys', '~a');
  await client.reply('EXEC');
  expect(await node.command('MGET', 'a', 'b')).toEqual(['798', null]);
});

it('MONITOR shows packed commands as they were sent', async () => {
  const node = await startNode();
  const [monitor, client] = [await node.connect(), await node.connect()];
  await client.pipeline([['MULTI'], ...times(300, (at) => ['IncrByFloat', 'key', at])]);
  await monitor.call('MONITOR');
  await client.call('EXEC');
  await node.command('CLIENT', 'KILL', 'TYPE', 'normal');
  const lines = (await monitor.rest()).match(/"IncrByFloat" "key" "\d+"/gi);
  expect(lines?.map((line) => line.toLowerCase())).toEqual(
    times(300, (at) => `"incrbyfloat" "key" "${at}"`),
  );
});

it.each([
  [3000, 3000],
  [4000, expect.stringMatching(/OOM/)],
])('the names of %i packed commands do not count towards maxmemory', async (count, expected) => {
  const client = await (await startNode({ maxmemory: '70000' })).connect();
  await client.pipeline([['MULTI'], ...times(count, () => ['HINCRBYFLOAT', 'h', 'f', 1])]);
  const reply = await client.reply('EXEC');
  expect(Array.isArray(reply) ? reply.length : String(reply)).toEqual(expected);
});
