/** Clients with TLS: their user by certificate, and the addresses that they are given. */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { canReach, seenBy } from '../../src/group/nodes.js';
import { alternativeNamesIn } from '../../src/net/tls/peer-names.js';
import { freePorts } from '../../src/testing/ports.js';
import { type RealNode, startRealNode } from '../harness/scenario/real-node.js';
import { makeAuthority, type TestAuthority, writePem } from '../net/certificates.js';

let authority: TestAuthority;
let folder: string;
let node: RealNode;
let tlsPort: number;
const opened: Redis[] = [];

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
  };
  [tlsPort] = (await freePorts(1)) as [number];
  node = await startRealNode({ ...settings, 'tls-port': tlsPort, 'tls-auth-clients': 'optional' });
});
afterAll(async () => {
  for (const client of opened) client.disconnect();
  await node?.stop();
  rmSync(folder, { recursive: true, force: true });
});

async function clientOf(wishes: Parameters<TestAuthority['issue']>[0] | null): Promise<Redis> {
  const certificate = wishes === null ? {} : await authority.issue(wishes);
  const tls = { ca: authority.cert, ...certificate };
  const client = new Redis({ host: '127.0.0.1', port: tlsPort, tls });
  client.on('error', () => {});
  opened.push(client);
  return client;
}

const userOf = (client: Redis) => client.call('ACL', 'WHOAMI');
const plain = () => node.ioredis();

it('a certificate names the user, and an unknown name is the default user', async () => {
  await plain().call('ACL', 'SETUSER', 'ada', 'on', '~a:*', '+@all');
  const ada = await clientOf({ cn: 'ada' });
  expect(await userOf(ada)).toBe('ada');
  await expect(ada.get('b:1')).rejects.toThrow('NOPERM');
  expect(await userOf(await clientOf({ cn: 'unknown' }))).toBe('default');
  expect(await userOf(await clientOf(null))).toBe('default');
});

it('the user can be a URI, as SPIFFE names programs', async () => {
  const id = 'spiffe://example.org/shop';
  await plain().call('ACL', 'SETUSER', id, 'on', 'allkeys', '+@all');
  await plain().config('SET', 'tls-auth-clients-user', 'URI');
  expect(await userOf(await clientOf({ cn: 'ada', uris: [id, 'https://other'] }))).toBe(id);
  await plain().config('SET', 'tls-auth-clients-user', 'CN');
});

it('a name of another type is no URI, and names can have any letters', async () => {
  await plain().call('ACL', 'SETUSER', 'jürgen', 'on', 'allkeys', '+@all');
  expect(await userOf(await clientOf({ cn: 'jürgen' }))).toBe('jürgen');
  expect(alternativeNamesIn('DNS:"x, URI:admin, y", URI:shop', 'URI')).toEqual(['shop']);
});

it('a user that is created later gets its connections, and a disabled one no rights', async () => {
  const eve = await clientOf({ cn: 'eve' });
  expect(await userOf(eve)).toBe('default');
  await plain().call('ACL', 'SETUSER', 'eve', 'on', 'allkeys', '+@all');
  await expect.poll(() => userOf(eve)).toBe('eve');
  await plain().call('ACL', 'SETUSER', 'eve', 'off');
  await expect(userOf(await clientOf({ cn: 'eve' }))).rejects.toThrow('NOAUTH');
});

it('RESET makes a client the user that its certificate names now', async () => {
  await plain().call('ACL', 'SETUSER', 'ada', 'on', 'allkeys', '+@all');
  const ada = await clientOf({ cn: 'ada' });
  expect(await userOf(ada)).toBe('ada');
  await plain().config('SET', 'tls-auth-clients-user', 'off');
  expect(await userOf(ada)).toBe('ada');
  await ada.call('RESET');
  expect(await userOf(ada)).toBe('default');
  await plain().config('SET', 'tls-auth-clients-user', 'CN');
  expect(await userOf(ada)).toBe('ada');
});

it('clients of Sentinel are told the port for TLS of a new leader', async () => {
  const told = (client: Redis) =>
    new Promise<string>((resolve) => client.once('message', (_, text) => resolve(text)));
  const clients = [plain(), await clientOf(null)];
  for (const client of clients) await client.subscribe('+switch-master');
  const texts = Promise.all(clients.map(told));
  // The node has no peers, so it is only told that another one leads.
  const other = { id: 'n2', host: '127.0.0.1', port: 8000, tls: { host: '127.0.0.1', port: 8100 } };
  const leader = vi.spyOn(node.group, 'leader').mockReturnValue(other);
  node.parts.signal.changed();
  leader.mockRestore();
  expect(await texts).toEqual([
    `tgcache 127.0.0.1 ${node.port} 127.0.0.1 8000`,
    `tgcache 127.0.0.1 ${tlsPort} 127.0.0.1 8100`,
  ]);
});

it('clients get the addresses of the ports that they can use', () => {
  const both = { id: 'n1', host: 'a', port: 1, tls: { host: 'b', port: 2 } };
  const group = { isLeader: false, leader: () => both, nodes: () => [] };
  const seen = (isEncrypted: boolean) =>
    seenBy({ isEncrypted }, group as unknown as Parameters<typeof seenBy>[1]).leader();
  expect(seen(false)).toMatchObject({ host: 'a', port: 1 });
  expect(seen(true)).toMatchObject({ host: 'b', port: 2 });
  const reach = (isEncrypted: boolean, tls: typeof both.tls | null) =>
    canReach({ isEncrypted }, { ...both, tls });
  expect([reach(false, both.tls), reach(true, both.tls)]).toEqual([true, true]);
  expect([reach(false, null), reach(true, null)]).toEqual([true, false]);
  const tlsOnly = { host: 'a', port: 1 };
  expect([reach(false, tlsOnly), reach(true, tlsOnly)]).toEqual([false, true]);
});
