/** A command with several keys takes from the first one that has elements. */
import { describe, expect, it } from 'vitest';
import { type Cluster, pass, startCluster } from '../../harness/scenario/index.js';

const words = (line: string) => line.split(' ');

/** Lets a client wait at a follower until the leader knows of it. */
async function worker(cluster: Cluster, line: string) {
  const reply = (await cluster.node('n2').connect()).reply(...words(line));
  await pass(20);
  return { reply };
}

async function together(cluster: Cluster, ...lines: string[]): Promise<void> {
  const client = await cluster.leader.connect();
  await client.pipeline([['MULTI'], ...lines.map(words), ['EXEC']]);
}

describe('a pop on several keys', () => {
  it('each pop prefers its first key after a transaction that fills the last first', async () => {
    const cluster = await startCluster();
    for (const [pop, add] of [
      ['BLPOP high low 0', 'RPUSH'],
      ['BRPOP high low 0', 'RPUSH'],
      ['BLMPOP 0 2 high low LEFT', 'RPUSH'],
      ['BZPOPMIN high low 0', 'ZADD'],
      ['BZPOPMAX high low 0', 'ZADD'],
      ['BZMPOP 0 2 high low MIN', 'ZADD'],
    ] as const) {
      const { reply } = await worker(cluster, pop);
      await together(cluster, `${add} low 1 l`, `${add} high 1 h`);
      expect(((await reply) as unknown[])[0], pop).toBe('high');
      await cluster.leader.command('DEL', 'high', 'low');
    }
  });

  it('a push to the second key directly after one to the first does not overtake it', async () => {
    const cluster = await startCluster();
    const { reply } = await worker(cluster, 'BLPOP high low 0');
    const script = ['EVAL', "redis.call('RPUSH', 'high', 'h')", '0'];
    await (await cluster.leader.connect()).pipeline([script, words('RPUSH low l')]);
    expect(await reply).toEqual(['high', 'h']);
  });
});

it('workers keep their order when an earlier one takes from another key', async () => {
  const cluster = await startCluster();
  const first = await worker(cluster, 'BLPOP high low 0');
  const second = await worker(cluster, 'BLPOP low 0');
  const third = await worker(cluster, 'BLPOP high low 0.5');
  await together(cluster, 'RPUSH low l', 'RPUSH high h');
  const replies = await Promise.all([first.reply, second.reply, third.reply]);
  expect(replies).toEqual([['high', 'h'], ['low', 'l'], null]);
});

it('a value of another type ends no wait, and hides no later key that is filled', async () => {
  const cluster = await startCluster();
  const { reply } = await worker(cluster, 'BLPOP a b c 0');
  await cluster.leader.command('SET', 'c', 'text');
  await expect(cluster.leader.command('RPUSH', 'c', 'job')).rejects.toThrow('WRONGTYPE');
  await cluster.leader.command('RPUSH', 'b', 'job');
  expect(await reply).toEqual(['b', 'job']);
});

it('a key that a worker fills again serves its next worker before other keys do', async () => {
  const cluster = await startCluster();
  const lines = ['BLMOVE a a LEFT LEFT 0', 'BLMOVE a c LEFT LEFT 0', 'BLPOP a b 0', 'BLPOP c 0'];
  const replies = [];
  for (const line of lines) replies.push((await worker(cluster, line)).reply);
  await together(cluster, 'RPUSH a 1', 'RPUSH b 2');
  expect(await Promise.all(replies)).toEqual(['1', '1', ['b', '2'], ['c', '1']]);
});
