/** The limits for slow requests that node:http checks by the real clock. */
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { Client } from '../../../harness/scenario/client.js';
import { type RealNode, startRealNode } from '../../../harness/scenario/real-node.js';
import { useLimits } from '../../../harness/sim/profile.js';

const requestMsMax = 500;
const value = 'a value that takes long';
let node: RealNode;
beforeAll(async () => {
  const short = { httpHeadersMsMax: requestMsMax, httpRequestMsMax: requestMsMax };
  const restore = useLimits({ ...short, httpSlowCheckMs: 20 });
  node = await startRealNode().finally(restore);
});
afterAll(() => node.stop());

const open = () => node.connect({ port: node.httpPort });
const head = (line: string, length: number, who = 'authorization: Bearer any\r\n') =>
  `${line} HTTP/1.1\r\nhost: localhost\r\n${who}content-length: ${length}\r\n\r\n`;

/** The bodies here take longer than headers and unknown clients may. */
async function sendSlowly(client: Client, text: string): Promise<void> {
  for (const letter of text) {
    client.send(letter);
    await sleep((2 * requestMsMax) / value.length);
  }
}

it.each([
  ['PUT /v1/keys/k', value, '204'],
  ['POST /set/k', value, '200'],
  ['POST /v1/import', JSON.stringify({ key: 'k', value }), '200'],
])('%s takes as long as bytes arrive', async (line, body, status) => {
  const client = await open();
  client.send(head(line, body.length));
  await sendSlowly(client, body);
  await client.until(() => client.received.startsWith(`HTTP/1.1 ${status}`));
  const got = await node.http('GET', '/v1/keys/k');
  expect(got.body.toString()).toBe(value);
});

it('a client without a login has to send its request in time', async () => {
  const client = await open();
  client.send(head('POST /v1/login', 1000, ''));
  let isOver = false;
  client.socket.once('close', () => {
    isOver = true;
  });
  while (!isOver) await sendSlowly(client, ' ');
  expect(client.received).toBe('');
});

it('headers have to arrive in time', async () => {
  const client = await open();
  client.send('GET /livez HTTP/1.1\r\n');
  expect(await client.rest()).toMatch(/^HTTP\/1.1 408 /);
});

it('a value that waits for the cluster is not late', async () => {
  await node.command('CLIENT', 'PAUSE', 2 * requestMsMax, 'WRITE');
  const client = await open();
  client.send(`${head('PUT /v1/keys/k', 1)}x`);
  await client.until(() => client.received.startsWith('HTTP/1.1 204'));
});
