/** What clients see of the limits of one command: their whole reply, or an error and no effect. */
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { HeldReply } from '../../src/statemachine/specs/held-reply.js';
import { pass, startCluster, startNode } from '../harness/scenario/index.js';
import { eventually } from '../harness/scenario/situations.js';

const small = { 'command-memory-limit': '2mb' };
const tooLarge = ['EVAL', "return ('x'):rep(3e6)", 0];
const repeated = <T>(count: number, word: T): T[] => new Array(count).fill(word);
const closes = (log: unknown) => JSON.stringify(log).match(/closed the client [^"]*/g) ?? [];

describe('a transaction that is undone', () => {
  it('publishes nothing, wakes nobody, stores no script and keeps its database', async () => {
    const cluster = await startCluster({
      set: () => ({ ...small, 'notify-keyspace-events': 'KEA' }),
    });
    const node = cluster.node('n2');
    const [client, worker, watcher] = await Promise.all([
      node.connect(),
      node.connect(),
      node.connect(),
    ]);
    const subscriber = await cluster.leader.connect();
    await subscriber.ask('PSUBSCRIBE *\r\n', 32);
    await watcher.call('WATCH', 'jobs');
    const job = worker.call('BLPOP', 'jobs', 1);
    const commands = [
      ['RPUSH', 'jobs', 'j1'],
      ['PUBLISH', 'news', 'plain'],
      ['EVAL', "redis.call('publish', 'news', 'script')", 0],
      ['SELECT', 3],
    ];
    const replies = await client.pipeline([
      ['MULTI'],
      ...commands,
      tooLarge,
      ['EXEC'],
      ['CLIENT', 'INFO'],
    ]);

    expect(String(replies.at(-2))).toMatch(/EXECABORT .* command-memory-limit/);
    expect(replies.at(-1)).toContain(' db=0 ');
    expect(await job).toBeNull();
    expect(subscriber.received).toBe('');
    expect(node.machine.scripts.store.count).toBe(0);
    expect(await watcher.pipeline([['MULTI'], ['EXEC']])).toEqual(['OK', []]);
    await cluster.equalDigest();

    const again = await client.pipeline([['MULTI'], ...commands, ['EXEC'], ['CLIENT', 'INFO']]);
    expect(again.slice(-2)).toEqual([[1, 1, null, 'OK'], expect.stringContaining(' db=3 ')]);
    await subscriber.until(() =>
      ['rpush', 'plain', 'script'].every((text) => subscriber.received.includes(text)),
    );
  });

  it('differs from one with an unknown outcome, whose messages are sent', async () => {
    const cluster = await startCluster();
    const { leader } = cluster;
    const [client, subscriber] = await Promise.all([leader.connect(), leader.connect()]);
    await subscriber.ask('SUBSCRIBE c\r\n', 30);
    await client.pipeline([
      ['WATCH', 'k'],
      ['SET', 'k', 1],
      ['MULTI'],
      ['PUBLISH', 'c', 'no'],
      ['EXEC'],
    ]);
    cluster.isolate(leader);
    const replies = client.pipeline([['MULTI'], ['DEL', 'k'], ['PUBLISH', 'c', 'maybe'], ['EXEC']]);
    await pass(50);
    expect(subscriber.received).toBe('');
    expect(String((await replies).at(-1))).toContain('UNCERTAIN');
    await subscriber.until(() => subscriber.received.includes('maybe'));
  });
});

describe('a large reply', () => {
  it('of MGET is not held back while its values fit the limit', async () => {
    const client = await (await startNode(small)).connect();
    const value = 'v'.repeat(1000);
    await client.call('SET', 'k', value);
    const held = vi.spyOn(HeldReply.prototype, 'sendTo');
    onTestFinished(() => held.mockRestore());
    expect(await client.call('MGET', ...repeated(2000, 'k'))).toEqual(repeated(2000, value));
    expect(held).not.toHaveBeenCalled();
    expect(await client.call('MGET', ...repeated(2100, 'k'))).toEqual(repeated(2100, value));
    expect(held).toHaveBeenCalledOnce();
  });

  it('is streamed, or refused before any effect', { tags: 'release' }, async () => {
    const node = await startNode(small);
    const client = await node.connect();
    const [short, long] = ['s'.repeat(500), 'l'.repeat(5000)];
    await client.call('MSET', 'short', short, 'long', long);
    expect(await client.call('MGET', ...repeated(1900, 'long'))).toEqual(repeated(1900, long));
    await expect(client.call('MGET', ...repeated(9000, 'short'))).rejects.toThrow(
      'command-memory-limit',
    );
    const take = async (count: number) =>
      (
        await client.pipeline([
          ['MULTI'],
          ['MGET', ...repeated(count, 'short')],
          ['DEL', 'short'],
          ['EXEC'],
        ])
      ).at(-1);
    expect(String(await take(9000))).toMatch(/EXECABORT .* command-memory-limit/);
    expect(await take(4000)).toEqual([repeated(4000, short), 1]);
    expect(closes(node.log)).toEqual([]);
  });

  it('to a link meets no limit', { tags: 'release' }, async () => {
    const [home, copy] = [await startNode(small), await startNode()];
    const link = (...words: string[]) => copy.command('TGCACHE', 'LINK', ...words);
    await home.command('HSET', 'k:files', 'first', 'v'.repeat(100_000));
    await link('ADD', 'home', `127.0.0.1:${home.port}`, 'AS', 'copy', 'PREFIX', 'k:');
    await eventually(() => copy.command('HLEN', 'k:files'), 1);
    await home.command(
      'HSET',
      'k:files',
      ...[...'abcdef'].flatMap((name) => [name, name.repeat(1e6)]),
    );
    await eventually(() => copy.command('HLEN', 'k:files'), 7);
    expect(closes(home.log)).toEqual([]);
  });

  it('of local commands closes the client, which is logged', async () => {
    const commands = [['MULTI'], ...repeated(9, ['ECHO', 'x'.repeat(600_000)]), ['EXEC']];
    const { leader } = await startCluster({ nodes: 1, set: () => small });
    const client = await leader.connect();
    await expect(client.pipeline(commands)).rejects.toThrow(/closed/);
    expect(await leader.command('INFO', 'stats')).toContain('output_buffer_limit_disconnections:1');
    expect(closes(leader.log)).toEqual([expect.stringContaining('command-memory-limit')]);
  });
});

it.each([
  ['client-output-buffer-limit', 'normal 100000 0 0', ['EVAL', "return ('x'):rep(200000)", 0]],
  ['client-query-buffer-limit', '1mb', ['ECHO', 'x'.repeat(1_100_000)]],
])('a close for %s is logged', async (name, value, command) => {
  const node = await startNode({ [name]: value });
  await expect((await node.connect()).call(...command)).rejects.toThrow(/closed/);
  expect(closes(node.log)).toEqual([expect.stringContaining(name)]);
});
