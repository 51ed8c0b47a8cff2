/** Accepting connections: bytes in one shared buffer, ends and pauses as with any socket. */
import { once } from 'node:events';
import { connect, Server, type Socket } from 'node:net';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { ReadBuffer } from '../../src/net/read-into.js';
import { Listener } from '../../src/net/sockets.js';

interface Client {
  readonly socket: Socket;
  readonly buffers: Set<ArrayBufferLike>;
  text: string;
}

const readBytes = 64 * 1024;
let refusal: string | null;
let clients: Client[];
let listener: Listener;
const opened: Socket[] = [];

beforeEach(async () => {
  refusal = null;
  clients = [];
  listener = new Listener({
    buffer: new ReadBuffer(readBytes),
    allowHalfOpen: true,
    keepAlive: false,
    refusal: () => refusal,
    onError: (error) => {
      throw error;
    },
    onSocket: (socket) => {
      const client: Client = { socket, buffers: new Set(), text: '' };
      clients.push(client);
      socket.on('error', () => {});
      return (bytes) => {
        client.buffers.add(bytes.buffer);
        client.text += bytes.toString('latin1');
      };
    },
  });
  await listener.start('127.0.0.1', 0);
});
afterEach(() => {
  for (const socket of opened.splice(0)) socket.destroy();
  for (const { socket } of clients) socket.destroy();
  void listener.closeNow();
});

async function open(): Promise<Socket> {
  const socket = connect({ port: listener.port, host: '127.0.0.1', allowHalfOpen: true });
  opened.push(socket);
  await once(socket, 'connect');
  return socket;
}

async function accepted(count: number): Promise<Client[]> {
  await expect.poll(() => clients).toHaveLength(count);
  return clients;
}

describe('Listener', () => {
  it('reads all clients into one buffer', async () => {
    const [a, b] = [await open(), await open()];
    const [first, second] = await accepted(2);
    a.write('from a');
    await expect.poll(() => first!.text).toBe('from a');
    b.write('from b');
    await expect.poll(() => second!.text).toBe('from b');
    expect(new Set([...first!.buffers, ...second!.buffers]).size).toBe(1);
  });

  it('hears the end of a client that goes on listening', async () => {
    const socket = await open();
    const [client] = await accepted(1);
    const ended = once(client!.socket, 'end');
    socket.end('last');
    await ended;
    expect(client!.text).toBe('last');
    const answer = once(socket, 'data');
    client!.socket.end('answer');
    expect(String((await answer)[0])).toBe('answer');
  });

  it('stops reading a paused client, and goes on', async () => {
    const socket = await open();
    const [client] = await accepted(1);
    socket.write('1');
    await expect.poll(() => client!.text).toBe('1');
    client!.socket.pause();
    const rest = 'x'.repeat(3 * readBytes);
    socket.write(rest);
    // Another client is served meanwhile: whatever was read would be here by then.
    (await open()).write('2');
    await accepted(2);
    await expect.poll(() => clients[1]!.text).toBe('2');
    expect(client!.text).toBe('1');
    client!.socket.resume();
    await expect.poll(() => client!.text).toBe(`1${rest}`);
  });

  it('tells a client why it is not let in, although it has sent something', async () => {
    refusal = '-ERR no\r\n';
    const socket = connect(listener.port, '127.0.0.1');
    opened.push(socket);
    socket.write('PING\r\n');
    let text = '';
    socket.on('data', (bytes) => {
      text += bytes;
    });
    await once(socket, 'close');
    expect([text, clients.length]).toEqual(['-ERR no\r\n', 0]);
  });

  it('is closed when the last client is gone', async () => {
    await open();
    const [client] = await accepted(1);
    let closed = false;
    const closing = listener.close().then(() => {
      closed = true;
    });
    await new Promise((resolve) => setImmediate(resolve));
    expect(closed).toBe(false);
    client!.socket.destroy();
    await Promise.all([closing, listener.close()]);
  });

  it('knows the address of a client that was reset', async () => {
    const socket = await open();
    const [client] = await accepted(1);
    socket.resetAndDestroy();
    await expect.poll(() => client!.socket.destroyed).toBe(true);
    expect(client!.socket.remoteAddress).toBe('127.0.0.1');
  });

  it('ends who is still there when it has to close now', async () => {
    await open();
    const [client] = await accepted(1);
    await listener.closeNow();
    expect(client!.socket.destroyed).toBe(true);
  });

  it('says nothing to a caller for whom there is no text', async () => {
    refusal = '';
    const socket = connect(listener.port, '127.0.0.1');
    opened.push(socket);
    let text = '';
    socket.on('data', (bytes) => {
      text += bytes;
    });
    await once(socket, 'close');
    expect([text, clients.length]).toEqual(['', 0]);
  });

  it('rejects when the port is taken', async () => {
    const { port } = listener;
    const other = new Listener({
      buffer: null,
      allowHalfOpen: false,
      keepAlive: true,
      refusal: () => null,
      onSocket: () => null,
      onError: () => {},
    });
    await expect(other.start('127.0.0.1', port)).rejects.toThrow('EADDRINUSE');
  });

  it('leaves reading to others where it has no buffer', async () => {
    const plain = new Listener({
      buffer: null,
      allowHalfOpen: false,
      keepAlive: false,
      refusal: () => null,
      onSocket: (socket) => {
        socket.on('data', (bytes) => socket.end(`heard ${bytes}`));
        return null;
      },
      onError: () => {},
    });
    await plain.start('127.0.0.1', 0);
    const socket = connect(plain.port, '127.0.0.1');
    opened.push(socket);
    await once(socket, 'connect');
    socket.write('this');
    const [answer] = await once(socket, 'data');
    expect(String(answer)).toBe('heard this');
    await plain.close();
  });

  it('is closed at once without clients', async () => {
    await listener.close();
    await expect(open()).rejects.toThrow('ECONNREFUSED');
  });
});

it.each([
  ['::', 'EAFNOSUPPORT', ['::', '0.0.0.0']],
  ['::', 'EADDRINUSE', ['::']],
  ['::1', 'EAFNOSUPPORT', ['::1']],
])('after listening on %s fails with %s, it has tried %j', async (host, code, tried) => {
  const listen = vi.spyOn(Server.prototype, 'listen').mockImplementation(function (this: Server) {
    this.emit('error', Object.assign(new Error(code), { code }));
    return this;
  });
  const failure = await listener.start(host, 0).catch(String);
  const hosts = listen.mock.calls.map((call) => call[1]);
  listen.mockRestore();
  expect([failure, hosts]).toEqual([`Error: ${code}`, tried]);
});
