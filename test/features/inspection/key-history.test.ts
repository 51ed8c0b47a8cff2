/** What happened to a key: the cause, the command and the client, also after the key is gone. */
import { beforeAll, expect, it } from 'vitest';
import type { KeyHistoryPage } from '../../../src/features/inspection/shapes/key-history.js';
import { pass, type ScenarioNode, startNode } from '../../harness/scenario/index.js';

let node: ScenarioNode;
beforeAll(async () => {
  node = await startNode();
});

const basic = (text: string) => ({
  authorization: `Basic ${Buffer.from(text).toString('base64')}`,
});

async function run(...command: readonly string[]) {
  const { status, body } = await node.http('POST', '/', { body: JSON.stringify(command) });
  expect([status, body.toString()]).toEqual([200, expect.any(String)]);
}

async function historyOf(key: string, headers: Record<string, string> = {}) {
  const { status, body } = await node.http('GET', `/v1/key-history/${key}`, { headers });
  return { status, history: JSON.parse(body.toString()) as KeyHistoryPage };
}

/** Each change as `cause command`, the newest first. */
async function storyOf(key: string): Promise<string[]> {
  const { history } = await historyOf(key);
  return history.changes.map(({ cause, command }) => `${cause} ${command}`);
}

it('names the cause of each change, though nobody was watching', async () => {
  await run('SET', 'a', '1', 'EX', '100');
  await run('SET', 'a', '2');
  await run('APPEND', 'a', '3');
  await run('EXPIRE', 'a', '50');
  await run('DEL', 'a');
  expect(await storyOf('a')).toEqual([
    'deleted del',
    'changed expire',
    'changed append',
    'overwritten set',
    'created set',
  ]);
  expect(await storyOf('never')).toEqual([]);
});

it('follows renames, scripts and transactions', async () => {
  await run('SET', 'old', '1');
  await run('RENAME', 'old', 'new');
  await run('EVAL', "return redis.call('DEL', KEYS[1])", '1', 'new');
  expect(await storyOf('old')).toEqual(['renamed rename', 'created set']);
  expect(await storyOf('new')).toEqual(['deleted eval', 'created rename']);
});

it('tells an expired key from one that was deleted', async () => {
  await run('SET', 'short', '1', 'PX', '1');
  await pass(1000);
  const [newest] = (await historyOf('short')).history.changes;
  expect(newest).toMatchObject({ cause: 'expired', event: 'expired', command: null, client: null });
});

it('names no client for fields that expired, nor for a hash that has none left', async () => {
  await run('HSET', 'hash', 'a', '1', 'b', '2');
  await run('HPEXPIRE', 'hash', '1', 'FIELDS', '1', 'a');
  const newest = async () => {
    await pass(1000);
    const { cause, event, command, client } = (await historyOf('hash')).history.changes[0]!;
    return [cause, event, command, client];
  };
  expect(await newest()).toEqual(['changed', 'hexpired', null, null]);
  await run('HPEXPIRE', 'hash', '1', 'FIELDS', '1', 'b');
  expect(await newest()).toEqual(['expired', 'del', null, null]);
});

it('names no client for an evicted key, as none wanted that', async () => {
  await run('FLUSHALL');
  await run('CONFIG', 'SET', 'maxmemory-policy', 'allkeys-tlru', 'maxkeys', '1');
  for (const key of ['evicted', 'other', 'another']) await run('SET', key, '1');
  await run('CONFIG', 'SET', 'maxkeys', '0');
  const { changes } = (await historyOf('evicted')).history;
  expect(changes).toMatchObject([
    { cause: 'evicted', command: null, client: null },
    { cause: 'created', command: 'set', client: { node: 'n1' } },
  ]);
});

it('tells flushed keys, but not those that did not exist, and databases apart', async () => {
  await run('SET', 'lost', '1');
  await run('FLUSHDB');
  expect(await storyOf('lost')).toEqual(['flushed flushdb', 'created set']);
  expect(await storyOf('never')).toEqual([]);
  const { body } = await node.http('GET', '/v1/key-history/lost?db=3');
  expect(JSON.parse(body.toString()).changes).toEqual([]);
});

it('names the client as it was at that time, also when it has left', async () => {
  const client = await node.connect();
  for (const line of ['CLIENT SETNAME worker', 'SET k 1', 'CLIENT SETNAME cleaner']) {
    expect(await client.ask(`${line}\r\n`, 5)).toBe('+OK\r\n');
  }
  expect(await client.ask('DEL k\r\n', 4)).toBe(':1\r\n');
  client.socket.destroy();
  const { history } = await historyOf('k');
  const sender = { node: 'n1', id: expect.any(Number), address: expect.stringMatching(/:\d+$/) };
  expect(history.changes.map(({ client: by }) => by)).toEqual([
    { ...sender, name: 'cleaner', user: 'default' },
    { ...sender, name: 'worker', user: 'default' },
  ]);
  expect(history.since).toEqual({ deleted: 0, expired: 0, changed: 0 });
});

it('needs permission to read the key, and to list clients for their names', async () => {
  await run('ACL', 'SETUSER', 'ann', 'on', '>pw', '~session:*', '+@read', '+type');
  for (const key of ['secret', 'session:1']) await run('SET', key, '1');
  expect((await historyOf('secret', basic('ann:pw'))).status).toBe(403);
  const { status, history } = await historyOf('session:1', basic('ann:pw'));
  expect(status).toBe(200);
  expect(history.changes).toMatchObject([{ cause: 'created', command: 'set', client: null }]);
});
