/** Operations at a follower wait for what the nodes have to learn, instead of TRYAGAIN. */
import { describe, expect, it } from 'vitest';
import { quietCluster } from '../../harness/sim/quiet-cluster.js';
import { ErrorReply } from '../../harness/sim/resp.js';
import type { SimNode } from '../../harness/sim/sim-node.js';

/** The default of `election-timeout-ms`. */
const electionMs = 1000;
const loops = "local done repeat done = redis.call('SET', KEYS[1], 'x') until done return done";

const writes: readonly [string, readonly string[]][] = [
  ['a short command', ['set', 'k', 'v']],
  ['a command that may take long', ['eval', loops, '1', 'k']],
  ['a long value', ['set', 'k', 'x'.repeat(300_000)]],
];

describe.each(writes)('%s at a follower', (_, words) => {
  it('is executed while users change', async () => {
    const { leader, followers, scheduler, client } = await quietCluster();
    const [operator, writer] = [client(leader), client(followers[0]!)];
    const count = 60;
    for (let round = 0; round < count; round++) {
      if (round % 4 === 0) operator.send('acl', 'setuser', 'u', 'on', `~${round}`);
      writer.send(...words);
      await scheduler.run(scheduler.now + 2);
    }
    expect(await writer.replies()).toEqual(Array(count).fill('OK'));
    expect(await operator.replies()).toEqual(Array(count / 4).fill('OK'));
  });

  it('is executed if the follower lags and does not know the users', {
    tags: 'release',
  }, async () => {
    const { leader, followers, scheduler, client } = await quietCluster();
    const [follower] = followers as [SimNode];
    const [operator, writer] = [client(leader), client(follower)];
    follower.pause();
    for (let round = 0; round < 100; round++) {
      operator.send('acl', 'setuser', 'u', 'reset', 'on', `~${round}`);
      await scheduler.run(scheduler.now + 20);
    }
    expect(await operator.replies()).toEqual(Array(100).fill('OK'));
    follower.resume();
    writer.send(...words);
    expect(await writer.replies()).toEqual(['OK']);
  });
});

it('a read at a follower waits as long as a new leader may need', async () => {
  const { leader, followers, scheduler, client } = await quietCluster();
  const [follower, other] = followers as [SimNode, SimNode];
  const reader = client(follower);
  for (const node of [leader, other]) node.pause();
  reader.send('get', 'k');
  await scheduler.run(scheduler.now + 2.5 * electionMs);
  for (const node of [leader, other]) node.resume();
  expect(await reader.replies()).toEqual([null]);
});

it('a leader with waiting clients takes a long element from a follower', async () => {
  const { leader, followers, scheduler, client } = await quietCluster();
  const [atLeader, atFollower] = [client(leader), client(followers[0]!)];
  const element = 'x'.repeat(300_000);
  atLeader.send('blpop', 'queue', '0');
  await scheduler.run(scheduler.now + 100);
  atFollower.send('rpush', 'queue', element);
  expect(await atFollower.replies()).toEqual(['1']);
  expect(await atLeader.replies()).toEqual([['queue', element]]);
});

it('a follower refuses a write for lack of memory only if its state is up to date', async () => {
  const { leader, followers, scheduler, links, client } = await quietCluster();
  const [atLeader, atFollower] = [client(leader), client(followers[0]!)];
  atLeader.send('config', 'set', 'maxmemory', '1000000', 'maxmemory-policy', 'noeviction');
  atLeader.send('set', 'large', 'x'.repeat(990_000));
  atLeader.send('set', 'other', 'x'.repeat(20_000));
  expect(await atLeader.replies()).toEqual(['OK', 'OK', 'OK']);
  await scheduler.run(scheduler.now + 500);
  atFollower.send('set', 'k', 'v');
  expect(await atFollower.replies()).toEqual([new ErrorReply(expect.stringMatching(/^OOM /))]);
  // The follower learns late of what the leader has acknowledged.
  links.clog(leader.id, followers[0]!.id, 300);
  atLeader.send('del', 'large');
  expect(await atLeader.replies()).toEqual(['1']);
  atFollower.send('set', 'k', 'v');
  expect(await atFollower.replies()).toEqual(['OK']);
});
