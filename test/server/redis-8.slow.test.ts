/** What programs for Redis 8 expect of tracking, events, scripts, errors and statistics. */
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { serverLimits } from '../../src/server/limits.js';
import {
  type Client,
  encode,
  pass,
  type ScenarioNode,
  startNode,
} from '../harness/scenario/index.js';
import { setLimits } from '../harness/set-limits.js';

let node: ScenarioNode;
let admin: Client;

/** Sends commands one by one, and returns the last reply. Quotes enclose one argument. */
async function send(client: Client, ...lines: string[]): Promise<unknown> {
  let reply: unknown;
  for (const line of lines) {
    const words = [...line.matchAll(/"([^"]*)"|[^ ]+/g)].map(([word, quoted]) => quoted ?? word);
    reply = await client.reply(...words);
  }
  return reply instanceof Error ? reply.message : reply;
}

const run = (...lines: string[]) => send(admin, ...lines);

async function open(...lines: string[]): Promise<Client> {
  const client = await node.connect();
  await send(client, 'HELLO 3', ...lines);
  return client;
}

async function start(): Promise<void> {
  node = await startNode();
  admin = await node.connect();
}

async function pushesOf(client: Client): Promise<unknown[]> {
  await pass(100);
  return client.pushes.splice(0);
}

async function expectInfo(...lines: string[]): Promise<void> {
  expect(String(await run('INFO')).split('\r\n')).toEqual(expect.arrayContaining(lines));
}

/** A script that runs the command, and is then ended and undone. */
const undone = (words: string) => `EVAL "redis.call(${words}) string.rep('x', 2e9)" 0`;

describe('tracking', () => {
  beforeEach(start);
  const body = "return redis.call('GET', 'read')";
  const script = `EVAL_RO "${body}" 1 declared`;

  it.each([
    [script],
    ['FCALL_RO peek 1 declared'],
    ['FCALL peek 1 declared'],
    ['MULTI', script, 'EXEC'],
    ['MULTI', 'SET other 1', script, 'EXEC'],
  ])('follows the keys that a script reads: %s %s', async (...lines) => {
    const peek = `function_name='peek', flags={'no-writes'}, callback=function() ${body} end`;
    await run(`FUNCTION LOAD "#!lua name=lib\nredis.register_function{${peek}}"`);
    const reader = await open('CLIENT TRACKING ON', ...lines);
    await run(`EVAL_RO "redis.call('GET', 'foreign')" 0`, 'MSET declared 1 read 1 foreign 1');
    expect(await pushesOf(reader)).toEqual([['invalidate', ['read']]]);
  });

  it('follows CLIENT CACHING for scripts', async () => {
    const without = await open('CLIENT TRACKING ON OPTIN', script);
    const chosen = await open('CLIENT TRACKING ON OPTIN', 'CLIENT CACHING YES', script);
    await run('SET read 1');
    expect([await pushesOf(without), await pushesOf(chosen)]).toEqual([
      [],
      [['invalidate', ['read']]],
    ]);
  });

  it('takes 30,000 prefixes, and finds those that overlap', { tags: 'release' }, async () => {
    const many = Array.from({ length: 30_000 }, (_, n) => `PREFIX t:${n}:`).join(' ');
    const track = 'CLIENT TRACKING ON BCAST';
    const reader = await open(track, `${track} PREFIX old:`);
    expect(await send(reader, `${track} ${many} PREFIX t:29:x`)).toContain(
      "'t:29:' overlaps with another provided prefix 't:29:x'",
    );
    expect(await send(reader, `${track} ${many} PREFIX o`)).toContain("existing prefix 'old:'");
    await send(reader, `${track} ${many}`, track);
    await run('MSET old:a 1 t:7:a 1 other 1');
    expect((await pushesOf(reader)).map(String)).toEqual(['invalidate,old:a', 'invalidate,t:7:a']);
  });

  it('invalidates while a command waits, and after the reply for its own changes', async () => {
    const worker = await node.connect();
    const lines = [
      'HELLO 3',
      'CLIENT TRACKING ON',
      'MGET k doing',
      'BLMOVE todo doing LEFT LEFT 0',
    ];
    worker.send(lines.map((line) => encode(...line.split(' '))).join(''));
    await pass(200);
    await run('SET k 1');
    await worker.until(() => worker.received.endsWith('\r\nk\r\n'));
    worker.received = '';
    await run('RPUSH todo job');
    await pass(200);
    expect(worker.received.match(/[a-z]+/g)).toEqual(['job', 'invalidate', 'doing']);
  });
});

describe('keyspace events', () => {
  beforeEach(start);

  async function eventsOf(flags: string, ...lines: string[]): Promise<string[]> {
    expect(await run(`CONFIG SET notify-keyspace-events ${flags}`)).toBe('OK');
    const subscriber = await open();
    subscriber.send(encode('PSUBSCRIBE', '__*'));
    await subscriber.call('PING');
    await pushesOf(subscriber);
    await run(...lines);
    await pass(500);
    return (subscriber.pushes as string[][]).map(([, , channel, text]) => `${channel} ${text}`);
  }

  it.each([
    ['KAoc', 'SET s 2', 'overwritten set'],
    ['KAoc', 'INCR s', 'incrby'],
    ['KAoc', 'RENAME s h', 'rename_from rename_to overwritten type_changed'],
    ['Kca', 'MSET s 1 h 1', 'type_changed'],
    ['KA', 'SET h 1', 'set'],
    ['Sg', 'HSET h a 1', ''],
    ['SA', 'HDEL h x a a', 'hdel|1:a'],
    ['Sh', 'HSETEX h PX 50 FIELDS 1 c 1', 'hset|1:c hexpire|1:c hexpired|1:c'],
    ['Sh', undone("'HSET', 'h', 'a', 2"), ''],
    ['Koc', undone("'SET', 'h', 2"), ''],
  ])('with %s for %s', async (flags, line, expected) => {
    await run('SET s 1', 'HSET h a 1 b 2');
    const events = await eventsOf(flags, line);
    expect(events.map((event) => event.split(' ')[1]).join(' ')).toBe(expected);
  });

  it('name fields on four kinds of channels', async () => {
    expect(await eventsOf('hSTIV', 'SELECT 2', 'HSET user name Ann age 7')).toEqual([
      '__subkeyspace@2__:user hset|4:name,3:age',
      '__subkeyevent@2__:hset 4:user|4:name,3:age',
      '__subkeyspaceitem@2__:user\nname hset',
      '__subkeyspaceitem@2__:user\nage hset',
      '__subkeyspaceevent@2__:hset|user 4:name,3:age',
    ]);
  });

  it('name each expired field of a large hash once', { tags: 'release' }, async () => {
    const fields = Array.from({ length: 1000 }, (_, n) => `f${n}`);
    const events = await eventsOf('hI', `HSETEX h PX 50 FIELDS 1000 ${fields.join(' v ')} v`);
    const expired = events.flatMap((event) => /\n(\w+) hexpired/.exec(event)?.[1] ?? []);
    expect(expired.sort()).toEqual(fields.sort());
  });

  it('leave out fields beyond their limit', async () => {
    const { eventFieldBytesMax } = serverLimits;
    onTestFinished(() => setLimits({ eventFieldBytesMax }));
    setLimits({ eventFieldBytesMax: 64 + 3 });
    const events = await eventsOf('hKS', 'HSET h a 1', 'HSET h long 1', 'HSET h b 1');
    expect(events.map((event) => event.split(' ')[1]).join(' ')).toBe(
      'hset hset|1:a hset hset hset|1:b',
    );
  });
});

it('a key or field with a deadline in the past counts as expired', async () => {
  await start();
  await run('SET k v PXAT 1', 'HSETEX h PXAT 1 FIELDS 1 a 1');
  await expectInfo('expired_keys:1', 'expired_subkeys:1');
});

describe('clients and statistics', () => {
  beforeEach(start);

  it('ACL LOG names the refused command, and outlives a lower limit', async () => {
    await run('ACL SETUSER u on nopass +ping');
    await open('AUTH u x', 'GET k');
    expect(String(await run('CONFIG SET acllog-max-len 0', 'ACL LOG'))).toContain(' cmd=get ');
  });

  it('a subscriber that revokes its own channel gets the reply, and is closed', async () => {
    await run('ACL SETUSER u on nopass +@all &news');
    const own = await open('AUTH u x');
    own.send(encode('SUBSCRIBE', 'news'));
    expect(await send(own, 'ACL SETUSER u resetchannels')).toBe('OK');
    await pass(100);
    expect(own.closed).toBe(true);
  });

  it('several filters for ids add up', async () => {
    const [a, b] = [await send(await open(), 'CLIENT ID'), await send(await open(), 'CLIENT ID')];
    expect(await run(`CLIENT LIST NOT-ID ${a} NOT-ID ${b} SKIPME yes`)).toBe('');
    expect(await run(`CLIENT KILL ID ${a} ID ${b}`)).toBe(2);
  });

  it('COMMAND describes keys as Redis does, but a comparison needs the right to read', async () => {
    expect(await run('COMMAND GETKEYS ZUNIONSTORE out 2 in')).toContain('Invalid arguments');
    expect(await run('COMMAND GETKEYS EVAL script 0')).toEqual([]);
    expect(await run('COMMAND GETKEYSANDFLAGS SET k v IFEQ x')).toEqual([['k', ['RW', 'update']]]);
    expect(await run('ACL SETUSER u +@all %W~*', 'ACL DRYRUN u SET k v IFEQ x')).toContain(
      'no permissions',
    );
  });

  it('a stream forgets its producers while no client writes', async () => {
    await run(
      'XADD x IDMP shop first * n 1',
      'XCFGSET x IDMP-DURATION 1',
      'XADD x IDMP shop next * n 1',
    );
    expect(String(await run('XINFO STREAM x'))).toContain('pids-tracked,1,iids-tracked,1');
    await pass(1500);
    expect(String(await run('XINFO STREAM x'))).toContain('pids-tracked,0,iids-tracked,0');
  });

  it('INFO shows a rewrite of the log', async () => {
    await run('SET k v');
    const [, info] = await admin.pipeline([['BGREWRITEAOF'], ['INFO']]);
    expect(info).toContain('aof_rewrite_in_progress:1');
    await pass(2000);
    await expectInfo('aof_rewrite_in_progress:0');
  });

  it.each(['EVAL', 'EVAL_RO'])('each error within %s counts once', async (command) => {
    const calls = [
      'redis.call',
      'redis.pcall',
      'return redis.pcall',
      "redis.pcall('x') redis.pcall",
    ];
    await run('SET k v', ...calls.map((call) => `${command} "${call}('LLEN', 'k')" 0`));
    await expectInfo(
      'errorstat_WRONGTYPE:count=4',
      'errorstat_ERR:count=1',
      'total_error_replies:5',
    );
    expect(await run('INFO commandstats')).toContain('failed_calls=2');
  });

  it('hashes with expiring fields are counted through all changes and a restart', async () => {
    const counts = async (...lines: string[]) =>
      String(await run(...lines, 'INFO keyspace'))
        .match(/(?<=subexpiry=)-?\d+/g)!
        .join();
    expect(await counts('HSETEX a EX 99 FIELDS 2 f v g v', 'COPY a b', 'COPY a c')).toBe('3');
    expect(await counts('MOVE c 1', 'RENAME b d', undone("'DEL', 'a'"))).toBe('2,1');
    expect(await counts('SWAPDB 0 1', 'SAVE')).toBe('1,2');
    node.crash();
    await node.start();
    await pass(3000);
    admin = await node.connect();
    expect(await counts()).toBe('1,2');
    expect(await counts('SET c v', 'SELECT 1', 'HPERSIST a FIELDS 2 f g')).toBe('0,1');
    await run('HPEXPIRE d 10 FIELDS 2 f g', 'SET soon v PX 10', 'SET past v PXAT 1');
    await pass(500);
    expect(await counts()).toBe('0,0');
    await expectInfo('expired_keys:2', 'expired_keys_active:1', 'expired_subkeys_active:2');
  });

  it('watched keys and traffic are counted', async () => {
    await open('WATCH b c');
    const bytes = (encode('WATCH', 'a', 'a', 'b') + encode('CLIENT', 'INFO')).length;
    expect(await run('WATCH a a b', 'CLIENT INFO')).toMatch(
      new RegExp(` watch=2 .* tot-net-in=${bytes} tot-net-out=5 tot-cmds=2`),
    );
    await expectInfo('total_watched_keys:3');
  });

  it('clients that are closed at the limits of their buffers are counted', async () => {
    await run(
      'CONFIG SET client-query-buffer-limit 1mb client-output-buffer-limit "pubsub 1kb 0 0"',
    );
    (await open()).send(encode('SUBSCRIBE', 'news'));
    (await open()).send('*2\r\n$4\r\nECHO\r\n$2000000\r\n');
    await pass(100);
    await run(`PUBLISH news ${'x'.repeat(2000)}`);
    await expectInfo(
      ...['query', 'output'].map((it) => `client_${it}_buffer_limit_disconnections:1`),
    );
  });
});
