/** XREAD of the changes to keys, as Redis clients send it. */

import type { Redis } from 'ioredis';
import { beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { changeLimits } from '../../../src/features/changes/limits.js';
import * as features from '../../../src/features/features.js';
import { type ScenarioNode, startCluster, startNode, until } from '../../harness/scenario/index.js';
import { blockedAt, cutOff } from '../../harness/scenario/situations.js';
import { type Entry, entriesIn, isGrowing } from './feed-entry.js';

let node: ScenarioNode;
let redis: Redis;
let reader: Redis;

beforeAll(async () => {
  node = await startNode();
  redis = node.ioredis();
  reader = node.ioredis();
});
beforeEach(async () => void (await redis.flushall()));

type Words = readonly (string | number)[];

/** The entries of one reply, with their fields by name. */
async function read(id: string, more: Words = [], stream = 'changes:n:', client = reader) {
  return entriesIn(await client.call('XREAD', ...more, 'STREAMS', `tgcache:${stream}`, id));
}

/** The ID after all existing changes. */
async function now(stream?: string, client?: Redis): Promise<string> {
  const [{ id }] = (await read('$', [], stream, client)) as [Entry];
  return id;
}

const mark = expect.objectContaining({ event: 'mark', time: expect.stringMatching(/^\d{13}$/) });
const id = expect.stringMatching(/^\d+-\d+$/);
const time = expect.any(String);
const told = (entries: readonly Entry[]) => entries.map(({ event, key }) => key ?? event);
const blocked = () => blockedAt(node);

describe('XREAD of tgcache:changes:PREFIX', () => {
  it('returns the existing keys, then their changes', async () => {
    await redis.mset('n:1', 'one', 'n:2', 'two', 'other', 'x');
    await redis.pexpire('n:2', 60_000);
    const state = await read('0');
    const ttl = expect.stringMatching(/^\d{5}$/);
    expect(state).toEqual([
      { id, key: 'n:1', value: 'one' },
      { id, key: 'n:2', value: 'two', ttl },
      mark,
    ]);
    await redis.set('n:1', 'uno', 'EX', 100);
    await redis.del('n:2', 'other');
    const changes = await read(state.at(-1)!.id);
    expect(changes).toEqual([
      { id, event: 'set', key: 'n:1', value: 'uno', ttl: '100000', time },
      { id, event: 'del', key: 'n:2', time },
      mark,
    ]);
    await redis.flushall();
    const rest = await read(changes.at(-1)!.id);
    expect(rest).toEqual([{ id, event: 'flushall', time }, mark]);
    const idle = await read(rest.at(-1)!.id);
    expect(idle).toEqual([mark]);
    expect(isGrowing([...state, ...changes, ...rest, ...idle])).toBe(true);
  });

  it('returns the type of a key that is no string, in place of its value', async () => {
    await redis.hset('n:1', 'field', 'value');
    const state = await read('0');
    expect(state).toEqual([{ id, key: 'n:1', type: 'hash' }, mark]);
    await redis.hset('n:1', 'field', 'another');
    await redis.hdel('n:1', 'field');
    expect(await read(state.at(-1)!.id)).toEqual([
      { id, event: 'hset', key: 'n:1', type: 'hash', time },
      { id, event: 'hdel', key: 'n:1', type: 'hash', time },
      { id, event: 'del', key: 'n:1', time },
      mark,
    ]);
  });

  it('finishes the existing keys even if the remaining ones change constantly', async () => {
    await redis.mset(Array.from({ length: 100 }, (_, at) => [`n:${at}`, 'old']).flat());
    const last = (await read('0')).slice(-10, -1).map(({ key }) => key!);
    const held = new Map<string | undefined, string | undefined>();
    let [next, answers] = ['0', 0];
    for (let isWhole = false; !isWhole && answers < 20; answers++) {
      await redis.mset(last.flatMap((key) => [key, `${answers}`]));
      const entries = await read(next, ['COUNT', 10]);
      for (const { key, value } of entries) held.set(key, value);
      next = entries.at(-1)!.id;
      isWhole = entries.at(-1)!.event === 'mark';
    }
    expect(answers).toBeLessThan(20);
    expect(last.map((key) => held.get(key))).toEqual(last.map(() => `${answers - 1}`));
    expect(held.size).toBeGreaterThanOrEqual(100);
  });

  it('of changed-keys returns no values', async () => {
    await redis.set('n:1', 'one', 'EX', 100);
    expect(await read('0', [], 'changed-keys:n:')).toEqual([{ id, key: 'n:1' }, mark]);
    const before = await now('changed-keys:');
    await redis.set('other', 'x', 'EX', 100);
    const changes = await read(before, [], 'changed-keys:');
    expect(changes).toEqual([{ id, event: 'set', key: 'other', time }, mark]);
  });

  it('continues after each entry, and has a mark only if the answer is complete', async () => {
    const keys = ['n:1', 'n:2', 'n:3', 'n:4', 'n:5'];
    await redis.mset(...keys.flatMap((key) => [key, 'x']));
    const all: Entry[] = [];
    let at = '0';
    do {
      const some = await read(at, ['COUNT', 2]);
      all.push(...some);
      at = some.at(-1)!.id;
    } while (all.at(-1)!.event !== 'mark');
    expect(told(all)).toEqual([...keys, 'mark']);
    expect(isGrowing(all)).toBe(true);
    for (const [nth, { id }] of all.slice(0, -1).entries()) {
      expect(told(await read(id))).toEqual([...keys.slice(nth + 1), 'mark']);
    }
  });

  it('reads the database of the connection', async () => {
    const other = node.ioredis({ db: 1 });
    const before = await now('changes:', other);
    await redis.set('n:0', 'x');
    await other.set('n:1', 'x');
    await redis.flushall();
    expect(told(await read(before, [], 'changes:', other))).toEqual(['n:1', 'flushall', 'mark']);
    other.disconnect();
  });

  it('returns its position if it finds nothing', { tags: 'release' }, async () => {
    const from = await now();
    for (let done = 0; done <= changeLimits.feedChecksMax; done += 10_000) {
      const words = Array.from({ length: 10_000 }, (_, at) => [`other${done + at}`, 'x']);
      await redis.mset(words.flat());
    }
    await redis.set('n:1', 'x');
    for (const begin of ['0', from]) {
      const [place, ...more] = await read(begin);
      expect([place, more]).toEqual([{ id, event: 'place', time }, []]);
      expect(told(await read(place!.id))).toEqual(['n:1', 'mark']);
    }
  });

  it('returns long values completely, and only the newest of consecutive ones', async () => {
    const long = (char: string) => char.repeat(3 * 1024 * 1024);
    const before = await now();
    await redis.set('n:1', long('a'));
    await redis.set('n:1', long('b'));
    await redis.set('n:2', 'x');
    const changes = await read(before);
    expect(changes.map(({ key, value }) => [key, value?.[0], value?.length])).toEqual([
      ['n:1', 'b', 3 * 1024 * 1024],
    ]);
    expect(told(await read(changes.at(-1)!.id))).toEqual(['n:2', 'mark']);
    expect((await read('0'))[0]!.value).toBe(long('b'));
  });

  it('has the format of a stream in both protocols, and the name as it was sent', async () => {
    await redis.set('n:\xff', 'x');
    const raw = await node.connect();
    const command =
      '*4\r\n$5\r\nXREAD\r\n$7\r\nSTREAMS\r\n$18\r\ntgcache:changes:n:\r\n$1\r\n0\r\n';
    raw.send(command);
    await raw.until(() => raw.received.includes('mark') && raw.received.endsWith('\r\n'));
    expect(raw.received).toMatch(/^\*1\r\n\*2\r\n\$18\r\ntgcache:changes:n:\r\n\*2\r\n\*2\r\n\$/);
    raw.received = '';
    raw.send('HELLO 3\r\n');
    await raw.until(() => raw.received.includes('modules'));
    raw.received = '';
    raw.send(command);
    await raw.until(() => raw.received.includes('mark'));
    expect(raw.received).toContain('%1\r\n$18\r\ntgcache:changes:n:\r\n*2\r\n*2\r\n$');
    raw.close();
  });
});

describe('BLOCK', () => {
  it('waits for a change, and returns the position if there is none', async () => {
    const waiting = read(await now(), ['BLOCK', 0]);
    await until(() => blocked().length === 1);
    await redis.set('other', 'x');
    await redis.set('n:3', 'x');
    const changes = await waiting;
    expect(told(changes)).toEqual(['n:3', 'mark']);
    expect(await read(changes.at(-1)!.id, ['BLOCK', 5])).toEqual([mark]);
  });

  it('does not wait while existing keys remain', async () => {
    expect(await read('0', ['BLOCK', 0])).toEqual([mark]);
  });

  it('ends by CLIENT UNBLOCK', async () => {
    const reading = await reader.client('ID');
    const from = await now();
    const first = read(from, ['BLOCK', 0]);
    await until(() => blocked().length === 1);
    expect(await redis.call('CLIENT', 'UNBLOCK', reading)).toBe(1);
    expect(await first).toEqual([mark]);
    const second = read(from, ['BLOCK', 0]);
    await until(() => blocked().length === 1);
    expect(await redis.call('CLIENT', 'UNBLOCK', reading, 'ERROR')).toBe(1);
    await expect(second).rejects.toThrow('UNBLOCKED client unblocked via CLIENT UNBLOCK');
  });

  it('ends with the client', async () => {
    const from = await now();
    const command = `XREAD BLOCK 0 STREAMS tgcache:changes:n: ${from}\r\n`;
    const [killed, gone] = [await node.connect(), await node.connect()];
    killed.send(command);
    gone.send(command);
    await until(() => blocked().length === 2);
    gone.close();
    await until(() => blocked().length === 1);
    await redis.call('CLIENT', 'KILL', 'ID', blocked()[0]!.id);
    await killed.rest();
    expect([blocked(), node.server.clients.size]).toEqual([[], 2]);
  });

  it('names only keys that a user may read, with any command', async () => {
    const rules = ['~app:*', '+@read', '(~n:* +get)', '(~none:* +del)'];
    await redis.call('ACL', 'SETUSER', 'eve', 'on', '>secret', ...rules);
    const login = { username: 'eve', password: 'secret', enableReadyCheck: false };
    const eve = node.ioredis(login);
    await redis.mset('n:a', 'x', 'none:a', 'x');
    for (const feed of ['changes:n', 'changed-keys:n']) {
      const state = await read('0', [], feed, eve);
      expect(told(state)).toEqual(['n:a', 'mark']);
      await redis.mset('n:a', 'y', 'none:a', 'y');
      expect(told(await read(state.at(-1)!.id, [], feed, eve))).toEqual(['n:a', 'mark']);
    }
    eve.disconnect();
  });

  it('does not delay a node that stops', async () => {
    const other = await startNode();
    const client = await other.connect();
    client.send('XREAD BLOCK 0 STREAMS tgcache:changes:n: $\r\n');
    await until(() => blockedAt(other).length === 1);
    await other.stop();
    expect(await client.rest()).toContain('mark');
  });
});

describe('a feed ends', () => {
  const tooOld = (from: string, client = reader, more: Words = []) =>
    expect(read(from, more, 'changes:n:', client)).rejects.toThrow(
      /^TOOOLD .*start again with ID 0/,
    );

  it('when databases are swapped, after the changes before that', async () => {
    const from = await now();
    await redis.set('n:1', 'x');
    await redis.swapdb(0, 1);
    const [change, ...more] = await read(from);
    expect([change!.key, more]).toEqual(['n:1', []]);
    await tooOld(change!.id);
    await redis.swapdb(0, 1);
  });

  it('for positions of another cluster, and for those that are no longer held', async () => {
    const from = await now();
    const [index, second] = from.split('-') as [string, string];
    await tooOld(`${index}-${BigInt(second) + 1n}`);
    await tooOld(`${Number(index) + 1}-${second}`);
    await tooOld('1');
    await redis.set('n:1', 'x');
    node.use(features.changes).feed.replaced();
    await tooOld(from);
  });

  it('when the rights of its user change, but not with the password', async () => {
    await redis.call('ACL', 'SETUSER', 'ann', 'on', '>secret', '~n:a*', '+@read');
    const ann = node.ioredis({
      username: 'ann',
      password: 'secret',
      enableReadyCheck: false,
    });
    await redis.mset('n:a', 'x', 'n:b', 'x');
    const state = await read('0', [], 'changes:n:', ann);
    expect(told(state)).toEqual(['n:a', 'mark']);
    await redis.mset('n:b', 'y', 'n:a', 'y');
    await redis.call('ACL', 'SETUSER', 'ann', '>other');
    const changes = await read(state.at(-1)!.id, [], 'changes:n:', ann);
    expect(told(changes)).toEqual(['n:a', 'mark']);
    const waiting = tooOld(changes.at(-1)!.id, ann, ['BLOCK', 0]);
    await until(() => blocked().length === 1);
    await redis.call('ACL', 'SETUSER', 'ann', '~n:b*');
    await waiting;
    await tooOld(changes.at(-1)!.id, ann);
    const again = await read('0', [], 'changes:n:', ann);
    expect(told(again)).toEqual(['n:a', 'n:b', 'mark']);
    await redis.call('ACL', 'SETUSER', 'ann', '-get');
    await expect(read('0', [], 'changes:n:', ann)).rejects.toThrow(/^NOPERM .* 'get' command/);
    expect(told(await read('0', [], 'changed-keys:n:', ann))).toEqual(['n:a', 'n:b', 'mark']);
    ann.disconnect();
  });
});

describe('an invalid request', () => {
  it.each([
    [['STREAMS', 'a', 'tgcache:changes:a', '0', '0'], 'apart from each other and from other'],
    [['STREAMS', 'tgcache:changes:a', 'tgcache:changes:b', '0', '0'], 'ERR XREAD of changes reads'],
    [['STREAMS', 'tgcache:changes:a', 'b', '0'], "ERR Unbalanced 'xread' list of streams"],
    [['STREAMS', 'tgcache:changes:a', '1-x'], 'ERR Invalid stream ID'],
    [['BLOCK', '-1', 'STREAMS', 'tgcache:changes:a', '0'], 'ERR timeout is negative'],
    [['BLOCK', 'x', 'STREAMS', 'tgcache:changes:a', '0'], 'ERR timeout is not an integer'],
    [['COUNT', 'x', 'STREAMS', 'tgcache:changes:a', '0'], 'ERR value is not an integer'],
    [['NOACK', 'STREAMS', 'tgcache:changes:a', '0'], 'ERR The NOACK option is only supported'],
  ])('XREAD %j', async (words, error) => {
    await expect(reader.call('XREAD', ...words)).rejects.toThrow(error);
  });

  it('is refused if the node may lack changes, and in transactions', async () => {
    const cluster = await startCluster({ nodes: 2 });
    const alone = cluster.node('n2');
    await cutOff(cluster, alone);
    const refused = read('0', [], 'changes:n:', alone.ioredis());
    await expect(refused).rejects.toThrow('TRYAGAIN no leader confirmed');
    await reader.multi({ pipeline: false });
    await expect(read('0')).rejects.toThrow('ERR Command not allowed inside a transaction');
    await expect(reader.exec()).rejects.toThrow('EXECABORT');
  });
});

it('COMMAND returns the position of the name, so that cluster clients find a node', async () => {
  const words = ['XREAD', 'COUNT', '1', 'STREAMS', 'tgcache:changes:a', '0'];
  expect(await redis.call('COMMAND', 'GETKEYS', ...words)).toEqual(['tgcache:changes:a']);
  const keys = [['tgcache:changes:a', ['RO', 'access']]];
  expect(await redis.call('COMMAND', 'GETKEYSANDFLAGS', ...words)).toEqual(keys);
});
