import type { Redis } from 'ioredis';
import { describe, expect, it } from 'vitest';
import {
  type Cluster,
  pass,
  type ScenarioNode,
  startCluster,
} from '../../harness/scenario/index.js';

let cluster: Cluster;
let node: ScenarioNode;
let redis: Redis;

async function start(nodes: number): Promise<void> {
  cluster = await startCluster({ nodes });
  node = cluster.leader;
  redis = node.ioredis();
}

const tgcache = (...words: string[]) => redis.call('TGCACHE', ...words);
const members = async () => (await tgcache('MEMBER', 'LIST')) as string[][];

describe('TGCACHE MEMBER', () => {
  it('hands each change over and answers with what became of it', async () => {
    await start(1);
    const add = async (...words: string[]) => {
      const { id, peerAddress } = cluster.place();
      return tgcache('member', 'add', id, peerAddress, ...words);
    };
    expect(await add('learner')).toBe('OK n2 is a learner');
    expect(await add('SPARE')).toBe('OK n3 is a spare, which replaces a lost member');
    expect(await add()).toBe('OK n4 is a learner; it becomes a voter once it has caught up');
    await expect(tgcache('MEMBER', 'PROMOTE', 'n2')).rejects.toThrow(
      'TRYAGAIN n2 has not caught up',
    );
    await cluster.node('n2').start();
    await cluster.ready();
    await pass(2000);
    expect(await tgcache('MEMBER', 'PROMOTE', 'n2')).toBe('OK n2 is a voter');
    expect(await tgcache('MEMBER', 'REMOVE', 'n4')).toBe('OK n4 is no longer a member');
    expect((await members()).map((row) => `${row[1]} ${row[3]}`)).toEqual([
      'n1 leader',
      'n2 follower',
      'n3 learner',
    ]);
  });

  it('gives one reply whatever the name that it repeats', async () => {
    await start(1);
    const replies = await Promise.all([tgcache('MEMBER', 'REMOVE', 'n9\r\n+OK'), redis.ping()]);
    expect(replies).toEqual(['OK n9  +OK is not a member', 'PONG']);
  });

  it('lists the members, elsewhere than at the leader only after READONLY', async () => {
    await start(2);
    await tgcache('MEMBER', 'ADD', 'n4', '127.0.0.1:17004', 'LEARNER');
    await tgcache('MEMBER', 'ADD', 'n5', '127.0.0.1:17005', 'SPARE');
    expect((await members()).map((row) => row.slice(0, 6))).toEqual([
      ['id', 'n1', 'role', 'leader', 'promotion', ''],
      ['id', 'n2', 'role', 'follower', 'promotion', ''],
      ['id', 'n4', 'role', 'learner', 'promotion', 'manual'],
      ['id', 'n5', 'role', 'learner', 'promotion', 'spare'],
    ]);
    await cluster.changeLeader();
    await expect(tgcache('MEMBER', 'LIST')).rejects.toThrow('MOVED 0 127.0.0.1:7002');
    await expect(tgcache('MEMBER', 'REMOVE', 'n4')).rejects.toThrow('MOVED 0 127.0.0.1:7002');
    await redis.readonly();
    expect(await members()).toHaveLength(4);
  });

  it.each([
    ['MEMBER', 'LIST', 'x'],
    ['MEMBER', 'ADD', 'n4'],
    ['MEMBER', 'ADD', 'n4', '127.0.0.1:1', 'VOTER'],
    ['MEMBER', 'PROMOTE'],
    ['MEMBER', 'NONSENSE', 'n4'],
    ['TRANSFER-LEADER', 'n1', 'n2'],
  ])('refuses %s %s %s', async (...words) => {
    await start(1);
    await expect(tgcache(...words)).rejects.toThrow('ERR syntax error');
    expect(await members()).toHaveLength(1);
  });
});

describe('TGCACHE TRANSFER-LEADER', () => {
  it('names the heir, or leaves the choice', async () => {
    await start(3);
    await tgcache('transfer-leader', 'n3');
    expect((await cluster.ready()).id).toBe('n3');
    await cluster.leader.command('TGCACHE', 'TRANSFER-LEADER');
    expect((await cluster.ready()).id).not.toBe('n3');
  });

  it('says what it wants inside a transaction: it is refused', async () => {
    await start(2);
    await redis.multi({ pipeline: false });
    await expect(tgcache('TRANSFER-LEADER')).rejects.toThrow('not allowed inside a transaction');
    await pass(1000);
    expect(cluster.leader).toBe(node);
  });
});
