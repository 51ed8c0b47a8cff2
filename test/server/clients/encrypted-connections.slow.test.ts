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

describe('HTTPS at the limit', () => {
  /** Makes the real HTTP listener treat its connections as encrypted. */
  async function startWithHttps() {
    const node = await startNode(tiny);
    await addData(await node.connect());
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
    return { node, getAndStay };
  }

  it('closes idle keep-alive connections for new ones', async () => {
    const { node, getAndStay } = await startWithHttps();
    for (let count = 0; count < 5; count++) await getAndStay('/ping');
    const clients = connectAll(node, true);
    for (let count = 0; count < 20; count++) expect(await getAndStay('/ping')).toBe(200);
    expect(clients.filter(({ closed }) => closed)).toHaveLength(0);
  });

  it('serves only health checks and metrics, and closes no client for them', async () => {
    const { node, getAndStay } = await startWithHttps();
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
});
