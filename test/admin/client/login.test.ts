/** With which password commands for a local cluster log in. */

import { afterAll, afterEach, beforeAll, expect, it, vi } from 'vitest';
import { ask } from '../../../src/admin/client/ask.js';
import { loginOf } from '../../../src/admin/client/login.js';
import { RespSession } from '../../../src/admin/client/resp-session.js';
import { type RealNode, startRealNode } from '../../harness/scenario/real-node.js';

let node: RealNode;
beforeAll(async () => {
  node = await startRealNode({ requirepass: 'now' });
});
afterAll(() => node?.stop());
afterEach(() => vi.unstubAllEnvs());

/** `started` is the password with which the nodes were started. Returns the replies to PING. */
async function ping(started: string, environment: string, user?: string) {
  vi.stubEnv('TGCACHE_REQUIREPASS', environment);
  const login = loginOf({ ...(user === undefined ? {} : { user }) }, started);
  const address = { host: '127.0.0.1', port: node.port };
  const [first] = await ask({ ...login, address, commands: [['PING']], timeoutMs: 10_000 });
  const session = RespSession.open(address, login, 10_000);
  const second = await session.then(
    async (opened) => {
      const reply = await opened.ask(['PING'], 10_000);
      opened.close();
      return reply;
    },
    (error: Error) => error,
  );
  const textOf = (reply: unknown) => (reply instanceof Error ? reply.message : String(reply));
  return [first, second].map((reply) => textOf(reply).split(' ')[0]);
}

it.each([
  ['before', 'now', undefined],
  ['now', 'before', undefined],
  ['now', '', undefined],
  ['before', 'now', 'default'],
])('nodes started with %j, environment %j, user %j', async (started, environment, user) => {
  expect(await ping(started, environment, user)).toEqual(['PONG', 'PONG']);
});

it('neither password is right', async () => {
  expect(await ping('before', 'other')).toEqual(['WRONGPASS', 'WRONGPASS']);
});
