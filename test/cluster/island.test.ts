/** A leader that is cut off with its clients: commands that it receives must not take effect. */
import { describe, expect, it } from 'vitest';
import { type ScenarioNode, startCluster, waitFor } from '../harness/scenario/index.js';

/** Returns the reply, or the reason why there was none. */
function told(node: ScenarioNode, ...words: string[]): Promise<string> {
  return node.command(...words).then(String, String);
}

describe('a leader cut off from all others', () => {
  it('requirements 15, 53: removes nobody, acknowledges nothing, and comes back', async () => {
    const cluster = await startCluster();
    const old = cluster.leader;
    const others = cluster.nodes.filter((node) => node !== old);
    await old.command('SET', 'k', 'old');
    cluster.isolate(old);
    // At once, while it does not know yet that it is alone, one by one and together.
    const answers = await Promise.all([
      ...others.map((node) => told(old, 'TGCACHE', 'MEMBER', 'REMOVE', node.id)),
      ...others.map((node) => told(old, 'TGCACHE', 'MEMBER', 'REMOVE', node.id)),
      told(old, 'SET', 'k', 'island'),
      told(old, 'GET', 'k'),
    ]);
    for (const answer of answers) expect(answer).toMatch(/Error/);
    const fresh = await cluster.ready();
    expect(await fresh.command('SET', 'k', 'new')).toBe('OK');
    await waitFor('the old one to step down', async () =>
      (await old.info('raft')).get('state') === 'leader' ? null : true,
    );
    // Asked again, now that it knows.
    for (const node of others) {
      expect(await told(old, 'TGCACHE', 'MEMBER', 'REMOVE', node.id)).toMatch(/Error/);
    }
    expect(await told(old, 'SET', 'k', 'island')).toMatch(/CLUSTERDOWN|MOVED/);
    cluster.heal();
    await cluster.ready();
    await cluster.equalDigest();
    for (const node of cluster.nodes) {
      expect((await node.info('raft')).get('voters')).toBe('n1,n2,n3');
    }
    expect(await cluster.leader.command('GET', 'k')).toBe('new');
  });
});
