/**
 * Sends the same introspection commands to redis-server and to a node, and compares the replies
 * byte by byte.
 */

import { connect } from 'node:net';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { RedisProcess } from '../../harness/processes/redis-process.js';
import { Client, encode } from '../../harness/scenario/index.js';
import { type RealNode, startRealNode } from '../../harness/scenario/real-node.js';

/** Commands to which both reply equally; "|" separates arguments. */
const commands = [
  'CLIENT|KILL',
  'CLIENT|KILL|ID|0',
  'CLIENT|KILL|ID|x',
  'CLIENT|KILL|foo|bar',
  'CLIENT|KILL|1.2.3.4:5',
  'CLIENT|KILL|TYPE|foo',
  'CLIENT|KILL|USER|nobody',
  'CLIENT|KILL|SKIPME|maybe',
  'CLIENT|KILL|ID|999',
  'CLIENT|KILL|ADDR|a:1|LADDR|b:2',
  'CLIENT|PAUSE',
  'CLIENT|PAUSE|x',
  'CLIENT|PAUSE|-1',
  'CLIENT|PAUSE|1|foo',
  'CLIENT|PAUSE|0',
  'CLIENT|UNPAUSE',
  'CLIENT|UNPAUSE|x',
  'CLIENT|REPLY|x',
  'CLIENT|REPLY|ON',
  'CLIENT|UNBLOCK|x',
  'CLIENT|UNBLOCK|99',
  'CLIENT|UNBLOCK|99|foo',
  'CLIENT|UNBLOCK|99|ERROR',
  'CLIENT|NO-EVICT|ON',
  'CLIENT|NO-EVICT|x',
  'CLIENT|LIST|TYPE|foo',
  'CLIENT|LIST|foo|bar',
  'CLIENT|LIST|ID',
  'CLIENT|LIST|ID|x',
  'CLIENT|LIST|TYPE|pubsub',
  'CLIENT|LIST|ID|999',
  'CLIENT|foo',
  'CLIENT|GETREDIR',
  'CLIENT|TRACKINGINFO',
  'SLOWLOG',
  'SLOWLOG|foo',
  'SLOWLOG|RESET',
  'SLOWLOG|GET|x',
  'SLOWLOG|GET|-2',
  'SLOWLOG|GET|0',
  'SLOWLOG|GET|1|2',
  'SLOWLOG|LEN|x',
  'LATENCY',
  'LATENCY|foo',
  'LATENCY|LATEST',
  'LATENCY|HISTORY',
  'LATENCY|HISTORY|none',
  'LATENCY|GRAPH|none',
  'LATENCY|RESET',
  'LATENCY|RESET|none',
  'LATENCY|HISTOGRAM|nosuch',
  'MEMORY|USAGE',
  'MEMORY|USAGE|none',
  'MEMORY|USAGE|s|SAMPLES',
  'MEMORY|USAGE|s|SAMPLES|-1',
  'MEMORY|USAGE|s|SAMPLES|x',
  'MEMORY|foo',
  'MEMORY|PURGE',
  'OBJECT',
  'OBJECT|foo',
  'OBJECT|ENCODING',
  'OBJECT|ENCODING|none',
  'OBJECT|ENCODING|i',
  'OBJECT|ENCODING|s',
  'OBJECT|ENCODING|l',
  'OBJECT|REFCOUNT|s',
  'OBJECT|REFCOUNT|none',
  'OBJECT|IDLETIME|none',
  'OBJECT|FREQ|none',
  'DEBUG|OBJECT|none',
  'DEBUG|SLEEP|0',
  'DEBUG|SET-ACTIVE-EXPIRE|1',
  'DEBUG|PROTOCOL|string',
  'DEBUG|PROTOCOL|integer',
  'DEBUG|PROTOCOL|double',
  'DEBUG|PROTOCOL|null',
  'DEBUG|PROTOCOL|array',
  'DEBUG|PROTOCOL|set',
  'DEBUG|PROTOCOL|map',
  'DEBUG|PROTOCOL|attrib',
  'DEBUG|PROTOCOL|verbatim',
  'DEBUG|PROTOCOL|true',
  'DEBUG|PROTOCOL|false',
  'DEBUG|PROTOCOL|bignum',
  'DEBUG|PROTOCOL|nosuch',
  'DEBUG|ERROR|MY error text',
  'MODULE|foo',
  'CONFIG|REWRITE',
  'CONFIG|RESETSTAT',
  'CONFIG|GET',
  'CONFIG|GET|nosuch',
  'CONFIG|GET|latency-monitor-threshold',
  'CONFIG|GET|latency-tracking-info-percentiles',
  'CONFIG|SET|slowlog-max-len|x|y',
  'COMMAND|GETKEYS',
  'COMMAND|GETKEYS|nosuch|a',
  'COMMAND|GETKEYS|PING|a',
  'COMMAND|GETKEYS|MSET|a|1|b|2',
  'COMMAND|GETKEYS|MEMORY|USAGE|k',
  'COMMAND|GETKEYS|GET|a|b',
  'COMMAND|GETKEYSANDFLAGS|DEL|a|b',
  'COMMAND|GETKEYSANDFLAGS|MSET|a|1',
  'COMMAND|GETKEYSANDFLAGS|GET|a',
  'COMMAND|GETKEYSANDFLAGS|EXISTS|a|b',
  'COMMAND|LIST|foo',
  'COMMAND|LIST|FILTERBY|foo|bar',
  'COMMAND|LIST|FILTERBY|ACLCAT|nosuch',
  'COMMAND|LIST|FILTERBY|MODULE|none',
  'COMMAND|LIST|FILTERBY|PATTERN|slowlog|x',
  'COMMAND|DOCS|nosuch',
  'COMMAND|INFO|nosuch',
  'COMMAND|foo',
  'COMMAND|COUNT|x',
  'WAIT|x|0',
  'WAIT|0|x',
  'WAIT|0|-1',
  'WAIT|0',
  'MONITOR|x',
  'INFO|nosuch',
];

type CommandInfo = [name: string, ...unknown[]];

/** Descriptions by full name. Commands that only contain others are left out. */
async function descriptions(of: number): Promise<Map<string, CommandInfo>> {
  const client = new Redis(of, '127.0.0.1');
  const commands = (await client.call('COMMAND')) as CommandInfo[];
  client.disconnect();
  const subcommandsOf = (each: CommandInfo) => each[9] as CommandInfo[];
  const all = commands.flatMap((each) => [each, ...subcommandsOf(each)]);
  return new Map(
    all.filter((each) => subcommandsOf(each).length === 0).map((each) => [each[0], each]),
  );
}

/** Leaves out the notes that Redis has for some keys. */
function keyPositionsAndTips([name, , , first, last, step, , tips, keys]: CommandInfo): unknown {
  const specs = (keys as unknown[][]).map((spec) => spec.slice(spec.indexOf('flags')));
  // Redis 7.2 no longer tells clients to divide this command.
  return { first, last, step, tips: name === 'msetnx' ? [] : tips, specs };
}

/** Nodes answer more commands while they load, and restrict some in scripts and transactions. */
const ownFlags = new Set(['loading', 'stale', 'noscript', 'no_multi', 'blocking']);
/** Commands with flags that have no counterpart here, with these flags. */
const otherFlags: Readonly<Record<string, string>> = {
  // The commands inside are not in the slow log.
  exec: 'skip_slowlog',
  // An entry of the log, which needs the leader.
  'script|load': 'stale',
  'function|stats': 'allow_busy',
};

describe('beside redis-server', () => {
  let node: RealNode;
  let redis: RedisProcess;
  let own: Client;
  let other: Client;

  beforeAll(async () => {
    redis = await RedisProcess.start(['--enable-debug-command', 'yes']);
    node = await startRealNode();
    own = await node.connect();
    other = await Client.on(connect(redis.port, '127.0.0.1'));
    for (const client of [own, other]) {
      const long = encode('SET', 'l', 'x'.repeat(100));
      await client.ask(`${encode('SET', 'i', '12')}${encode('SET', 's', 'x')}${long}`, 15);
    }
  });

  afterAll(async () => {
    other?.close();
    await node?.stop();
    await redis?.stop();
  });

  async function answer(client: Client, command: string): Promise<string> {
    const mark = '$4\r\nmark\r\n';
    client.send(encode(...command.split('|')) + encode('ECHO', 'mark'));
    await client.until(() => client.received.endsWith(mark));
    const reply = client.received.slice(0, -mark.length);
    client.received = '';
    return reply;
  }

  it('COMMAND tells the same of keys, shard channels, tips and flags', async () => {
    const [ours, theirs] = await Promise.all([descriptions(node.port), descriptions(redis.port)]);
    const both = [...ours.keys()].filter((name) => theirs.has(name));
    expect(both).toContain('ssubscribe');
    const flagsOf = (info: CommandInfo) => info[2] as string[];
    const differences: unknown[] = [];
    for (const name of both) {
      const [own, other] = [ours.get(name)!, theirs.get(name)!];
      expect([name, keyPositionsAndTips(own)]).toEqual([name, keyPositionsAndTips(other)]);
      const [flags, wanted] = [flagsOf(own), flagsOf(other)];
      // Redis 7.2 allows blocking commands in scripts, where they do not wait.
      const isOld = (flag: string) => flag === 'noscript' && wanted.includes('blocking');
      const missing = wanted.filter(
        (flag) => !flags.includes(flag) && flag !== otherFlags[name] && !isOld(flag),
      );
      const more = flags.filter((flag) => !wanted.includes(flag) && !ownFlags.has(flag));
      if (missing.length + more.length > 0) differences.push({ name, missing, more });
    }
    expect(differences).toEqual([]);
    expect(ours.get('msetnx')![7]).toEqual([]);
  });

  describe.each(['2', '3'])('RESP%s', (protocol) => {
    beforeAll(async () => {
      for (const client of [own, other]) await answer(client, `HELLO|${protocol}`);
    });

    it.each(commands)('%s', async (command) => {
      expect(await answer(own, command)).toBe(await answer(other, command));
    });
  });
});
