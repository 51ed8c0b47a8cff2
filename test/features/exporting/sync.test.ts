/** SYNC returns an RDB file with the keys of one moment. It needs a real disk. */
import { connect } from 'node:net';
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import { type RdbKey, RdbReader } from '../../../src/move/rdb/rdb-reader.js';
import { dumpOf } from '../../../src/statemachine/payloads/dump-format.js';
import { expectSameKeys } from '../../harness/conformance/same-keys.js';
import { type RealNode, startRealNode } from '../../harness/scenario/real-node.js';
import { largeValues } from '../../move/large-values.js';
import { random } from '../../statemachine/keyspace/keyspace-helpers.js';

let node: RealNode;
beforeAll(async () => {
  node = await startRealNode();
});
afterAll(() => node.stop());
beforeEach(() => node.command('FLUSHALL'));

const library = "#!lua name=lib\nredis.register_function('one', function() return 1 end)";

/** Sends the commands, and returns all that the node sends until it closes the connection. */
async function received(...lines: string[]): Promise<Buffer> {
  const socket = connect(node.port, '127.0.0.1');
  socket.write(lines.map((line) => `${line}\r\n`).join(''));
  return Buffer.concat(await socket.toArray());
}

async function sync(...before: string[]) {
  const bytes = await received(...before, 'SYNC');
  const [head, length] = /^(?:\+OK\r\n)*\n*\$(\d+)\r\n/.exec(bytes.toString('latin1', 0, 100))!;
  const file = bytes.subarray(head.length);
  expect(file.length).toBe(Number(length));
  const reader = new RdbReader({ wants: () => true });
  const keys: (Omit<RdbKey, 'key'> & { key: string; payload: string })[] = [];
  const libraries: string[] = [];
  const text = (value: Uint8Array) => Buffer.from(value).toString('latin1');
  for (const records of [() => reader.read(file), () => reader.finish()]) {
    for (const record of records()) {
      if (record.type === 'library') libraries.push(text(record.content));
      if (record.type !== 'key') continue;
      const payload = text(dumpOf(record.kind, [record.value!]));
      keys.push({ ...record, key: text(record.key), payload });
    }
  }
  return { header: file.toString('latin1', 0, 9), keys, libraries };
}

it('has all types, databases, expiries and functions, for the oldest Redis that can', {
  tags: 'release',
}, async () => {
  const pipe = await node.pipe();
  await pipe.ask([...largeValues(5000), ['FUNCTION', 'LOAD', 'REPLACE', library]]);
  await pipe.ask([
    ['SELECT', '3'],
    ['SET', '', '', 'EX', '9999'],
    ['HSET', 'h', 'f', 'v'],
  ]);
  expect(await sync()).toMatchObject({ header: 'REDIS0010', libraries: [library] });
  await pipe.ask([['HEXPIRE', 'h', '9999', 'FIELDS', '1', 'f']]);
  const { header, keys } = await sync('REPLCONF capa eof', 'REPLCONF rdb-only 1');
  expect(header).toBe('REDIS0012');
  const other = await startRealNode();
  try {
    const restored = await other.pipe();
    for (const { database, key, dueMs, payload } of keys) {
      const restore = ['RESTORE', key, String(dueMs), payload, 'ABSTTL'];
      await restored.ask([['SELECT', String(database)], restore]);
    }
    await expectSameKeys(pipe, restored);
  } finally {
    await other.stop();
  }
  expect(await sync('REPLCONF rdb-filter-only functions')).toMatchObject({
    keys: [],
    libraries: [library],
  });
});

it('shows one moment while keys are renamed, and databases are swapped', {
  tags: 'release',
}, async () => {
  const count = 20_000;
  const pipe = await node.pipe();
  await pipe.ask([['EVAL', `for n = 0, ${count - 1} do redis.call('SET', 'a' .. n, n) end`, '0']]);
  const swap = `for _, n in ipairs(ARGV) do
    local from, to = 'a' .. n, 'b' .. n
    if redis.call('EXISTS', from) == 0 then from, to = to, from end
    redis.call('RENAME', from, to)
    redis.call('INCR', 'renamed')
  end`;
  const pick = random(1);
  let isDone = false;
  const writing = (async () => {
    for (let round = 0; !isDone; round++) {
      const some = Array.from({ length: 100 }, () => String(pick(count)));
      await pipe.ask([['EVAL', swap, '0', ...some]]);
      if (round === 5)
        await pipe.ask([
          ['SWAPDB', '0', '1'],
          ['SELECT', '1'],
        ]);
    }
  })();
  const { keys } = await sync().finally(() => {
    isDone = true;
  });
  await writing;
  const numbers = keys.filter(({ key }) => key !== 'renamed').map(({ key }) => key.slice(1));
  expect([numbers.length, new Set(numbers).size]).toEqual([count, count]);
  expect(new Set(keys.map(({ database }) => database)).size).toBe(1);
  // Each script renames an even number of keys.
  expect(keys.filter(({ key }) => key.startsWith('b')).length % 2).toBe(0);
});

it('refuses replicas, users that may not read all keys, and HTTP', async () => {
  const replica = await received('REPLCONF listening-port 6379', 'SYNC', 'QUIT');
  expect(String(replica)).toMatch(/^(-ERR .*'tgcache-node export serve'\r\n){2}\+OK/);
  await node.command('ACL', 'SETUSER', 'some', 'on', 'nopass', '~a*', '+@all');
  expect(String(await received('AUTH some x', 'SYNC', 'QUIT'))).toMatch(/-NOPERM .*all keys/);
  expect((await node.http('POST', '/', { body: '["SYNC"]' })).status).toBe(400);
});

it('serves the next client after one that left', { tags: 'release' }, async () => {
  await (await node.pipe()).ask([['SETRANGE', 'long', '30000000', 'x']]);
  const socket = connect(node.port, '127.0.0.1');
  socket.write('SYNC\r\n');
  await new Promise((resolve) => socket.once('readable', resolve));
  expect(String(await received('SYNC', 'QUIT'))).toMatch(/^-ERR .*for another client/);
  socket.destroy();
  await node.command('DEL', 'long');
  await expect.poll(async () => String(await received('SYNC', 'QUIT'))).toMatch(/^\$\d+\r\nREDIS/);
});
