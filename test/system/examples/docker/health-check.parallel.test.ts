/** Runs the image's health check against real nodes that have the image's variables. */
import { afterEach, beforeEach, expect, it } from 'vitest';
import { imageHealthCheck, imageVariables } from '../../../harness/deployment/image.js';
import { Sandbox, type Variables } from '../../../harness/deployment/sandbox.js';
import { quote } from '../../../harness/processes/shell.js';
import { makeAuthority } from '../../../net/certificates.js';

const check = imageHealthCheck().map(quote).join(' ');
const image = {
  ...imageVariables(),
  TGCACHE_DATA_DIR: 'data',
  TGCACHE_ID: 'n1',
  // The second member never starts, so the node is alive but not ready.
  TGCACHE_INITIAL_CLUSTER: 'n1=127.0.0.1:17001,n2=127.0.0.1:17002',
  TGCACHE_CLUSTER_SECRET: 'another-long-secret',
};
const tls = {
  TGCACHE_HTTP_TLS: 'yes',
  TGCACHE_TLS_CERT_FILE: 'node.crt',
  TGCACHE_TLS_KEY_FILE: 'node.key',
};

let box: Sandbox;
beforeEach(async () => {
  box = await Sandbox.open();
  const { cert, key } = await (await makeAuthority()).issue();
  box.write('node.crt', String(cert));
  box.write('node.key', String(key));
  box.write('settings.yaml', 'requirepass: a-long-password\nlisten-when-ready: yes\n');
});
afterEach(() => box.close());

async function startNode(env: Variables): Promise<void> {
  await box.run('tgcache-node start $FLAGS >node.log 2>&1 & echo $! >node.pid', env);
  await box.until('grep "waiting for the other" node.log');
}

it.each<[string, Variables]>([
  ['the defaults', {}],
  ['TLS', tls],
  [
    'TLS that is enabled by a flag',
    { ...tls, TGCACHE_HTTP_TLS: 'auto', FLAGS: '--set http-tls=yes' },
  ],
  ['a settings file with a password', { FLAGS: '--config settings.yaml' }],
  [
    'another client port, and HTTP on IPv4 only',
    { TGCACHE_CLIENT_LISTEN: '127.0.0.1:6379', TGCACHE_HTTP_LISTEN: '127.0.0.1:8001' },
  ],
])('with %s, passes while the node is alive, although it is not ready', async (_, own) => {
  const env = { ...image, ...own };
  expect((await box.attempt(check, env)).code).toBe(1);
  await startNode(env);
  await box.until(check, env);
  await box.run('kill -KILL $(cat node.pid)');
  await box.until(`! ${check}`, env);
});

it.each(['true', ' ON '])('only connects with TLS if its variable is %j', async (spelling) => {
  const env = { ...image, ...tls, TGCACHE_HTTP_TLS: spelling };
  await startNode(env);
  await box.until(check, env);
  expect(await box.run('cat node.log')).not.toContain('plain text');
});

it("doesn't start Node.js without TLS, and fails by itself if the node hangs", async () => {
  await startNode(image);
  await box.run('rm bin/node');
  box.write('bin/node', '#!/bin/sh\nexit 1\n', 0o755);
  await box.until(check, image);
  await box.run('kill -STOP $(cat node.pid)');
  expect((await box.attempt(check, image)).code).toBe(1);
});

it('fails if the server answers with an error', async () => {
  const server = `require('http').createServer((_, reply) => reply.writeHead(503).end())
    .listen(8001, () => console.log('up'))`;
  await box.start('server', ['node -e', quote(server)]);
  await box.until('grep up server.log');
  expect((await box.attempt(check, image)).code).toBe(1);
});
