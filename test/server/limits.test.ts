import { beforeEach, describe, expect, it } from 'vitest';
import { serverLimits } from '../../src/server/limits.js';
import {
  type Client,
  encode,
  now,
  pass,
  type ScenarioNode,
  startNode,
  until,
} from '../harness/scenario/index.js';
import { clientsOf, eventually, pendingAt, restartWith } from '../harness/scenario/situations.js';
import { byTier } from '../harness/tiers/by-tier.js';

let node: ScenarioNode;

beforeEach(async () => {
  node = await startNode();
});

describe('a client that does not read', () => {
  it('fills no memory: its commands wait', async () => {
    // Reads run at once.
    await restartWith(node, { 'read-consistency': 'local' });
    const client = await node.connect();
    const value = 'v'.repeat(100_000);
    expect(await client.ask(encode('SET', 'a', value), 5)).toBe('+OK\r\n');
    client.socket.pause();
    const count = byTier({ usual: 200, full: 4000 });
    client.send(encode('GET', 'a').repeat(count));
    const [connection] = clientsOf(node);
    await until(() => connection!.stall === 'unread');
    expect(connection!.buffers.outputBytes).toBeLessThan(
      serverLimits.connectionOutputSoftMax + 200_000,
    );
    let bytes = 0;
    client.socket.removeAllListeners('data');
    client.socket.on('data', (chunk: Buffer) => {
      bytes += chunk.length;
    });
    client.socket.resume();
    await until(() => bytes === count * (value.length + '$100000\r\n\r\n'.length));
    client.close();
  });

  it('is closed beyond client-output-buffer-limit', async () => {
    await node.command('CONFIG', 'SET', 'client-output-buffer-limit', 'normal 2000000 0 0');
    const client = await node.connect();
    expect(await client.ask(encode('SET', 'a', 'v'.repeat(1_000_000)), 5)).toBe('+OK\r\n');
    client.socket.pause();
    client.send(encode('GET', 'a').repeat(50));
    await until(() => node.server.clients.size === 0);
    client.close();
  });
});

describe('an argument over the limit', () => {
  const tooLong = '-ERR Protocol error: invalid bulk length\r\n';

  it('is refused in words, also to a client that sends all of it before it reads', async () => {
    await node.command('CONFIG', 'SET', 'proto-max-bulk-len', '1mb');
    const client = await node.connect();
    client.socket.pause();
    const body = encode('SET', 'a', 'v'.repeat(byTier({ usual: 8_000_000, full: 32_000_000 })));
    const sent = new Promise<unknown>((resolve) => {
      client.socket.once('error', resolve);
      client.socket.write(body, 'latin1', () => resolve('all'));
    });
    expect(await sent).toBe('all');
    client.socket.resume();
    expect(await client.rest()).toBe(tooLong);
    expect(await node.command('DBSIZE')).toBe(0);
  });

  it('ends the connection all the same when the client says no more', async () => {
    const client = await node.connect();
    // The client keeps its side of the connection open.
    client.socket.allowHalfOpen = true;
    client.send('*2\r\n$3\r\nGET\r\n$99999999999\r\nvvv');
    await client.until(() => client.received === tooLong);
    await until(() => node.server.clients.size === 0);
    client.close();
  });
});

describe('timeout', () => {
  it('ends idle clients, but none that waits for messages', async () => {
    const open = () => node.connect();
    const [idle, listener, monitor] = [await open(), await open(), await open()];
    await listener.ask(encode('SUBSCRIBE', 'a'), 29);
    await monitor.ask(encode('MONITOR'), 5);
    expect(await idle.ask(encode('CONFIG', 'SET', 'timeout', '60'), 5)).toBe('+OK\r\n');
    const begunMs = now();
    await idle.rest();
    expect(Math.round((now() - begunMs) / 1000)).toBe(60);
    await pass(2000);
    expect(node.server.clients.size).toBe(2);
    listener.close();
    monitor.close();
  });
});

describe('commands without answers', () => {
  it('are bounded per connection', async () => {
    node.disk.hold();
    const client = await node.connect();
    client.send(encode('SET', 'a', 'b').repeat(serverLimits.connectionPendingMax * 2));
    await until(() => pendingAt(node) === serverLimits.connectionPendingMax);
    await pass(100);
    expect(pendingAt(node)).toBe(serverLimits.connectionPendingMax);
    node.disk.release();
    await client.take(serverLimits.connectionPendingMax * 2 * 5);
    client.close();
  });

  it('go nowhere when the client is gone', async () => {
    node.disk.hold();
    const client = await node.connect();
    client.send(encode('INCR', 'a').repeat(10));
    await until(() => pendingAt(node) === 10);
    client.socket.resetAndDestroy();
    await until(() => node.server.clients.size === 0);
    node.disk.release();
    await eventually(() => node.command('GET', 'a'), '10');
  });
});

describe('connections', () => {
  it('beyond maxclients are told so', async () => {
    await node.command('CONFIG', 'SET', 'maxclients', '5');
    const clients: Client[] = [];
    for (let at = 0; at < 5; at++) {
      const client = await node.connect();
      expect(await client.ask('PING\r\n', 7)).toBe('+PONG\r\n');
      clients.push(client);
    }
    const refused = await node.connect();
    expect(await refused.rest()).toBe('-ERR max number of clients reached\r\n');
    for (const client of clients) client.close();
  });

  it('come and go by the hundred', async () => {
    for (let round = 0; round < byTier({ usual: 1, full: 3 }); round++) {
      const clients = await Promise.all(Array.from({ length: 200 }, () => node.connect()));
      const replies = await Promise.all(clients.map((client) => client.ask('INCR n\r\n', 4)));
      expect(replies.every((reply) => reply.startsWith(':'))).toBe(true);
      for (const client of clients) client.close();
    }
    await until(() => node.server.clients.size === 0);
  });

  it('are answered before the server stops', async () => {
    const client = await node.connect();
    node.disk.hold();
    client.send('SET a 1\r\n');
    await until(() => pendingAt(node) === 1);
    const stopped = node.stop();
    await pass(1000);
    node.disk.release();
    expect(await client.rest()).toBe('+OK\r\n');
    await stopped;
  });
});
