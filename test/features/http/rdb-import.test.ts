/** Files of Redis and Valkey are imported as they are. */

import { beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { ScenarioNode } from '../../harness/scenario/index.js';
import { database, expiry, moduleValue, rdb, string, text } from '../../move/rdb/made-files.js';
import { waysToNode } from './through-shard.js';

const hour = 3_600_000;

describe.each(waysToNode)('$way', ({ start }) => {
  let node: ScenarioNode;
  beforeAll(async () => {
    node = await start();
  });

  async function run(...words: string[]) {
    const { body } = await node.http('POST', '/', { body: JSON.stringify(words) });
    return JSON.parse(body.toString()).result;
  }
  beforeEach(() => run('FLUSHALL'));

  async function importFile(body: Buffer, query = '') {
    const { status, body: answer } = await node.http('POST', `/v1/import${query}`, { body });
    return { status, ...JSON.parse(answer.toString()) };
  }

  it('sets the keys of all databases with their expiry', async () => {
    const file = rdb(
      [250, ...text('redis-ver'), ...text('7.2.4')],
      database(0),
      string('a', 'one'),
      [...expiry(node.wallMs + hour), ...string('b', 'two')],
      [...expiry(node.wallMs - hour), ...string('old', 'three')],
      [2, ...text('set'), 2, ...text('x'), ...text('y')],
      database(3),
      string('a', 'four'),
    );
    expect(await importFile(file)).toMatchObject({ status: 200, set: 4, expired: 1, refused: 0 });
    expect(await Promise.all(['a', 'b', 'old'].map((key) => run('GET', key)))).toEqual([
      'one',
      'two',
      null,
    ]);
    expect(Math.round((await run('TTL', 'b')) / 3600)).toBe(1);
    expect((await run('SMEMBERS', 'set')).sort()).toEqual(['x', 'y']);
    const { body } = await node.http('GET', '/v1/keys/a?db=3');
    expect(body.toString()).toBe('four');
  });

  it('takes a key with the latest expiry that Redis accepts', async () => {
    const latest = [252, ...Buffer.from('ffffffffffffff7f', 'hex')];
    const file = rdb([...latest, ...string('a', 'one')]);
    expect(await importFile(file)).toMatchObject({ set: 1, refused: 0 });
    expect(await run('PEXPIRETIME', 'a')).toBeGreaterThan(9.223372e18);
  });

  it('keeps existing keys, names what it cannot take, and continues after it', async () => {
    const file = rdb(moduleValue('doc'), string('a', 'new'));
    await run('SET', 'a', 'known');
    const first = await importFile(file);
    expect(first).toMatchObject({ set: 0, kept: 1, refused: 1 });
    expect(first.refusals[0]).toEqual({
      line: 1,
      why: "'doc' is a value from the module testtype1, which is not supported",
    });
    expect(await importFile(file, '?replace')).toMatchObject({ set: 1, kept: 0, refused: 1 });
    expect(await run('GET', 'a')).toBe('new');
  });

  it('puts the keys of database 0 into the one that is named', async () => {
    await importFile(rdb(string('a', 'x')), '?db=2');
    expect(await run('GET', 'a')).toBeNull();
    const { body } = await node.http('GET', '/v1/keys/a?db=2');
    expect(body.toString()).toBe('x');
  });

  it('loads functions', async () => {
    const code = "#!lua name=lib\nredis.register_function('f', function() return 5 end)";
    const library = [245, 0x40, code.length, ...Buffer.from(code)];
    expect(await importFile(rdb(library))).toMatchObject({ refused: 0 });
    expect(await run('FCALL', 'f', '0')).toBe(5);
    const again = await importFile(rdb(library));
    expect(again.why).toMatch(/a function library: ERR Library 'lib' already exists/);
    expect(await importFile(rdb(library), '?replace')).toMatchObject({ refused: 0 });
  });

  it('says where a damaged file ends, and how many keys were set before', async () => {
    const whole = rdb(string('a', 'x'), string('second', 'a longer value'));
    const cut = await importFile(whole.subarray(0, 30));
    expect(cut.status).toBe(400);
    const location = "at byte 30, in the value of 'second'";
    expect(cut.error).toBe(`the file is truncated (${location}); 1 keys were set before`);
    whole[whole.length - 1] = 1;
    expect((await importFile(whole)).error).toMatch(
      /^the file is damaged: its checksum is wrong; /,
    );
  });
});
