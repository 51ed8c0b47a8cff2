/**
 * Commands with which a client affects others or its connection: KILL, PAUSE, REPLY, UNBLOCK,
 * MONITOR and NO-TOUCH.
 */
import { beforeEach, describe, expect, it } from 'vitest';
import { serverLimits } from '../../../src/server/limits.js';
import {
  type Client,
  type Cluster,
  encode,
  now,
  pass,
  type ScenarioNode,
  startCluster,
  until,
} from '../../harness/scenario/index.js';
import { blockedAt, clientsOf, parkedAt } from '../../harness/scenario/situations.js';

let node: ScenarioNode;
let one: Client;
let two: Client;

/** Returns the reply to one command, up to its only or last line end. */
async function ask(client: Client, ...words: string[]): Promise<string> {
  client.send(encode(...words));
  await client.until(() => client.received.endsWith('\r\n'));
  const reply = client.received;
  client.received = '';
  return reply;
}

const idOf = async (client: Client) => (await ask(client, 'CLIENT', 'ID')).slice(1, -2);

async function start(nodes = 1): Promise<Cluster> {
  const cluster = await startCluster({ nodes });
  node = cluster.leader;
  [one, two] = [await node.connect(), await node.connect()];
  return cluster;
}

describe('CLIENT KILL', () => {
  beforeEach(() => start());

  it('closes by id, but not the connection that sends it', async () => {
    const id = await idOf(two);
    expect(await ask(one, 'CLIENT', 'KILL', 'ID', id)).toBe(':1\r\n');
    expect(await two.rest()).toBe('');
    expect(await ask(one, 'CLIENT', 'KILL', 'ID', id)).toBe(':0\r\n');
    expect(await ask(one, 'CLIENT', 'KILL', 'TYPE', 'normal')).toBe(':0\r\n');
  });

  it('closes by address in the old form, and its own connection after the reply', async () => {
    await idOf(two);
    const { localPort } = two.socket;
    expect(await ask(one, 'CLIENT', 'KILL', `127.0.0.1:${localPort}`)).toBe('+OK\r\n');
    expect(await two.rest()).toBe('');
    one.send(encode('CLIENT', 'KILL', 'SKIPME', 'no', 'LADDR', `127.0.0.1:${node.port}`));
    expect(await one.rest()).toBe(':1\r\n');
  });

  it('combines filters', async () => {
    const id = await idOf(two);
    const kill = (...more: string[]) => ask(one, 'CLIENT', 'KILL', 'ID', id, ...more);
    expect(await kill('TYPE', 'pubsub')).toBe(':0\r\n');
    expect(await kill('MAXAGE', '1000')).toBe(':0\r\n');
    expect(await kill('USER', 'nobody')).toBe("-ERR No such user 'nobody'\r\n");
    expect(await kill('USER', 'default', 'TYPE', 'NORMAL')).toBe(':1\r\n');
  });

  it('USER closes the clients of that user only', async () => {
    await ask(one, 'ACL', 'SETUSER', 'bob', 'on', '>pw', '+@all');
    await ask(two, 'AUTH', 'bob', 'pw');
    expect(await ask(one, 'CLIENT', 'KILL', 'USER', 'default', 'SKIPME', 'yes')).toBe(':0\r\n');
    expect(await ask(one, 'CLIENT', 'KILL', 'USER', 'bob')).toBe(':1\r\n');
    expect(await two.rest()).toBe('');
  });
});

describe('CLIENT PAUSE', () => {
  beforeEach(() => start());

  const held = () => parkedAt(node).length;
  const paused = () => held() > 0;

  it('WRITE suspends writes but not reads', async () => {
    await ask(one, 'SET', 'a', '1');
    expect(await ask(one, 'CLIENT', 'PAUSE', '100000', 'WRITE')).toBe('+OK\r\n');
    two.send(encode('SET', 'a', '2'));
    await until(paused);
    expect(await ask(one, 'GET', 'a')).toBe('$1\r\n1\r\n');
    expect(await ask(one, 'INFO', 'clients')).toMatch(
      /blocked_clients:1\r\n[\s\S]*paused_actions:write/,
    );
    expect(await ask(one, 'CLIENT', 'UNPAUSE')).toBe('+OK\r\n');
    expect(await two.take(5)).toBe('+OK\r\n');
    expect(await ask(one, 'GET', 'a')).toBe('$1\r\n2\r\n');
  });

  it('WRITE suspends EXEC of a transaction that writes', async () => {
    expect(await two.ask('MULTI\r\nSET a 3\r\n', 14)).toBe('+OK\r\n+QUEUED\r\n');
    await ask(one, 'CLIENT', 'PAUSE', '100000', 'WRITE');
    two.send('EXEC\r\n');
    await until(paused);
    await ask(one, 'CLIENT', 'UNPAUSE');
    expect(await two.take(9)).toBe('*1\r\n+OK\r\n');
  });

  it('WRITE suspends scripts, also in EXEC, except for those with the flag no-writes', async () => {
    const reading = '#!lua flags=no-writes\nreturn 7';
    const sha = (await ask(one, 'SCRIPT', 'LOAD', reading)).split('\r\n')[1]!;
    const library = [
      '#!lua name=lib',
      "redis.register_function{function_name='reads', callback=function() return 8 end,",
      "  flags={'no-writes'}}",
    ].join('\n');
    await ask(one, 'FUNCTION', 'LOAD', library);
    await ask(one, 'CLIENT', 'PAUSE', '100000', 'WRITE');
    expect(await ask(one, 'EVAL', reading, '0')).toBe(':7\r\n');
    expect(await ask(one, 'EVALSHA', sha, '0')).toBe(':7\r\n');
    expect(await ask(one, 'FCALL', 'reads', '0')).toBe(':8\r\n');
    expect(await ask(one, 'EVAL_RO', 'return 9', '0')).toBe(':9\r\n');
    const transaction = (script: string) => `MULTI\r\n${encode('EVAL', script, '0')}EXEC\r\n`;
    const queued = '+OK\r\n+QUEUED\r\n';
    const read = `${queued}*1\r\n:7\r\n`;
    expect(await one.ask(transaction(reading), read.length)).toBe(read);
    const three = await node.connect();
    two.send(transaction('return 1'));
    three.send(encode('EVAL', 'return 2', '0'));
    await until(() => held() === 2);
    await ask(one, 'CLIENT', 'UNPAUSE');
    const written = `${queued}*1\r\n:1\r\n`;
    expect(await two.take(written.length)).toBe(written);
    expect(await three.take(4)).toBe(':2\r\n');
    three.close();
  });

  it('ALL suspends everything until the timeout', async () => {
    await ask(one, 'CLIENT', 'PAUSE', '3000');
    const begunMs = now();
    two.send('PING\r\n');
    await until(paused);
    expect(await two.take(7)).toBe('+PONG\r\n');
    expect(now() - begunMs).toBeGreaterThan(2999);
    expect(now() - begunMs).toBeLessThan(3110);
  });

  it('keeps the longer and the stricter of two', async () => {
    await ask(one, 'CLIENT', 'PAUSE', '100000', 'ALL');
    two.send('PING\r\n');
    await until(paused);
    // All commands of `one` wait too, except for the one that ends the pause.
    expect(await ask(one, 'CLIENT', 'UNPAUSE')).toBe('+OK\r\n');
    expect(await two.take(7)).toBe('+PONG\r\n');
  });
});

describe('CLIENT REPLY', () => {
  beforeEach(() => start());

  it('OFF suppresses replies until ON', async () => {
    one.send(
      'CLIENT REPLY OFF\r\nSET a 1\r\nPING\r\nGET a\r\nNOSUCH\r\nCLIENT REPLY ON\r\nGET a\r\n',
    );
    expect(await one.take(12)).toBe('+OK\r\n$1\r\n1\r\n');
  });

  it.each(['SET a 1', 'PING', 'NOSUCH', 'GET'])(
    'SKIP leaves out the reply to %s only',
    async (command) => {
      one.send(`CLIENT REPLY SKIP\r\n${command}\r\nPING\r\nSET a 2\r\nGET a\r\n`);
      expect(await one.take(19)).toBe('+PONG\r\n+OK\r\n$1\r\n2\r\n');
    },
  );

  it('OFF does not suppress push messages', async () => {
    await ask(one, 'SUBSCRIBE', 'c');
    one.send('RESET\r\nHELLO 3\r\n');
    await one.until(() => one.received.includes('modules'));
    await ask(one, 'SUBSCRIBE', 'c');
    one.send('CLIENT REPLY OFF\r\n');
    const [connection] = clientsOf(node);
    await until(() => connection!.replies.isSilent);
    await ask(two, 'PUBLISH', 'c', 'hello');
    await one.until(() => one.received.includes('hello'));
  });
});

describe('CLIENT UNBLOCK', () => {
  let cluster: Cluster;
  beforeEach(async () => {
    cluster = await start(3);
  });

  it.each([
    ['TIMEOUT', ':2\r\n'],
    ['ERROR', '-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n'],
  ])('ends WAIT by %s', async (reason, reply) => {
    const id = await idOf(two);
    expect(await ask(one, 'CLIENT', 'UNBLOCK', id)).toBe(':0\r\n');
    // Timers of Node.js do not support this time-out.
    two.send('WAIT 5 3000000000\r\n');
    const connection = node.server.clients.get(Number(id))!;
    await until(() => connection.session.blocked !== null);
    expect(await ask(one, 'CLIENT', 'LIST', 'ID', id)).toMatch(/ flags=b /);
    expect(await ask(one, 'CLIENT', 'UNBLOCK', id, reason)).toBe(':1\r\n');
    expect(await two.take(reply.length)).toBe(reply);
  });

  it('WAIT ends when the node is no longer the leader', async () => {
    two.send('WAIT 5 0\r\n');
    await until(() => blockedAt(node).length === 1);
    await cluster.changeLeader();
    const reply = '-UNBLOCKED force unblock from blocking operation';
    expect(await two.take(reply.length)).toBe(reply);
  });

  it('WAIT at a follower counts what the leader knows, and at least a majority', async () => {
    const [follower, slow] = [cluster.node('n2'), cluster.node('n3')];
    const client = await follower.connect();
    await client.call('SET', 'k', '1');
    await pass(200);
    const index = node.group.appliedIndex;
    expect(await node.server.clusterRpc.handle('replicas-with', index)).toBe(2);
    expect(await node.server.clusterRpc.handle('replicas-with', index + 1)).toBe(0);
    expect(await follower.server.clusterRpc.handle('replicas-with', index)).toBeUndefined();
    expect(await client.call('WAIT', 1, 0)).toBe(1);
    node.pause();
    expect(await client.call('WAIT', 2, 1)).toBe(1);
    node.resume();
    slow.disk.hold();
    await client.call('SET', 'k', '2');
    const stored = client.call('WAIT', 2, 0);
    await pass(500);
    expect(blockedAt(follower)).toHaveLength(1);
    slow.disk.release();
    expect(await stored).toBe(2);
    expect(await client.call('WAITAOF', 1, 2, 0)).toEqual([1, 2]);
  });

  it('WAITAOF counts disks', async () => {
    expect(await ask(one, 'WAITAOF', '1', '2', '0')).toBe('*2\r\n:1\r\n:2\r\n');
    expect(await ask(one, 'WAITAOF', '2', '2', '0')).toMatch(/^-ERR value is out of range/);
  });
});

describe('MONITOR', () => {
  const line = /^\+\d+\.\d{6} \[0 127\.0\.0\.1:\d+\] (.*)$/;
  const shown = () =>
    one.received
      .split('\r\n')
      .map((text) => line.exec(text)?.[1])
      .filter((text) => text !== undefined);

  beforeEach(() => start());

  it('shows commands in their order, without passwords', async () => {
    expect(await ask(one, 'MONITOR')).toBe('+OK\r\n');
    await ask(two, 'SET', 'a', 'x"\\\n\u0001');
    await ask(two, 'AUTH', 'secret');
    await ask(two, 'HELLO', '2', 'AUTH', 'default', 'secret', 'SETNAME', 'n');
    await ask(two, 'CONFIG', 'SET', 'requirepass', '');
    await ask(two, 'NOSUCH', 'secret');
    expect(await two.ask('MULTI\r\nINCR n\r\nEXEC\r\n', 22)).toMatch(/:1\r\n$/);
    await one.until(() => shown().length === 6);
    expect(shown()).toEqual([
      String.raw`"SET" "a" "x\"\\\n\x01"`,
      '"AUTH" "(redacted)"',
      '"HELLO" "2" "AUTH" "(redacted)" "(redacted)" "SETNAME" "n"',
      '"MULTI"',
      '"INCR" "n"',
      '"exec"',
    ]);
  });

  it('shows only the beginning of a command with megabytes', { tags: 'release' }, async () => {
    await ask(one, 'MONITOR');
    await ask(two, 'SET', 'a', '\u0001'.repeat(serverLimits.monitoredBytesMax), 'EX', '60');
    await one.until(() => one.received.endsWith('arguments)"\r\n'));
    const { monitoredBytesMax: most } = serverLimits;
    const [text = ''] = shown();
    expect(text.length).toBeLessThan(4 * most + 200);
    expect(text.replace(/(\\x01)+/, '')).toBe(
      '"SET" "a" "... (36 more bytes)" "... (2 more arguments)"',
    );
  });

  it('shows a script, followed by the commands that it runs', async () => {
    const script =
      "redis.call('SELECT', 3) redis.call('SET', KEYS[1], 0.5) return redis.call('PING')";
    const names = () =>
      [...one.received.matchAll(/\[(\d) (lua|127\.0\.0\.1:\d+)\] (.*)\r\n/g)].map(
        ([, database, from, words]) => `${database} ${from === 'lua' ? from : 'client'} ${words}`,
      );
    await ask(one, 'MONITOR');
    await ask(two, 'EVAL', script, '1', 'k');
    await ask(two, 'EVAL_RO', "redis.pcall('SET', 'a', 1) return redis.call('GET', 'a')", '0');
    await one.until(() => names().length === 6);
    expect(names()).toEqual([
      `0 client "EVAL" "${script}" "1" "k"`,
      '0 lua "SELECT" "3"',
      '3 lua "SET" "k" "0.5"',
      '3 lua "PING"',
      expect.stringMatching(/^0 client "EVAL_RO"/),
      // A command that is refused does not run.
      '0 lua "GET" "a"',
    ]);
  });

  it('ends with RESET', async () => {
    await ask(one, 'MONITOR');
    expect(await ask(two, 'CLIENT', 'LIST')).toMatch(/ flags=O /);
    one.send('RESET\r\n');
    await one.until(() => one.received.endsWith('+RESET\r\n'));
    one.received = '';
    await ask(two, 'PING');
    expect(await ask(one, 'PING')).toBe('+PONG\r\n');
  });

  it('closes a monitor that does not read', async () => {
    await node.command('CONFIG', 'SET', 'client-output-buffer-limit', 'pubsub 100000 0 0');
    await ask(one, 'MONITOR');
    one.socket.pause();
    const big = 'v'.repeat(60_000);
    for (let sent = 0; sent < 30; sent++) await two.call('ECHO', big);
    expect(clientsOf(node)).toHaveLength(1);
  });
});

it("MONITOR shows the commands of other nodes' scripts while this node is the leader", async () => {
  const cluster = await start(2);
  const other = cluster.node('n2');
  await ask(one, 'MONITOR');
  const run = (key: string) => other.command('EVAL', `return redis.call('INCR', '${key}')`, 0);
  await run('a');
  await cluster.changeLeader(other);
  await run('b');
  await pass(200);
  expect(one.received.match(/\[0 lua\] .*/g)).toEqual(['[0 lua] "INCR" "a"']);
});

describe('CLIENT NO-TOUCH', () => {
  beforeEach(() => start());

  it('reads except TOUCH do not count as a use', async () => {
    const used: number[] = [];
    node.machine.onTouch = (slot) => used.push(slot);
    await ask(one, 'SET', 'a', '1');
    await ask(one, 'CLIENT', 'NO-TOUCH', 'ON');
    await ask(one, 'GET', 'a');
    expect(used).toHaveLength(0);
    await ask(one, 'TOUCH', 'a');
    expect(used).toHaveLength(1);
    await ask(one, 'CLIENT', 'NO-TOUCH', 'OFF');
    await ask(one, 'GET', 'a');
    expect(used).toHaveLength(2);
  });
});
