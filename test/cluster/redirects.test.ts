/** `follower-writes redirect`: where followers send clients that write. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ask } from '../../cmd/resp-client.js';
import { full } from '../full.js';
import { TestCluster, waitFor } from '../system/harness.js';

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await TestCluster.start({ nodes: full ? 5 : 3, set: ['follower-writes=redirect'] });
});
afterAll(() => cluster?.destroy());

function told(id: string, ...words: string[]): Promise<string> {
  return cluster.command(id, ...words).then(String, (error: Error) => error.message);
}

/** The nodes that a command goes through, one MOVED after the other, until one carries it out. */
async function path(from: string, ...words: string[]): Promise<string[]> {
  const visited = [from];
  while (visited.length <= cluster.ids.length) {
    const answer = await told(visited.at(-1)!, ...words);
    const moved = /^MOVED \d+ 127\.0\.0\.1:(\d+)$/.exec(answer);
    if (moved === null) {
      expect(answer).toBe('OK');
      return visited;
    }
    visited.push(cluster.ids.find((id) => cluster.port(id) === Number(moved[1]))!);
  }
  throw new Error(`${words} goes round in circles: ${visited}`);
}

describe('redirects', () => {
  it.runIf(full)('requirement 35: names the leader; without one: CLUSTERDOWN', async () => {
    const pathsLeadTo = async (leader: string) => {
      for (const id of cluster.ids) {
        expect(await path(id, 'SET', 'k', id)).toEqual(id === leader ? [id] : [id, leader]);
      }
    };
    const first = await cluster.ready();
    await pathsLeadTo(first);
    await cluster.kill(first);
    const second = await cluster.leader();
    cluster.restart(first);
    await cluster.ready();
    expect(await cluster.leader()).toBe(second);
    await pathsLeadTo(second);
    const down = [second, ...(await cluster.followers()).slice(0, 2)];
    await Promise.all(down.map((id) => cluster.kill(id)));
    // An answer comes at all: a command that waits longer than its bound would reject otherwise.
    for (const id of cluster.ids.filter((one) => !down.includes(one))) {
      await waitFor('CLUSTERDOWN', async () =>
        (await told(id, 'SET', 'k', 'x')).startsWith('CLUSTERDOWN') ? true : null,
      );
      expect(await told(id, 'GET', 'k')).toMatch(/^CLUSTERDOWN/);
    }
    for (const id of down) cluster.restart(id);
    await cluster.ready();
  });

  it('requirement 41: a follower redirects writes, and WATCH, which prepares them', async () => {
    const leader = await cluster.leader();
    await cluster.command(leader, 'SET', 'k', 'v');
    for (const id of await cluster.followers()) {
      const commands = [['GET', 'k'], ['READONLY'], ['WATCH', 'k'], ['GET', 'k'], ['DEL', 'k']];
      const address = cluster.address(id);
      const replies = await ask({ address, password: '', commands, timeoutMs: 5000 });
      const moved = expect.stringMatching(new RegExp(`^MOVED .*:${cluster.port(leader)}$`));
      const shown = replies.map((reply) => (reply instanceof Error ? reply.message : reply));
      expect(shown).toEqual(['v', 'OK', moved, 'v', moved]);
    }
  });

  it('does not redirect SCRIPT LOAD and FLUSH, which clients send to each node', async () => {
    const leader = await cluster.leader();
    const others = await cluster.followers();
    for (const id of others) {
      const sha = await told(id, 'SCRIPT', 'LOAD', `return '${id}'`);
      expect(await told(leader, 'EVALSHA', sha, '0')).toBe(id);
      expect(await told(others[0]!, 'EVALSHA_RO', sha, '0')).toBe(id);
      expect(await told(id, 'SCRIPT', 'FLUSH')).toBe('OK');
      expect(await told(leader, 'EVALSHA', sha, '0')).toMatch(/^NOSCRIPT /);
    }
  });

  it('requirement 36: a pipeline is answered in order and reads its own writes', async () => {
    const address = cluster.address(await cluster.leader());
    const rounds = Array.from({ length: 500 }, (_, at) => String(at));
    const commands = rounds.flatMap((at) => [
      ['SET', 'k', at],
      ['GET', 'k'],
      ['ECHO', at],
      ['APPEND', 'k', 'x'],
      ['STRLEN', 'k'],
    ]);
    const replies = await ask({ address, password: '', commands, timeoutMs: 20_000 });
    expect(replies).toEqual(rounds.flatMap((at) => ['OK', at, at, at.length + 1, at.length + 1]));
  });
});
