/** The options and commands of Redis 8.8 and Valkey 9.1, compared with these servers. */

import { connect } from 'node:net';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { payloadOf } from '../../../src/move/rdb/rdb-writer.js';
import { Prng } from '../../../src/statemachine/bytes/prng.js';
import { BitCommandGenerator } from '../../harness/conformance/bit-command-generator.js';
import { newerCommands } from '../../harness/conformance/newer-command-generator.js';
import { type Command, type Reply, RespPipe } from '../../harness/conformance/resp-pipe.js';
import { RedisProcess } from '../../harness/processes/redis-process.js';
import { Client, encode } from '../../harness/scenario/client.js';
import { type RealNode, startRealNode } from '../../harness/scenario/real-node.js';
import { byTier } from '../../harness/tiers/by-tier.js';

let node: RealNode;
let servers: Record<'redis' | 'valkey', RedisProcess>;
const pipes: RespPipe[] = [];

beforeAll(async () => {
  node = await startRealNode();
  servers = { redis: await RedisProcess.startNewest(), valkey: await RedisProcess.startValkey() };
});
afterAll(async () => {
  for (const pipe of pipes) pipe.close();
  await Promise.all([node?.stop(), ...Object.values(servers ?? {}).map((each) => each.stop())]);
});

async function open({ port }: { readonly port: number }, protocol: 2 | 3 = 2): Promise<RespPipe> {
  pipes.push(await RespPipe.open(port, protocol));
  return pipes.at(-1)!;
}

/** Returns the replies without times, and with the IDs that clocks have made as their numbers. */
async function answers(pipe: RespPipe, commands: readonly Command[]): Promise<string[]> {
  const ids: string[] = [];
  const numbered = (id: string) => `ID ${ids.includes(id) ? ids.indexOf(id) : ids.push(id) - 1}`;
  return (await pipe.ask(commands)).map(({ raw }, at) => {
    const reply = raw
      .replace(/\$\d+\r\n1\d{12}-\d+/g, numbered)
      .replace(/(?<=\r\n(al|bo)\r\n):\d+(?=\r\n:)|:1\d{12}(?=\r\n)/g, ':time');
    return `${commands[at]!.join(' ')} -> ${reply}`;
  });
}

const bulkIn = ({ raw }: Reply) => raw.slice(raw.indexOf('\r\n') + 2, -2);

it.each([
  ['redis', 2],
  ['redis', 3],
  ['valkey', 2],
  ['valkey', 3],
] as const)('the same replies as %s, with RESP%i', async (name, protocol) => {
  const [theirs, ours] = [await open(servers[name], protocol), await open(node, protocol)];
  for (let seed = 0; seed < byTier({ usual: 10, full: 500 }); seed++) {
    const commands = newerCommands(name, 2 * seed + protocol, 300);
    expect(await answers(ours, commands)).toEqual(await answers(theirs, commands));
  }
});

it('commands for fields that expire have the refusals of Redis 8.8', async () => {
  const prng = new Prng();
  prng.seed(1);
  const pick = (from: readonly string[]) => from[prng.next() % from.length]!;
  const names = [
    'HEXPIRE',
    'HPEXPIRE',
    'HEXPIREAT',
    'HPEXPIREAT',
    'HGETEX',
    'HGETEX',
    'HSETEX',
    'HSETEX',
    'HGETDEL',
    'HPERSIST',
    'HTTL',
    'HPTTL',
    'HEXPIRETIME',
    'HPEXPIRETIME',
  ];
  const numbers = [
    '0',
    '1',
    '2',
    '-1',
    'x',
    '2147483647',
    '2147483648',
    '70368744177664',
    '9223372036854775807',
  ];
  const fields = [
    'FIELDS 1 a',
    'FIELDS 1 a b',
    'fields 2 a GT',
    'FIELDS #',
    'FIELDS # a',
    'FIELDS',
  ];
  const ofValues = ['EX 900', 'PX #', 'EXAT #', 'PXAT', 'PERSIST', 'KEEPTTL', 'FNX', 'fxx', 'GT'];
  const commands = Array.from({ length: byTier({ usual: 3000, full: 200_000 }) }, () => {
    const name = pick(names);
    const hasTime = /EXPIRE(AT)?$/.test(name);
    const options = hasTime ? ['NX', 'nx', 'XX', 'GT', 'LT', 'EX'] : ofValues;
    const parts = Array.from({ length: 1 + (prng.next() % 4) }, () =>
      pick([...fields, ...options, '#']),
    );
    const time = hasTime ? [pick(['900', '900', '#'])] : [];
    const line = [name, pick(['h', 'h', 'h', 'none', 'text']), ...time, ...parts].join(' ');
    return ['DEL h none', 'HSET h a 1', line.replaceAll('#', () => pick(numbers))];
  });
  const all = ['SET text 1', ...commands.flat()].map((line) => line.split(' '));
  const replies = async (server: { readonly port: number }) =>
    (await answers(await open(server), all)).filter((line) => !line.startsWith('DEL '));
  const [ours, theirs] = [await replies(node), await replies(servers.redis)];
  const different = ours.flatMap((line, at) => (line === theirs[at] ? [] : [[line, theirs[at]]]));
  expect(different.slice(0, 10)).toEqual([]);
});

it('ranges of bits have the refusals of Redis 8.8, whatever the key holds', async () => {
  const prng = new Prng();
  const key = () => ['text', 'list', 'none'][prng.next() % 3]!;
  const generator = new BitCommandGenerator((below) => prng.next() % below, key, true);
  const drawn = Array.from({ length: byTier({ usual: 5000, full: 100_000 }) }, () =>
    generator.next(),
  );
  const withRanges = drawn
    .filter(([name]) => name === 'BITCOUNT' || name === 'BITPOS')
    .flatMap((command) => [command, command.slice(0, -1), [...command, 'x'], [...command, '1']])
    // Redis refuses a start without an end, which tgcache accepts.
    .filter((command) => command[0] !== 'BITCOUNT' || command.length !== 3);
  const commands = [
    ['FLUSHALL'],
    ['SET', 'text', 'some bits'],
    ['RPUSH', 'list', 'a'],
    ...withRanges,
  ];
  const [ours, theirs] = [await open(node), await open(servers.redis)];
  expect(await answers(ours, commands)).toEqual(await answers(theirs, commands));
});

it('overwritten keys and fields of hashes have the events of Redis 8.8', async () => {
  const lines = [
    'SET a 1,SET a 2 EX 99,GETSET a 3,MSET a 1 a 2,MSETEX 1 a 1,INCR a,APPEND a 1,RPUSH l 1',
    'COPY l a REPLACE,SET b 1,RENAME b a,SORT l STORE a,SADD s 1,SUNIONSTORE a s',
    'ZUNIONSTORE a 1 s,SET b 1,BITOP NOT a b,PFADD p 1,PFMERGE p p,MULTI,SET s 1,RENAME s t,EXEC',
    'HSET h a 1 b 2 a 3,HMSET h c 1,HSETNX h c 1,HSETNX h d 1,HINCRBY h a 0,HINCRBYFLOAT h a 1',
    'HDEL h x d d c,HEXPIRE h 99 FIELDS 3 a x a,HEXPIRE h 99 FIELDS 2 a b NX,HSET h a 1',
    'HPERSIST h FIELDS 3 a b b,HGETEX h EX 99 FIELDS 2 a x,HGETEX h FIELDS 2 a b PERSIST',
    'HGETEX h PXAT 1 FIELDS 2 a a,HSETEX h FIELDS 2 a 1 a 2 EX 99,HSETEX h KEEPTTL FIELDS 1 a 1',
    'HSETEX h PXAT 1 FIELDS 2 a 1 n 2,HSETEX new PXAT 1 FIELDS 1 a 1,HGETDEL h FIELDS 2 x b',
    'HSET h a 1,HEXPIRE h 0 FIELDS 2 a x,HSET h\nx a 1,HSET h|x a\nb 1',
  ].flatMap((line) => line.split(','));
  const eventsAt = async (server: { readonly port: number }) => {
    const [writer, subscriber] = [
      await open(server),
      await Client.on(connect(server.port, '127.0.0.1')),
    ];
    const setting = ['CONFIG', 'SET', 'notify-keyspace-events'];
    await writer.ask([['FLUSHALL'], [...setting, 'KEAnocSTIV']]);
    subscriber.send(encode('PSUBSCRIBE', '__*'));
    await subscriber.until(() => subscriber.received !== '');
    await writer.ask([
      ...lines.map((line) => line.split(' ')),
      [...setting, ''],
      ['PUBLISH', '__', 'end'],
    ]);
    await subscriber.until(() => subscriber.received.endsWith('\nend\r\n'));
    subscriber.close();
    return subscriber.received.split('pmessage');
  };
  expect(await eventsAt(node)).toEqual(await eventsAt(servers.redis));
});

it('producers and released entries move to Redis 8.8 and back', async () => {
  const [redis, own] = [await open(servers.redis), await open(node)];
  // These lengths take all paths of the hash with which IDMPAUTO names a message.
  const lengths = [0, 1, 8, 9, 25, 60, 100, 120, 121, 170, 232, 233, 1100, 5000];
  const messages = [
    ...lengths.map((n) => ['XADD', 'x', 'IDMPAUTO', 'a', '*', '', '0123456'.repeat(n).slice(0, n)]),
    ['XADD', 'x', 'IDMP', 'b', 'first', '*', 'f', 'v'],
  ];
  const claim = ['XREADGROUP', 'GROUP', 'g', 'bo', 'COUNT', '2', 'CLAIM', '1000000'];
  const checks = [...messages, ['XLEN', 'x'], [...claim, 'STREAMS', 'x', '>']];
  for (const [from, to] of [
    [redis, own],
    [own, redis],
  ] as const) {
    await from.ask([
      ...newerCommands('redis', 0, 0),
      ['XCFGSET', 'x', 'IDMP-DURATION', '5000'],
      ...messages,
      ['XREADGROUP', 'GROUP', 'g', 'al', 'COUNT', '5', 'STREAMS', 'x', '>'],
      ['XNACK', 'x', 'g', 'FAIL', 'IDS', '3', '4-0', '2-0', '3-0'],
    ]);
    const [dumped] = await from.ask([['DUMP', 'x']]);
    const [restored] = await to.ask([['RESTORE', 'x', '0', bulkIn(dumped!), 'REPLACE']]);
    expect(restored!.raw).toBe('+OK\r\n');
    expect(await answers(to, checks)).toEqual(await answers(from, checks));
    const facts = async (pipe: RespPipe) =>
      /idmp-duration.*groups/s.exec((await pipe.ask([['XINFO', 'STREAM', 'x']]))[0]!.raw)![0];
    expect(await facts(to)).toBe(await facts(from));
  }
  const [dumped] = await own.ask([['DUMP', 'x']]);
  const older = Buffer.from(payloadOf('valkey9', Buffer.from(bulkIn(dumped!), 'latin1')).payload!);
  const [, length, pending] = await (await open(servers.valkey)).ask([
    ['RESTORE', 'x', '0', older.toString('latin1'), 'REPLACE'],
    ['XLEN', 'x'],
    ['XPENDING', 'x', 'g', '-', '+', '9', 'released'],
  ]);
  expect(length!.raw).toBe(`:${8 + messages.length}\r\n`);
  expect(pending!.elements!.map(({ elements }) => bulkIn(elements![0]!))).toEqual(['3-0']);
});

it('CLIENT LIST and CLIENT KILL choose the clients that Valkey chooses', async () => {
  const filters = [
    'NAME a',
    'NOT-NAME a',
    'LIB-NAME lib',
    'NOT-LIB-NAME lib',
    'LIB-VER 2',
    'NOT-LIB-VER 2',
    'DB 3',
    'NOT-DB 3',
    'DB 16',
    'DB x',
    'FLAGS P',
    'FLAGS N',
    'NOT-FLAGS eT',
    'FLAGS q',
    'TYPE primary',
    'NOT-TYPE pubsub',
    'TYPE x',
    'USER default',
    'NOT-USER default',
    'USER x',
    'IP 127.0.0.1',
    'NOT-IP 127.0.0.1',
    'NOT-ADDR x',
    'LADDR x',
    'CAPA r',
    'NOT-CAPA r',
    'IDLE 900',
    'IDLE 0',
    'MAXAGE 900',
    'MAXAGE x',
    'NOT-IDLE 1',
    'SKIPME yes',
    'SKIPME x',
    'ID $0 $2',
    'NOT-ID $0 $1 DB 0',
    'NAME a NAME b',
    'NAME',
    'ID $0 ID $2',
    'NOT-ID $0 NOT-ID $1',
    'ID $0 NOT-ID $0 ID $1',
  ];
  const chosen = async (server: { readonly port: number }) => {
    const setups = [
      ['CLIENT SETNAME a', 'CLIENT SETINFO LIB-NAME lib', 'CLIENT NO-EVICT ON'],
      ['CLIENT SETNAME b', 'SELECT 3', 'CLIENT SETINFO LIB-VER 2', 'SUBSCRIBE news'],
      ['CLIENT SETNAME own', 'CLIENT NO-EVICT ON', 'CLIENT NO-TOUCH ON'],
    ];
    const ids: string[] = [];
    for (const setup of setups) {
      const [id] = await (await open(server)).ask(
        ['CLIENT ID', ...setup].map((it) => it.split(' ')),
      );
      ids.push(id!.raw.slice(1, -2));
    }
    const lines = [
      ...filters.map((filter) => `LIST ${filter}`),
      'KILL NAME own',
      'KILL ID $0 $1 NOT-DB 0',
      'LIST',
      'KILL LIB-NAME lib',
      'LIST',
    ];
    const commands = lines.map((line) => `CLIENT ${line.replace(/\$(\d)/g, (_, at) => ids[at]!)}`);
    const replies = await pipes.at(-1)!.ask(commands.map((command) => command.split(' ')));
    return replies.map(({ raw }, at) => [
      lines[at],
      raw[0] === '$' ? raw.match(/ name=\w+/g) : raw,
    ]);
  };
  expect(await chosen(node)).toEqual(await chosen(servers.valkey));
});
