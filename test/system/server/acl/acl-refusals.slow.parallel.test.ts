/**
 * Compares which commands are refused to users with narrow rights: here and by redis-server, by ACL
 * DRYRUN, alone, in transactions, in scripts and over HTTP. It asks the leader and a follower.
 */

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type Command, type Reply, RespPipe } from '../../../harness/conformance/resp-pipe.js';
import { startHttpCluster } from '../../../harness/processes/http-cluster.js';
import { RedisProcess } from '../../../harness/processes/redis-process.js';
import { exchange } from '../../../harness/scenario/http.js';

const users: Readonly<Record<string, string>> = {
  reader: '~a:* +@read +eval +multi +exec',
  sorter: '~a:* +sort +sort_ro +georadius +georadiusbymember +eval +multi +exec',
  selectors: '~a:* +get +eval +multi +exec (~b:* +set +mget) (%R~c:* +@all)',
  oneWay: '%R~a:* %W~b:* &* +@all -@dangerous',
  noWrites: '~* &* +@all -@write -@admin',
  subcommands: '~* +config|get +client|id +cluster|info +object|encoding +script|load +multi +exec',
  firstArguments: '~* +select|0 +get|a:1 +eval +multi +exec',
  channels: '~* resetchannels &a:* +@pubsub +@connection +eval +multi +exec',
  noKeys: 'resetkeys &* +@all',
  almostAll: '~* &* +@all -flushall -@bitmap +getbit',
};

/** Commands with keys that depend on the other arguments. */
const particular: readonly Command[] = [
  'sort a:1',
  'sort a:1 store b:1',
  'sort a:1 by c:* get c:*',
  'sort_ro a:1 by nosort',
  'georadius a:1 1 1 1 km',
  'georadius a:1 1 1 1 km store b:1',
  'georadiusbymember a:1 x 1 km',
  'zunionstore b:1 2 a:1 a:2',
  'zunionstore a:1 1 b:1',
  'zunion 2 a:1 c:1',
  'zdiff 1 b:1',
  'sintercard 2 a:1 b:1',
  'lmpop 1 a:1 left',
  'zmpop 1 b:1 min',
  'blmpop 1 1 a:1 left',
  'set a:1 x get',
  'set b:1 x get',
  'set b:1 x',
  'getex a:1',
  'getex a:1 ex 9',
  'getdel b:1',
  'rename a:1 b:1',
  'rename b:1 a:1',
  'copy a:1 b:1',
  'copy b:1 a:1',
  'lmove a:1 b:1 left left',
  'bitop not b:1 a:1',
  'bitop not a:1 b:1',
  'bitfield a:1 get u8 0',
  'bitfield_ro b:1 get u8 0',
  'mget a:1 b:1',
  'mget a:1 c:1',
  'mset a:1 x b:1 y',
  'exists a:1 c:1',
  'pfmerge b:1 a:1',
  'eval return(1) 1 a:1',
  'eval return(1) 1 b:1',
  'eval_ro return(1) 1 a:1',
  'fcall f 1 b:1',
  'publish a:1 x',
  'publish b:1 x',
  'spublish b:1 x',
  'select 0',
  'select 1',
  'get a:1',
  'object encoding b:1',
  'memory usage b:1',
  'touch a:1 b:1',
  'unlink a:1 b:1',
  'dump c:1',
].map((line) => line.split(' '));

/** These end, pause or change the connection or the server, or do not answer. */
const notRun = new RegExp(
  '^(acl|debug|failover|module|monitor|psync|quit|replconf|replicaof|reset|slaveof|' +
    'shutdown|sync)\\b' +
    '|^(client (kill|pause|reply|unpause|no-|tracking|setname)|config (set|rew)|hello|auth|' +
    'p?s?(un)?subscribe|wait|asking|readonly|readwrite|exec|multi|discard|watch|unwatch|' +
    'swapdb|save|bgsave|bgrewriteaof|latency|migrate|script kill|function kill|select 1|' +
    'blmpop|flushall|flushdb|function)',
);

/** HTTP refuses these for all users, because they need a connection of their own. */
const notOverHttp = /^(select|client (?!list|info|id|help|unblock|getname))/;

/**
 * Redis finds no keys in commands with an invalid number of keys, or without any source, and so
 * refuses none of them. Scripts cannot run some commands here, whatever the user may do.
 */
function isExplained(words: Command, answer: string): boolean {
  // DRYRUN of Redis ignores the patterns of SORT, which the command itself checks.
  if (words[0] === 'sort' && answer.endsWith("'c:*' key\r\n")) return true;
  const isInvalid = /^(z\w+store \S+ \D|pfmerge \S+$)/.test(words.join(' '));
  return isInvalid || / from script/.test(answer);
}

type Refusal = 'command' | 'key' | 'channel' | null;

/** Returns what was refused, for all texts of the versions of Redis. */
function refusalIn(text: string): Refusal {
  const isCommand = /no permissions to run the|can't run this command/.test(text);
  if (isCommand) return 'command';
  if (/(access|touch) .*key|option of SORT denied/.test(text)) return 'key';
  return /(access|publish to) .*channel/.test(text) ? 'channel' : null;
}

/** Returns the errors in a reply, whose texts may contain anything else. */
const errorsIn = ({ raw }: Reply) => (raw.match(/^-.*/gm) ?? []).join();

/** The ways in which a user can send a command to Redis. Each returns the errors. */
const ways: Readonly<
  Record<string, (pipe: RespPipe, sent: readonly Command[]) => Promise<readonly string[]>>
> = {
  alone: async (pipe, sent) => (await pipe.ask(sent)).map(errorsIn),
  'in a transaction': async (pipe, sent) => {
    const replies = await pipe.ask(sent.flatMap((words) => [['MULTI'], words, ['EXEC']]));
    return sent.map((_, at) =>
      replies
        .slice(3 * at + 1, 3 * at + 3)
        .map(errorsIn)
        .join(),
    );
  },
  'in a script': async (pipe, sent) => {
    const call = ['EVAL', 'return redis.pcall(unpack(ARGV))', '0'];
    return (await pipe.ask(sent.map((words) => [...call, ...words]))).map(errorsIn);
  },
};

/** Sends the commands over HTTP. Returns the errors. */
async function overHttp(port: number, user: string, sent: readonly Command[]) {
  const authorization = `Basic ${Buffer.from(`${user}:pw`).toString('base64')}`;
  const request = { port, method: 'POST', path: '/pipeline', headers: { authorization } };
  const { status, body } = await exchange({ ...request, body: JSON.stringify(sent) });
  expect([status, String(body)]).toEqual([200, expect.any(String)]);
  const results = JSON.parse(String(body)) as readonly { readonly error?: string }[];
  return results.map(({ error = '' }) => error);
}

interface Target {
  readonly name: string;
  readonly port: number;
  readonly httpPort: number;
}

/** Commands that both have, each with keys of its own and of others. */
async function commonCommands(theirs: RespPipe, ours: RespPipe): Promise<readonly Command[]> {
  const [them, us] = await Promise.all(
    [theirs, ours].map(async (pipe) => arities(await pipe.ask([['COMMAND']]))),
  );
  const common = [...them!].filter(([name]) => us!.has(name) && !name.startsWith('debug'));
  const filled = common.flatMap(([name, arity]) =>
    ['a:1', 'b:1'].map((word) => {
      const words = name.split('|');
      while (words.length < Math.abs(arity)) words.push(word);
      return words;
    }),
  );
  const lines = [...particular, ...filled].map((words) => words.join(' '));
  return [...new Set(lines)].map((line) => line.split(' '));
}

function arities([reply]: readonly Reply[], found = new Map<string, number>()) {
  for (const { elements } of reply!.elements!) {
    const subcommands = elements![9]!;
    const name = elements![0]!.raw.split('\r\n')[1]!;
    if (subcommands.elements!.length > 0) arities([subcommands], found);
    else found.set(name, Number(elements![1]!.raw.slice(1)));
  }
  return found;
}

describe('the refusals of redis-server', () => {
  let redis: RedisProcess;
  let stop: () => Promise<void> = async () => {};
  let targets: readonly Target[];
  let commands: readonly Command[];
  const pipes: RespPipe[] = [];
  const open = async (port: number, user?: string) => {
    const pipe = await RespPipe.open(port, 2);
    pipes.push(pipe);
    if (user !== undefined)
      expect((await pipe.ask([['AUTH', user, 'pw']]))[0]!.raw).toBe('+OK\r\n');
    return pipe;
  };

  beforeAll(async () => {
    redis = await RedisProcess.start();
    const nodes = await startHttpCluster(['durability=os']);
    stop = () => nodes.cluster.destroy();
    const { cluster } = nodes;
    const [leader, [follower]] = [await cluster.leader(), await cluster.followers()];
    targets = [leader, follower!].map((id, at) => ({
      name: at === 0 ? 'the leader' : 'a follower',
      port: cluster.port(id),
      httpPort: Number(new URL(nodes.urlOf(id)).port),
    }));
    const [theirs, ours] = [await open(redis.port), await open(targets[0]!.port)];
    commands = await commonCommands(theirs, ours);
    for (const [name, rules] of Object.entries(users)) {
      const made: Command = ['ACL', 'SETUSER', name, 'reset', 'on', '>pw', ...rules.split(' ')];
      for (const pipe of [theirs, ours]) expect((await pipe.ask([made]))[0]!.raw).toBe('+OK\r\n');
    }
  });
  afterAll(async () => {
    for (const pipe of pipes) pipe.close();
    await stop();
    await redis?.stop();
  });

  /** Returns the commands that only one of both refuses, or for different reasons. */
  const differences = (
    sent: readonly Command[],
    own: readonly string[],
    expected: readonly string[],
  ) =>
    sent.flatMap((words, at) => {
      const [here, there] = [refusalIn(own[at]!), refusalIn(expected[at]!)];
      // Since Redis 7.2, scripts may send commands that wait elsewhere.
      const isOld = expected[at]!.includes('not allowed from script');
      if (here === there || isOld || isExplained(words, own[at]!)) return [];
      return [`${words.join(' ')}: ${here}, redis-server: ${there}`];
    });

  it.each(Object.keys(users))('%s', async (user) => {
    expect(commands.length).toBeGreaterThan(300);
    const dryRun = async (port: number) => {
      const tried = commands.map((words) => ['ACL', 'DRYRUN', user, ...words]);
      return (await (await open(port)).ask(tried)).map(({ raw }) => raw);
    };
    const run = commands.filter((words) => !notRun.test(words.join(' ')));
    const sent = run.filter((words) => !notOverHttp.test(words.join(' ')));
    const found = new Map<string, readonly string[]>();
    const expected = await dryRun(redis.port);
    for (const { name, port } of targets) {
      found.set(`${name}, DRYRUN`, differences(commands, await dryRun(port), expected));
    }
    for (const [way, send] of Object.entries(ways)) {
      const errors = await send(await open(redis.port, user), run);
      for (const { name, port } of targets) {
        const own = await send(await open(port, user), run);
        found.set(`${name}, ${way}`, differences(run, own, errors));
      }
    }
    const errors = await ways.alone!(await open(redis.port, user), sent);
    for (const { name, httpPort } of targets) {
      const own = await overHttp(httpPort, user, sent);
      found.set(`${name}, over HTTP`, differences(sent, own, errors));
    }
    expect([...found].filter(([, list]) => list.length > 0)).toEqual([]);
  });
});
