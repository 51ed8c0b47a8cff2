/** A shard that catches up ends the logins that it would have ended or refused, and no others. */

import { expect, it, onTestFinished } from 'vitest';
import {
  type Client,
  type Cluster,
  pass,
  startCluster,
  until,
} from '../../harness/scenario/index.js';
import { addShard, restart, startShards } from '../../harness/scenario/shards.js';
import { blockedAt } from '../../harness/scenario/situations.js';
import { backupOf } from '../../harness/sim/backups.js';
import { useLimits } from '../../harness/sim/profile.js';

const create = 'ACL SETUSER app on >old ~* +@all';
const rotate = 'ACL SETUSER app resetpass >new';
const send = ({ leader }: Cluster, line: string) =>
  leader.command(...line.split(' ')).catch(String);
const works = (client: Client) =>
  client.call('DBSIZE').then(
    () => true,
    () => false,
  );

async function start() {
  const [a, b] = await startShards(2, { nodes: 1, isShared: true, isSpread: true });
  await send(a, create);
  return [a, b] as const;
}

async function logIn({ leader }: Cluster): Promise<Client> {
  const client = await leader.connect();
  await client.call('AUTH', 'app', 'old');
  return client;
}

it('a new password ends no connection in healthy shards', async () => {
  const [a, b] = await start();
  const client = await logIn(b);
  expect(await send(a, rotate)).toBe('OK');
  await pass(2000);
  expect(await works(client)).toBe(true);
});

it('a repair ends the logins with a revoked password', { tags: 'release' }, async () => {
  const [a, b] = await start();
  const backup = backupOf(b.leader.sim);
  await send(a, rotate);
  await restart(b, backup);
  const [revoked, valid] = [await logIn(b), await b.leader.connect()];
  expect(await send(b, 'TGCACHE SHARD REPAIR')).not.toMatch(/^Error/);
  expect([await works(revoked), await works(valid)]).toEqual([false, true]);
});

it('a connection from before a join needs the password of the shards', {
  tags: 'release',
}, async () => {
  const [a] = await startShards(1, { nodes: 1, isShared: true });
  const b = await startCluster({ nodes: 1 });
  await send(b, create);
  await send(a, 'ACL SETUSER app on >new ~* +@all');
  const client = await logIn(b);
  await addShard(a, b, 'b');
  expect(await works(client)).toBe(false);
});

it('users that two shards both had keep their connections when sharing begins', {
  tags: 'release',
}, async () => {
  const [a, b] = await startShards(2, { nodes: 1, isSpread: true });
  await send(b, create);
  const client = await logIn(b);
  await send(a, create);
  for (const cluster of [a, b]) await send(cluster, rotate);
  expect(await send(a, 'TGCACHE SHARD SHARE')).not.toMatch(/^Error/);
  expect(await works(client)).toBe(true);
});

for (const [lines, expected] of [
  [[rotate], [true, false]],
  [['ACL SETUSER app off'], [true, false]],
  [['ACL SETUSER app >second'], [true, true]],
  [
    ['ACL DELUSER app', create],
    [false, false],
  ],
  [
    ['TGCACHE SHARD BLOCK app', 'TGCACHE SHARD UNBLOCK app'],
    [false, false],
  ],
] as const) {
  it(`logins from before and after a missed ${lines.join(', ')}`, { tags: 'release' }, async () => {
    const [a, b] = await start();
    const earlier = await logIn(b);
    await pass(100);
    const [here, there] = [a.leader, b.leader];
    there.pause();
    await pass(6000);
    for (const line of lines) await send(a, line);
    here.pause();
    there.resume();
    const later = await logIn(b);
    here.resume();
    await pass(5000);
    expect([await works(earlier), await works(later)]).toEqual(expected);
  });
}

for (const isAway of [false, true]) {
  it(`a logout ends its work in a shard that ${isAway ? 'was away' : 'answers'}`, {
    tags: 'release',
  }, async () => {
    const [{ leader: front }, { leader: owner }] = await start();
    const wait = async () => {
      const login = await front.http('POST', '/v1/login', {
        body: '{"user":"app","password":"old"}',
      });
      const cookie = login.headers['set-cookie']!.map((text) => text.split(';')[0]).join('; ');
      const answer = front.http('POST', '/', {
        agent: front.newAgent(),
        headers: { cookie },
        body: '["BLPOP","foo",0]',
      });
      await pass(100);
      return { cookie, answer };
    };
    const [ended, other] = [await wait(), await wait()];
    expect(blockedAt(owner).filter(({ user }) => user.name === 'app')).toHaveLength(2);
    if (isAway) owner.pause();
    const { status } = await front.http('POST', '/v1/logout', {
      headers: { cookie: ended.cookie },
    });
    expect(status).toBe(204);
    if (isAway) {
      owner.resume();
      await until(() => owner.machine.clusterSettings('shard-logout:').length > 0);
    }
    await owner.command('RPUSH', 'foo', 'job');
    expect(String((await other.answer).body)).toContain('job');
    expect(String((await ended.answer).body)).not.toContain('job');
  });
}

it('a follower that skips the deletion of a user with a snapshot ends its logins', {
  tags: 'release',
}, async () => {
  onTestFinished(useLimits({ logTailBytes: 0, logWindowBytesMax: 100_000 }));
  const cluster = await startCluster({ set: { 'snapshot-threshold-bytes': '64kb' } });
  await send(cluster, create);
  const away = cluster.node('n3');
  const client = await away.connect();
  await client.call('AUTH', 'app', 'old');
  const { machine } = away;
  cluster.isolate(away);
  await pass(10_000);
  for (const line of ['ACL DELUSER app', create]) await send(cluster, line);
  for (let round = 0; round < 20; round++) {
    await send(cluster, `SET k ${'x'.repeat(100_000)}`);
    await send(cluster, 'SAVE');
  }
  cluster.heal();
  await cluster.equalDigest();
  expect([away.machine === machine, await works(client)]).toEqual([false, false]);
});
