/** Which clients receive MOVED at a node that is not the leader, and whose writes are forwarded. */
import { beforeEach, describe, expect, it } from 'vitest';
import {
  type Client,
  type Cluster,
  type Given,
  now,
  pass,
  type ScenarioNode,
  startCluster,
} from '../../harness/scenario/index.js';

const moved = '-MOVED 7629 127.0.0.1:7002\r\n';
let cluster: Cluster;
let node: ScenarioNode;

async function start(set: Given = {}): Promise<void> {
  cluster = await startCluster({ nodes: 2, set });
  node = cluster.leader;
}

/** From now on another node is the leader. */
const follow = () => cluster.changeLeader();
const connect = () => node.connect();

async function says(client: Client, sent: string, expected: string): Promise<void> {
  expect(await client.ask(sent, expected.length)).toBe(expected);
}

/** Asks for the cluster map, as clients in cluster mode do. */
async function askForMap(client: Client): Promise<void> {
  client.send('CLUSTER SLOTS\r\n');
  await client.until(() => client.received.includes('16383'));
  client.received = '';
}

describe('follower-writes auto', () => {
  beforeEach(() => start());

  it('forwards writes to the leader, whether the client is in cluster mode or not', async () => {
    const clients = [await connect(), await connect()];
    await askForMap(clients[0]!);
    await follow();
    clients.push(await connect());
    for (const client of clients) {
      await says(client, 'SET k v\r\n', '+OK\r\n');
      const transaction = 'WATCH k\r\nMULTI\r\nINCR n\r\nDISCARD\r\n';
      await says(client, transaction, '+OK\r\n+OK\r\n+QUEUED\r\n+OK\r\n');
    }
  });

  it('sends MOVED after READONLY, until READWRITE', async () => {
    await follow();
    const client = await connect();
    await says(client, 'SET k v\r\n', '+OK\r\n');
    await says(client, 'READONLY\r\n', '+OK\r\n');
    await says(client, 'SET k v\r\n', moved);
    await says(client, 'READWRITE\r\nSET k v\r\n', '+OK\r\n+OK\r\n');
  });

  it('does not send MOVING to clients that connected to it as a follower', async () => {
    await node.command('CONFIG', 'SET', 'maint-notifications', 'yes');
    await follow();
    const client = await connect();
    client.send('HELLO 3\r\nCLIENT MAINT_NOTIFICATIONS ON\r\nINCR n\r\n');
    await client.until(() => client.received.endsWith(':1\r\n'));
    client.received = '';
    await pass(5000);
    await says(client, 'INCR n\r\n', ':2\r\n');
  });
});

describe('follower-writes redirect', () => {
  beforeEach(() => start({ 'follower-writes': 'redirect' }));

  it('sends MOVED for writes, and answers reads', async () => {
    const client = await connect();
    await says(client, 'SET k v\r\n', '+OK\r\n');
    await follow();
    await says(client, 'SET k v\r\nGET k\r\n', `${moved}$1\r\nv\r\n`);
  });

  it('does not close a connection after READONLY, whose client follows MOVED', async () => {
    const client = await connect();
    await follow();
    await says(client, 'READONLY\r\n', '+OK\r\n');
    for (let sent = 0; sent < 30; sent++) {
      await says(client, 'SET k v\r\n', moved);
      await pass(100);
    }
    await says(client, 'PING\r\n', '+PONG\r\n');
  });

  it('closes a connection that does not follow MOVED', async () => {
    const client = await connect();
    await follow();
    const begunMs = now();
    while (!client.closed) {
      client.send('SET k v\r\n');
      await pass(10);
    }
    expect(client.received.replaceAll(moved, '')).toBe('');
    expect(now() - begunMs).toBeGreaterThanOrEqual(1000);
    expect(now() - begunMs).toBeLessThan(1030);
  });
});
