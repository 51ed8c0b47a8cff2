import { beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { ABSENT } from '../../../src/statemachine/keyspace/keyspace-view.js';
import {
  type Client,
  type Cluster,
  pass,
  type ScenarioNode,
  startCluster,
  startNode,
  until,
} from '../../harness/scenario/index.js';
import { countWrites, cutOff, parkedAt } from '../../harness/scenario/situations.js';

/** The node of the cases that need no other. */
let single: ScenarioNode;
let node: ScenarioNode;
let client: Client;
let writes: () => number;

async function use(chosen: ScenarioNode): Promise<void> {
  node = chosen;
  client = await node.connect();
  writes = countWrites(node);
}

beforeAll(async () => {
  single = await startNode();
});
beforeEach(async () => {
  await single.command('FLUSHALL');
  await use(single);
});

/** Starts two nodes that redirect writes, and connects to one. At first n1 leads. */
async function usePair(id: 'n1' | 'n2'): Promise<Cluster> {
  const cluster = await startCluster({ nodes: 2, set: { 'follower-writes': 'redirect' } });
  await use(cluster.node(id));
  return cluster;
}

const moved = (slot: number) => `-MOVED ${slot} 127.0.0.1:${node.group.leader()!.port}`;

async function expectReplies(lines: readonly string[], replies: readonly string[]): Promise<void> {
  const expected = replies.map((reply) => `${reply}\r\n`).join('');
  expect(await client.ask(`${lines.join('\r\n')}\r\n`, expected.length)).toBe(expected);
}

describe('MULTI', () => {
  it('requirement 34: runs everything as one write, local commands in their place', async () => {
    await expectReplies(
      [
        'MULTI',
        'SET a 1',
        'PING',
        'INCR a',
        'CLIENT GETNAME',
        'SET a',
        'EXEC',
        'MULTI',
        'SET a 1',
        'ECHO x',
        'EXEC',
      ],
      [
        '+OK',
        '+QUEUED',
        '+QUEUED',
        '+QUEUED',
        '+QUEUED',
        "-ERR wrong number of arguments for 'set' command",
        '-EXECABORT Transaction discarded because of previous errors.',
        '+OK',
        '+QUEUED',
        '+QUEUED',
        '*2\r\n+OK\r\n$1\r\nx',
      ],
    );
    expect(writes()).toBe(1);
    await expectReplies(
      ['MULTI', 'INCR a', 'PING', 'GET a', 'EXEC', 'GET a'],
      ['+OK', '+QUEUED', '+QUEUED', '+QUEUED', '*3\r\n:2\r\n+PONG\r\n$1\r\n2', '$1\r\n2'],
    );
    expect(writes()).toBe(2);
  });

  it('gives errors of single commands inside the reply', async () => {
    await expectReplies(
      ['SET a x', 'MULTI', 'INCR a', 'SET a 1 FOO', 'SET b 2', 'EXEC'],
      [
        '+OK',
        '+OK',
        '+QUEUED',
        '+QUEUED',
        '+QUEUED',
        '*3\r\n-ERR value is not an integer or out of range\r\n-ERR syntax error\r\n+OK',
      ],
    );
  });

  it('can be nested no more than in Redis, and goes on', async () => {
    await expectReplies(
      ['MULTI', 'MULTI', 'WATCH a', 'PING', 'EXEC'],
      [
        '+OK',
        '-ERR MULTI calls can not be nested',
        '-ERR WATCH inside MULTI is not allowed',
        '+QUEUED',
        '*1\r\n+PONG',
      ],
    );
  });

  it('without commands of the keyspace needs no leader', async () => {
    await usePair('n2');
    const id = await client.call('CLIENT', 'ID');
    await expectReplies(
      ['MULTI', 'PING', 'CLIENT ID', 'EXEC', 'MULTI', 'EXEC'],
      ['+OK', '+QUEUED', '+QUEUED', `*2\r\n+PONG\r\n:${id}`, '+OK', '*0'],
    );
    expect(writes()).toBe(0);
  });

  it('requirement 34: names the leader while it queues, and aborts', async () => {
    await usePair('n2');
    await expectReplies(
      ['MULTI', 'SET foo 1', 'EXEC', 'MULTI', 'FLUSHALL', 'EXEC', 'PING'],
      [
        '+OK',
        moved(12182),
        '-EXECABORT Transaction discarded because of previous errors.',
        '+OK',
        '+QUEUED',
        moved(0),
        '+PONG',
      ],
    );
  });

  it('of reads alone is one read, which any node answers', async () => {
    const cluster = await usePair('n1');
    await expectReplies(['SET a 1', 'SELECT 1', 'SET b 2'], ['+OK', '+OK', '+OK']);
    await cluster.changeLeader();
    const before = writes();
    await expectReplies(
      ['MULTI', 'GET b', 'SELECT 0', 'PING', 'GET a', 'DBSIZE', 'EXEC', 'GET b'],
      [
        '+OK',
        '+QUEUED',
        '+QUEUED',
        '+QUEUED',
        '+QUEUED',
        '+QUEUED',
        '*5\r\n$1\r\n2\r\n+OK\r\n+PONG\r\n$1\r\n1\r\n:1',
        '$-1',
      ],
    );
    expect(writes()).toBe(before);
  });

  it('waits at EXEC for a leader and runs its local commands once', async () => {
    const cluster = await startCluster();
    await use(cluster.node('n3'));
    await expectReplies(['MULTI', 'SET a 1', 'CLIENT SETNAME x'], ['+OK', '+QUEUED', '+QUEUED']);
    await cutOff(cluster, node);
    client.send('EXEC\r\nPING\r\n');
    await until(() => parkedAt(node).length === 1);
    cluster.heal();
    expect(await client.take(21)).toBe('*2\r\n+OK\r\n+OK\r\n+PONG\r\n');
    expect(writes()).toBe(1);
  });

  it('that waits for a leader is not held by the pause that it brings', async () => {
    const cluster = await startCluster();
    await use(cluster.node('n3'));
    await expectReplies(
      ['MULTI', 'CLIENT PAUSE 60000 WRITE', 'SET a 1'],
      ['+OK', '+QUEUED', '+QUEUED'],
    );
    await cutOff(cluster, node);
    client.send('EXEC\r\n');
    await until(() => parkedAt(node).length === 1);
    cluster.heal();
    await expectReplies(['GET a'], ['*2\r\n+OK\r\n+OK', '$1\r\n1']);
  });

  it('that is refused leaves the database selected that was', async () => {
    const cluster = await usePair('n1');
    await expectReplies(
      ['SELECT 3', 'MULTI', 'SELECT 5', 'FLUSHDB'],
      ['+OK', '+OK', '+QUEUED', '+QUEUED'],
    );
    await cluster.changeLeader();
    await expectReplies(['EXEC'], [moved(0)]);
    expect(await client.call('CLIENT', 'INFO')).toContain(' db=3 ');
  });

  it('is over when EXEC itself is refused', async () => {
    const text = 'discarded because of: invalid check condition syntax';
    await expectReplies(
      ['WATCH a', 'SET a 1', 'MULTI', 'SET a 2', 'EXEC now', 'GET a', 'EXEC', 'EXEC now'],
      [
        '+OK',
        '+OK',
        '+OK',
        '+QUEUED',
        `-EXECABORT Transaction ${text}`,
        '$1\r\n1',
        '-ERR EXEC without MULTI',
        '-ERR EXEC without MULTI',
      ],
    );
  });

  it('may change the protocol by HELLO, which is taken back when all is refused', async () => {
    const cluster = await usePair('n1');
    const pipe = await node.pipe();
    const say = async (...lines: string[]) =>
      (await pipe.ask(lines.map((line) => line.split(' ')))).map(({ raw }) => raw);
    await say('MULTI', 'HELLO 3', 'SET a 1');
    await cluster.changeLeader();
    expect(await say('EXEC')).toEqual([`${moved(0)}\r\n`]);
    expect(await say('GET no')).toEqual(['$-1\r\n']);
    const [exec, after] = (await say('MULTI', 'HELLO 3', 'GET no', 'EXEC', 'GET no')).slice(3);
    expect(exec).toMatch(/^\*2\r\n%7\r\n[\s\S]*_\r\n$/);
    expect(after).toBe('_\r\n');
    await cluster.changeLeader(node);
    const watched = await say('WATCH a', 'SET a 2', 'MULTI', 'HELLO 2', 'EXEC', 'GET no');
    expect(watched.slice(-2)).toEqual(['_\r\n', '_\r\n']);
    pipe.close();
  });

  it('requirement 34: is forgotten by DISCARD and RESET', async () => {
    await expectReplies(
      ['MULTI', 'SET a 1', 'DISCARD', 'MULTI', 'SET a 1', 'RESET', 'GET a', 'EXEC'],
      ['+OK', '+QUEUED', '+OK', '+OK', '+QUEUED', '+RESET', '$-1', '-ERR EXEC without MULTI'],
    );
  });
});

describe('WATCH', () => {
  it('lets EXEC run when nothing changed, all in one pipeline', async () => {
    await expectReplies(
      ['SET a 1', 'WATCH a b', 'GET a', 'MULTI', 'INCR a', 'EXEC'],
      ['+OK', '+OK', '$1\r\n1', '+OK', '+QUEUED', '*1\r\n:2'],
    );
  });

  it('stops EXEC when another client changed the key', async () => {
    await expectReplies(
      ['SET a 1', 'WATCH a', 'MULTI', 'SET a 9'],
      ['+OK', '+OK', '+OK', '+QUEUED'],
    );
    const other = await node.connect();
    expect(await other.ask('SET a 2\r\n', 5)).toBe('+OK\r\n');
    other.close();
    await expectReplies(['EXEC', 'GET a'], ['*-1', '$1\r\n2']);
    await expectReplies(['MULTI', 'SET a 9', 'EXEC'], ['+OK', '+QUEUED', '*1\r\n+OK']);
  });

  it('counts changes by the same connection, and UNWATCH forgets', async () => {
    await expectReplies(
      [
        'WATCH a',
        'SET a 5',
        'MULTI',
        'PING',
        'EXEC',
        'WATCH a',
        'SET a 6',
        'UNWATCH',
        'MULTI',
        'PING',
        'EXEC',
      ],
      ['+OK', '+OK', '+OK', '+QUEUED', '*-1', '+OK', '+OK', '+OK', '+OK', '+QUEUED', '*1\r\n+PONG'],
    );
  });

  it('requirement 34: is over after an EXEC that aborts, all in one pipeline', async () => {
    await expectReplies(
      ['WATCH a', 'SET a 5', 'MULTI', 'SET a', 'EXEC', 'WATCH b', 'MULTI', 'PING', 'EXEC'],
      [
        '+OK',
        '+OK',
        '+OK',
        "-ERR wrong number of arguments for 'set' command",
        '-EXECABORT Transaction discarded because of previous errors.',
        '+OK',
        '+OK',
        '+QUEUED',
        '*1\r\n+PONG',
      ],
    );
  });

  it('also guards reads alone', async () => {
    await expectReplies(
      ['SET a 1', 'WATCH a', 'MULTI', 'GET a', 'EXEC', 'WATCH a', 'SET a 2'],
      ['+OK', '+OK', '+OK', '+QUEUED', '*1\r\n$1\r\n1', '+OK', '+OK'],
    );
    await expectReplies(['MULTI', 'GET a', 'EXEC'], ['+OK', '+QUEUED', '*-1']);
  });

  it('at a node that leads no more ends as if a key had changed: MOVED would lose it', async () => {
    const cluster = await usePair('n1');
    await expectReplies(['WATCH a'], ['+OK']);
    await cluster.changeLeader();
    await expectReplies(
      ['MULTI', 'SET a 1', 'EXEC', 'MULTI', 'SET a 1'],
      ['+OK', '+QUEUED', '*-1', '+OK', moved(15495)],
    );
    expect(writes()).toBe(0);
  });

  it('takes a key whose time has passed for none, before the log has removed it', async () => {
    // The log removes such keys at ticks, so the test begins directly after one.
    await expectReplies(['SET a 1 PX 1'], ['+OK']);
    await until(() => node.group.keyspace().find(Buffer.from('a'), 0, 1, 0) === ABSENT);
    await expectReplies(['SET a 1 PX 1'], ['+OK']);
    await pass(2);
    // Reads do not advance the time of the log, and this transaction contains no write.
    await expectReplies(
      ['EXISTS a', 'WATCH a', 'MULTI', 'PING', 'EXEC'],
      [':1', '+OK', '+OK', '+QUEUED', '*1\r\n+PONG'],
    );
    await expectReplies(
      ['WATCH a', 'SET b 1', 'MULTI', 'PING', 'EXEC'],
      ['+OK', '+OK', '+OK', '+QUEUED', '*1\r\n+PONG'],
    );
  });

  it('that failed makes EXEC fail', async () => {
    await usePair('n2');
    await expectReplies(
      ['WATCH a', 'MULTI', 'PING', 'EXEC'],
      [
        moved(15495),
        '+OK',
        '+QUEUED',
        '-EXECABORT Transaction discarded because a key could not be watched.',
      ],
    );
  });
});

describe('a transaction that changes subscriptions', () => {
  /** Resolves when EXEC is waiting for the node. */
  async function sendHeldExec(): Promise<void> {
    await expectReplies(['MULTI', 'SET k v', 'SUBSCRIBE a b'], ['+OK', '+QUEUED', '+QUEUED']);
    node.parts.holds.hold();
    client.send('EXEC\r\n');
    await until(() => parkedAt(node).length === 1);
  }

  it('runs in RESP2 even if EXEC had to wait', async () => {
    await sendHeldExec();
    node.parts.holds.release();
    const confirmation = (name: string, count: number) =>
      `*3\r\n$9\r\nsubscribe\r\n$1\r\n${name}\r\n:${count}\r\n`;
    const expected = `*2\r\n+OK\r\n${confirmation('a', 1)}${confirmation('b', 2)}`;
    expect(await client.take(expected.length)).toBe(expected);
    expect(await node.command('GET', 'k')).toBe('v');
  });

  it('leaves no subscription or stray message if EXEC is refused', async () => {
    await sendHeldExec();
    await node.command('PUBLISH', 'a', 'too early');
    await until(() => parkedAt(node).length === 0);
    node.parts.holds.release();
    client.send('GET k\r\nQUIT\r\n');
    expect(await client.rest()).toMatch(/^-TRYAGAIN .*\r\n\$-1\r\n\+OK\r\n$/);
  });

  it('keeps the earlier subscriptions if a watched key has changed', async () => {
    await client.call('HELLO', 3);
    client.send('SUBSCRIBE old\r\n');
    const lines = ['WATCH k', 'SET k v', 'MULTI', 'UNSUBSCRIBE old', 'SUBSCRIBE new', 'EXEC'];
    expect((await client.pipeline(lines.map((line) => line.split(' ')))).at(-1)).toBeNull();
    expect(await node.command('PUBSUB', 'NUMSUB', 'old', 'new')).toEqual(['old', 1, 'new', 0]);
  });
});
