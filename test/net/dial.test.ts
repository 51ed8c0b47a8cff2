/** What dial() does differently from Node.js's defaults. */
import { once } from 'node:events';
import { connect, createServer, type LookupFunction, Socket } from 'node:net';
import { afterEach, expect, it, onTestFinished, vi } from 'vitest';
import { RespClient } from '../../src/net/resp-client.js';
import { dial } from '../../src/net/sockets.js';
import { type Connect, connectWithTls } from '../../src/net/tls/client-tls.js';
import { freePort } from '../harness/processes/shared/free-port.js';

afterEach(() => void vi.restoreAllMocks());

const twoAddresses: LookupFunction = (_host, _options, done) =>
  done(null, [
    { address: '127.0.0.1', family: 4 },
    { address: '::1', family: 6 },
  ]);

it.each([
  ['plain text', connect as Connect],
  ['TLS', connectWithTls({})],
])('reports why each address of a name failed, with %s', async (_, open) => {
  const port = await freePort();
  const client = new RespClient(
    { host: 'two.test', port },
    { connect: (options) => open({ ...options, lookup: twoAddresses }) },
  );
  expect((await client.ended).message).toMatch(
    new RegExp(`^connect ECONNREFUSED 127.0.0.1:${port}, connect E\\w+ ::1:${port}`),
  );
});

it('waits long enough for an address in a distant region before it tries the next one', () => {
  const open = vi.fn<Connect>(() => new Socket());
  dial({ host: 'far.test', port: 1 }, { open });
  expect(open.mock.lastCall).toMatchObject([{ autoSelectFamilyAttemptTimeout: 500 }]);
});

it("disables Nagle's algorithm and enables keepalive on TLS connections", async () => {
  const server = createServer((socket) => socket.on('error', () => {}).resume());
  onTestFinished(() => void server.close());
  const port = await freePort();
  await once(server.listen(port, '127.0.0.1'), 'listening');
  const socket = dial({ host: '127.0.0.1', port }, { open: connectWithTls({}) });
  onTestFinished(() => void socket.destroy());
  const [noDelay, keepAlive] = [vi.spyOn(socket, 'setNoDelay'), vi.spyOn(socket, 'setKeepAlive')];
  await once(socket, 'connect');
  expect(noDelay).toHaveBeenLastCalledWith();
  expect(keepAlive).toHaveBeenLastCalledWith(true, 10_000);
});
