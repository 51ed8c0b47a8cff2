/** Clients at each node of a cluster that is being upgraded, whichever version leads. */
import type { OutgoingHttpHeaders } from 'node:http';
import { afterAll, describe, expect, it } from 'vitest';
import { freePorts } from '../../../harness/processes/clusters.js';
import { PlainClient } from '../../../harness/processes/plain-client.js';
import { exchange } from '../../../harness/scenario/http.js';
import { VersionedCluster } from './versions.js';

let cluster: VersionedCluster;
afterAll(() => cluster?.nodes.destroy());
const httpPorts = new Map<string, number>();

/** Through a proxy: requests from this machine would need no login. */
const fromElsewhere = { 'x-forwarded-for': '192.0.2.1' };
const job = JSON.stringify({ action: 'delete', match: 'none:*' });
const requests: readonly (readonly [method: string, path: string, body?: string])[] = [
  ['PUT', '/v1/keys/k', 'v'],
  ['GET', '/v1/keys/k'],
  ['POST', '/multi-exec', '[["set","k","v"],["get","k"]]'],
  ['POST', '/v1/jobs', job],
  // These merge the answers of all nodes.
  ...['clients', 'jobs', 'slow-commands', 'near-caches', 'cluster/nodes', 'cluster/leaders'].map(
    (page) => ['GET', `/v1/${page}`] as const,
  ),
];

async function send(id: string, headers: OutgoingHttpHeaders, request: (typeof requests)[number]) {
  const [method, path, body = ''] = request;
  const options = { method, path, body, headers: { ...fromElsewhere, ...headers } };
  const answer = await exchange({ port: httpPorts.get(id)!, ...options });
  return { status: answer.status, headers: answer.headers, text: answer.body.toString() };
}

/** A new user that was made at node `id`, by each kind of login. */
async function newUser(id: string, name: string): Promise<readonly OutgoingHttpHeaders[]> {
  const { nodes } = cluster;
  await nodes.command(id, 'ACL', 'SETUSER', name, 'on', '>pw', '~*', '&*', '+@all');
  const token = await nodes.command(id, 'TGCACHE', 'TOKEN', 'CREATE', name);
  const body = JSON.stringify({ user: name, password: 'pw' });
  const login = await send(id, {}, ['POST', '/v1/login', body]);
  return [
    { authorization: `Basic ${Buffer.from(`${name}:pw`).toString('base64')}` },
    { authorization: `Bearer ${token}` },
    { cookie: login.headers['set-cookie']![0]!.split(';')[0]! },
  ];
}

async function speaksRedis(id: string, name: string): Promise<void> {
  const port = cluster.nodes.port(id);
  const client = new PlainClient([port], port);
  expect(await client.command('AUTH', name, 'pw'), id).toBe('OK');
  expect(await client.command('ACL', 'WHOAMI'), id).toBe(name);
  const replies = [await client.command('SET', 'k', name), await client.command('GET', 'k')];
  expect(replies, id).toEqual(['OK', name]);
  client.close();
}

async function worksEverywhere(leader: string): Promise<void> {
  const { ids } = cluster.nodes;
  for (const maker of ids) {
    const name = `made-at-${maker}-under-${leader}`;
    const logins = await newUser(maker, name);
    for (const id of ids) {
      await speaksRedis(id, name);
      for (const login of logins) {
        for (const request of requests) {
          const { status, text } = await send(id, login, request);
          const what = `${request} at ${id} by ${Object.keys(login)}: ${text}`;
          expect(status, what).toBeLessThan(300);
          expect(JSON.parse(/"silent":(\[.*?\])/.exec(text)?.[1] ?? '[]'), what).toEqual([]);
        }
      }
    }
    expect((await send('n1', logins[2]!, ['POST', '/v1/logout'])).status).toBe(204);
    expect((await send('n1', logins[2]!, ['GET', '/v1/me'])).status).toBe(403);
  }
}

describe('with nodes of the last release', () => {
  it('logins, writes and pages work at each node', { timeout: 300_000 }, async () => {
    for (const port of await freePorts(3)) httpPorts.set(`n${httpPorts.size + 1}`, port);
    cluster = await VersionedCluster.start('last', { httpPort: (id) => httpPorts.get(id)! });
    await cluster.replace('n1', 'this');
    for (const leader of ['n1', 'n3']) {
      await cluster.lead(leader);
      await worksEverywhere(leader);
    }
  });
});
