/** Which certificates an import accepts from the masters of a Redis Cluster. */
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { createServer } from 'node:tls';
import { expect, it, onTestFinished } from 'vitest';
import { connectOf } from '../../../src/admin/client/tls-options.js';
import type { SourceReader } from '../../../src/move/source/source-reader.js';
import { mastersOf } from '../../../src/move/source/source-server.js';
import { dial } from '../../../src/net/sockets.js';
import { makeAuthority } from '../../net/certificates.js';

const authority = await makeAuthority();
const refused = 'ERR_TLS_CERT_ALTNAME_INVALID';

it.each([
  { name: '127.0.0.1', announced: ',a.test', sni: {}, outcome: 'accepted' },
  { name: 'a.test', announced: ',a.test,shard-id=1', sni: {}, outcome: 'accepted' },
  { name: 'cluster.test', announced: '', sni: {}, outcome: 'accepted' },
  { name: 'other.test', announced: ',a.test', sni: {}, outcome: refused },
  { name: 'a.test', announced: ',,shard-id=1', sni: {}, outcome: refused },
  { name: 'a.test', announced: ',a.test', sni: { servername: 'b.test' }, outcome: refused },
])('a certificate for $name, with $announced announced and $sni: $outcome', async (each) => {
  const pair = await authority.issue({ names: [each.name] });
  const server = createServer(pair, (socket) => socket.on('error', () => {}).resume());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const { port } = server.address() as AddressInfo;
  const line = `id 127.0.0.1:${port}@1${each.announced} master - 0 0 1 connected 0-16383\n`;
  const [master] = await mastersOf({ must: async () => line } as unknown as SourceReader, {
    address: { host: 'cluster.test', port: 1 },
    login: { password: '', tls: { ca: authority.cert, ...each.sni } },
    name: 'cluster.test:1',
  });
  const socket = dial(master!.address, { open: connectOf(master!.login.tls) });
  onTestFinished(() => void socket.destroy());
  const outcome = await once(socket, 'secureConnect').then(
    () => 'accepted',
    ({ code }) => code,
  );
  expect(outcome).toBe(each.outcome);
});
