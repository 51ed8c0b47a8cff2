/**
 * CLIENT MAINT_NOTIFICATIONS: which clients are told to move and when, and how they are served
 * meanwhile.
 */
import { beforeEach, describe, expect, it } from 'vitest';
import { serverLimits } from '../../../src/server/limits.js';
import {
  type Client,
  type Cluster,
  type Given,
  helloEnd,
  now,
  pass,
  type ScenarioNode,
  startCluster,
  until,
} from '../../harness/scenario/index.js';
import { blockedAt } from '../../harness/scenario/situations.js';

let cluster: Cluster;
let node: ScenarioNode;
let client: Client;

async function start(nodes = 2, ofSecond: Given = {}): Promise<void> {
  const common = { 'follower-writes': 'redirect', 'maint-notifications': 'yes' };
  const set = (id: string) => ({ ...common, ...(id === 'n2' && ofSecond) });
  cluster = await startCluster({ nodes, set });
  node = cluster.leader;
  client = await node.connect();
}

/** Sends inline commands and waits for the expected output, in order. */
async function says(commands: string, ...expected: string[]): Promise<void> {
  client.send(commands);
  await hears(...expected);
}

async function hears(...expected: string[]): Promise<void> {
  for (const text of expected) {
    const at = () => client.received.indexOf(text);
    await client.until(() => at() >= 0);
    client.received = client.received.slice(at() + text.length);
  }
}

const on = 'CLIENT MAINT_NOTIFICATIONS ON\r\n';
/** The sequence number and the number of seconds come first. */
const movingTo = '$14\r\n127.0.0.1:7002\r\n';

/** A push message may arrive before the reply to the command that caused it. */
async function isToldWith(command: string, reply: string): Promise<void> {
  client.send(command);
  await client.until(() => [reply, movingTo].every((text) => client.received.includes(text)));
}

async function turnOn(more = ''): Promise<void> {
  client.send('HELLO 3\r\n');
  await hears(helloEnd);
  await says(more + on, '+OK\r\n');
  if (more !== '') await hears('+OK\r\n');
  await says('EXISTS k\r\n', ':0\r\n');
}

const loseLeadership = () => cluster.changeLeader();

describe('CLIENT MAINT_NOTIFICATIONS', () => {
  beforeEach(() => start());

  it('needs RESP3, and names unknown options', async () => {
    await says(on, '-ERR CLIENT MAINT_NOTIFICATIONS needs RESP3');
    await says('CLIENT MAINT_NOTIFICATIONS OFF\r\n', '+OK\r\n');
    await turnOn();
    await says('CLIENT MAINT_NOTIFICATIONS MAYBE\r\n', '-ERR syntax error\r\n');
    await says('CLIENT MAINT_NOTIFICATIONS ON moving-endpoint-type\r\n', '-ERR syntax error\r\n');
    const bad = 'CLIENT MAINT_NOTIFICATIONS ON moving-endpoint-type x\r\n';
    await says(bad, "-ERR unknown moving-endpoint-type 'x'\r\n");
    for (const type of ['internal-ip', 'external-fqdn', 'NONE']) {
      await says(`CLIENT MAINT_NOTIFICATIONS ON MOVING-ENDPOINT-TYPE ${type}\r\n`, '+OK\r\n');
    }
  });

  it('with maint-notifications no is accepted, and moves no client', async () => {
    await node.command('CONFIG', 'SET', 'maint-notifications', 'no');
    await turnOn();
    await loseLeadership();
    client.send('INCR n\r\n');
    await pass(3000);
    await node.stop();
    expect(await client.rest()).toBe(':1\r\n');
  });

  it('sends the address of the new leader, and serves the client until it has moved', async () => {
    await turnOn();
    await loseLeadership();
    await hears('>4\r\n$6\r\nMOVING\r\n:', '\r\n:10\r\n', movingTo);
    await says('INCR n\r\nGET n\r\n', ':1\r\n', '$1\r\n1\r\n');
    expect(client.received).toBe('');
  });

  it('answers an XREAD that waits, because clients move when nothing is pending', async () => {
    await turnOn();
    client.send('XREAD BLOCK 0 STREAMS tgcache:changes: $\r\n');
    await until(() => blockedAt(node).length === 1);
    await loseLeadership();
    await hears('MOVING', movingTo, '$4\r\nmark\r\n');
  });

  it('notifies a prepared connection when it is used, or after some time', async () => {
    const prepared = await node.connect();
    prepared.send(`HELLO 3\r\n${on}`);
    await prepared.until(() => prepared.received.includes('+OK\r\n'));
    client.send(`HELLO 3\r\n${on}`);
    await hears('+OK\r\n');
    await loseLeadership();
    // The command that ioredis sends before it uses the connection.
    prepared.send('INFO\r\n');
    await prepared.until(() => prepared.received.includes('redis_version'));
    await isToldWith('EXISTS k\r\n', ':0\r\n');
    prepared.received = '';
    prepared.send('PING\r\n');
    await prepared.until(() => prepared.received !== '');
    expect(prepared.received).toBe('+PONG\r\n');
    await prepared.until(() => prepared.received.includes('MOVING'));
    prepared.close();
  });

  it.each(['WATCH k', 'SUBSCRIBE c'])(
    'notifies again a client that begins with %s',
    async (first) => {
      client.send(`HELLO 3\r\n${on}`);
      await hears('+OK\r\n');
      await loseLeadership();
      await hears('MOVING', movingTo);
      await says(`${first}\r\n`, '-TRYAGAIN the connection is moving', 'MOVING', movingTo);
      await says('PING\r\n', '+PONG\r\n');
      expect(client.received).toBe('');
    },
  );

  it('notifies a client of a follower at its first command for the leader', async () => {
    await loseLeadership();
    client = await node.connect();
    await turnOn();
    await says('PING\r\n', '+PONG\r\n');
    await isToldWith('SET k v\r\n', '+OK\r\n');
  });

  it('sends no address to clients that reconnect to a configured one', async () => {
    client.send('HELLO 3\r\nCLIENT MAINT_NOTIFICATIONS ON moving-endpoint-type none\r\n');
    await hears('+OK\r\n');
    await loseLeadership();
    await hears('MOVING', '\r\n:10\r\n_\r\n');
  });

  it.each([
    ['OFF', 'CLIENT MAINT_NOTIFICATIONS OFF\r\n', '+OK\r\n'],
    ['HELLO 2', 'HELLO 2\r\n', helloEnd],
    ['RESET', 'RESET\r\n', '+RESET\r\n'],
  ])('%s ends it: MOVED again', async (_name, command, reply) => {
    await turnOn();
    await says(command, reply);
    await loseLeadership();
    await says('SET k v\r\n', '-MOVED 7629 127.0.0.1:7002\r\n');
    expect(client.received).toBe('');
  });

  it.each([
    ['a transaction', 'MULTI\r\n', '+OK\r\n', 'SET k v\r\nEXEC\r\n', '*1\r\n+OK\r\n'],
    ['watched keys', 'WATCH k\r\n', '+OK\r\n', 'UNWATCH\r\n', '+OK\r\n'],
    ['a channel', 'SUBSCRIBE c\r\n', ':1\r\n', 'UNSUBSCRIBE c\r\n', ':0\r\n'],
    ['stale reads', 'READONLY\r\n', '+OK\r\n', 'READWRITE\r\n', '+OK\r\n'],
  ])('does not move a client away from %s', async (_name, begin, begun, end, ended) => {
    await turnOn();
    await says(begin, begun);
    await loseLeadership();
    await says('PING\r\n', begin.startsWith('MULTI') ? '+QUEUED\r\n' : '+PONG\r\n');
    expect(client.received).toBe('');
    await says(end, begin.startsWith('MULTI') ? '+OK\r\n' : ended);
    await says('SET other v\r\n', 'MOVING', movingTo);
  });

  it('refuses commands whose effect would be lost while the client moves', async () => {
    await turnOn();
    await loseLeadership();
    await hears('MOVING', movingTo);
    await says('WATCH k\r\n', '-TRYAGAIN the connection is moving');
    await says('SUBSCRIBE c\r\n', '-TRYAGAIN the connection is moving');
  });

  it('invalidates the keys of a client that moves, also those that it reads later', async () => {
    await turnOn('CLIENT TRACKING ON\r\n');
    await loseLeadership();
    const invalidated = (key: string) => `>2\r\n$10\r\ninvalidate\r\n*1\r\n$1\r\n${key}\r\n`;
    await hears(invalidated('k'), 'MOVING', movingTo);
    await says('GET b\r\n', `_\r\n${invalidated('b')}`);
  });
});

it('moves no client by default', async () => {
  cluster = await startCluster({ nodes: 2 });
  node = cluster.leader;
  client = await node.connect();
  await turnOn();
  await node.stop();
  expect(await client.rest()).toBe('');
});

describe('a library', () => {
  beforeEach(() => start());

  it.each(['node-redis', 'node-redis(keyv_v5)', 'Lettuce', 'Lettuce(spring-data-redis_v4.0.1)'])(
    'that a move would break is served until its node stops: %s',
    async (library) => {
      await turnOn(`CLIENT SETINFO lib-name ${library}\r\n`);
      await loseLeadership();
      client.send('INCR n\r\n');
      await pass(3000);
      await node.stop();
      expect(await client.rest()).toBe(':1\r\n');
    },
  );

  it.each(['ioredis', 'go-redis(,go1.24)'])('that can move is notified: %s', async (library) => {
    await turnOn(`CLIENT SETINFO lib-name ${library}\r\n`);
    await loseLeadership();
    await hears('MOVING', movingTo);
  });
});

describe('redis-py, which uses only the host', () => {
  /** In the order in which redis-py sends them. */
  async function connect(more: string): Promise<void> {
    const name = 'CLIENT SETINFO lib-name redis-py(django-redis_v6)\r\n';
    client.send(`HELLO 3\r\n${on}${name}${more}`);
    await hears(helloEnd, '+OK\r\n+OK\r\n');
    await says('INCR before\r\n', ':1\r\n');
  }

  it('is notified if that is the address of the leader', async () => {
    await start(2, { 'client-advertise': '127.0.0.2:7001' });
    await connect('SELECT 1\r\nCLIENT TRACKING ON\r\n');
    await loseLeadership();
    await hears('MOVING', '$14\r\n127.0.0.2:7001\r\n');
  });

  it('is served here if it would connect to this node again', async () => {
    await start();
    await connect('');
    await loseLeadership();
    await says('INCR n\r\nWATCH n\r\nMULTI\r\nINCR n\r\nEXEC\r\n', ':1\r\n+OK\r\n+OK\r\n');
    await hears('+QUEUED\r\n*1\r\n:2\r\n');
    await pass(5000);
    await says('INCR n\r\n', ':3\r\n');
    expect(client.received).toBe('');
  });
});

describe('a node that stops', () => {
  it('waits for clients that move, and closes the others at once', async () => {
    await start();
    const plain = await node.connect();
    plain.send('PING\r\n');
    await plain.until(() => plain.received === '+PONG\r\n');
    await turnOn();
    await loseLeadership();
    const stopped = node.stop();
    await plain.rest();
    await hears('MOVING', movingTo);
    await says('INCR n\r\n', ':1\r\n');
    client.close();
    await stopped;
  });

  it('does not wait for clients that can no longer move', async () => {
    await start();
    client.send(`HELLO 3\r\n${on}`);
    await hears('+OK\r\n');
    await loseLeadership();
    const begunMs = now();
    const stopped = node.stop();
    await says('SUBSCRIBE c\r\n', ':1\r\n');
    await client.rest();
    await stopped;
    expect(now() - begunMs).toBeLessThan(serverLimits.drainMovingMsMax / 10);
  });

  it('waits until a prepared connection is used', async () => {
    await start();
    client.send(`HELLO 3\r\n${on}`);
    await hears('+OK\r\n');
    await loseLeadership();
    const stopped = node.stop();
    await isToldWith('INCR n\r\n', ':1\r\n');
    client.close();
    await stopped;
  });

  it('does not wait if no other node can become the leader', async () => {
    await start(1);
    await turnOn();
    const stopped = node.stop();
    expect(await client.rest()).toBe('');
    await stopped;
  });
});
