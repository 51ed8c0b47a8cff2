/** HTTP with TLS: the cookie of the console, and certificates in place of passwords. */

import { mkdtempSync, rmSync } from 'node:fs';
import https from 'node:https';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { type RealNode, startRealNode } from '../../harness/scenario/real-node.js';
import {
  makeAuthority,
  type TestAuthority,
  type TestCertificate,
  writePem,
} from '../../net/certificates.js';

let authority: TestAuthority;
let folder: string;
let node: RealNode;

beforeAll(async () => {
  authority = await makeAuthority();
  const own = await authority.issue();
  folder = mkdtempSync(path.join(tmpdir(), 'tgcache-tls-'));
  const files = writePem(folder, { ca: authority.cert, cert: own.cert, key: own.key });
  const settings = {
    'tls-cert-file': files.cert,
    'tls-key-file': files.key,
    'tls-ca-cert-file': files.ca,
    'tls-auth-clients-user': 'CN',
    requirepass: 'secret',
  };
  node = await startRealNode({
    ...settings,
    'http-tls': 'yes',
    'http-tls-auth-clients': 'optional',
  });
});
afterAll(async () => {
  await node?.stop();
  rmSync(folder, { recursive: true, force: true });
});

interface Sent {
  readonly method?: string;
  readonly certificate?: TestCertificate;
  readonly headers?: Record<string, string>;
  readonly body?: string;
  readonly agent?: https.Agent;
}

function send(to: string, { method = 'GET', certificate, headers = {}, body = '', agent }: Sent) {
  const options = { method, headers, ca: authority.cert, agent: agent ?? false, ...certificate };
  return new Promise<{ status: number; cookies: readonly string[]; text: string }>(
    (resolve, reject) => {
      const request = https.request(
        `https://127.0.0.1:${node.httpPort}${to}`,
        options,
        (response) => {
          let text = '';
          response.on('data', (chunk) => {
            text += chunk;
          });
          const cookies = response.headers['set-cookie'] ?? [];
          response.on('end', () => resolve({ status: response.statusCode!, cookies, text }));
        },
      );
      request.on('error', reject);
      request.end(body);
    },
  );
}

it('the cookie of a login is only sent with TLS', async () => {
  const body = JSON.stringify({ password: 'secret' });
  const { status, cookies } = await send('/v1/login', { method: 'POST', body });
  expect(status).toBe(204);
  expect(cookies).not.toHaveLength(0);
  for (const cookie of cookies) expect(cookie).toMatch(/; Secure$/);
});

it('a certificate names the user, but not for pages of other sites', async () => {
  const redis = await node.connect();
  redis.socket.write('AUTH secret\r\nACL SETUSER ada on allkeys +@all\r\n');
  await redis.take('+OK\r\n+OK\r\n'.length);
  const certificate = await authority.issue({ cn: 'ada' });
  expect((await send('/v1/me', {})).status).toBe(401);
  const own = await send('/v1/me', { certificate });
  expect([own.status, JSON.parse(own.text)]).toEqual([
    200,
    expect.objectContaining({ user: 'ada' }),
  ]);
  const foreign = { certificate, headers: { origin: 'https://other.example' } };
  expect((await send('/v1/me', foreign)).status).toBe(403);
});

it('an open connection follows the setting that says what a certificate names', async () => {
  const redis = await node.connect();
  const config = async (value: string) => {
    redis.socket.write(`AUTH secret\r\nCONFIG SET tls-auth-clients-user ${value}\r\n`);
    await redis.take('+OK\r\n+OK\r\n'.length);
  };
  redis.socket.write('AUTH secret\r\nACL SETUSER ada on allkeys +@all\r\n');
  await redis.take('+OK\r\n+OK\r\n'.length);
  const agent = new https.Agent({ keepAlive: true, maxSockets: 1 });
  const sent = { certificate: await authority.issue({ cn: 'ada' }), agent };
  const statuses: number[] = [];
  for (const value of ['CN', 'off', 'CN']) {
    await config(value);
    statuses.push((await send('/v1/me', sent)).status);
  }
  expect(statuses).toEqual([200, 401, 200]);
  agent.destroy();
});

it('plain text gets an error that says what to do', async () => {
  const client = await node.connect({ port: node.httpPort });
  client.socket.write('GET /livez HTTP/1.1\r\nhost: localhost\r\n\r\n');
  const start = 'HTTP/1.1 400 Bad Request';
  expect(await client.take(start.length)).toBe(start);
  expect(node.log.at(-1)!.fields.reason).toMatch('accepts only TLS');
});
