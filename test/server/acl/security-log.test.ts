/** What a node logs about changes of access, downloads of keys and failed logins. */
import { expect, it } from 'vitest';
import { pass, type ScenarioNode, startCluster, startNode } from '../../harness/scenario/index.js';

const linesOf = ({ log }: ScenarioNode) =>
  log.map(({ fields }) => fields).filter((fields) => 'security' in fields);
const byDefault = { user: 'default', client: expect.stringMatching(/^127\.0\.0\.1:\d+$/) };
const basic = (login: string) => ({ headers: { authorization: `Basic ${btoa(login)}` } });

it('logs changes of users and tokens at the node that was asked, without secrets', async () => {
  const cluster = await startCluster();
  const node = cluster.node('n2');
  const hash = 'ab'.repeat(32);
  await node.command('ACL', 'SETUSER', 'ann', 'on', '>hush', `#${hash}`, '<hush', '~*', '+@all');
  const token = String(await node.command('TGCACHE', 'TOKEN', 'CREATE', 'ann'));
  const [id] = token.split('_');
  await node.command('TGCACHE', 'TOKEN', 'REVOKE', id!);
  await node.command('ACL', 'DELUSER', 'ann', 'nobody');
  const rules = 'on >(hidden) #(hidden) <(hidden) ~* +@all';
  expect(linesOf(node)).toMatchObject([
    { security: 'user-changed', ...byDefault, target: 'ann', rules },
    { security: 'token-created', ...byDefault, target: 'ann', token: id },
    { security: 'token-revoked', ...byDefault, target: 'ann', token: id },
    { security: 'users-deleted', ...byDefault, targets: ['ann'] },
  ]);
  expect(JSON.stringify(node.log)).not.toMatch(new RegExp(`hush|${hash}|${token}`));
  expect(linesOf(cluster.leader)).toEqual([]);
});

it('logs nothing for commands that fail or change no access', async () => {
  const node = await startNode();
  await expect(node.command('ACL', 'SETUSER', 'ann', 'hush')).rejects.toThrow();
  await expect(node.command('CONFIG', 'SET', 'tls-auth-clients', 'x')).rejects.toThrow();
  await expect(node.command('TGCACHE', 'TOKEN', 'CREATE', 'nobody')).rejects.toThrow();
  await node.command('ACL', 'DELUSER', 'nobody');
  await node.command('TGCACHE', 'TOKEN', 'REVOKE', 'none');
  await node.command('CONFIG', 'SET', 'timeout', '5', 'max-ttl', '60');
  expect(linesOf(node)).toEqual([]);
});

it('logs security settings, and hides the secret ones', async () => {
  const node = await startNode();
  await node.command('CONFIG', 'SET', 'tls-auth-clients', 'no', 'timeout', '5');
  await node.command('CONFIG', 'SET', 'requirepass', 'hush-password');
  expect(linesOf(node)).toMatchObject([
    { security: 'settings-changed', ...byDefault, settings: { 'tls-auth-clients': 'no' } },
    { security: 'settings-changed', ...byDefault, settings: { requirepass: '(hidden)' } },
  ]);
  expect(JSON.stringify(node.log)).not.toContain('hush');
});

it('names the user of an HTTP request, and of the console', async () => {
  const node = await startNode();
  await node.command('ACL', 'SETUSER', 'ann', 'on', '>hush', '~*', '+@all');
  await node.http('GET', '/v1/export', basic('ann:hush'));
  const login = await node.http('POST', '/v1/login', { body: '{"user":"ann","password":"hush"}' });
  const cookie = login.headers['set-cookie']!.map((each) => each.split(';')[0]).join('; ');
  const body = JSON.stringify(['ACL', 'SETUSER', 'bob', 'on']);
  await node.http('POST', '/v1/command', { headers: { cookie }, body });
  expect(linesOf(node).slice(1)).toMatchObject([
    { security: 'export-started', ...byDefault, user: 'ann', by: 'http' },
    { security: 'user-changed', ...byDefault, user: 'ann', target: 'bob' },
  ]);
});

it('logs MONITOR, and the clearing of ACL LOG', async () => {
  const node = await startNode();
  await node.command('MONITOR');
  await node.command('ACL', 'LOG', 'RESET');
  expect(linesOf(node)).toMatchObject([
    { security: 'monitor-started', ...byDefault },
    { security: 'acl-log-reset', ...byDefault },
  ]);
});

it('logs a change of members once, even if a follower has forwarded it', async () => {
  const cluster = await startCluster();
  await cluster.leader.command('TGCACHE', 'MEMBER', 'ADD', 'n4', '127.0.0.1:17004', 'LEARNER');
  await cluster.node('n2').http('DELETE', '/v1/cluster/members/n4');
  const line = { security: 'members-changed', ...byDefault, member: 'n4' };
  expect(cluster.nodes.map(linesOf)).toMatchObject([
    [{ ...line, change: 'add', address: '127.0.0.1:17004' }],
    [{ ...line, change: 'remove' }],
    [],
  ]);
});

it.each<[string, (node: ScenarioNode) => Promise<unknown>, object]>([
  ['AUTH', (node) => node.command('AUTH', 'wrong'), {}],
  [
    'a password as the name',
    (node) => node.command('HELLO', 3, 'AUTH', 'right', 'x'),
    { user: null },
  ],
  ['Basic', (node) => node.http('GET', '/v1/me', basic('default:wrong')), {}],
  ['the console', (node) => node.http('POST', '/v1/login', { body: '{"password":"wrong"}' }), {}],
  ['a token', (node) => node.http('GET', '/v1/me'), { user: null, by: 'token' }],
])('logs a failed login with %s', async (_, attempt, fields) => {
  const node = await startNode({ requirepass: 'right' });
  await attempt(node).catch((error) => expect(error.message).toContain('WRONGPASS'));
  const line = { security: 'login-failed', ...byDefault, by: 'password' };
  expect(linesOf(node)).toEqual([{ ...line, ...fields }]);
});

it('logs one failed login each for ten addresses per minute, and counts the rest', async () => {
  const node = await startNode({ requirepass: 'right' });
  for (let host = 1; host <= 12; host++) {
    const client = await node.connect({ localAddress: `127.0.1.${host}` });
    for (let count = 0; count < 3; count++) await client.call('AUTH', 'wrong').catch(String);
  }
  expect(linesOf(node)).toHaveLength(10);
  await pass(61_000);
  expect(linesOf(node).slice(10)).toEqual([{ security: 'logins-omitted', count: 26 }]);
});
