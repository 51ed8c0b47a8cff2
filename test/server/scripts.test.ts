/**
 * Effects of scripts outside of the keyspace at one node: messages, tracking, the log, and the
 * rights of users.
 */
import type { Redis } from 'ioredis';
import { beforeEach, describe, expect, it } from 'vitest';
import {
  type Client,
  encode,
  pass,
  type ScenarioNode,
  startCluster,
  startNode,
} from '../harness/scenario/index.js';

let node: ScenarioNode;
let redis: Redis;
let raw: Client;

beforeEach(async () => {
  node = await startNode();
  redis = node.ioredis();
  raw = await node.connect();
});

/** Reads exactly the expected text. */
async function expects(text: string): Promise<void> {
  expect(await raw.take(text.length)).toBe(text);
}

describe('scripts', () => {
  it('publish to the clients of each node that applies them', async () => {
    const cluster = await startCluster({ nodes: 2 });
    redis = cluster.leader.ioredis();
    raw = await cluster.node('n2').connect();
    await raw.ask(
      encode('SUBSCRIBE', 'news'),
      '*3\r\n$9\r\nsubscribe\r\n$4\r\nnews\r\n:1\r\n'.length,
    );
    const publish = "return redis.call('PUBLISH', 'news', ARGV[1])";
    expect(await redis.eval(publish, 0, 'h\u00e9')).toBe(0);
    await expects('*3\r\n$7\r\nmessage\r\n$4\r\nnews\r\n$3\r\nh\u00c3\u00a9\r\n');
    // The message is not also sent from node to node.
    await pass(200);
    expect(raw.received).toBe('');
    await expect(redis.call('EVAL_RO', publish, 0, 'x')).rejects.toThrow(/^ERR Write commands are/);
  });

  it('publish to their own client behind all of its reply', async () => {
    raw.send('HELLO 3\r\nSUBSCRIBE news\r\n');
    await raw.until(() => raw.received.endsWith('news\r\n:1\r\n'));
    raw.received = '';
    raw.send(`MULTI\r\n${encode('EVAL', "return redis.call('PUBLISH', 'news', 1)", '0')}`);
    raw.send('PING\r\nEXEC\r\n');
    await expects('+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n:0\r\n+PONG\r\n');
    await expects('>3\r\n$7\r\nmessage\r\n$4\r\nnews\r\n$1\r\n1\r\n');
  });

  it('write to the log of the node that leads', async () => {
    const cluster = await startCluster({ nodes: 2 });
    const logged = ({ log }: ScenarioNode) =>
      log
        .filter(({ fields }) => fields.by === 'script')
        .map(({ level, text }) => `${level} ${text}`);
    const log = "redis.log(redis.LOG_WARNING, 'r\u00e9d', 1, nil, 2) return redis.LOG_WARNING";
    const [atLeader, atFollower] = cluster.nodes.map((each) => each.ioredis());
    const line = 'warn r\u00e9d 1 2';
    expect(await atLeader!.eval(log, 0)).toBe(3);
    await cluster.ready();
    expect(cluster.nodes.map(logged)).toEqual([[line], []]);
    // A script that only reads runs at one node, which logs it.
    for (const client of [atLeader!, atFollower!]) await client.call('EVAL_RO', log, 0);
    expect(cluster.nodes.map(logged)).toEqual([[line, line], [line]]);
  });

  it('read keys for a client that tracks what it reads', async () => {
    raw.send('HELLO 3\r\nCLIENT TRACKING ON\r\n');
    await raw.until(() => raw.received.endsWith('+OK\r\n'));
    raw.received = '';
    raw.send(encode('EVAL', "redis.call('GET', 'a') redis.call('SET', 'b', 1)", '0'));
    await expects('_\r\n');
    await redis.mset('b', 2, 'a', 2);
    await expects('>2\r\n$10\r\ninvalidate\r\n*1\r\n$1\r\na\r\n');
  });

  it('do nothing that their user may not do', async () => {
    const rules = ['+eval', '+eval_ro', '+publish', '&news', '~mine'];
    await redis.call('ACL', 'SETUSER', 'bob', 'on', 'nopass', ...rules);
    const bob = node.ioredis({
      username: 'bob',
      password: 'x',
      enableReadyCheck: false,
    });
    const tell = (call: string) =>
      bob.eval(`return redis.call(${call})`, 0).then(String, (error: Error) => error.message);
    const refused = /^ERR The user executing the script can't run this command or subcommand/;
    expect(await tell("'PUBLISH', 'news', 1")).toBe('0');
    expect(await tell("'PUBLISH', 'else', 1")).toMatch(/can't publish to the channel mentioned/);
    expect(await tell("'TIME'")).toMatch(refused);
    expect(await tell("'GET', 'k'")).toMatch(refused);
    // The rights are checked again if a read had to wait.
    expect(await bob.call('EVAL_RO', 'return KEYS[1]', 1, 'mine')).toBe('mine');
    await expect(bob.call('EVAL_RO', 'return 1', 1, 'k')).rejects.toThrow(/^NOPERM /);
    const checks = "{redis.acl_check_cmd('PUBLISH', 'news', 1), redis.acl_check_cmd('PING')}";
    expect(await bob.eval(`return ${checks}`, 0)).toEqual([1, null]);
    bob.disconnect();
    const log = (await redis.call('ACL', 'LOG', 4)) as string[][];
    expect(log.map((entry) => `${entry[5]} ${entry[3]} ${entry[7]}`)).toEqual([
      'toplevel key k',
      'lua command get',
      'lua command time',
      'lua channel else',
    ]);
  });

  it('are in the slow log as they were sent, without the rules of their user', async () => {
    await redis.config('SET', 'slowlog-log-slower-than', '0');
    await redis.call('ACL', 'SETUSER', 'bob', 'on', '>secret', '+eval', '+eval_ro');
    raw.send('AUTH bob secret\r\nEVAL "return 1" 0 a\r\nEVAL_RO "return 2" 0\r\n');
    await expects('+OK\r\n:1\r\n:2\r\n');
    const entries = (await redis.slowlog('GET', '10')) as [number, number, number, string[]][];
    const shown = entries.map(([, , , words]) => words.join(' ').toLowerCase());
    expect(shown.filter((text) => text.startsWith('eval'))).toEqual([
      'eval_ro return 2 0',
      'eval return 1 0 a',
    ]);
  });

  it('hear of every command that there is here, if only that they may not send it', async () => {
    const names = (await redis.command('LIST')) as string[];
    // These are known by their subcommands only.
    const groups = ['bless', 'himport', 'object', 'xgroup', 'xinfo'];
    const whole = names.filter((name) => !name.includes('|') && !groups.includes(name));
    const answers = await redis.eval(
      `local all = {}
      for at, name in ipairs(ARGV) do
        local answer = redis.pcall(name, 'a', 'b')
        all[at] = type(answer) == 'table' and answer.err or ''
      end
      return all`,
      0,
      ...whole,
    );
    const unknown = whole.filter((_, at) => (answers as string[])[at]!.includes('Unknown'));
    expect(whole).toContain('eval');
    expect(unknown).toEqual([]);
  });

  it('answer with numbers beyond all doubles', async () => {
    const big = encode('EVAL', "return {big_number = '12345678901234567890'}", '0');
    raw.send(big);
    await expects('$20\r\n12345678901234567890\r\n');
    raw.send('HELLO 3\r\n');
    await raw.until(() => raw.received.endsWith('*0\r\n'));
    raw.received = '';
    raw.send(big);
    await expects('(12345678901234567890\r\n');
  });
});
