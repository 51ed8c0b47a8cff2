/**
 * Commands that wait when their client disconnects must not run, because the client sends them
 * again.
 */
import { describe, expect, it } from 'vitest';
import {
  type Client,
  type Cluster,
  encode,
  pass,
  type ScenarioNode,
  startCluster,
  startNode,
  until,
} from '../../harness/scenario/index.js';
import { cutOff, parkedAt, pendingAt } from '../../harness/scenario/situations.js';

let node: ScenarioNode;

async function ask(client: Client, ...words: string[]): Promise<string> {
  client.received = '';
  client.send(encode(...words));
  await client.until(() => client.received.endsWith('\r\n'));
  return client.received;
}

/** A client whose INCR has to wait. */
async function waiting(): Promise<Client> {
  const client = await node.connect();
  client.send(encode('INCR', 'n').repeat(2));
  await until(() => parkedAt(node).length === 1);
  return client;
}

describe('a command that waits dies with its connection', () => {
  it.each([
    [
      'CLUSTERDOWN',
      (cluster: Cluster) => cutOff(cluster, node),
      (cluster: Cluster) => cluster.heal(),
    ],
    ['TRYAGAIN', () => node.parts.holds.hold(), () => node.parts.holds.release()],
  ])('while the answer would be %s', async (code, begin, end) => {
    const cluster = await startCluster();
    node = cluster.leader;
    await begin(cluster);
    const client = await waiting();
    client.socket.end();
    // A client that has only stopped sending still receives the reply.
    expect(await client.rest()).toMatch(new RegExp(`^(-${code} .*\r\n){2}$`));
    end(cluster);
    expect(await node.command('INCR', 'n')).toBe(1);
  });

  it('is refused once, also while an answer before it is still on its way', async () => {
    node = await startNode();
    const client = await node.connect();
    node.disk.hold();
    client.send(encode('SET', 'k', 'v'));
    await until(() => pendingAt(node) === 1);
    node.parts.holds.hold();
    client.send(encode('INCR', 'n'));
    await until(() => parkedAt(node).length === 1);
    client.socket.end();
    await until(() => parkedAt(node).length === 0);
    // Commands that still waited would be tried again now.
    node.parts.holds.release();
    await pass(10);
    node.disk.release();
    expect(await client.rest()).toMatch(/^\+OK\r\n-TRYAGAIN .*\r\n$/);
    expect(await node.command('EXISTS', 'n')).toBe(0);
  });

  it('while CLIENT PAUSE holds it', async () => {
    node = await startNode();
    const other = await node.connect();
    expect(await ask(other, 'CLIENT', 'PAUSE', '100000', 'WRITE')).toBe('+OK\r\n');
    const client = await waiting();
    client.socket.end();
    await client.until(() => client.closed);
    expect(await ask(other, 'CLIENT', 'UNPAUSE')).toBe('+OK\r\n');
    expect(await ask(other, 'INCR', 'n')).toBe(':1\r\n');
    other.close();
  });
});

it('what can be done at once is done for who sends and ends (printf ... | nc)', async () => {
  node = await startNode();
  const client = await node.connect();
  client.send(encode('INCR', 'n').repeat(2));
  client.socket.end();
  expect(await client.rest()).toBe(':1\r\n:2\r\n');
});

it("a client that gives up during a failover doesn't fail other writes in its batch", async () => {
  const cluster = await startCluster();
  // One follower becomes the leader and logs its batch itself, and the other sends it again.
  const { leader, followers } = cluster;
  const impatient = await Promise.all(followers.map((each) => each.connect()));
  const patient = await Promise.all(followers.map((each) => each.connect()));
  await pass(100);
  leader.pause();
  for (const each of followers) each.pause();
  for (const client of impatient) client.send(encode('INCR', 'abandoned'));
  const replies = patient.map((client, at) =>
    client.pipeline([
      ['INCR', at],
      ['GET', at],
    ]),
  );
  await pass(20);
  for (const each of followers) each.resume();
  await pass(200);
  for (const client of impatient) client.close();
  for (const reply of replies) expect(await reply).toEqual([1, '1']);
  expect(await followers[0]!.command('GET', 'abandoned')).toBeNull();
});
