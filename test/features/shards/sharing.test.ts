/** Shards share their users, tokens and settings, and OK means that a change holds in all. */
import { expect, it } from 'vitest';
import { type Cluster, pass, startCluster, until } from '../../harness/scenario/index.js';
import {
  addShard,
  agreed,
  restart,
  startShards,
  stateOf,
  statusAt,
} from '../../harness/scenario/shards.js';
import { backupOf } from '../../harness/sim/backups.js';

const one = { nodes: 1 };
const shared = { ...one, isShared: true };
const shard = async ({ leader }: Cluster, ...words: string[]) =>
  String(await leader.command('TGCACHE', 'SHARD', ...words));
const json = async (cluster: Cluster, ...words: string[]) =>
  JSON.parse(await shard(cluster, ...words));
const setUser = ({ leader }: Cluster, name: string, ...rules: string[]) =>
  leader.command('ACL', 'SETUSER', name, ...rules);
const password = (cluster: Cluster, text: string) =>
  setUser(cluster, 'app', 'on', 'resetpass', `>${text}`, '+@all', '~*');
const ordererAt = async ({ leader }: Cluster) => (await statusAt(leader)).orderingShard;
const via = ({ leader }: Cluster) => ['VIA', `127.0.0.1:${leader.port}`];

/** Returns for each cluster whether it accepts the login. */
function accept(clusters: readonly Cluster[], text: string, user = 'app'): Promise<boolean[]> {
  return Promise.all(
    clusters.map(async ({ leader }) => {
      const client = await leader.connect();
      return (await client.reply('AUTH', user, text).finally(() => client.close())) === 'OK';
    }),
  );
}

async function startAgain(cluster: Cluster): Promise<void> {
  await cluster.nodes[0]!.start();
  await cluster.ready();
}

it('a user, a token and a setting hold in all shards when the reply comes', async () => {
  const [a, b] = await startShards(2, shared);
  await password(b, 'first');
  expect(a.leader.machine.clusterSetting('user:app')).toContain('+@all');
  const token = String(await a.leader.command('TGCACHE', 'TOKEN', 'CREATE', 'app'));
  expect(b.leader.server.acl.tokenLogin(token)?.user.name).toBe('app');
  expect(await b.leader.command('TGCACHE', 'TOKEN', 'REVOKE', token.slice(0, 12))).toBe(1);
  expect(await a.leader.command('TGCACHE', 'TOKEN', 'LIST')).toEqual([]);
  await b.leader.command('CONFIG', 'SET', 'max-ttl', 60, 'maxkeys', 7);
  const limits = ({ leader }: Cluster) => leader.command('CONFIG', 'GET', 'max-ttl', 'maxkeys');
  expect(await limits(a)).toEqual(['max-ttl', '60', 'maxkeys', '0']);
  expect(await limits(b)).toEqual(['max-ttl', '60', 'maxkeys', '7']);
  expect(await statusAt(b.leader)).toMatchObject({
    sharesUsers: true,
    orderingShard: 'a',
    blockedUsers: [],
    differentUsers: [],
  });
});

it('a tool can send one change to all nodes at once, and no other change is lost', {
  tags: 'release',
}, async () => {
  const clusters = (await startShards(2, { isShared: true })).slice(0, 2);
  const nodes = clusters.flatMap((cluster) => cluster.nodes);
  const atAll = (words: (nth: number) => string[]) =>
    Promise.all(nodes.map((node, nth) => node.command('ACL', ...words(nth))));
  await atAll((nth) => ['SETUSER', 'app', 'on', '>old', '>new', `~key${nth}`]);
  await atAll(() => ['SETUSER', 'app', '<old', '(~other +get)']);
  const lists = await atAll(() => ['LIST']);
  expect(new Set(lists.map(String)).size).toBe(1);
  expect(String(lists[0]).match(/~key\d|~other/g)).toHaveLength(nodes.length + 1);
  expect(await accept(clusters, 'old')).toEqual([false, false]);
  await expect(setUser(clusters[0]!, 'app', '<typo')).rejects.toThrow('does not exist');
  expect((await atAll(() => ['DELUSER', 'app'])).sort()).toEqual([0, 0, 0, 0, 0, 1]);
  expect(nodes[0]!.machine.clusterSettings('last-rules:')).toEqual([]);
});

it('a shard that is down is named, also when the command is repeated, and follows', {
  tags: 'release',
}, async () => {
  const [a] = await startShards(1, shared);
  const many = Array.from({ length: 33 }, (_, nth) => `u${nth}`);
  for (const name of many) await setUser(a, name, '(+get)');
  const [b, c] = [await startCluster({ ...one, seed: 2 }), await startCluster({ ...one, seed: 3 })];
  await addShard(a, b, 'b');
  await addShard(a, c, 'c');
  await agreed([a, b, c]);
  await password(a, 'first');
  c.leader.crash();
  for (let repeats = 0; repeats < 2; repeats++) {
    await expect(b.leader.command('ACL', 'DELUSER', 'app')).rejects.toThrow(
      /^UNCERTAIN the change is stored, but not confirmed by the shard c; it will follow/,
    );
  }
  expect(await accept([a, b], 'first')).toEqual([false, false]);
  // This is more than the last changes remember, so the shard needs the whole state.
  await expect(a.leader.command('ACL', 'DELUSER', ...many)).rejects.toThrow('it will follow');
  await b.leader.command('CONFIG', 'SET', 'maxkeys', 100);
  await startAgain(c);
  await until(() => c.leader.machine.clusterSetting('user:app') === null);
  expect(await c.leader.command('ACL', 'USERS')).toEqual(['default']);
  expect(await b.leader.command('ACL', 'DELUSER', 'app')).toBe(0);
});

it('without the ordering shard a user can be blocked, until that is lifted', {
  tags: 'release',
}, async () => {
  const [a, b, c] = await startShards(3, shared);
  await password(a, 'first');
  const token = String(await a.leader.command('TGCACHE', 'TOKEN', 'CREATE', 'app'));
  const client = await c.leader.connect();
  await client.call('AUTH', 'app', 'first');
  await expect(client.call('TGCACHE', 'SHARD', 'BLOCK', 'default')).rejects.toThrow('NOPERM');
  a.leader.crash();
  await expect(setUser(b, 'app', 'off')).rejects.toThrow(
    /^CLUSTERDOWN nothing was changed, because the shard a orders .* shard block/,
  );
  await expect(shard(b, 'BLOCK', 'typo')).rejects.toThrow('no user');
  await expect(shard(b, 'BLOCK', 'default')).rejects.toThrow('cannot block itself');
  expect((await json(b, 'BLOCK', 'app')).missing).toMatchObject([{ name: 'a' }]);
  expect(await accept([b, c], 'first')).toEqual([false, false]);
  await expect(client.call('PING')).rejects.toThrow();
  expect(c.leader.server.acl.tokenLogin(token)).toBeNull();
  await startAgain(a);
  await until(() => a.leader.machine.clusterSetting('blocked-users') !== null);
  await a.leader.command('ACL', 'DELUSER', 'app');
  await password(c, 'second');
  expect(await accept([a, b, c], 'second')).toEqual([false, false, false]);
  expect((await statusAt(a.leader)).blockedUsers).toEqual(['app']);
  expect(await json(c, 'UNBLOCK', 'app')).toEqual({ missing: [] });
  expect(await accept([a, b, c], 'second')).toEqual([true, true, true]);
});

it('another shard takes the ordering role with the newest state that answers', {
  tags: 'release',
}, async () => {
  const [a, b, c] = await startShards(3, shared);
  await password(a, 'first');
  c.leader.crash();
  await expect(password(a, 'second')).rejects.toThrow('UNCERTAIN');
  a.leader.crash();
  await expect(shard(b, 'APPOINT')).rejects.toThrow('all but the ordering shard must answer');
  await startAgain(c);
  expect((await json(c, 'APPOINT')).missing).toMatchObject([{ name: 'a' }]);
  expect(await accept([b, c], 'second')).toEqual([true, true]);
  await expect(password(b, 'third')).rejects.toThrow('not confirmed by the shard a');
  await startAgain(a);
  await until(() => a.leader.machine.clusterSetting('sharing')!.includes(stateOf(c).id));
  expect(await accept([a], 'third')).toEqual([true]);
  await password(a, 'fourth');
  expect(await ordererAt(a)).toBe('c');
});

it('the role is passed on when its shard leaves or is lost', { tags: 'release' }, async () => {
  const [a, b, c] = await startShards(3, shared);
  await shard(c, 'APPOINT');
  await shard(c, 'LEAVE');
  await expect(password(c, 'never')).rejects.toThrow('this shard was removed');
  expect(await json(c, 'UNBLOCK', 'default')).toEqual({ missing: [], isAlone: true });
  await agreed([a, b, c]);
  await password(b, 'first');
  await shard(a, 'APPOINT');
  a.leader.crash();
  expect((await json(b, 'REPAIR', 'LOST', 'a')).waitsFor).toBeNull();
  await password(b, 'second');
  expect(await ordererAt(b)).toBe('b');
  await shard(b, 'BLOCK', 'app');
  await expect(shard(b, 'DISABLE')).rejects.toThrow('shard unblock');
  await shard(b, 'UNBLOCK', 'app');
  await shard(b, 'DISABLE');
  await password(b, 'third');
  await shard(b, 'ENABLE', 'b');
  expect(await statusAt(b.leader)).toMatchObject({ sharesUsers: false, orderingShard: null });
});

it('a restored shard serves with the newest users, also if it has ordered them', {
  tags: 'release',
}, async () => {
  const [a, b] = await startShards(2, shared);
  await password(a, 'first');
  await setUser(a, 'other', 'on', 'nopass');
  const backup = backupOf(a.leader.sim);
  await password(a, 'second');
  await shard(b, 'BLOCK', 'other');
  await restart(a, backup);
  await expect(password(a, 'never')).rejects.toThrow('shard repair');
  await expect(password(b, 'never')).rejects.toThrow(/^CLUSTERDOWN .* shard repair/);
  expect((await json(a, 'PLAN')).shards[0].hasOldUsers).toBeUndefined();
  expect((await json(a, 'REPAIR')).waitsFor).toBeNull();
  expect(await accept([a], 'first')).toEqual([false]);
  expect(await accept([a], 'any', 'other')).toEqual([false]);
  await password(b, 'third');
  expect(await accept([a, b], 'third')).toEqual([true, true]);
  expect(await ordererAt(b)).toBe('a');
});

it('if all shards are restored, the newest backup counts, and the plan says so', {
  tags: 'release',
}, async () => {
  const [a, b] = await startShards(2, one);
  const older = backupOf(a.leader.sim);
  await shard(a, 'SHARE');
  await password(a, 'first');
  const newer = backupOf(b.leader.sim);
  await password(a, 'second');
  a.leader.crash();
  await restart(b, newer);
  await restart(a, older);
  expect((await json(a, 'PLAN', ...via(b))).shards[0].hasOldUsers).toBe(true);
  for (const cluster of [a, b]) expect((await json(cluster, 'REPAIR')).waitsFor).toBeNull();
  expect(await accept([a, b], 'first')).toEqual([true, true]);
  await password(b, 'third');
});

it('an emptied shard and a new one get the tokens and blocks too', {
  tags: 'release',
}, async () => {
  const [a, b] = await startShards(2, shared);
  await password(a, 'first');
  await a.leader.command('TGCACHE', 'TOKEN', 'CREATE', 'app');
  await shard(a, 'BLOCK', 'app');
  const { id } = stateOf(b);
  await restart(b, null, { 'shard-name': 'b' });
  await shard(b, 'REJOIN', id, await shard(a, 'INVITE'));
  await shard(b, 'REPAIR');
  const c = await startCluster({ ...one, seed: 3 });
  await setUser(c, 'stranger', 'on');
  await c.leader.command('TGCACHE', 'TOKEN', 'CREATE', 'stranger');
  await addShard(b, c, 'c');
  for (const { leader } of [b, c]) {
    expect(leader.machine.clusterSettings('token:')).toEqual(
      a.leader.machine.clusterSettings('token:'),
    );
    expect((await statusAt(leader)).blockedUsers).toEqual(['app']);
  }
});

it('shards that differ are shown what sharing changes, and stay as they are until then', {
  tags: 'release',
}, async () => {
  const [a, b] = await startShards(2, one);
  await password(a, 'first');
  await setUser(a, 'reader');
  await password(b, 'other');
  await setUser(b, 'stranger');
  await b.leader.command('CONFIG', 'SET', 'notify-keyspace-events', 'Ex');
  await expect(shard(a, 'BLOCK', 'app')).rejects.toThrow('shard share');
  const changes = {
    name: 'b',
    added: ['the user reader'],
    removed: ['the user stranger'],
    replaced: ['the setting notify-keyspace-events', 'the user app'],
  };
  expect(await json(a, 'SHARE', 'DRYRUN')).toEqual({ wasShared: false, shards: [changes] });
  await pass(3000);
  expect(await accept([a, b], 'other')).toEqual([false, true]);
  await shard(a, 'SHARE');
  expect(await accept([a, b], 'first')).toEqual([true, true]);
  expect(await b.leader.command('ACL', 'USERS')).toEqual(['app', 'default', 'reader']);
  expect(await b.leader.command('CONFIG', 'GET', 'notify-keyspace-events')).toContain('');
  expect(await json(b, 'SHARE')).toEqual({ wasShared: true, shards: [] });
});

it('a transaction cannot change a shared setting at one node only', async () => {
  const [a] = await startShards(2, shared);
  const client = await a.leader.connect();
  const set = ['CONFIG', 'SET', 'notify-keyspace-events', 'Ex'];
  const replies = await client.pipeline([['MULTI'], set, ['EXEC']]);
  expect(String(replies[2])).toContain('cannot be changed in a transaction');
  expect(await client.call('CONFIG', 'GET', 'notify-keyspace-events')).toContain('');
});

it('requirepass must be equal, and CONFIG SET then changes it in all shards', {
  tags: 'release',
}, async () => {
  const [a, b] = await startShards(2, one);
  const client = await b.leader.connect();
  await client.call('CONFIG', 'SET', 'requirepass', 'own');
  await expect(shard(a, 'SHARE')).rejects.toThrow('the shard b has another requirepass');
  await client.call('CONFIG', 'SET', 'requirepass', '');
  await shard(a, 'SHARE');
  await client.call('CONFIG', 'SET', 'requirepass', 'first');
  expect(await accept([a, b], 'first', 'default')).toEqual([true, true]);
  await client.call('CONFIG', 'SET', 'requirepass', 'second');
  expect(await accept([a, b], 'first', 'default')).toEqual([false, false]);
});

it('a requirepass that is refused never counts, also if it is sent twice', {
  tags: 'release',
}, async () => {
  const [a, b] = await startShards(2, shared);
  const clients = [await b.leader.connect(), await b.leader.connect()];
  a.leader.crash();
  const replies = clients.map((client) => client.reply('CONFIG', 'SET', 'requirepass', 'new'));
  await pass(100);
  expect(b.leader.server.acl.defaultIsOpen).toBe(true);
  for (const reply of replies) expect(String(await reply)).toContain('nothing was changed');
  expect(b.leader.server.acl.defaultIsOpen).toBe(true);
});

it('a new shard keeps no token of a user that it loses', { tags: 'release' }, async () => {
  const [a] = await startShards(1, one);
  await password(a, 'first');
  const b = await startCluster({ ...one, seed: 2 });
  const tokens: string[] = [];
  for (const user of ['app', 'default', 'stranger']) {
    await setUser(b, user, 'on');
    tokens.push(String(await b.leader.command('TGCACHE', 'TOKEN', 'CREATE', user)));
  }
  await addShard(a, b, 'b');
  await setUser(b, 'stranger', 'on');
  const users = tokens.map((token) => b.leader.server.acl.tokenLogin(token)?.user.name);
  expect(users).toEqual(['app', 'default', undefined]);
});
