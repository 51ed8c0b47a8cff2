/** The options and commands of Redis 8.8 and Valkey 9.1, compared with these servers. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { payloadOf } from '../../../src/move/rdb/rdb-writer.js';
import { newerCommands } from '../../conformance/newer-command-generator.js';
import { RedisProcess } from '../../conformance/redis-process.js';
import { type Command, type Reply, RespPipe } from '../../conformance/resp-pipe.js';
import { howMany } from '../../full.js';
import { type RealNode, startRealNode } from '../../scenario/real-node.js';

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
  for (let seed = 0; seed < howMany(10, 500); seed++) {
    const commands = newerCommands(name, 2 * seed + protocol, 300);
    expect(await answers(ours, commands)).toEqual(await answers(theirs, commands));
  }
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
    ...['NAME a', 'NOT-NAME a', 'LIB-NAME lib', 'NOT-LIB-NAME lib', 'LIB-VER 2', 'NOT-LIB-VER 2'],
    ...['DB 3', 'NOT-DB 3', 'DB 16', 'DB x', 'FLAGS P', 'FLAGS N', 'NOT-FLAGS eT', 'FLAGS q'],
    ...['TYPE primary', 'NOT-TYPE pubsub', 'TYPE x', 'USER default', 'NOT-USER default', 'USER x'],
    ...['IP 127.0.0.1', 'NOT-IP 127.0.0.1', 'NOT-ADDR x', 'LADDR x', 'CAPA r', 'NOT-CAPA r'],
    ...['IDLE 900', 'IDLE 0', 'MAXAGE 900', 'MAXAGE x', 'NOT-IDLE 1', 'SKIPME yes', 'SKIPME x'],
    ...['ID $0 $2', 'NOT-ID $0 $1 DB 0', 'NAME a NAME b', 'NAME'],
    ...['ID $0 ID $2', 'NOT-ID $0 NOT-ID $1', 'ID $0 NOT-ID $0 ID $1'],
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
      ...['KILL NAME own', 'KILL ID $0 $1 NOT-DB 0', 'LIST', 'KILL LIB-NAME lib', 'LIST'],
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
