/** Who reads or writes slowly costs the node no memory beyond a bound. */

import { beforeEach, expect, it } from 'vitest';
import { transportLimits } from '../../../src/transport/limits.js';
import { now, pass, type ScenarioNode, startNode, until } from '../../harness/scenario/index.js';
import { responseTo } from './requests.js';

const MiB = 1024 * 1024;
let node: ScenarioNode;
beforeEach(async () => {
  // A snapshot would copy the value too.
  node = await startNode({ 'snapshot-threshold-bytes': '1gb' });
});

it('a value of 100 MB is not copied while it waits to be read', { tags: 'release' }, async () => {
  const body = Buffer.alloc(100 * MiB, 'x');
  expect((await node.http('PUT', '/v1/keys/long', { body })).status).toBe(204);
  const before = process.memoryUsage().arrayBuffers;
  const response = await responseTo(node, '/v1/keys/long');
  // It is never read: what the system takes is taken, and then nothing more is made.
  await until(() => response.readableLength >= response.readableHighWaterMark);
  await pass(1000);
  const grown = process.memoryUsage().arrayBuffers - before;
  expect(grown).toBeLessThan(20 * MiB);
  let length = 0;
  for await (const part of response) length += (part as Buffer).length;
  expect(length).toBe(body.length);
});

it('an answer that is too long for JSON disconnects the client, not the node', {
  tags: 'release',
}, async () => {
  await node.http('PUT', '/v1/keys/long', { body: Buffer.alloc(8 * MiB, 'x') });
  const before = process.memoryUsage().arrayBuffers;
  let most = 0;
  let isOver = false;
  const watching = until(() => {
    most = Math.max(most, process.memoryUsage().arrayBuffers - before);
    return isOver;
  });
  const commands = [...Array(100).fill(['GET', 'long']), ['GET', 'short']];
  const { status, body } = await node.http('POST', '/multi-exec', {
    body: JSON.stringify(commands),
  });
  isOver = true;
  await watching;
  expect([status, body.toString()]).toEqual([504, expect.stringMatching(/answers are longer/)]);
  expect(most).toBeLessThan(500 * MiB);
  expect((await node.http('GET', '/get/short')).status).toBe(200);
});

it('an announced length takes no memory, and one that is too long is refused', async () => {
  const before = process.memoryUsage().rss;
  const sockets = Array.from({ length: 20 }, () => {
    const socket = node.dial({ port: node.httpPort });
    socket.write(
      `PUT /v1/keys/a HTTP/1.1\r\nhost: localhost\r\ncontent-length: ${200 * MiB}\r\n\r\nx`,
    );
    return socket;
  });
  await until(() => node.server.clients.size >= 20);
  expect(process.memoryUsage().rss - before).toBeLessThan(100 * MiB);
  for (const socket of sockets) socket.destroy();
  await until(() => node.server.clients.size === 0);
  const headers = { 'content-length': String(transportLimits.peerMessageBytesMax) };
  const refused = await node.http('PUT', '/v1/keys/a', { headers, body: 'x' });
  expect(refused.status).toBe(413);
});

it('a node that stops answers open requests, and does not wait for idle clients', async () => {
  const waiting = node.http('GET', '/wait/9/300');
  const events = node.http('GET', '/subscribe/news');
  await until(() => [...node.server.clients.values()].some(({ stall }) => stall === 'busy'));
  await until(() => [...node.server.clients.values()].some(({ listens }) => listens));
  const idle = node.dial({ port: node.httpPort });
  idle.on('error', () => {});
  const stoppedMs = now();
  await node.stop();
  // An idle connection gets one second for a last request.
  expect(now() - stoppedMs).toBeLessThan(1100);
  expect((await waiting).body.toString()).toMatch(/^{"result":\d}$/);
  expect((await events).body.toString()).toBe('data: subscribe,news,1\n\n');
  idle.destroy();
});

it('reading a long value may take longer than the idle timeout', { tags: 'release' }, async () => {
  const slow = await startNode({ timeout: '2' });
  const body = Buffer.alloc(20 * MiB, 'x');
  expect((await slow.http('PUT', '/v1/keys/long', { body })).status).toBe(204);
  const begunMs = now();
  const response = await responseTo(slow, '/v1/keys/long');
  let length = 0;
  for await (const part of response) {
    length += (part as Buffer).length;
    await pass(15);
  }
  expect(length).toBe(body.length);
  expect(now() - begunMs).toBeGreaterThan(2000);
});
