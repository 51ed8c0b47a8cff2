/** TLS connections only get the memory that a node can spare. */
import http from 'node:http';
import type { Socket } from 'node:net';
import { describe, expect, it } from 'vitest';
import { HttpListener } from '../../../src/features/http/http-listener.js';
import type { Client } from '../../../src/server/clients/client.js';
import type { ClientLink } from '../../../src/server/clients/client-link.js';
import { pass, type ScenarioNode, startNode } from '../../harness/scenario/index.js';

const small = { 'memory-limit': '512mb', 'memory-reserve': 'small' };
const idleLink = { close() {}, unsentBytes: 0, inputBytes: 0, inputBufferBytes: 0 } as ClientLink;

/** Scenarios have no TLS, so this admits clients as a listener does, until one is refused. */
function connectAll({ server: { connections } }: ScenarioNode, encrypted: boolean) {
  const ends = { remoteAddress: '127.0.0.1', remotePort: 80, encrypted };
  const clients: Client[] = [];
  const listener = {
    isEncrypted: encrypted,
    get size() {
      return clients.filter(({ closed }) => !closed).length;
    },
    open: async () => {},
    close: async () => {},
    check() {},
    makeRoom() {},
  };
  connections.listeners = [...connections.listeners, listener];
  while (connections.refusal(ends.remoteAddress, { isEncrypted: encrypted }) === null)
    clients.push(connections.admit(idleLink, ends));
  return clients;
}

const tiny = { 'memory-limit': '256mb', maxmemory: 'auto' };

/** Leaves memory for about 800 TLS connections on a `tiny` node. */
async function addData(writer: Awaited<ReturnType<ScenarioNode['connect']>>) {
  for (let at = 0; at < 20; at++) await writer.call('SETRANGE', `k${at}`, 1e6, 'v');
  await pass(2000);
}

const problemsOf = ({ server }: ScenarioNode) => server.diagnosis.problems();

it.each([
  ['a large node accepts encrypted', { 'memory-limit': '2gb' }, true],
  ['a small node accepts plain', { ...small, 'memory-limit': '256mb' }, false],
])('%s connections up to maxclients', async (_, set, encrypted) => {
  const node = await startNode(set);
  connectAll(node, encrypted);
  await pass(2000);
  expect(node.server.clients.size).toBe(10_000);
  expect(problemsOf(node)).toEqual([]);
});

it("refuses connections that don't fit, says why, and accepts them again later", async () => {
  const node = await startNode(small);
  const clients = connectAll(node, true);
  expect(clients.length).toBeGreaterThan(5000);
  expect(clients.length).toBeLessThan(5400);
  expect(await (await node.connect()).call('PING'), 'a plain client').toBe('PONG');
  expect(problemsOf(node)).toMatchObject([
    { check: 'rejected-clients', cause: expect.stringContaining('memory-limit') },
  ]);
  expect(node.server.connections.handshakesMax, 'for health checks').toBeGreaterThan(16);
  for (const client of clients.slice(0, 2)) client.close();
  expect(connectAll(node, true)).toHaveLength(2);
});

it('closes the idlest encrypted connections as the data grows, and exempt ones last', async () => {
  const node = await startNode(tiny);
  const writer = await node.connect();
  const clients = connectAll(node, true);
  const [exempt, waiting, active, ...idle] = clients;
  waiting!.stall = 'busy';
  exempt!.session.noEvict = true;
  active!.lastActiveMs++;
  await addData(writer);
  const openCount = idle.filter(({ closed }) => !closed).length;
  expect(openCount).toBeGreaterThan(750);
  expect(openCount).toBeLessThan(idle.length - 250);
  expect([exempt, waiting, active].filter((each) => each!.closed)).toEqual([]);
  expect(await writer.call('PING')).toBe('PONG');
});

it('keeps the few connections that send commands when most are subscribers', async () => {
  const node = await startNode(tiny);
  const writer = await node.connect();
  const clients = connectAll(node, true);
  const subscribers = clients.slice(20);
  for (const { session } of subscribers) session.follows = true;
  await addData(writer);
  expect(subscribers.filter(({ closed }) => closed).length).toBeGreaterThan(250);
  expect(clients.slice(0, 20).filter(({ closed }) => closed)).toHaveLength(0);
});

it('closes idle connections, then running commands, and spares a few subscribers', async () => {
  const node = await startNode(tiny);
  const writer = await node.connect();
  const clients = connectAll(node, true);
  const [subscribers, running, idle] = [
    clients.slice(0, 10),
    clients.slice(10, -100),
    clients.slice(-100),
  ];
  for (const { session } of subscribers) session.follows = true;
  for (const client of running) client.stall = 'busy';
  await addData(writer);
  const closedOf = (group: Client[]) => group.filter(({ closed }) => closed).length;
  expect([closedOf(subscribers), closedOf(idle)]).toEqual([0, 100]);
  expect(closedOf(running)).toBeGreaterThan(150);
});

describe('HTTPS at the limit', () => {
  /** Makes the real HTTP listener treat its connections as encrypted. */
  async function startWithHttps() {
    const node = await startNode(tiny);
    const writer = await node.connect();
    const listener = node.server.connections.listeners.find((each) => each instanceof HttpListener);
    const connected = Reflect.get(listener!, 'connected').bind(listener);
    Object.defineProperties(listener, {
      isEncrypted: { value: true },
      connected: {
        value: (socket: Socket) => connected(Object.assign(socket, { encrypted: true })),
      },
    });
    const createConnection = () => node.dial({ port: node.httpPort });
    const getAndStay = async (path: string) => {
      const agent = Object.assign(new http.Agent({ keepAlive: true }), { createConnection });
      return (await node.http('GET', path, { agent })).status;
    };
    return { node, writer, listener: listener!, createConnection, getAndStay };
  }

  it('closes idle keep-alive connections for new ones', async () => {
    const { node, writer, getAndStay } = await startWithHttps();
    await addData(writer);
    for (let count = 0; count < 5; count++) await getAndStay('/ping');
    const clients = connectAll(node, true);
    for (let count = 0; count < 20; count++) expect(await getAndStay('/ping')).toBe(200);
    expect(clients.filter(({ closed }) => closed)).toHaveLength(0);
  });

  it('serves only health checks and metrics, and closes no client for them', async () => {
    const { node, writer, getAndStay } = await startWithHttps();
    await addData(writer);
    const clients = connectAll(node, true);
    const count = node.server.clients.size;
    for (const path of ['/metrics', '/readyz', '/metrics']) {
      expect(await getAndStay(path), path).toBe(200);
      expect(await getAndStay('/ping')).toBe(503);
      await pass(1000);
    }
    expect(clients.filter(({ closed }) => closed)).toHaveLength(0);
    expect(node.server.clients.size).toBe(count);
  });

  it('keeps a few keep-alive connections among many subscribers, despite probes', async () => {
    const { node, writer, listener, getAndStay } = await startWithHttps();
    for (let count = 0; count < 20; count++) await getAndStay('/ping');
    for (const { session } of connectAll(node, true)) session.follows = true;
    await addData(writer);
    for (const path of ['/readyz', '/metrics']) expect(await getAndStay(path), path).toBe(200);
    await pass(1000);
    expect(listener.size).toBe(20);
    expect(await getAndStay('/ping')).toBe(200);
  });

  it('closes the keep-alive connections that no longer fit', async () => {
    const { node, writer, listener, getAndStay } = await startWithHttps();
    while (node.server.connections.hasMemoryForEncrypted) await getAndStay('/ping');
    const before = listener.size;
    await addData(writer);
    expect(listener.size).toBeGreaterThan(750);
    expect(listener.size).toBeLessThan(before - 250);
  });

  it('closes the client of an abandoned scrape', async () => {
    const { node, writer, createConnection } = await startWithHttps();
    await addData(writer);
    connectAll(node, true);
    const count = node.server.clients.size;
    await writer.call('CLIENT', 'PAUSE', 40_000, 'ALL');
    const socket = createConnection();
    socket.write('GET /metrics HTTP/1.1\r\nHost: localhost\r\n\r\n');
    await pass(1000);
    expect(node.server.clients.size).toBe(count + 1);
    socket.destroy();
    await pass(1000);
    expect(node.server.clients.size).toBe(count);
  });
});
