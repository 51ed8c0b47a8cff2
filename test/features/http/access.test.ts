/** Authentication over HTTP, and as whom. */

import { once } from 'node:events';
import type http from 'node:http';
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { Access } from '../../../src/features/http/access.js';
import { Caller } from '../../../src/features/http/caller.js';
import type { HttpError } from '../../../src/features/http/http-error.js';
import {
  type Answer,
  type Client,
  pass,
  type ScenarioNode,
  startCluster,
  startNode,
  until,
} from '../../harness/scenario/index.js';
import { useLimits } from '../../harness/sim/profile.js';
import { beginRequest } from './requests.js';

let node: ScenarioNode;
let admin: Client;
beforeEach(async () => {
  node = await startNode({ 'http-advertise': 'node.example:8001' });
  admin = await node.connect();
});

async function status(path: string, headers: Record<string, string>, method = 'GET') {
  return (await node.http(method, path, { headers })).status;
}

async function command(line: string): Promise<string> {
  admin.send(`${line}\r\n`);
  await admin.until(() => admin.received.endsWith('\r\n'));
  const { received } = admin;
  admin.received = '';
  return received;
}

const basic = (text: string) => `Basic ${Buffer.from(text).toString('base64')}`;

describe('without a password', () => {
  it.each([
    [{ 'sec-fetch-site': 'same-origin' }, 200],
    [{ 'sec-fetch-site': 'none' }, 200],
    [{ 'sec-fetch-site': 'cross-site' }, 403],
    [{ 'sec-fetch-site': 'same-site' }, 403],
    [{ origin: 'http://evil.example' }, 403],
    [{ host: 'evil.example:8001' }, 403],
    [{ host: 'localhost:8001' }, 200],
    [{ host: 'node.example:8001' }, 200],
    [{ 'x-forwarded-for': '192.0.2.1' }, 403],
    [{ forwarded: 'for=192.0.2.1' }, 403],
    [{ authorization: 'Bearer anything' }, 200],
    [{ authorization: 'none' }, 401],
    [{ authorization: basic('nobody:x') }, 401],
  ])('%j: %i', async (headers, expected) => {
    expect(await status('/set/k/v', headers)).toBe(expected);
    expect(await status('/livez', headers)).toBe(200);
  });
});

describe('protected mode means the same as for Redis clients', () => {
  /** Checks a request of another machine. Returns the status of the error, or the user. */
  const userOf = async (
    headers: Record<string, string>,
    socket: object = { remoteAddress: '192.0.2.9' },
  ) => {
    const access = new Access(node.server, new Set());
    const caller = new Caller(node.server, socket);
    const request = { headers: { host: '192.0.2.1:8001', ...headers }, socket };
    try {
      await access.check(request as unknown as http.IncomingMessage, caller, { access: 'user' });
      return caller.client.user.name;
    } catch (error) {
      return (error as HttpError).status;
    } finally {
      caller.client.close();
    }
  };
  const ann = { authorization: basic('ann:secret') };
  beforeEach(async () => {
    expect(await command('ACL SETUSER ann on >secret +@all')).toBe('+OK\r\n');
  });

  it('other machines are refused while the default user has no password', async () => {
    expect([await userOf({}), await userOf(ann)]).toEqual([403, 403]);
    const certified = {
      remoteAddress: '192.0.2.9',
      authorized: true,
      getPeerCertificate: () => ({}),
    };
    expect(await userOf(ann, certified)).toBe('ann');
    await command('ACL SETUSER default >other');
    expect([await userOf({}), await userOf(ann)]).toEqual([401, 'ann']);
  });

  it('without it they are accepted, but not as another host', async () => {
    await command('CONFIG SET protected-mode no');
    expect([await userOf({}), await userOf(ann)]).toEqual(['default', 'ann']);
    expect(await userOf({ host: 'evil.example' })).toBe(403);
  });
});

describe('with users', () => {
  beforeEach(async () => {
    expect(await command('ACL SETUSER ann on >secret ~a:* +get +set +watch')).toBe('+OK\r\n');
    expect(await command('ACL SETUSER default on >other')).toBe('+OK\r\n');
    expect(await command('ACL SETUSER default resetpass >other')).toBe('+OK\r\n');
  });

  it('each user has the same permissions over HTTP as over RESP', async () => {
    const ann = { authorization: basic('ann:secret') };
    expect(await status('/set/a:1/v', ann)).toBe(200);
    expect(await status('/v1/keys/a:1', ann)).toBe(200);
    expect(await status('/set/b/v', ann)).toBe(403);
    expect(await status('/v1/keys/b', ann)).toBe(403);
    expect(await status('/v1/keys', ann)).toBe(403);
    expect(await status('/v1/keys/a:1', { authorization: basic('ann:wrong') })).toBe(401);
    expect(await status('/v1/keys/a:1', {})).toBe(401);
    expect(await status('/v1/keys/b', { authorization: basic(':other') })).toBe(404);
  });

  it('a token authenticates its user until it is revoked', async () => {
    const [, token] = (await command('TGCACHE TOKEN CREATE ann')).split('\r\n');
    const bearer = { authorization: `Bearer ${token}` };
    expect(await status('/set/a:1/v', bearer)).toBe(200);
    expect(await status('/set/b/v', bearer)).toBe(403);
    expect(await status('/get/a:1', { authorization: `Bearer ${token}x` })).toBe(401);
    expect(await command('TGCACHE TOKEN LIST')).toContain(token!.split('_')[0]!);
    expect(await command(`TGCACHE TOKEN REVOKE ${token!.split('_')[0]}`)).toBe(':1\r\n');
    expect(await status('/get/a:1', bearer)).toBe(401);
  });

  it('a node that has just started waits for logins that it may not know yet', async () => {
    const cluster = await startCluster({ set: { requirepass: 'other' } });
    const [leader, late] = [cluster.node('n1'), cluster.node('n3')];
    const operator = await leader.connect();
    await operator.call('AUTH', 'other');
    /** Creates logins while the node is down, and starts it where no other node reaches it. */
    const missLogins = async (user: string) => {
      late.crash();
      await operator.call('ACL', 'SETUSER', user, 'on', '>secret', '~a:*', '+set');
      const token = await operator.call('TGCACHE', 'TOKEN', 'CREATE', user);
      const body = JSON.stringify({ user, password: 'secret' });
      const login = await leader.http('POST', '/v1/login', { body });
      cluster.isolate(late);
      await late.start();
      await until(() => !late.parts.state.loading);
      expect(late.server.acl.find(user)).toBe(null);
      return [
        { authorization: `Bearer ${token}` },
        { authorization: basic(`${user}:secret`) },
        { cookie: login.headers['set-cookie']![0]!.split(';')[0]! },
      ];
    };
    const statuses = (ways: readonly Record<string, string>[]) =>
      Promise.all(
        ways.map(async (headers) => {
          const agent = late.newAgent();
          return (await late.http('GET', '/set/a:1/v', { agent, headers })).status;
        }),
      );
    const waiting = statuses(await missLogins('ann'));
    await pass(150);
    cluster.heal();
    expect(await waiting).toEqual([200, 200, 200]);
    const ways = await missLogins('bob');
    expect(await statuses(ways)).toEqual([503, 503, 503]);
    await operator.call('ACL', 'DELUSER', 'bob');
    cluster.heal();
    await cluster.ready();
    expect(await statuses(ways)).toEqual([401, 401, 401]);
  });

  it('pages of other sites may use their own token if the operator allows them', async () => {
    const [, token] = (await command('TGCACHE TOKEN CREATE ann')).split('\r\n');
    const page = { origin: 'https://app.example', 'sec-fetch-site': 'cross-site' };
    const bearer = { ...page, authorization: `Bearer ${token}` };
    expect(await status('/get/a:1', bearer)).toBe(403);
    expect(await command('CONFIG SET http-allow-origin https://app.example')).toBe('+OK\r\n');
    const got = await node.http('GET', '/get/a:1', { headers: bearer });
    expect([got.status, got.headers['access-control-allow-origin']]).toEqual([200, page.origin]);
    const asked = { ...page, 'access-control-request-headers': 'authorization,content-type' };
    const preflight = await node.http('OPTIONS', '/pipeline', { headers: asked });
    expect(preflight.status).toBe(204);
    expect(preflight.headers['access-control-allow-headers']).toBe('authorization,content-type');
    expect(await status('/get/a:1', { ...bearer, origin: 'https://other.example' })).toBe(403);
    expect(await status('/get/a:1', page)).toBe(401);
  });

  it('a token is deleted with its user', async () => {
    const [, token] = (await command('TGCACHE TOKEN CREATE ann')).split('\r\n');
    await command('ACL DELUSER ann');
    await command('ACL SETUSER ann on >new ~* +@all');
    expect(await status('/get/a', { authorization: `Bearer ${token}` })).toBe(401);
  });

  it('a cookie is valid for pages of this node, until the password changes', async () => {
    const login = (password: string) =>
      node.http('POST', '/v1/login', { body: JSON.stringify({ user: 'ann', password }) });
    expect((await login('wrong')).status).toBe(401);
    const [given] = (await login('secret')).headers['set-cookie']!;
    expect(given).toMatch(/HttpOnly; SameSite=Strict$/);
    const cookie = given!.split(';')[0]!;
    expect(await status('/set/a:1/v', { cookie })).toBe(200);
    expect(await status('/set/a:1/v', { cookie, 'sec-fetch-site': 'cross-site' })).toBe(403);
    expect(await status('/set/a:1/v', { cookie: `${cookie}x` })).toBe(401);
    await command('ACL SETUSER ann resetpass >changed');
    expect(await status('/set/a:1/v', { cookie })).toBe(401);
  });

  it('a copy of a cookie stays invalid, however many logouts follow', async () => {
    onTestFinished(useLimits({ logoutsMax: 3 }));
    const logIn = async () => {
      const body = JSON.stringify({ user: 'ann', password: 'secret' });
      const { headers } = await node.http('POST', '/v1/login', { body });
      return headers['set-cookie']![0]!.split(';')[0]!;
    };
    const kept = await logIn();
    const ended: string[] = [];
    for (const statusOfKept of [200, 200, 200, 401]) {
      const cookie = await logIn();
      expect(await status('/get/a:1', { cookie })).toBe(200);
      expect(await status('/v1/logout', { cookie }, 'POST')).toBe(204);
      ended.push(cookie);
      for (const copy of ended) expect(await status('/get/a:1', { cookie: copy })).toBe(401);
      // When there are too many logouts to store, all logins end.
      expect(await status('/get/a:1', { cookie: kept })).toBe(statusOfKept);
    }
  });

  /** Stores cookies as a browser does, which sends them to all ports of a host. */
  function keepCookies(jar: Map<string, string>, { headers }: Answer): void {
    for (const cookie of headers['set-cookie']!) {
      const [, name, value] = /^([^=]+)=([^;]*)/.exec(cookie)!;
      if (value === '') jar.delete(name!);
      else jar.set(name!, value!);
    }
  }
  const sent = (jar: ReadonlyMap<string, string>) =>
    [...jar].map(([name, value]) => `${name}=${value}`).join('; ');

  it('a login lasts when the browser logs in and out at another cluster on this host', async () => {
    const other = await startNode({ requirepass: 'other' });
    const jar = new Map<string, string>();
    const ann = { body: JSON.stringify({ user: 'ann', password: 'secret' }) };
    keepCookies(jar, await node.http('POST', '/v1/login', ann));
    const password = { body: JSON.stringify({ password: 'other' }) };
    keepCookies(jar, await other.http('POST', '/v1/login', password));
    expect(await status('/get/a:1', { cookie: sent(jar) })).toBe(200);
    const headers = { cookie: sent(jar) };
    expect((await other.http('GET', '/get/a', { headers })).status).toBe(200);
    keepCookies(jar, await other.http('POST', '/v1/logout', { headers }));
    expect((await other.http('GET', '/get/a', { headers: { cookie: sent(jar) } })).status).toBe(
      401,
    );
    expect(await status('/get/a:1', { cookie: sent(jar) })).toBe(200);
  });

  it('a page that another site has linked may continue at the other nodes', async () => {
    const address = '127.0.0.1:8002';
    const nodes = node.group.nodes();
    vi.spyOn(node.group, 'nodes').mockReturnValue([
      { ...nodes[0]!, id: 'n2', self: false, httpAddress: address },
    ]);
    const body = JSON.stringify({ user: 'ann', password: 'secret' });
    const login = await node.http('POST', '/v1/login', { body });
    // The browser sends only these cookies then.
    const lax = login.headers['set-cookie']!.filter((cookie) => cookie.endsWith('SameSite=Lax'));
    const cookie = lax.map((each) => each.split(';')[0]).join('; ');
    const policy = async (headers: Record<string, string>) => {
      const page = await node.http('GET', '/', {
        headers: { ...headers, 'sec-fetch-site': 'cross-site' },
      });
      return page.headers['content-security-policy'];
    };
    expect(await policy({ cookie })).toContain(`connect-src 'self' http://${address};`);
    expect(await policy({ cookie: `${cookie}x` })).toContain("connect-src 'self';");
    expect(await status('/get/a:1', { cookie })).toBe(401);
    await command('ACL SETUSER default nopass');
    expect(await policy({ authorization: 'none' })).toContain(address);
  });

  it('a cookie of the default user is invalid after requirepass changes', async () => {
    await command('CONFIG SET requirepass first');
    const body = JSON.stringify({ password: 'first' });
    const [given] = (await node.http('POST', '/v1/login', { body })).headers['set-cookie']!;
    const cookie = given!.split(';')[0]!;
    expect(await status('/get/a', { cookie })).toBe(200);
    await command('CONFIG SET requirepass second');
    expect(await status('/get/a', { cookie })).toBe(401);
  });

  it('a request keeps its user while its body arrives, however slowly', async () => {
    await command('ACL SETUSER default nopass');
    const clients = () => [...node.server.clients.values()];
    const put = async (key: string, whileItComes: (request: http.ClientRequest) => unknown) => {
      const path = `/v1/keys/${key}`;
      const headers = { authorization: basic('ann:secret') };
      const request = beginRequest(node, path, { method: 'PUT', headers });
      request.write('a');
      await until(() => clients().some(({ user }) => user.name === 'ann'));
      await pass(50);
      await whileItComes(request);
      request.end('b');
      const [response] = (await once(request, 'response')) as [http.IncomingMessage];
      response.resume();
      return response.statusCode;
    };
    const closeIt = () =>
      clients()
        .find(({ user }) => user.name === 'ann')!
        .close();
    expect(await put('b', closeIt)).toBe(503);
    expect(await command('EXISTS b')).toBe(':0\r\n');
    await command('CONFIG SET timeout 1');
    const writeOn = async (request: http.ClientRequest) => {
      for (let times = 0; times < 5; times++) {
        request.write('a');
        await pass(300);
      }
    };
    expect(await put('a:1', writeOn)).toBe(204);
  });

  it('each request of a connection has its own user', async () => {
    const agent = node.newAgent({ keepAlive: true, maxSockets: 1 });
    const ask = async (path: string, authorization?: string) => {
      const headers = authorization === undefined ? {} : { authorization };
      return (await node.http('GET', path, { agent, headers })).status;
    };
    const [, token] = (await command('TGCACHE TOKEN CREATE ann')).split('\r\n');
    const [ann, all] = [basic('ann:secret'), basic(':other')];
    expect(await ask('/get/b', all)).toBe(200);
    expect(await ask('/get/b')).toBe(401);
    expect(await ask('/get/b', ann)).toBe(403);
    expect(await ask('/get/b', all)).toBe(200);
    expect(await ask('/get/b', `Bearer ${token}`)).toBe(403);
    expect(await ask('/get/a:1', ann)).toBe(200);
    expect(await ask('/get/a:1', basic('ann:wrong'))).toBe(401);
    expect(await ask('/get/a:1')).toBe(401);
    await command('ACL SETUSER ann off');
    expect(await ask('/get/a:1', ann)).toBe(401);
    expect(await ask('/get/a:1', `Bearer ${token}`)).toBe(401);
    await command('ACL DELUSER ann');
    expect(await ask('/get/a:1', ann)).toBe(401);
    expect(await ask('/get/a:1', all)).toBe(200);
  });
});
