/** What a login may do that its node cannot confirm, for all commands and all routes. */
import { expect, it, vi } from 'vitest';
import { unconfirmedLogin } from '../../../src/group/refusals.js';
import { commandOf } from '../../../src/resp/words.js';
import { provisionalRefusal } from '../../../src/server/acl/provisional.js';
import type { AnySpec } from '../../../src/server/command-table.js';
import { fullName } from '../../../src/statemachine/api/specs.js';
import { routes } from '../../features/http/all-routes.js';
import { pass, startCluster, until } from '../../harness/scenario/index.js';
import type { ScenarioNode } from '../../harness/scenario/scenario-node.js';
import { sicken } from '../../node/health/sicken.js';

async function start(set = {}) {
  const cluster = await startCluster({ set });
  const [n1, n2, n3] = cluster.nodes as [ScenarioNode, ScenarioNode, ScenarioNode];
  await n1.command('ACL', 'SETUSER', 'ops', 'on', '>old', '>kept', '~*', '&*', '+@all');
  await n2.command('SET', 'secret', 'value');
  await pass(200);
  return { cluster, n1, n2, n3 };
}

/** The disk of `node` hangs, so it misses that the password `old` is revoked. */
async function revokeBeside(node: ScenarioNode, other: ScenarioNode): Promise<void> {
  sicken(node, 'hung-disk');
  await other.command('SET', 'a', 1);
  await until(() => node.group.status.writes === 'stuck');
  await other.command('ACL', 'SETUSER', 'ops', '<old');
}

const basic = (password: string) => ({
  headers: { authorization: `Basic ${btoa(`ops:${password}`)}` },
});

async function logIn(node: ScenarioNode) {
  const client = await node.connect();
  await client.call('AUTH', 'ops', 'old');
  return client;
}

const commandsOf = ({ server }: ScenarioNode) =>
  server.table.all.flatMap((spec): AnySpec[] =>
    spec.kind === 'local' && spec.subcommands ? [...spec.subcommands.values()] : [spec],
  );

function wordsOf(spec: AnySpec): string[] {
  const words = fullName(spec).split('|');
  while (words.length < Math.abs(spec.arity)) words.push('1');
  return words;
}

const isRefused = (node: ScenarioNode, spec: AnySpec) =>
  provisionalRefusal(spec, commandOf(...wordsOf(spec)), node.group) !== null;

/** Returns the commands that the node itself answers for a provisional login. */
const allowedAt = (node: ScenarioNode) =>
  commandsOf(node)
    .filter((spec) => spec.kind === 'local' && spec.name !== 'help' && !isRefused(node, spec))
    .map(fullName);

const wrapped = (names: string[]) =>
  [...new Set(names)].join(' ').replace(/(.{1,88})( |$)/g, '$1\n');

it('allows only the listed commands, and more while there is no leader', async () => {
  const { cluster, n1, n2, n3 } = await start();
  await revokeBeside(n2, n1);
  const atStuck = allowedAt(n2);
  expect(wrapped(atStuck)).toMatchInlineSnapshot(`
    "acl|whoami asking auth client|id client|getname client|setname client|setinfo
    client|info client|tracking client|caching client|trackinginfo client|getredir
    client|maint_notifications client|reply client|no-evict client|no-touch cluster|info
    cluster|myid cluster|myshardid cluster|nodes cluster|shards cluster|slots cluster|links
    cluster|replicas cluster|slaves cluster|keyslot command|count command|info command|docs
    command|list command|getkeys command|getkeysandflags discard echo exec ft._list
    ft.aggregate ft.cursor ft.info ft.search hello info lastsave latency|latest
    latency|history latency|doctor latency|graph latency|histogram memory|stats
    memory|doctor memory|malloc-stats module|list multi ping punsubscribe quit readonly
    readwrite reset role select sentinel|get-master-addr-by-name sentinel|masters
    sentinel|master sentinel|replicas sentinel|slaves sentinel|sentinels sentinel|ckquorum
    sentinel|myid slowlog|len sunsubscribe tgcache|applied tgcache|forward tgcache|identity
    tgcache|input tgcache|slots tgcache|member tgcache|transfer-leader tgcache|near
    tgcache|shard-login time unsubscribe unwatch wait waitaof
    "
  `);
  cluster.isolate(n1);
  await until(() => n2.group.leader() === null && n3.group.leader() === null);
  const forRepairs = allowedAt(n2);
  expect(wrapped(forRepairs.filter((name) => !atStuck.includes(name)))).toMatchInlineSnapshot(`
    "bgrewriteaof bgsave config|get function|kill memory|purge save script|kill
    "
  `);
  expect(
    wrapped(allowedAt(n3).filter((name) => !forRepairs.includes(name))),
  ).toMatchInlineSnapshot(`
    "acl|cat acl|genpass pubsub|numsub pubsub|numpat pubsub|shardnumsub xread
    "
  `);
});

it('refuses all other commands at a stuck node', { tags: 'release' }, async () => {
  const { n1, n2 } = await start();
  await revokeBeside(n2, n1);
  const others = commandsOf(n2).filter((spec) => spec.kind !== 'local' || isRefused(n2, spec));
  expect(others.length).toBeGreaterThan(300);
  const run = async (spec: AnySpec) => {
    const words =
      spec.name === 'once' ? [...wordsOf(spec).slice(0, -1), 'FLUSHALL'] : wordsOf(spec);
    const reply = await (await logIn(n2)).call(...words).then(String, String);
    expect(reply, words.join(' ')).toMatch(/cannot confirm|does not keep up|was closed after ""/);
  };
  await Promise.all(others.map(run));
});

it('allows only the listed routes at a stuck node, and none of them shows a key', async () => {
  const { n1, n2 } = await start();
  await revokeBeside(n2, n1);
  const allowed: string[] = [];
  for (const { method, path, access, operation } of routes) {
    if (access === 'anyone') continue;
    const url = path
      .replace('{key}', 'secret')
      .replace('{command...}', 'mget/secret')
      .replace(/\{\w+\}/g, '1');
    const command = /pipeline|multi-exec/.test(path) ? [['DEL', 'secret']] : ['DEL', 'secret'];
    const order = operation === 'addMember' ? { id: 'n4', address: 'n4:1' } : {};
    const body = JSON.stringify(path.startsWith('/v1/cluster') ? order : command);
    const query = operation === 'expireKey' ? '?ttl=1' : '';
    const answer = await n2.http(method, url + query, {
      ...basic('old'),
      ...(method === 'POST' && { body }),
    });
    expect(String(answer.body), operation).not.toMatch(/"secret"/);
    if (!/cannot confirm|does not keep up|n1 refuses/.test(String(answer.body)))
      allowed.push(`${operation}:${answer.status}`);
  }
  expect(wrapped(allowed)).toMatchInlineSnapshot(`
    "getMetrics:200 getMetricHistory:200 listLogEntries:200 listNodes:200 listLeaders:200
    listLinks:200 listShardNames:200 listShards:200 getCluster:200 listClosestMembers:200
    getCurrentUser:200
    "
  `);
  expect(await n1.command('GET', 'secret')).toBe('value');
});

it('changes the members only with credentials that the leader confirms', async () => {
  const { n1, n2 } = await start();
  const body = JSON.stringify({ user: 'ops', password: 'old' });
  const { headers } = await n1.http('POST', '/v1/login', { body });
  const cookie = headers['set-cookie']!.map((each) => each.split(';')[0]).join('; ');
  await revokeBeside(n1, n2);
  const remove = async (login: object) =>
    (await n1.http('DELETE', '/v1/cluster/members/n1', login)).status;
  expect([await remove(basic('old')), await remove({ headers: { cookie } })]).toEqual([403, 403]);
  const client = await logIn(n1);
  await expect(client.call('TGCACHE', 'MEMBER', 'REMOVE', 'n1')).rejects.toThrow('MOVED');
  await expect(client.call('SHUTDOWN')).rejects.toThrow(unconfirmedLogin);
  // A leader of an earlier release gives no answer.
  const ask = vi.spyOn(n1.server.peerRpc, 'call').mockResolvedValue(undefined);
  expect(await remove(basic('kept'))).toBe(503);
  ask.mockRestore();
  expect(n2.group.nodes()).toHaveLength(3);
  expect(await remove(basic('kept'))).toBe(204);
});

it('changes nothing through a node that reaches a follower, but not the leader', async () => {
  const { cluster, n1, n2, n3 } = await start();
  const bystander = await n3.connect();
  const path = `/v1/clients/n3/${await bystander.call('CLIENT', 'ID')}`;
  cluster.cut(n1, n2);
  await n1.command('ACL', 'SETUSER', 'ops', '<old');
  await until(() => n2.group.leader() === null);
  await expect((await logIn(n2)).call('PUBLISH', 'news', 'x')).rejects.toThrow('CLUSTERDOWN');
  expect((await n2.http('DELETE', path, basic('old'))).status).toBe(503);
  expect(await bystander.call('PING')).toBe('PONG');
});

it('leaves confirmed logins and clients without a login alone', async () => {
  const { n1, n2 } = await start();
  const confirmed = await logIn(n2);
  await revokeBeside(n2, n1);
  for (const client of [confirmed, await n2.connect()])
    expect(await client.call('PUBLISH', 'news', 'x')).toBe(0);
  expect((await n2.http('DELETE', '/v1/cluster/members/n2')).status).toBe(204);
});

it('gives local reads while the log stalls, and the rest after the confirmation', async () => {
  const { cluster, n1, n2 } = await start({
    'read-consistency': 'local',
    'max-staleness-ms': '60000',
  });
  const heals = cluster.nodes.map((node) => sicken(node, 'hung-disk'));
  const write = n1.command('SET', 'a', 1);
  await until(() => n2.group.status.isStalled);
  const client = await logIn(n2);
  expect(await client.call('GET', 'secret')).toBe('value');
  await expect(client.call('DEL', 'secret')).rejects.toThrow(unconfirmedLogin);
  const subscribed = client.call('SUBSCRIBE', 'news');
  await pass(2000);
  expect(await n2.command('PUBSUB', 'CHANNELS')).toEqual([]);
  for (const heal of heals) heal();
  expect([await write, await subscribed]).toEqual(['OK', ['subscribe', 'news', 1]]);
});

it('lets an operator remove the hung member that stalls a leader', async () => {
  const { n1, n2 } = await start();
  await n1.command('TGCACHE', 'MEMBER', 'REMOVE', 'n3');
  sicken(n2, 'hung-disk');
  const write = n1.command('SET', 'a', 1);
  await until(() => n1.group.status.isStalled);
  expect(await (await logIn(n1)).call('TGCACHE', 'MEMBER', 'REMOVE', 'n2')).toContain('OK');
  expect(await write).toBe('OK');
});

it('answers no read that has waited until the node learned of the revocation', {
  tags: 'release',
}, async () => {
  const { cluster, n1, n2 } = await start();
  await n1.command('FT.CREATE', 'all', 'SCHEMA', 'name', 'TAG');
  await n2.command('HSET', 'secret-hash', 'name', 'value');
  cluster.isolate(n2);
  await n1.command('ACL', 'SETUSER', 'ops', '<old');
  await until(() => n2.group.leader() === null);
  const reads = ['GET secret', 'XREAD STREAMS tgcache:changes: 0', 'FT.SEARCH all *'];
  const clients = await Promise.all(reads.map(() => logIn(n2)));
  const replies = reads.map((line, at) =>
    clients[at]!.call(...line.split(' ')).then(String, String),
  );
  await pass(100);
  cluster.heal();
  for (const reply of await Promise.all(replies)) expect(reply).toMatch(/NOAUTH|closed after ""/);
});

it('neither shows nor sets the password while there is no leader', async () => {
  const { cluster, n1, n2 } = await start();
  const confirmed = await logIn(n2);
  await confirmed.call('CONFIG', 'SET', 'requirepass', 'first');
  cluster.isolate(n2);
  const admin = await n1.connect();
  await admin.call('AUTH', 'first');
  await admin.call('ACL', 'DELUSER', 'ops');
  await until(() => n2.group.leader() === null);
  const client = await logIn(n2);
  expect(await client.call('CONFIG', 'GET', 'require*')).toEqual([]);
  for (const password of ['mine', 'first'])
    await expect(client.call('CONFIG', 'SET', 'requirepass', password)).rejects.toThrow(
      'CLUSTERDOWN',
    );
  await client.call('AUTH', 'first');
  await expect(client.call('CONFIG', 'SET', 'requirepass', 'next')).rejects.toThrow('CLUSTERDOWN');
  expect(await client.call('CONFIG', 'GET', 'requirepass')).toEqual([]);
});

it('logs nothing for a shared setting when the leader returns', async () => {
  const { cluster, n1, n2 } = await start();
  cluster.isolate(n2);
  await n1.command('ACL', 'SETUSER', 'ops', '<old');
  await until(() => n2.group.leader() === null);
  const client = await logIn(n2);
  const write = vi.spyOn(n2.group, 'write');
  const reply = client.call('CONFIG', 'SET', 'keep-prefixes', 'a').then(String, String);
  await pass(100);
  cluster.heal();
  expect([await reply, write.mock.calls.length]).toEqual([expect.stringMatching('NOAUTH'), 0]);
});

/** `n2` is cut off, so it misses that the password `old` is revoked. */
async function revokeWhileCutOff(set = {}) {
  const started = await start(set);
  const { cluster, n1, n2 } = started;
  cluster.isolate(n2);
  await n1.command('ACL', 'SETUSER', 'ops', '<old');
  await until(() => n2.group.leader() === null);
  return started;
}

it('keeps a revoked administrator from taking over a node that is cut off', async () => {
  const { n2 } = await revokeWhileCutOff();
  const lines = [
    'CONFIG SET read-consistency local',
    'CONFIG REWRITE',
    'SHUTDOWN',
    'CLIENT KILL TYPE normal',
    'MONITOR',
    'SLOWLOG GET',
    'ACL LIST',
    'GET secret',
  ];
  const client = await logIn(n2);
  for (const line of lines)
    await expect(client.call(...line.split(' ')), line).rejects.toThrow('CLUSTERDOWN');
  expect(await client.call('CONFIG', 'GET', 'read-consistency')).toContain('linearizable');
});

it('only shows the health of the cluster over HTTP at a node that is cut off', async () => {
  const { n2 } = await revokeWhileCutOff();
  const allowed: string[] = [];
  for (const { method, path, access, operation } of routes) {
    if (access === 'anyone' || method !== 'GET' || path.includes('subscribe')) continue;
    const url = path.replace('{command...}', 'mget/secret').replace(/\{\w+\}/g, '1');
    const { status, body } = await n2.http(method, url, basic('old'));
    expect(String(body), operation).not.toMatch(/"secret"/);
    if (status !== 503) allowed.push(operation);
  }
  expect(wrapped(allowed)).toMatchInlineSnapshot(`
    "getMetrics getMetricHistory listLogEntries listNodes listLeaders listLinks
    listShardNames listShards getCluster listClosestMembers getCurrentUser
    "
  `);
});

it('serves local reads at a node that is cut off, if they are enabled', async () => {
  const { n2 } = await revokeWhileCutOff({
    'read-consistency': 'local',
    'max-staleness-ms': '60000',
  });
  expect(await (await logIn(n2)).call('GET', 'secret')).toBe('value');
  expect(String((await n2.http('GET', '/v1/keys', basic('old'))).body)).toContain('"secret"');
});

it('lets subscriptions wait for a leader, and then only starts those of valid logins', async () => {
  const { cluster, n1, n2 } = await revokeWhileCutOff();
  const [revoked, valid] = [await logIn(n2), await n2.connect()];
  await valid.call('AUTH', 'ops', 'kept');
  const replies = [revoked, valid].map((each) =>
    each.call('SUBSCRIBE', 'news').then(String, String),
  );
  const overHttp = n2.http('GET', '/subscribe/news', basic('old'));
  await pass(20_000);
  expect(await n2.command('PUBSUB', 'CHANNELS')).toEqual([]);
  cluster.heal();
  expect(await Promise.all(replies)).toEqual([
    expect.stringMatching(/NOAUTH|closed after ""/),
    'subscribe,news,1',
  ]);
  expect((await overHttp).status).toBe(401);
  await pass(1000);
  expect(await n1.command('PUBLISH', 'news', 'x')).toBe(1);
});
