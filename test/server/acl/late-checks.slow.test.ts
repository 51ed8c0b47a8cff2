/** Commands that arrive before their node knows the newest users. */
import { describe, expect, it, onTestFinished } from 'vitest';
import { pass, startCluster, startNode } from '../../harness/scenario/index.js';
import { useLimits } from '../../harness/sim/profile.js';
import { byTier } from '../../harness/tiers/by-tier.js';

const script = ['EVAL_RO', "return redis.call('GET', 'secret')", '0'];
const changing = new Error('TRYAGAIN users are being changed; the command was not executed');

describe.each([
  ['alone', [script]],
  ['in a transaction', [['MULTI'], script, ['EXEC']]],
])('a script that reads %s, at a follower that lags', (_, commands) => {
  async function afterChange(before: string, after: string) {
    const cluster = await startCluster({ nodes: 3 });
    const { leader } = cluster;
    const follower = cluster.followers[0]!;
    await leader.command('SET', 'secret', 'value');
    await leader.command('ACL', 'SETUSER', 'app', 'on', '>pw', '+@all', '&*', before);
    const client = await follower.connect();
    expect(await client.call('AUTH', 'app', 'pw')).toBe('OK');
    cluster.cut(leader, follower);
    expect(await leader.command('ACL', 'SETUSER', 'app', 'resetkeys', after)).toBe('OK');
    const replies = client.pipeline(commands);
    await pass(10);
    cluster.heal();
    const first = (await replies).at(-1);
    return { first, second: [(await client.pipeline(commands)).at(-1)].flat()[0] };
  }

  it.each(byTier({ quick: 1 }, ['~*', '~secret']))(
    'does not run with %s once that was taken',
    async (before) => {
      const { first, second } = await afterChange(before, '~other');
      expect(first).toEqual(changing);
      expect(String(second)).toContain("can't access at least one of the keys");
    },
  );

  it.each(['~*', '~secret'])('is not denied once %s was given', async (after) => {
    expect(await afterChange('~other', after)).toEqual({ first: changing, second: 'value' });
  });

  it('runs if the rights of its user are the same', async () => {
    const { first } = await afterChange('~secret', '~secret');
    expect([first].flat()).toEqual(['value']);
  });
});

describe('a transaction that begins while its node loads', () => {
  async function begun() {
    const node = await startNode();
    for (let round = 0; round < 400; round++) await node.command('INCR', 'count');
    onTestFinished(useLimits({ applyCommandsPerIterationMax: 1, waitMsMax: 0 }));
    node.crash();
    await node.start();
    const client = await node.connect();
    const replies = await client.pipeline([['MULTI'], ['SET', 'first', 'v']]);
    expect(String(replies[1])).toContain('LOADING');
    return { node, client };
  }

  it('is not executed in part when the rest arrives later', { tags: 'release' }, async () => {
    const { node, client } = await begun();
    await pass(5000);
    const replies = await client.pipeline([['SET', 'second', 'v'], ['EXEC']]);
    expect(await node.command('EXISTS', 'first', 'second')).toBe(0);
    expect(String(replies[1])).toContain('EXECABORT');
  });

  it('can be discarded', async () => {
    const { client } = await begun();
    expect(await client.call('DISCARD')).toBe('OK');
  });
});
