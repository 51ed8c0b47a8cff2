import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { serverLimits } from '../../../src/server/limits.js';
import { slotOf } from '../../../src/statemachine/api/shards.js';
import { machineLimits } from '../../../src/statemachine/limits.js';
import {
  type Client,
  encode,
  pass,
  type ScenarioNode,
  scenario,
  startNode,
  until,
} from '../../harness/scenario/index.js';
import { clientsOf, eventually, pendingAt } from '../../harness/scenario/situations.js';
import { setLimits } from '../../harness/set-limits.js';
import { hasStreamedReads } from '../../harness/streamed-reads.js';
import { byTier } from '../../harness/tiers/by-tier.js';

let node: ScenarioNode;

beforeEach(async () => {
  node = await startNode();
});

/** Connects a client that does not read. */
async function silentClient(): Promise<Client> {
  const client = await node.connect();
  client.socket.pause();
  return client;
}

/** Resolves when the server has received everything. */
function sendAll(client: Client, bytes: string | Buffer): Promise<void> {
  return new Promise((resolve) => client.socket.write(bytes, () => resolve()));
}

/** Continues to read. Returns the number of bytes and the last of them. */
async function readAll(client: Client, bytes: number): Promise<string> {
  let got = 0;
  let tail = '';
  client.socket.removeAllListeners('data');
  client.socket.on('data', (data: Buffer) => {
    got += data.length;
    tail = (tail + data.subarray(-20).toString('latin1')).slice(-20);
  });
  client.socket.resume();
  await until(() => got >= bytes);
  expect(got).toBe(bytes);
  return tail;
}

/** Returns the client as the node sees it. */
const seen = ({ socket }: Client) =>
  clientsOf(node).find(({ address }) => address.endsWith(`:${socket.localPort}`))!;

/** Returns whether a reply still reads from the keyspace. */
const isReadLater = () => hasStreamedReads(node.machine.keyspace);

async function fill(keys: number, valueBytes: number): Promise<void> {
  const client = await node.connect();
  const value = 'v'.repeat(valueBytes);
  const words = Array.from({ length: keys }, (_, at) => [`key:${at}`, value]).flat();
  expect(await client.ask(encode('MSET', ...words), 5)).toBe('+OK\r\n');
  client.close();
}

const modes = [
  ['as reads of a majority', 'linearizable'],
  ['as reads at once', 'local'],
] as const;

describe.each(modes)('a client that writes all before it reads, %s', (_, consistency) => {
  beforeEach(() => node.command('CONFIG', 'SET', 'read-consistency', consistency));

  it('may send a large value behind large replies', async () => {
    const value = 'v'.repeat(byTier({ usual: 4_000_000, full: 12_000_000 }));
    const client = await silentClient();
    await sendAll(client, encode('SET', 'a', value));
    const get = encode('GET', 'a');
    await sendAll(client, get + get + encode('SET', 'b', value));
    const bytes = 5 + 2 * (value.length + `$${value.length}\r\n\r\n`.length) + 5;
    expect(await readAll(client, bytes)).toMatch(/\r\n\+OK\r\n$/);
    expect(isReadLater()).toBe(false);
    client.close();
  });

  it('may send more than fits into what the network holds', { tags: 'release' }, async () => {
    await fill(1, 400);
    const client = await silentClient();
    const commands = byTier({ usual: 60_000, full: 200_000 });
    await sendAll(client, encode('GET', 'key:0').repeat(commands));
    await until(() => seen(client).stall === 'unread');
    // The commands need less memory than their replies.
    expect(seen(client).buffers.outputBytes).toBeLessThan(8 * serverLimits.connectionOutputSoftMax);
    await readAll(client, commands * (400 + '$400\r\n\r\n'.length));
    client.close();
  });

  it('is answered in its order whatever comes beyond what may wait', async () => {
    const { connectionUnreadInputMax: real } = serverLimits;
    onTestFinished(() => setLimits({ connectionUnreadInputMax: real }));
    setLimits({ connectionUnreadInputMax: byTier({ usual: real / 4, full: real }) });
    const client = await silentClient();
    const part = 'x'.repeat(100_000);
    const commands = Math.ceil((1.2 * serverLimits.connectionUnreadInputMax) / part.length);
    await sendAll(client, encode('ECHO', part).repeat(commands) + encode('INCR', 'n'));
    expect(seen(client).buffers.queryBytes).toBeLessThan(
      1.1 * serverLimits.connectionUnreadInputMax,
    );
    const bytes = commands * (part.length + '$100000\r\n\r\n'.length) + 4;
    expect(await readAll(client, bytes)).toMatch(/x\r\n:1\r\n$/);
    client.close();
  });
});

describe('a client that does not read', () => {
  it('has its writes and messages carried out', async () => {
    const listener = await node.connect();
    await listener.ask(
      encode('SUBSCRIBE', 'news'),
      '*3\r\n$9\r\nsubscribe\r\n$4\r\nnews\r\n:1\r\n'.length,
    );
    await fill(1, 1_000_000);
    const client = await silentClient();
    client.send(encode('GET', 'key:0').repeat(20) + encode('GET', 'key:0'));
    await until(() => seen(client).buffers.isBehind);
    client.send(encode('INCR', 'n') + encode('PUBLISH', 'news', 'hello') + encode('INCR', 'n'));
    await listener.take('*3\r\n$7\r\nmessage\r\n$4\r\nnews\r\n$5\r\nhello\r\n'.length);
    await eventually(() => node.command('GET', 'n'), '2');
    client.close();
    listener.close();
  });

  it('ends when what it leaves unread fills its limit', async () => {
    await node.command('CONFIG', 'SET', 'client-output-buffer-limit', 'normal 300000 0 0');
    const client = await silentClient();
    const echo = encode('ECHO', 'x'.repeat(10_000));
    const end = new Promise<void>((resolve) => client.socket.once('close', () => resolve()));
    client.socket.on('error', () => {});
    const write = () => client.socket.write(echo.repeat(100), (error) => error ?? write());
    write();
    await until(() => node.server.clients.size === 0);
    client.socket.resume();
    await end;
  });
});

describe('a long reply', () => {
  const count = byTier({ usual: 40, full: 300 });
  const valueBytes = 100_000;
  const replyBytes = valueBytes + `$${valueBytes}\r\n\r\n`.length;

  it.each([
    ['SET', (key: string) => encode('SET', key, 'w'.repeat(valueBytes))],
    ['APPEND', (key: string) => encode('APPEND', key, 'w')],
    ['SETRANGE', (key: string) => encode('SETRANGE', key, '5', 'w')],
    ['SETBIT', (key: string) => encode('SETBIT', key, '7', '1')],
    ['BITFIELD', (key: string) => encode('BITFIELD', key, 'SET', 'u8', '0', '1')],
    ['DEL', (key: string) => encode('DEL', key)],
    ['RENAME', (key: string) => encode('RENAME', key, 'other')],
    ['FLUSHALL', () => encode('FLUSHALL')],
    ['MOVE', (key: string) => encode('MOVE', key, '3')],
  ])('says what was there when it was asked, whatever %s does meanwhile', async (_, change) => {
    await fill(2, valueBytes);
    const client = await silentClient();
    client.send(encode('GET', 'key:0').repeat(count) + encode('MGET', 'key:1', 'key:0'));
    await until(() => seen(client).pending === 0 && isReadLater());
    const other = await node.connect();
    other.send(change('key:0') + change('key:1') + encode('SET', 'key:1', 'new') + encode('PING'));
    await other.until(() => other.received.endsWith('+PONG\r\n'));
    let reply = '';
    client.socket.on('data', () => {
      reply += client.received;
      client.received = '';
    });
    client.socket.resume();
    const bytes = (count + 2) * replyBytes + '*2\r\n'.length;
    await until(() => reply.length >= bytes);
    const value = `$${valueBytes}\r\n${'v'.repeat(valueBytes)}\r\n`;
    expect(reply === `${value.repeat(count)}*2\r\n${value.repeat(2)}`).toBe(true);
    expect(isReadLater()).toBe(false);
    for (const each of [client, other]) each.close();
  });

  it('lets others go between its pieces', async () => {
    await fill(1, valueBytes);
    const client = await node.connect();
    client.socket.removeAllListeners('data');
    let got = 0;
    client.socket.on('data', (data: Buffer) => {
      got += data.length;
    });
    const other = await node.connect();
    const gets = byTier({ usual: 300, full: 3000 });
    client.send(encode('GET', 'key:0').repeat(gets));
    let between = 0;
    while (got < gets * replyBytes) {
      await other.ask('PING\r\n', 7);
      between++;
    }
    expect(between).toBeGreaterThan(gets / 60);
    for (const each of [client, other]) each.close();
  });

  it('comes behind short ones that the client took late', async () => {
    const length = 2 * machineLimits.streamedValuePieceBytes;
    await fill(1, length);
    const client = await silentClient();
    const socket = [...scenario().wires.sockets].find(
      ({ remotePort }) => remotePort === client.socket.localPort,
    )!;
    const echo = encode('ECHO', 'x'.repeat(9000));
    let sent = 0;
    // The first reply that exceeds the buffers of the network is too short for a 'drain' event.
    while (socket.writableLength === 0) {
      const { commands } = node.server.stats;
      await sendAll(client, echo);
      sent++;
      await until(() => node.server.stats.commands > commands);
      await pass(2);
    }
    expect(socket.writableNeedDrain).toBe(false);
    await sendAll(client, encode('GET', 'key:0'));
    await until(() => isReadLater());
    const shortBytes = sent * (9000 + '$9000\r\n\r\n'.length);
    await readAll(client, shortBytes + length + `$${length}\r\n\r\n`.length);
    client.close();
  });

  it('ends with its client', { tags: 'release' }, async () => {
    await fill(20_000, 10);
    await fill(1, valueBytes);
    const client = await silentClient();
    client.send(encode('GET', 'key:0').repeat(count) + encode('KEYS', '*'));
    await until(() => seen(client).pending === 0 && isReadLater());
    client.socket.resetAndDestroy();
    await until(() => node.server.clients.size === 0);
    expect(isReadLater()).toBe(false);
  });

  it('is counted with what it holds', async () => {
    await fill(50, valueBytes);
    const client = await silentClient();
    const keys = Array.from({ length: 50 }, (_, at) => `key:${at}`);
    client.send(encode('MGET', ...keys));
    await until(() => isReadLater());
    const before = seen(client).buffers.outputBytes;
    const other = await node.connect();
    expect(await other.ask(encode('DEL', ...keys), 5)).toBe(':50\r\n');
    expect(seen(client).buffers.outputBytes - before).toBeGreaterThan(valueBytes);
    for (const each of [client, other]) each.close();
  });
});

describe('KEYS', () => {
  const found = (reply: string) => reply.split('\r\n').filter((line) => line.startsWith('key:'));

  it('is answered in its place, and what follows behind it', { tags: 'release' }, async () => {
    await fill(30_000, 1);
    const client = await node.connect();
    client.send(encode('SET', 'key:a', '1') + encode('KEYS', '*') + encode('SET', 'key:b', '1'));
    client.send(encode('GET', 'key:b') + encode('PING'));
    await client.until(() => client.received.endsWith('+PONG\r\n'));
    const [before, ...rest] = client.received.split('\r\n');
    expect([before, rest[0]]).toEqual(['+OK', '*30001']);
    const keys = found(client.received);
    expect(new Set(keys).size).toBe(30_001);
    expect(keys.includes('key:a')).toBe(true);
    expect(client.received.endsWith('\r\n+OK\r\n$1\r\n1\r\n+PONG\r\n')).toBe(true);
    client.close();
  });

  it('inside a transaction sees what is there at its place', async () => {
    await fill(10_000, 1);
    const client = await node.connect();
    const commands = ['MULTI', 'DEL key:5', 'KEYS *', 'SET key:5 1', 'EXEC', 'PING'];
    client.send(`${commands.join('\r\n')}\r\n`);
    await client.until(() => client.received.endsWith('+PONG\r\n'));
    expect(client.received).toContain('*3\r\n:1\r\n*9999\r\n');
    expect(found(client.received)).not.toContain('key:5');
    expect(client.received.endsWith('\r\n+OK\r\n+PONG\r\n')).toBe(true);
    client.close();
  });
});

describe('a command that looks at much', () => {
  const half = 'ohmytext'.repeat(70);
  const million = 'ab'.repeat(500_000);

  it.each([
    ['BITCOUNT', [million], (keys: string[]) => encode('BITCOUNT', keys[0]!), ':3000000\r\n'],
    [
      'BITCOUNT of a range',
      [million],
      (keys: string[]) => encode('BITCOUNT', keys[0]!, '4', '-5', 'BIT'),
      ':2999997\r\n',
    ],
    [
      'BITPOS',
      [`${'\0'.repeat(999_999)}\x01`],
      (keys: string[]) => encode('BITPOS', keys[0]!, '1'),
      ':7999999\r\n',
    ],
    [
      'BITPOS without a find',
      ['\xff'.repeat(999_999)],
      (keys: string[]) => encode('BITPOS', keys[0]!, '0'),
      ':7999992\r\n',
    ],
    [
      'LCS',
      [`${half}x`, `y${half}`],
      (keys: string[]) => encode('LCS', ...keys, 'LEN'),
      `:${half.length}\r\n`,
    ],
  ])('%s says what was there when it was asked', async (_, values, command, reply) => {
    const client = await node.connect();
    const other = await node.connect();
    const keys = values.map((value, at) => {
      client.send(encode('SET', `key:${at}`, value));
      return `key:${at}`;
    });
    await client.take(values.length * 5);
    // The read waits for the write before it, so the flush is applied before its reply is done.
    node.disk.hold();
    client.send(encode('SET', 'other', '1') + command(keys));
    await until(() => pendingAt(node) === 2);
    other.send(encode('FLUSHALL'));
    await until(() => pendingAt(node) === 3);
    node.disk.release();
    expect(await client.take(5)).toBe('+OK\r\n');
    expect(await client.take(reply.length)).toBe(reply);
    expect(isReadLater()).toBe(false);
    for (const each of [client, other]) each.close();
  });

  it('DUMP gives what RESTORE takes', async () => {
    await fill(1, 1_000_000);
    const client = await node.connect();
    const length = 1 + 5 + 1_000_000 + 10;
    const dump = await client.ask(encode('DUMP', 'key:0'), length + `$${length}\r\n\r\n`.length);
    const payload = dump.slice(dump.indexOf('\n') + 1, -2);
    expect(await client.ask(encode('RESTORE', 'copy', '0', payload), 5)).toBe('+OK\r\n');
    expect(await client.ask(encode('STRLEN', 'copy'), 10)).toBe(':1000000\r\n');
    client.close();
  });

  it('CLUSTER COUNTKEYSINSLOT and GETKEYSINSLOT agree', async () => {
    await fill(30_000, 1);
    const client = await node.connect();
    const slotOfKey = (key: string) => slotOf(Buffer.from(key), 0, key.length);
    const slot = slotOfKey('key:12531');
    const keys = Array.from({ length: 30_000 }, (_, at) => `key:${at}`);
    const expected = keys.filter((key) => slotOfKey(key) === slot);
    client.send(encode('CLUSTER', 'COUNTKEYSINSLOT', String(slot)));
    client.send(encode('CLUSTER', 'GETKEYSINSLOT', String(slot), '1000'));
    client.send(encode('CLUSTER', 'GETKEYSINSLOT', String(slot), '1') + encode('PING'));
    await client.until(() => client.received.endsWith('+PONG\r\n'));
    expect(expected.length).toBeGreaterThan(1);
    const bulks = (some: readonly string[]) =>
      `*${some.length}\r\n${some.map((key) => `$${key.length}\r\n${key}\r\n`).join('')}`;
    const lists = bulks(expected) + bulks(expected.slice(0, 1));
    expect(client.received).toBe(`:${expected.length}\r\n${lists}+PONG\r\n`);
    client.close();
  });
});
