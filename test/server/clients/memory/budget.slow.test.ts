/** The budget of all clients, at the edges of what the manual promises. */
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { KiB, MiB } from '../../../../src/limits.js';
import {
  type Client,
  encode,
  now,
  pass,
  type ScenarioNode,
  startCluster,
  startNode,
  until,
} from '../../../harness/scenario/index.js';
import { clientsOf, pendingAt } from '../../../harness/scenario/situations.js';
import { byTier } from '../../../harness/tiers/by-tier.js';

const budget = 1 * MiB;
/** What the manual states that a connection may hold in addition. */
const connectionBytes = 256 * KiB;
const set = { 'maxmemory-clients': String(budget) };
let node: ScenarioNode;
let opened: Client[] = [];

async function connect(count: number, port?: number): Promise<Client[]> {
  const some: Client[] = [];
  while (some.length < count) some.push(await node.connect(port === undefined ? {} : { port }));
  opened.push(...some);
  return some;
}

async function info(field: string): Promise<string | undefined> {
  return new RegExp(`\n${field}:(.*)\r`).exec(String(await node.command('INFO')))?.[1];
}

const heldBytes = async () => Number(await info('mem_clients_normal'));
const readBytes = () => node.server.stats.inputBytes;
const bulk = (text: string) => `$${text.length}\r\n${text}\r\n`;

/** Stops reading, with small buffers in the network. */
function stall({ socket }: Client): void {
  Object.assign(socket.pause(), { windowBytes: 16 * KiB });
}

async function expectText(client: Client, text: string): Promise<void> {
  client.socket.resume();
  expect((await client.take(text.length)) === text).toBe(true);
}

beforeEach(async () => {
  opened = [];
  node = await startNode(set);
});

afterEach(async () => {
  for (const { socket } of opened) socket.resetAndDestroy();
  await until(() => node.server.budget.usedBytes === 0 && node.server.budget.waitingCount === 0);
});

describe('the setting', () => {
  it.each([
    ['25%', '1gb', 256 * MiB],
    ['25%', '10mb', 32 * MiB],
    ['25%', '0', 1024 * MiB],
    ['3MB', '1gb', 3 * MiB],
    ['0%', '1gb', 0],
  ])('%s with maxmemory %s is %i bytes', async (value, maxmemory, bytes) => {
    await node.command('CONFIG', 'SET', 'maxmemory-clients', value);
    await node.command('CONFIG', 'SET', 'maxmemory', maxmemory);
    expect(await info('maxmemory_clients')).toBe(String(bytes));
  });
});

describe('writers', () => {
  const longBytes = 2 * MiB;
  const longSet = encode('SET', 'a', 'v'.repeat(longBytes));
  const shortSet = encode('SET', 'a', 'v'.repeat(10_000));

  it.each(
    byTier({ quick: 1 }, [
      ['pipelines', shortSet.repeat(200), '+OK\r\n'.repeat(200), 0],
      ['commands that are longer than the budget', longSet, '+OK\r\n', longBytes],
      [
        'commands with many arguments',
        encode('MSET', ...Array<string>(200).fill('v'.repeat(10_000))),
        '+OK\r\n',
        longBytes,
      ],
      [
        'transactions',
        `MULTI\r\n${shortSet.repeat(200)}EXEC\r\n`,
        `+OK\r\n${'+QUEUED\r\n'.repeat(200)}*200\r\n${'+OK\r\n'.repeat(200)}`,
        longBytes,
      ],
    ]),
  )('of %s wait while the disk does, and all get through', async (_, text, replies, outside) => {
    const clients = await connect(5);
    node.disk.hold();
    for (const client of clients) client.send(text);
    await pass(3000);
    expect(readBytes()).toBeLessThan(budget + outside + clients.length * connectionBytes);
    expect(await node.command('PING')).toBe('PONG');
    node.disk.release();
    for (const client of clients) await expectText(client, replies);
  });

  it('of very long commands wait for a snapshot that they have overtaken', async () => {
    const { report } = node.parts;
    const overtaken = { ...report.snapshotInfo(), isOvertaken: true };
    const snapshots = vi.spyOn(report, 'snapshotInfo').mockReturnValue(overtaken);
    const [longer, shorter] = await connect(2);
    longer!.send(encode('SET', 'b', 'v'.repeat(4 * MiB)));
    await pass(500);
    shorter!.send(longSet);
    await expectText(shorter!, '+OK\r\n');
    expect(await info('mem_clients_waiting')).toBe('1');
    snapshots.mockRestore();
    await expectText(longer!, '+OK\r\n');
  });

  it('of pipelines are not read ahead while they wait', async () => {
    node.disk.hold();
    const clients = await connect(3);
    for (const client of clients) client.send(shortSet.repeat(100));
    await pass(500);
    for (const each of node.server.clients.values())
      expect(each.buffers.queryBytes).toBeLessThanOrEqual(64 * KiB);
    node.disk.release();
    for (const client of clients) await expectText(client, '+OK\r\n'.repeat(100));
  });

  it('wait with their HTTP bodies', async () => {
    node.disk.hold();
    const body = 'v'.repeat(longBytes);
    const answers = [1, 2].map(() => node.http('PUT', '/v1/keys/a', { body }));
    await pass(3000);
    expect([pendingAt(node), await info('mem_clients_waiting')]).toEqual([1, '1']);
    node.disk.release();
    for (const { status } of await Promise.all(answers)) expect(status).toBeLessThan(300);
    const values = await Promise.all(
      [1, 2, 3].map(() => node.http('POST', '/', { body: '["GET","a"]' })),
    );
    for (const value of values) expect(value.body.length).toBe(longBytes + '{"result":""}'.length);
  });

  it('are counted at a follower and at the leader while they are forwarded', async () => {
    const cluster = await startCluster({ set });
    node = cluster.node('n2');
    const clients = await connect(3);
    for (const { disk } of cluster.nodes) disk.hold();
    for (const client of clients) client.send(shortSet.repeat(100));
    await pass(50);
    expect(cluster.leader.server.budget.usedBytes).toBeGreaterThan(10_000);
    expect(readBytes()).toBeLessThan(budget / 4 + clients.length * connectionBytes);
    for (const { disk } of cluster.nodes) disk.release();
    for (const client of clients) await expectText(client, '+OK\r\n'.repeat(100));
  });

  it('stay counted after they have left, until their commands are done', async () => {
    const [client] = await connect(1);
    node.disk.hold();
    client!.send(longSet);
    await until(() => pendingAt(node) === 1);
    client!.socket.resetAndDestroy();
    await until(() => clientsOf(node).length === 0);
    expect(node.server.budget.usedBytes).toBeGreaterThan(longBytes);
    node.disk.release();
  });

  it('are not idle while they wait, and may end their side', async () => {
    await node.command('CONFIG', 'SET', 'timeout', '1');
    const clients = await connect(2);
    node.disk.hold();
    for (const { socket } of clients) socket.end(longSet);
    await pass(3000);
    node.disk.release();
    for (const client of clients) expect(await client.rest()).toBe('+OK\r\n');
  });

  it.each([
    ['a command', longSet.slice(0, -9), longSet.slice(-9), '+OK\r\n'],
    ['a transaction', `MULTI\r\n${longSet}`, 'EXEC\r\n', '+OK\r\n+QUEUED\r\n*1\r\n+OK\r\n'],
  ])('lose their turn if they stop within %s', async (_, first, rest, replies) => {
    const [stopped, other] = (await connect(2)) as [Client, Client];
    stopped.send(first);
    await until(() => readBytes() >= first.length);
    const begunMs = now();
    expect(await other.call('SET', 'b', 'v'.repeat(200_000))).toBe('OK');
    expect(now() - begunMs).toBeLessThan(100);
    expect(await other.ask(longSet, 5)).toBe('+OK\r\n');
    expect(now() - begunMs).toBeLessThan(1500);
    expect(await stopped.ask(rest, replies.length)).toBe(replies);
  });

  it('may pause within a small transaction while large uploads wait for each other', async () => {
    const [paused, sending, waiting] = (await connect(3)) as [Client, Client, Client];
    paused.send(`MULTI\r\n${encode('SET', 'b', 'v'.repeat(80_000))}`);
    await pass(3000);
    sending.send(longSet.slice(0, -9));
    await pass(100);
    waiting.send(longSet);
    await pass(300);
    expect(await sending.ask(longSet.slice(-9), 5)).toBe('+OK\r\n');
    expect(await info('evicted_clients')).toBe('0');
    paused.send('EXEC\r\n');
    await expectText(paused, '+OK\r\n+QUEUED\r\n*1\r\n+OK\r\n');
  });

  it('lose their turn after a second if they are slow, and finish later', async () => {
    const [slow, other] = (await connect(2)) as [Client, Client];
    slow.send(longSet.slice(0, 40_000));
    await pass(10);
    other.send(longSet);
    for (let at = 40_000; at < 170_000; at += 10_000) {
      slow.send(longSet.slice(at, at + 10_000));
      await pass(100);
    }
    expect(other.received).toBe('+OK\r\n');
    expect(await slow.ask(longSet.slice(170_000), 5)).toBe('+OK\r\n');
  });

  it.each([
    ['a command', false, longSet.slice(0, -9)],
    [
      'an HTTP body',
      true,
      `PUT /v1/keys/a HTTP/1.1\r\nhost: localhost\r\ncontent-length: 3000000\r\n\r\n${longSet}`,
    ],
  ])('that stall within %s are closed, but only when others wait', async (_, isHttp, text) => {
    const [stalled] = await connect(1, isHttp ? node.httpPort : undefined);
    stalled!.send(text);
    await pass(3000);
    expect(await info('evicted_clients')).toBe('0');
    const [other] = await connect(1);
    expect(await other!.ask(longSet, 5)).toBe('+OK\r\n');
    expect(await info('evicted_clients')).toBe('1');
    const begunMs = now();
    await stalled!.rest();
    expect(now() - begunMs).toBeLessThan(100);
  });
});

describe('slow readers', () => {
  const value = 'v'.repeat(10_000);
  const long = 'w'.repeat(2 * MiB);
  const many = bulk(value).repeat(150);

  it.each(
    byTier({ quick: 1 }, [
      ['GET', encode('GET', 'a').repeat(150), many],
      ['MGET', encode('MGET', ...Array<string>(150).fill('a')), `*150\r\n${many}`],
      ['HGET', encode('HGET', 'h', 'f').repeat(150), many],
      ['scripts', encode('EVAL', 'return redis.call("GET", KEYS[1])', 1, 'a').repeat(150), many],
      ['a long value', encode('GET', 'long'), bulk(long)],
    ]),
  )('of %s hold little, delay no other client, and get everything', async (_, text, replies) => {
    await node.command('MSET', 'a', value, 'long', long);
    await node.command('HSET', 'h', 'f', value);
    const clients = await connect(6);
    for (const client of clients) stall(client);
    for (const client of clients) client.send(text);
    await pass(10_000);
    expect(await heldBytes()).toBeLessThan(budget + clients.length * connectionBytes);
    const begunMs = now();
    expect(await node.command('GET', 'a')).toBe(value);
    expect(await node.command('SET', 'b', 'v'.repeat(200_000))).toBe('OK');
    expect(now() - begunMs).toBeLessThan(100);
    for (const client of clients) await expectText(client, replies);
  });

  it('do not slow down the pipeline of a writer', async () => {
    await node.command('SET', 'a', value);
    const [writer, ...readers] = await connect(7);
    for (const reader of readers) stall(reader);
    for (const reader of readers) reader.send(encode('GET', 'a').repeat(150));
    await pass(1000);
    node.disk.hold();
    writer!.send(encode('INCR', 'n').repeat(1000));
    await until(() => pendingAt(node) === 1000);
    node.disk.release();
  });

  it('over HTTP do not hold up long commands', async () => {
    await node.command('SET', 'a', 'v'.repeat(300_000));
    for (const reader of await connect(4, node.httpPort)) {
      stall(reader);
      reader.send('GET /get/a HTTP/1.1\r\nhost: localhost\r\nauthorization: Bearer any\r\n\r\n');
    }
    await pass(100);
    expect(await heldBytes()).toBeGreaterThan(4 * 300_000);
    expect(node.server.budget.input.used).toBe(0);
  });

  it('are not closed while the node still works on their replies', async () => {
    await connect(3);
    const late = { length: 0, heldBytes: 2 * budget, close: () => {} };
    const next = () => {
      node.sim.works(50);
      return false;
    };
    await until(() => clientsOf(node).length === 3);
    for (const client of clientsOf(node)) {
      client.output.late({ ...late, next });
      client.scheduleFlush();
    }
    await pass(15_000);
    expect(clientsOf(node)).toHaveLength(3);
  });

  it('may all write their whole pipelines before any of them reads', async () => {
    const clients = await connect(3);
    const text = encode('ECHO', value).repeat(150);
    for (const client of clients) stall(client);
    await Promise.all(clients.map(({ socket }) => new Promise((done) => socket.write(text, done))));
    for (const client of clients) await expectText(client, many);
  });

  it('are closed for values that have changed, but not a single one', async () => {
    const clients = await connect(2);
    for (const [at, client] of clients.entries()) {
      await node.command('SET', 'a', long.slice(at));
      stall(client);
      client.send(encode('GETDEL', 'a'));
      await pass(6000);
      expect(await info('evicted_clients')).toBe(String(at));
    }
    await expectText(clients[1]!, bulk(long.slice(1)));
  });
});

describe('subscribers that do not read', () => {
  async function subscribe(count: number, ...words: string[]): Promise<Client[]> {
    const clients = await connect(count);
    for (const client of clients) {
      await client.call(...words);
      client.send('');
      stall(client);
    }
    return clients;
  }

  /** Returns the payloads. */
  async function publish(channel: string, count: number, bytes: number): Promise<string[]> {
    const payloads = Array.from({ length: count }, (_, at) => `${at}\xff`.padEnd(bytes, 'm'));
    const [publisher] = await connect(1);
    await publisher!.pipeline(payloads.map((payload) => ['PUBLISH', channel, payload]));
    await pass(700);
    return payloads;
  }

  const messages = (payloads: string[], ...words: string[]) =>
    payloads.map((payload) => encode(...words, payload)).join('');

  it.each([
    [500, 800],
    [40, 10_000],
    [1, 2 * MiB],
  ])('share %i messages of %i bytes, and get them in order', async (count, bytes) => {
    const clients = await subscribe(6, 'SUBSCRIBE', 'news');
    const payloads = await publish('news', count, bytes);
    expect(node.server.budget.pushes.bytes).toBeLessThan(1.3 * count * bytes);
    expect(await heldBytes()).toBeLessThan(count * bytes + clients.length * connectionBytes);
    for (const client of clients) {
      client.send('PING\r\n');
      await expectText(client, messages(payloads, 'message', 'news') + encode('pong', ''));
    }
  });

  it('share a long message although their patterns differ', async () => {
    const patterns = ['n*', 'ne*', 'new*'];
    const clients: Client[] = [];
    for (const pattern of patterns) clients.push(...(await subscribe(1, 'PSUBSCRIBE', pattern)));
    const payloads = await publish('news', 1, 2 * MiB);
    expect(node.server.budget.pushes.bytes).toBeLessThan(2.1 * MiB);
    for (const [at, client] of clients.entries()) {
      await expectText(client, messages(payloads, 'pmessage', patterns[at]!, 'news'));
    }
  });

  it('are closed above the budget, the largest first, and the node says so', async () => {
    const [large] = await subscribe(1, 'SUBSCRIBE', 'large');
    const [small] = await subscribe(1, 'SUBSCRIBE', 'small');
    await publish('large', 80, 10_000);
    const { id, address } = clientsOf(node).find(({ listens }) => listens)!;
    expect(await info('mem_clients_largest0')).toMatch(new RegExp(`^id=${id},bytes=[78]\\d{5}$`));
    const page = JSON.parse(String((await node.http('GET', '/v1/clients')).body));
    expect(page.memory).toMatchObject([{ bytesMax: budget, evicted: 0, largest: [{ id }] }]);
    const payloads = await publish('small', 50, 10_000);
    expect(await info('evicted_clients')).toBe('1');
    expect(String((await node.http('GET', '/metrics')).body)).toMatch(
      /evicted_clients_total.* 1\n/,
    );
    expect(JSON.stringify(node.log)).toContain(`closed the client ${address}`);
    large!.socket.resume();
    await large!.rest();
    await expectText(small!, messages(payloads, 'message', 'small'));
  });

  it('make a publisher wait, and stay if they soon catch up', async () => {
    const [client] = await subscribe(1, 'SUBSCRIBE', 'news');
    const published = publish('news', 300, 10_000);
    await pass(300);
    expect(node.server.budget.usedBytes).toBeLessThan(1.1 * budget);
    await subscribe(1, 'SUBSCRIBE', 'other');
    const begunMs = now();
    expect(await node.command('PUBLISH', 'other', 'x')).toBe(1);
    expect(now() - begunMs).toBeLessThan(50);
    client!.socket.resume();
    await expectText(client!, messages(await published, 'message', 'news'));
  });

  it('hold up a publisher for a second without gain, and are then closed', async () => {
    const [client] = await subscribe(1, 'SUBSCRIBE', 'news');
    const {
      stats,
      budget: { pushes },
    } = node.server;
    const published = publish('news', 300, 10_000);
    let withoutGainMs = 0;
    while (stats.evictedClients === 0) {
      const before = pushes.bytes;
      client!.socket.read();
      await pass(100);
      if (pushes.bytes >= before) withoutGainMs += 100;
    }
    expect(withoutGainMs).toBeGreaterThan(800);
    expect(withoutGainMs).toBeLessThan(1300);
    await published;
  });

  it('stay after CLIENT NO-EVICT', async () => {
    const [client] = (await connect(1)) as [Client];
    await client.pipeline([
      ['CLIENT', 'NO-EVICT', 'ON'],
      ['SUBSCRIBE', 'news'],
    ]);
    stall(client);
    await expectText(client, messages(await publish('news', 200, 10_000), 'message', 'news'));
  });

  it('share the messages over HTTP too, and are closed in the same way', async () => {
    const clients = await connect(6, node.httpPort);
    for (const client of clients) {
      client.send(
        'GET /subscribe/news HTTP/1.1\r\nhost: localhost\r\nauthorization: Bearer any\r\n\r\n',
      );
      await client.until(() => client.received.includes('subscribe,news'));
      stall(client);
    }
    await publish('news', 50, 10_000);
    expect(await heldBytes()).toBeLessThan(500_000 + clients.length * connectionBytes);
    const reader = clients[0]!;
    reader.socket.resume();
    await reader.until(() => reader.received.includes('message,news,49'));
    reader.close();
    await publish('news', 100, 10_000);
    expect(await info('evicted_clients')).toBe('5');
  });
});
