import { afterAll, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { oldestPeer } from '../../src/levels.js';
import { limits } from '../../src/limits.js';
import {
  type Client,
  type Cluster,
  encode,
  now,
  placeCluster,
  type ScenarioNode,
  startCluster,
  startNode,
  until,
} from '../harness/scenario/index.js';
import {
  countWrites,
  cutOff,
  parkedAt,
  pendingAt,
  restartLoading,
  startMixed,
} from '../harness/scenario/situations.js';
import { byTier } from '../harness/tiers/by-tier.js';

let node: ScenarioNode;
let client: Client;
let writes: () => number;

async function use(chosen: ScenarioNode): Promise<void> {
  node = chosen;
  client = await node.connect();
  writes = countWrites(node);
}

const start = async () => use(await startNode());

/** Sends lines at once and expects exactly these replies, in this order. */
async function expectReplies(lines: readonly string[], replies: readonly string[]): Promise<void> {
  const expected = replies.map((reply) => `${reply}\r\n`).join('');
  expect(await client.ask(`${lines.join('\r\n')}\r\n`, expected.length)).toBe(expected);
}

describe('a pipeline', () => {
  beforeEach(start);

  it('requirement 36: is answered in its order, whoever answers', async () => {
    await expectReplies(
      ['SET a 1', 'PING', 'nope x', 'GET a', 'ECHO hi', 'SET a', 'CLIENT GETNAME', 'GET a', 'PING'],
      [
        '+OK',
        '+PONG',
        "-ERR unknown command 'nope', with args beginning with: 'x' ",
        '$1\r\n1',
        '$2\r\nhi',
        "-ERR wrong number of arguments for 'set' command",
        '$-1',
        '$1\r\n1',
        '+PONG',
      ],
    );
  });

  it('sees what a local command changed before', async () => {
    await expectReplies(
      ['SET a 1', 'CLIENT SETNAME me', 'GET a', 'CLIENT GETNAME', 'RESET', 'CLIENT GETNAME'],
      ['+OK', '+OK', '$1\r\n1', '$2\r\nme', '+RESET', '$-1'],
    );
  });

  it('of thousands of commands is answered whole', async () => {
    const count = byTier({ usual: 10_001, full: 20_001 });
    const lines = Array.from(
      { length: count },
      (_, at) => encode('INCR', 'n') + (at % 7 ? '' : encode('PING')),
    );
    client.send(lines.join(''));
    await client.until(() => client.received.endsWith(`:${count}\r\n`));
    expect(client.received.split('+PONG').length - 1).toBe(Math.ceil(count / 7));
  });

  it('is answered although the client ends its side', async () => {
    client.send('SET a 1\r\nGET a\r\n');
    client.socket.end();
    expect(await client.rest()).toBe('+OK\r\n$1\r\n1\r\n');
  });

  it('ends with QUIT', async () => {
    client.send('SET a 1\r\nQUIT\r\nSET a 2\r\n');
    expect(await client.rest()).toBe('+OK\r\n+OK\r\n');
    expect(writes()).toBe(1);
  });
});

describe('bad input', () => {
  beforeEach(start);

  it('is answered behind what came before, then the connection ends', async () => {
    client.send('SET a 1\r\nPING\r\n*x\r\n');
    expect(await client.rest()).toBe(
      '+OK\r\n+PONG\r\n-ERR Protocol error: invalid multibulk length\r\n',
    );
  });

  it('of HTTP is closed without an answer', async () => {
    client.send('POST / HTTP/1.1\r\nHost: x\r\n\r\nSET a b\r\n');
    expect(await client.rest()).toBe('');
    expect(writes()).toBe(0);
  });
});

describe('a wrong command', () => {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await startCluster({ nodes: 1 });
    await use(cluster.leader);
  });
  afterAll(() => cluster.end());

  it.each([
    ['client', "-ERR wrong number of arguments for 'client' command"],
    ['client foo', "-ERR unknown subcommand 'foo'. Try CLIENT HELP."],
    ['client id x', "-ERR wrong number of arguments for 'client|id' command"],
    ['select 16', '-ERR DB index is out of range'],
    ['select x', '-ERR value is not an integer or out of range'],
    ['hello 4', '-NOPROTO unsupported protocol version'],
    ['exec', '-ERR EXEC without MULTI'],
    ['discard', '-ERR DISCARD without MULTI'],
    ['config set nope 1', "-ERR Unknown option or number of arguments for CONFIG SET - 'nope'"],
    ['command getkeys ping', '-ERR The command has no key arguments'],
  ])('%s', async (line, reply) => {
    await expectReplies([line], [reply]);
  });
});

const loading = '-LOADING tgcache is loading the dataset in memory';
const full = "-OOM command not allowed when used memory > 'maxmemory'.";
const redirects = { 'follower-writes': 'redirect' };

/** Expects that a command has waited as long as it may, and no longer than the next check. */
function expectWaitedSince(begunMs: number): void {
  expect(now() - begunMs).toBeGreaterThanOrEqual(limits.waitMsMax);
  expect(now() - begunMs).toBeLessThan(limits.waitMsMax + 110);
}

describe('refusals of a node', () => {
  beforeEach(start);

  async function useLoading(): Promise<void> {
    await restartLoading(node);
    await use(node);
  }

  it('loading', async () => {
    await useLoading();
    await expectReplies(['SET a 1'], [loading]);
  });

  it('loading: wait for its end', async () => {
    await useLoading();
    await expectServedAfter(() => node.disk.release());
  });

  it('what came together waits no longer than one command', async () => {
    await useLoading();
    const begunMs = now();
    await expectReplies(new Array(20).fill('SET a 1'), new Array(20).fill(loading));
    expectWaitedSince(begunMs);
  });

  it('out-of-memory', async () => {
    await client.call('SET', 'long', 'v'.repeat(5000));
    await client.call('CONFIG', 'SET', 'maxmemory-policy', 'noeviction', 'maxmemory', 1000);
    await expectReplies(['SET a 1'], [full]);
  });

  // A leader refuses with `overloaded` while it holds operations, as for a transfer.
  it('overloaded: wait for its end', async () => {
    node.parts.holds.hold();
    await expectServedAfter(() => node.parts.holds.release());
  });

  it('wait while the answer would be overloaded', async () => {
    node.parts.holds.hold();
    client.send('SET a 1\r\nSET b 2\r\nGET a\r\n');
    await until(() => parkedAt(node).length === 1);
    node.parts.holds.release();
    expect(await client.take(17)).toBe('+OK\r\n+OK\r\n$1\r\n1\r\n');
  });

  it('each wait for a refusal that needs a state that is up to date', async () => {
    let askedAtMs: number | null = null;
    // It takes most of the time that a command may wait to find out that the memory is full.
    vi.spyOn(node.group, 'write').mockImplementation(() => {
      askedAtMs ??= now();
      if (now() - askedAtMs < 0.7 * limits.waitMsMax) return 'overloaded';
      askedAtMs = null;
      return 'out-of-memory';
    });
    await expectReplies(new Array(4).fill('SET a 1'), new Array(4).fill(full));
  });
});

describe('refusals in a cluster', () => {
  it('requirement 35: of writes alone name the leader, with the slot of the key', async () => {
    await use((await startCluster({ set: redirects })).node('n2'));
    await expectReplies(['SET foo 1'], ['-MOVED 12182 127.0.0.1:7001']);
    await expectReplies(['DEL {user}.x'], ['-MOVED 5474 127.0.0.1:7001']);
    await expectReplies(['FLUSHALL'], ['-MOVED 0 127.0.0.1:7001']);
    await expectReplies(['GET foo', 'DBSIZE', 'PING'], ['$-1', ':0', '+PONG']);
  });

  it('keep their place behind pending commands', async () => {
    const cluster = await startCluster({ set: redirects });
    await use(cluster.node('n2'));
    cluster.leader.pause();
    client.send('GET a\r\nSET a 2\r\n');
    await until(() => pendingAt(node) === 2);
    cluster.leader.resume();
    expect(await client.take(5 + 29)).toBe('$-1\r\n-MOVED 15495 127.0.0.1:7001\r\n');
  });

  it('no-leader: wait for its end', async () => {
    const cluster = await startCluster();
    await use(cluster.node('n2'));
    await cutOff(cluster, node);
    await expectServedAfter(() => cluster.heal());
  });

  it('requirement 35: wait for a leader, and no longer than a bound', async () => {
    const cluster = await startCluster();
    await use(cluster.node('n2'));
    await cutOff(cluster, node);
    const begunMs = now();
    await expectReplies(['SET a 1'], ['-CLUSTERDOWN Hash slot not served: no leader is known']);
    expectWaitedSince(begunMs);
  });

  it('tell of a node that belongs to no cluster', async () => {
    // The node that it should join never starts.
    const joiner = placeCluster({ nodes: 1 }).place();
    await joiner.start();
    await use(joiner);
    const text = 'this node belongs to no cluster yet, see its log';
    await expectReplies(['CLUSTER SLOTS'], [`-CLUSTERDOWN Hash slot not served: ${text}`]);
  });

  it('name the new leader also to those that waited when the node stops', async () => {
    const cluster = await startCluster({ set: redirects });
    await use(cluster.leader);
    cluster.links.delayMinMs = cluster.links.delayMaxMs = 10;
    const stopped = node.stop();
    client.send('SET a 1\r\nSET a 2\r\n');
    await until(() => parkedAt(node).length === 1);
    await stopped;
    const { port } = await cluster.ready();
    expect(await client.rest()).toBe(`-MOVED 15495 127.0.0.1:${port}\r\n`.repeat(2));
  });

  it('wait while the answer would be unknown-member', async () => {
    const cluster = await startMixed(oldestPeer.level, redirects);
    const [leader, older] = [cluster.node('n2'), cluster.node('n3')];
    // The next leader has not heard since its start which release the lost member runs.
    older.crash();
    leader.crash();
    await leader.start();
    await use(await cluster.changeLeader(leader));
    const write = vi.spyOn(node.group, 'write');
    client.send('TGCACHE SESSION ORDERED\r\nSET b 2\r\nGET b\r\n');
    await until(() => parkedAt(node).length === 1);
    expect(write).toHaveLastReturnedWith('unknown-member');
    older.sim.level = node.sim.level;
    await older.start();
    await client.until(() => client.received.endsWith('$1\r\n2\r\n'));
    expect(client.received).toMatch(/^\$\d+\r\n.+\r\n\+OK\r\n\$1\r\n2\r\n$/);
  });
});

/** Sends commands that have to wait, and expects their replies when the cause has ended. */
async function expectServedAfter(end: () => void): Promise<void> {
  client.send('SET a 1\r\nMULTI\r\nGET a\r\nEXEC\r\n');
  await until(() => parkedAt(node).length === 1);
  end();
  const replies = '+OK\r\n+OK\r\n+QUEUED\r\n*1\r\n$1\r\n1\r\n';
  expect(await client.take(replies.length)).toBe(replies);
}
