/** Clients and slow commands of all nodes, as /v1/clients and /v1/slow-commands tell them. */

import { afterEach, beforeAll, expect, it, vi } from 'vitest';
import type {
  ClientPage,
  SlowCommandPage,
} from '../../../src/features/inspection/shapes/clients.js';
import type { RpcMethod, RpcResults } from '../../../src/group/peer-rpc.js';
import {
  type Client,
  type Cluster,
  encode,
  now,
  pass,
  type ScenarioNode,
  startCluster,
  until,
} from '../../harness/scenario/index.js';

const basic = (user: string) => ({
  authorization: `Basic ${Buffer.from(`${user}:secret`).toString('base64')}`,
});
const admin = basic('default');
let cluster: Cluster;
let node: ScenarioNode;
beforeAll(async () => {
  cluster = await startCluster({ set: { requirepass: 'secret' } });
  node = cluster.leader;
  await run('CONFIG', 'SET', 'slowlog-log-slower-than', '0');
});
afterEach(() => vi.restoreAllMocks());

async function run(...words: string[]): Promise<unknown> {
  const answer = await node.http('POST', '/', { headers: admin, body: JSON.stringify(words) });
  expect(answer.status).toBe(200);
  return JSON.parse(answer.body.toString()).result;
}

async function get<T>(path: string, headers = admin): Promise<T> {
  const answer = await node.http('GET', path, { headers });
  expect(answer.status).toBe(200);
  return JSON.parse(answer.body.toString());
}

async function open(name: string, then = ''): Promise<Client> {
  const client = await node.connect();
  await client.ask(`AUTH secret\r\n${encode('CLIENT', 'SETNAME', name)}`, 10);
  if (then !== '') client.send(then);
  return client;
}

const clients = (query = '') => get<ClientPage>(`/v1/clients${query}`);

it('lists the busiest clients first, with everything that they report', async () => {
  const calm = await open('<b>"calm"');
  const busy = await open('busy', 'HELLO 3\r\nCLIENT TRACKING on\r\nSELECT 2\r\nSUBSCRIBE a b\r\n');
  busy.send('CLIENT SETINFO lib-name mine\r\nCLIENT SETINFO lib-ver 1.2\r\n');
  const begunAtMs = now();
  await clients();
  busy.send('PING\r\n'.repeat(200));
  await until(() => busy.received.endsWith('+PONG\r\n'.repeat(200)));
  await pass(1000);
  const seconds = (now() - begunAtMs) / 1000;
  const { total, found, clients: rows, silent } = await clients();
  expect([total, found, silent]).toEqual([3, 3, []]);
  expect(rows[0]).toMatchObject({
    node: 'n1',
    name: 'busy',
    user: 'default',
    library: 'mine 1.2',
    tracks: true,
    database: 2,
    subscriptions: 2,
  });
  expect(rows[0]!.perSecond).toBeCloseTo(200 / seconds, 0);
  expect(rows.find(({ name }) => name === '<b>"calm"')?.perSecond).toBe(0);
  const few = await clients('?count=1&match=MINE');
  expect([few.total, few.found, few.clients.length]).toEqual([3, 1, 1]);
  expect((await clients('?match=127.0.0.1&count=2')).clients.length).toBe(2);
  calm.close();
  busy.close();
  await until(() => node.server.clients.size === 1);
});

it('leaves out the users of the console', async () => {
  const headers = { ...admin, 'sec-fetch-site': 'same-origin' };
  const { total, clients: rows } = await get<ClientPage>('/v1/clients', headers);
  expect([total, rows]).toEqual([0, []]);
});

it('lists a few hundred of ten thousand clients without delaying the others', async () => {
  const link = {
    takesLate: false,
    inputBytes: 0,
    inputBufferBytes: 0,
    unsentBytes: 0,
    hasInputRoom: true,
    send() {},
    next() {},
    end() {},
    close() {},
  };
  const many = Array.from({ length: 10_000 }, () => node.server.connections.admit(link, {}));
  await clients();
  many[7777]!.commands += 500;
  const { total, clients: rows, most } = await clients('?count=500');
  expect([total, rows.length, rows[0]!.id]).toEqual([10_001, 500, many[7777]!.id]);
  expect(most).toMatchObject({ name: '', connections: 10_000 });
  for (const client of many) client.close();
});

it('adds the clients of other nodes, unless their report is invalid', async () => {
  const row = {
    id: 7,
    name: 'far',
    address: '10.0.0.7:1',
    user: 'app',
    library: '',
    since: 5,
    perSecond: 9000,
    tracks: false,
    database: 0,
    subscriptions: 0,
  };
  const answers = new Map<string, unknown>([
    ['n2', { total: 20_000, found: 20_000, clients: [row, { id: 8 }], groups: [] }],
    ['n3', { total: 'many' }],
  ]);
  vi.spyOn(node.server.peerRpc, 'callAll').mockResolvedValue(answers as RpcResults<RpcMethod>);
  const { total, clients: rows, silent } = await clients();
  expect([total, rows[0], rows.length, silent]).toEqual([
    20_001,
    { node: 'n2', ...row },
    2,
    ['n3'],
  ]);
});

const end = async (path: string, headers = admin) =>
  (await node.http('DELETE', `/v1/clients/${path}`, { headers })).status;

it('disconnects a client at this node or another one', async () => {
  const client = await open('doomed');
  const { clients: rows } = await clients('?match=doomed');
  expect(await end(`n1/${rows[0]!.id}`)).toBe(204);
  await until(() => client.closed);
  expect(await end(`n1/${rows[0]!.id}`)).toBe(404);
  const ask = vi.spyOn(node.server.peerRpc, 'call').mockResolvedValue(true);
  expect(await end('n2/7')).toBe(204);
  expect(ask).toHaveBeenCalledWith('n2', 'end-client', 7, expect.any(Number));
  ask.mockResolvedValue(false);
  expect(await end('n2/7')).toBe(404);
  ask.mockResolvedValue(undefined);
  expect(await end('n2/7')).toBe(504);
  ask.mockClear();
  cluster.node('n3').crash();
  expect([await end('n3/7'), await end('n9/7'), await end('n2/x')]).toEqual([503, 404, 400]);
  await run('ACL', 'SETUSER', 'looker', 'on', '>secret', '+client|list');
  expect([await end('n2/7', basic('looker')), await end('n1/7', basic('looker'))]).toEqual([
    403, 403,
  ]);
  expect(ask).not.toHaveBeenCalled();
});

it('reports why a command was slow, and shows its arguments', async () => {
  const client = await open('reports');
  const name = 'שלום<i>\u0000';
  client.send(encode('SET', 'long', 'x'.repeat(2_000_000)));
  await client.take(5);
  client.send(Buffer.from(encode('APPEND', 'long', 'y')).toString('latin1'));
  await client.take(10);
  const key = Buffer.from(name).toString('latin1');
  client.send(`KEYS none*\r\n${encode('GET', key)}${encode('DEL', ...new Array(5000).fill('a'))}`);
  await client.take(4 + 5 + 4);
  const { commands, slowerThanUs, total, lately } = await get<SlowCommandPage>(
    '/v1/slow-commands?count=200',
  );
  const of = (command: string) =>
    commands.find((each) => each.command === command && each.client === 'reports');
  expect(of('set')?.why).toEqual({ kind: 'long-argument', bytes: 2_000_000 });
  expect(of('append')?.why).toEqual({ kind: 'long-value', bytes: 2_000_001 });
  expect(of('keys')?.why).toEqual({ kind: 'every-key' });
  expect(of('get')?.why).toBe(null);
  expect(decodeURIComponent(of('get')!.words![1]!)).toBe(name);
  expect(of('del')).toMatchObject({
    why: { kind: 'many-arguments', count: 5000 },
    moreWords: 4970,
  });
  expect(of('del')!.words!.length).toBe(31);
  expect([slowerThanUs, lately]).toEqual([{ n1: 0, n2: 10_000 }, total]);
  const slowest = await get<SlowCommandPage>('/v1/slow-commands?order=slowest&count=5');
  const times = slowest.commands.map(({ ms }) => ms);
  expect(times).toEqual([...times].sort((a, b) => b - a));
  client.close();
});

it('shows a user only the arguments of commands that the user may run', async () => {
  const rules = ['on', '>secret', '+slowlog', '+get', '~app:*'];
  await run('ACL', 'SETUSER', 'some', ...rules);
  await run('SLOWLOG', 'RESET');
  for (const key of ['app:1', 'other', `app:${'x'.repeat(200)}`]) await run('GET', key);
  const { commands } = await get<SlowCommandPage>('/v1/slow-commands', basic('some'));
  const gets = commands.filter(({ command }) => command === 'get').map(({ words }) => words);
  expect(gets.sort()).toEqual([['GET', 'app%3A1'], null, null]);
  const refused = await node.http('GET', '/v1/slow-commands', { headers: basic('looker') });
  expect(refused.status).toBe(403);
  const wrong = await node.http('GET', '/v1/slow-commands?order=best', { headers: admin });
  expect(wrong.status).toBe(400);
});
