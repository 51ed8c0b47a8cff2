/** Several requests of one connection, and connections that end or go wrong in the middle. */

import { beforeEach, describe, expect, it } from 'vitest';
import { httpLimits } from '../../../src/features/http/limits.js';
import {
  type Client,
  type Cluster,
  pass,
  type ScenarioNode,
  startCluster,
  until,
} from '../../harness/scenario/index.js';
import { pendingAt } from '../../harness/scenario/situations.js';
import { holdAnswers, untilPending } from './requests.js';

let cluster: Cluster;
let node: ScenarioNode;
let client: Client;
beforeEach(async () => {
  cluster = await startCluster({ set: { maxclients: '3', 'proto-max-bulk-len': '1mb' } });
  node = cluster.leader;
  client = await node.connect({ port: node.httpPort });
});

/** As it stands on the wire. */
function request(line: string, body = '', headers = ''): string {
  const length = body === '' ? '' : `content-length: ${body.length}\r\n`;
  const who = headers.includes('authorization') ? '' : 'authorization: Bearer any\r\n';
  return `${line} HTTP/1.1\r\nhost: localhost\r\n${who}${headers}${length}\r\n${body}`;
}

const statuses = () => (client.received.match(/HTTP\/1.1 \d+/g) ?? []).map((line) => line.slice(9));

async function answers(count: number): Promise<readonly string[]> {
  await client.until(() => statuses().length >= count);
  return statuses();
}

describe('requests of one connection', () => {
  it('run in order, although the client does not wait for answers', async () => {
    const put = (value: string) => request('PUT /v1/keys/k', value);
    client.send(`${request('GET /wait/9/30')}${put('1')}${put('2')}${request('GET /v1/keys/k')}`);
    expect(await answers(4)).toEqual(['200', '204', '204', '200']);
    await client.until(() => client.received.endsWith('\r\n\r\n2'));
  });

  it('are refused if too many wait, and all are answered', { tags: 'release' }, async () => {
    const count = httpLimits.httpPipelinedMax + 300;
    const release = holdAnswers(cluster);
    client.send(request('GET /get/k').repeat(count));
    await untilPending(node);
    await pass(100);
    release();
    const all = await answers(count);
    expect(all.slice(0, httpLimits.httpPipelinedMax).every((status) => status === '200')).toBe(
      true,
    );
    expect(new Set(all)).toEqual(new Set(['200', '503']));
  });

  it('do not change the database of the next request', async () => {
    await node.http('PUT', '/v1/keys/k?db=3', { body: 'x' });
    client.send(request('GET /v1/keys/k?db=3'));
    await client.until(() => client.received.endsWith('x'));
    client.send(request('GET /get/k'));
    await client.until(() => client.received.endsWith('}'));
    expect(client.received).toMatch(/{"result":null}$/);
  });
});

describe('a client that disconnects during a request', () => {
  it.each([
    request('GET /v1/keys/k'),
    request('GET /v1/keys'),
    request('POST /multi-exec', '[["GET","k"]]'),
    request('PUT /v1/keys/k', 'x', 'if-match: "1"\r\n'),
    `${request('GET /wait/9/0')}${request('GET /subscribe/news')}`,
  ])('leaves nothing behind: %j', async (text) => {
    const release = holdAnswers(cluster);
    client.send(text);
    const isAtWork = () => [...node.server.clients.values()].some(({ stall }) => stall === 'busy');
    await until(() => pendingAt(node) > 0 || isAtWork());
    client.close();
    await until(() => node.server.clients.size === 0);
    release();
    // A promise that nobody looks at would end the process; here it fails the run.
    await pass(100);
    expect(node.server.clients.size).toBe(0);
  });
});

it('a client that disconnects while it reads a long value keeps no memory', {
  tags: 'release',
}, async () => {
  client.send(request('PUT /v1/keys/long', 'x'.repeat(1_000_000)));
  await answers(1);
  for (let times = 0; times < 5; times++)
    client.send(request('POST /append/long', 'x'.repeat(1_000_000)));
  await answers(6);
  const reader = await node.connect({ port: node.httpPort });
  reader.socket.pause();
  reader.send(request('GET /v1/keys/long').repeat(3));
  await until(() => node.server.clients.size === 2);
  await pass(100);
  expect(reader.received).toBe('');
  reader.close();
  await until(() => node.server.clients.size === 1);
  client.send(request('DELETE /v1/keys/long'));
  expect((await answers(7)).at(-1)).toBe('204');
});

describe('an invalid request', () => {
  it('is refused with the cause', async () => {
    client.send('nonsense\r\n\r\n');
    expect(await client.rest()).toMatch(/^HTTP\/1.1 400 Bad Request\r\n.*{"error":"the request/s);
  });

  it('is refused with the cause when its headers are too long', async () => {
    client.send(request('GET /get/k', '', `x: ${'y'.repeat(40_000)}\r\n`));
    expect(await client.rest()).toMatch(/^HTTP\/1.1 431 .*{"error":"the request/s);
  });

  it('does not affect the answer of the request before it', async () => {
    holdAnswers(cluster);
    client.send(`${request('PUT /v1/keys/k', 'x')}nonsense\r\n\r\n`);
    expect(await client.rest()).toBe('');
  });
});

it('a body that is too long is refused, and the connection stays open', async () => {
  const chunk = `80000\r\n${'x'.repeat(0x80000)}\r\n`;
  const headers = 'transfer-encoding: chunked\r\n';
  client.send(`${request('PUT /v1/keys/k', '', headers)}${chunk.repeat(8)}0\r\n\r\n`);
  expect(await answers(1)).toEqual(['413']);
  client.send(request('GET /v1/keys/k'));
  expect(await answers(2)).toEqual(['413', '404']);
});

describe('a request that is refused before its body arrived', () => {
  const other = 'authorization: Basic eDp5\r\n';

  it('is answered while its body is still being sent, and the connection stays open', async () => {
    const body = 'x'.repeat(1_000_000);
    client.send(`${request('PUT /v1/keys/k', body, other)}${request('GET /get/k')}`);
    expect(await answers(2)).toEqual(['401', '200']);
  });

  it('does not need the body if the client expects 100-continue', async () => {
    const expecting = 'expect: 100-continue\r\ncontent-length: 9\r\n';
    client.send(request('PUT /v1/keys/k', '', `${other}${expecting}`));
    expect(await answers(1)).toEqual(['401']);
    expect(await client.rest()).toMatch(/connection: close/i);
  });

  it('is continued if the client has permission', async () => {
    client.send(request('PUT /v1/keys/k', '', 'expect: 100-continue\r\ncontent-length: 1\r\n'));
    expect(await answers(1)).toEqual(['100']);
    client.send('x');
    expect(await answers(2)).toEqual(['100', '204']);
  });
});

it('the oldest idle connection is closed if there are too many', async () => {
  client.send(request('GET /livez'));
  await answers(1);
  const others = await Promise.all([1, 2, 3].map(() => node.connect({ port: node.httpPort })));
  expect(await client.rest()).toMatch(/ok\n$/);
  for (const other of others) {
    other.send(request('GET /livez'));
    await other.until(() => other.received.endsWith('ok\n'));
    other.close();
  }
});

it('a path may contain the address of the node, as proxies send it', async () => {
  client.send(request('PUT http://localhost/v1/keys/k?px=5000', 'x'));
  client.send(request('GET HTTP://localhost:8001/get/k'));
  await client.until(() => client.received.endsWith('{"result":"x"}'));
});

it('health checks are answered also if there are too many clients', async () => {
  const others = [1, 2, 3].map(() => node.connect());
  await until(() => node.server.clients.size === 3);
  client.send(`${request('GET /get/k')}${request('GET /livez')}${request('GET /readyz')}`);
  expect(await answers(3)).toEqual(['503', '200', '200']);
  for (const other of others) (await other).close();
});
