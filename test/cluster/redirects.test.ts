/** `follower-writes redirect`: where followers send clients that write. */
import { beforeAll, describe, expect, it } from 'vitest';
import {
  type Cluster,
  type ScenarioNode,
  startCluster,
  waitFor,
} from '../harness/scenario/index.js';

let cluster: Cluster;
beforeAll(async () => {
  cluster = await startCluster({ nodes: 5, set: { 'follower-writes': 'redirect' } });
});

function told(node: ScenarioNode, ...words: string[]): Promise<string> {
  return node.command(...words).then(String, (error: Error) => error.message);
}

/** The nodes that a command goes through, one MOVED after the other, until one carries it out. */
async function path(from: ScenarioNode, ...words: string[]): Promise<ScenarioNode[]> {
  const visited = [from];
  while (visited.length <= cluster.nodes.length) {
    const answer = await told(visited.at(-1)!, ...words);
    const moved = /^MOVED \d+ 127\.0\.0\.1:(\d+)$/.exec(answer);
    if (moved === null) {
      expect(answer).toBe('OK');
      return visited;
    }
    visited.push(cluster.nodes.find((node) => node.port === Number(moved[1]))!);
  }
  throw new Error(`${words} goes round in circles: ${visited.map(({ id }) => id)}`);
}

describe('redirects', () => {
  it('requirement 35: names the leader; without one: CLUSTERDOWN', async () => {
    const pathsLeadTo = async (leader: ScenarioNode) => {
      for (const node of cluster.nodes) {
        const visited = (await path(node, 'SET', 'k', node.id)).map(({ id }) => id);
        expect(visited).toEqual(node === leader ? [node.id] : [node.id, leader.id]);
      }
    };
    const first = await cluster.ready();
    await pathsLeadTo(first);
    first.crash();
    const second = await cluster.ready();
    await first.start();
    await cluster.ready();
    expect(cluster.leader).toBe(second);
    await pathsLeadTo(second);
    const down = [second, ...cluster.followers.slice(0, 2)];
    for (const node of down) node.crash();
    // An answer comes at all: a command that waits longer than its bound would reject otherwise.
    for (const node of cluster.nodes.filter((one) => !down.includes(one))) {
      await waitFor('CLUSTERDOWN', async () =>
        (await told(node, 'SET', 'k', 'x')).startsWith('CLUSTERDOWN') ? true : null,
      );
      expect(await told(node, 'GET', 'k')).toMatch(/^CLUSTERDOWN/);
    }
    for (const node of down) await node.start();
    await cluster.ready();
  });

  it('requirement 41: a follower redirects writes, and WATCH, which prepares them', async () => {
    const leader = cluster.leader;
    await leader.command('SET', 'k', 'v');
    for (const node of cluster.followers) {
      const commands = [['GET', 'k'], ['READONLY'], ['WATCH', 'k'], ['GET', 'k'], ['DEL', 'k']];
      const replies = await (await node.connect()).pipeline(commands);
      const moved = expect.stringMatching(new RegExp(`^MOVED .*:${leader.port}$`));
      const shown = replies.map((reply) => (reply instanceof Error ? reply.message : reply));
      expect(shown).toEqual(['v', 'OK', moved, 'v', moved]);
    }
  });

  it('does not redirect SCRIPT LOAD and FLUSH, which clients send to each node', async () => {
    const leader = cluster.leader;
    const others = cluster.followers;
    for (const node of others) {
      const sha = await told(node, 'SCRIPT', 'LOAD', `return '${node.id}'`);
      expect(await told(leader, 'EVALSHA', sha, '0')).toBe(node.id);
      expect(await told(others[0]!, 'EVALSHA_RO', sha, '0')).toBe(node.id);
      expect(await told(node, 'SCRIPT', 'FLUSH')).toBe('OK');
      expect(await told(leader, 'EVALSHA', sha, '0')).toMatch(/^NOSCRIPT /);
    }
  });

  it('requirement 36: a pipeline is answered in order and reads its own writes', async () => {
    const rounds = Array.from({ length: 500 }, (_, at) => String(at));
    const commands = rounds.flatMap((at) => [
      ['SET', 'k', at],
      ['GET', 'k'],
      ['ECHO', at],
      ['APPEND', 'k', 'x'],
      ['STRLEN', 'k'],
    ]);
    const replies = await (await cluster.leader.connect()).pipeline(commands);
    expect(replies).toEqual(rounds.flatMap((at) => ['OK', at, at, at.length + 1, at.length + 1]));
  });
});
