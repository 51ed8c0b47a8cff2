/** `tgcache-node import follow`: a cluster follows a redis-server, and takes over from it. */

import { spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  afterAll,
  afterEach,
  beforeAll,
  beforeEach,
  describe,
  expect,
  it,
  onTestFinished,
  vi,
} from 'vitest';
import { ask } from '../../../src/admin/client/ask.js';
import { OnceWriter } from '../../../src/admin/client/once-writer.js';
import { ForeignChanges } from '../../../src/move/live-import/foreign-changes.js';
import { pauseSteps } from '../../../src/move/live-import/switch.js';
import { Changes } from '../../../src/move/source/changes.js';
import { CommandKeys } from '../../../src/move/source/command-keys.js';
import { SourceReader } from '../../../src/move/source/source-reader.js';
import { SourceServer } from '../../../src/move/source/source-server.js';
import { call } from '../../cmd/call.js';
import { CommandGenerator } from '../../harness/conformance/command-generator.js';
import { type Command, RespPipe } from '../../harness/conformance/resp-pipe.js';
import { expectSameKeys } from '../../harness/conformance/same-keys.js';
import { freePorts, program, type TestCluster, waitFor } from '../../harness/processes/clusters.js';
import { startHttpCluster } from '../../harness/processes/http-cluster.js';
import { RedisProcess } from '../../harness/processes/redis-process.js';
import { plain } from '../../harness/scenario/users.js';
import { byTier } from '../../harness/tiers/by-tier.js';
import { largeKeys, largeValues, smallChange } from '../../move/large-values.js';
import { random } from '../../statemachine/keyspace/keyspace-helpers.js';
import { RunningCommand } from '../move/running-command.js';

const startImport = (...words: readonly string[]) =>
  new RunningCommand(dir, ['import', 'follow', ...words]);

/**
 * With OVERFLOW FAIL, a redis-server makes a value longer although the write fails, and does not
 * tell its replicas.
 */
const isReplicated = (command: Command) =>
  String(command[0]).toUpperCase() !== 'BITFIELD' || !command.map(String).includes('FAIL');

/** Writes to a server until that refuses writes, or for a number of times. */
class Load {
  readonly ended: Promise<void>;
  /** How many batches of commands the server has answered. */
  answered = 0;

  constructor(seed: number, port = redis.port, times = Number.POSITIVE_INFINITY) {
    this.ended = this.run(random(seed), port, times);
  }

  private async run(below: (max: number) => number, port: number, times: number): Promise<void> {
    const pipe = await RespPipe.open(port, 2);
    const generator = new CommandGenerator(below);
    for (let time = 0; time < times; time++) {
      const commands = generator.next().filter(isReplicated);
      const replies = await pipe.ask([...commands, ...others(below)]);
      if (replies.some(({ raw }) => raw.startsWith('-READONLY'))) break;
      this.answered++;
      // The nodes need the processors of a small machine too.
      await sleep(5);
    }
    pipe.close();
  }
}

const code = "redis.call('SET', KEYS[1], ARGV[1]) redis.call('SADD', KEYS[2], ARGV[1])";

/** What the generator for all types lacks. */
function others(below: (max: number) => number): Command[] {
  const [key, value] = [`key:${below(3000)}`, String(below(1e9))];
  const all: readonly (() => Command[])[] = [
    () => [['SET', key, value, 'PX', String(1 + below(1500))]],
    () => [['SET', key, value]],
    () => [['MULTI'], ['SET', key, value], ['XADD', `${key}:s`, '*', 'f', value], ['EXEC']],
    () => [['EVAL', code, '2', key, `${key}:set`, value]],
    () => [
      ['RPUSH', `${key}:l`, value],
      ['XGROUP', 'CREATE', `${key}:s`, value, '0'],
    ],
    () => [['SORT', `${key}:l`, 'BY', 'nosort', 'STORE', `${key}:sorted`]],
    () => [['MOVE', key, String(below(4))]],
    () => [['COPY', key, `${key}:copy`, 'DB', String(below(4)), 'REPLACE']],
    () => [['SELECT', String(below(4))]],
  ];
  const rare = below(2000);
  if (rare === 0) return [['SWAPDB', String(below(4)), String(below(4))]];
  if (rare === 1) return [['FLUSHDB']];
  return all[below(all.length)]!();
}

const library = (name: string) =>
  `#!lua name=mine\nredis.register_function('${name}', function() return 5 end)`;

/** Redis would wait for more replicas before it copies its keys. */
const atOnce = ['--repl-diskless-sync-delay', '0'];

let dir: string;
let redis: RedisProcess;
let cluster: TestCluster;
let url: string;
let source: RespPipe;

async function run(...commands: string[]): Promise<string[]> {
  return (await source.ask(commands.map((line) => line.split(' ')))).map(({ raw }) => raw.trim());
}

const connect = () => cluster.addresses.map(({ host, port }) => `${host}:${port}`).join();
const state = () => ['--state', path.join(dir, 'state.json')];
/** Runs an import that ends by itself in this process, which is faster. */
const here = (...options: string[]) =>
  call('import', 'follow', url, '--connect', connect(), ...state(), ...options);
const compare = (...words: string[]) => call('import', 'compare', ...words);
const compareHere = () => compare(url, '--connect', connect());
const follow = (...options: string[]) =>
  startImport(url, '--connect', connect(), ...state(), ...options);

/** Short TTLs end within seconds on both sides. */
async function expectCopied(theirs = source): Promise<void> {
  const own = await RespPipe.open(cluster.port(await cluster.leader()), 2);
  await vi.waitFor(() => expectSameKeys(own, theirs), { timeout: 60_000, interval: 500 });
  own.close();
}

describe('import of a running Redis', () => {
  beforeAll(async () => {
    dir = mkdtempSync(path.join(tmpdir(), 'tgcache-live-'));
    const started = await Promise.all([
      RedisProcess.start([...atOnce, '--dir', dir]),
      startHttpCluster(),
    ]);
    redis = started[0];
    cluster = started[1].cluster;
    url = `redis://127.0.0.1:${redis.port}`;
    source = await RespPipe.open(redis.port, 2);
  });
  afterAll(async () => {
    source?.close();
    await cluster?.destroy();
    await redis?.stop();
    rmSync(dir, { recursive: true, force: true });
  });
  beforeEach(async () => {
    await run('REPLICAOF NO ONE', 'FLUSHALL', 'FUNCTION FLUSH', 'SELECT 0');
    await waitFor('a cluster without keys', () =>
      cluster.leader().then((leader) => cluster.command(leader, 'FLUSHALL')),
    );
    await onCluster('FUNCTION', 'FLUSH');
    for (const name of ['state.json', 'other.json']) rmSync(path.join(dir, name), { force: true });
  });
  afterEach(() => RunningCommand.killAll());

  const onCluster = async (...words: string[]) => cluster.command(await cluster.leader(), ...words);

  it('follows all changes through every break, and FAILOVER loses no write', async () => {
    const loads = [1, 2].map((seed) => new Load(seed));
    let importer = follow();
    await importer.prints(/Complete: /);
    const untilMs = performance.now() + byTier({ usual: 0, full: 300_000 });
    do {
      await importer.end('SIGKILL');
      // Nodes under this load may have forgotten by now who has changed which keys.
      importer = follow('--yes');
      await importer.prints(/Complete: /);
      await run('CLIENT KILL TYPE replica');
      const leader = await cluster.leader();
      await cluster.kill(leader);
      await cluster.leader();
      cluster.restart(leader);
      await importer.prints(/lost the connection to .*: .*; trying again/);
    } while (performance.now() < untilMs);
    const [, host, port] = await importer.prints(/failover to (\S+) (\d+) timeout 10000/);
    // On a busy machine, the nodes may need longer to recover from the loss of their leader.
    const timeoutMs = 45_000;
    // The import may still be connecting again.
    await waitFor('the start of the failover', async () => {
      const [reply] = await run(`FAILOVER TO ${host} ${port} TIMEOUT ${timeoutMs}`);
      return reply === '+OK' ? true : null;
    });
    await importer.prints(/Switched: the cluster has every write/);
    await Promise.all(loads.map(({ ended }) => ended));
    await expectCopied();
    // The old server follows without another copy of all keys.
    await onCluster('SET', 'after', 'switch');
    await waitFor('the change', async () => {
      const [, value] = await run('SELECT 0', 'GET after');
      return value!.includes('switch') ? true : null;
    });
    expect(importer.text).toMatch(/ resumed where it left off/);
    // The way back: clients write to the cluster, and then the old server has everything.
    const leader = cluster.port(await cluster.leader());
    const times = byTier({ usual: 100, full: 5000 });
    await Promise.all([3, 4].map((seed) => new Load(seed, leader, times).ended));
    const address = { host: host!, port: Number(port) };
    const commands = [['WAIT', '1', '60000']];
    expect(await ask({ address, password: '', commands, timeoutMs: 70_000 })).toEqual([1]);
    await run('REPLICAOF NO ONE');
    await expectCopied();
    expect(await importer.end('SIGINT')).toBe(0);
  });

  it('sends no large value again for small changes, there and back', async () => {
    const members = 3000;
    const pick = random(5);
    const change = async (pipe: RespPipe, rounds: number) => {
      for (let round = 0; round < rounds; round++) {
        const some = Array.from({ length: 30 }, () => smallChange(pick, members)).flat();
        // The stream of a source does not say what a list gets from another one.
        const isMove = ([name, from, to]: Command) => name === 'LMOVE' && from !== to;
        await pipe.ask(some.filter((each) => pipe !== source || !isMove(each)));
      }
    };
    const statistic = async (field: string) => {
      const [info] = await run('INFO stats');
      return Number(new RegExp(`${field}:(\\d+)`).exec(info!)![1]);
    };
    await source.ask(largeValues(members));
    const importer = follow();
    // Some changes arrive before the cluster has the values.
    while (!importer.text.includes('Complete: ')) await change(source, 1).then(() => sleep(200));
    const watcher = await RespPipe.open(redis.port, 2);
    await watcher.ask([
      ['CONFIG', 'SET', 'slowlog-log-slower-than', '0', 'slowlog-max-len', '99999'],
    ]);
    onTestFinished(async () => {
      await watcher.ask([
        ['CONFIG', 'SET', 'slowlog-log-slower-than', '10000'],
        ['SLOWLOG', 'RESET'],
      ]);
      watcher.close();
    });
    await change(source, 40);
    const [, host, port] = await importer.prints(/failover to (\S+) (\d+) timeout 10000/);
    expect(await run(`FAILOVER TO ${host} ${port} TIMEOUT 45000`)).toEqual(['+OK']);
    await importer.prints(/Switched: the cluster has every write/);
    await expectCopied();
    const own = await RespPipe.open(cluster.port(await cluster.leader()), 2);
    await change(own, 40);
    own.close();
    const address = { host: host!, port: Number(port) };
    const commands = [['WAIT', '1', '60000']];
    expect(await ask({ address, password: '', commands, timeoutMs: 70_000 })).toEqual([1]);
    await expectCopied();
    const [log] = await watcher.ask([['SLOWLOG', 'GET', '-1']]);
    const logged = log!.elements!.map(({ elements }) => elements![3]!.elements!.slice(0, 2));
    const lines = new Set(logged.map((words) => words.map(plain).join(' ')));
    const whole = largeKeys.flatMap((key) => [`DUMP ${key}`, `RESTORE ${key}`, `SET ${key}`]);
    expect(whole.filter((line) => lines.has(line))).toEqual([]);
    expect(lines).toContain('RESTORE small');
    expect(await statistic('unexpected_error_replies')).toBe(0);
    expect(await importer.end('SIGINT')).toBe(0);
  });

  it('copies all keys again if the source no longer has the changes', async () => {
    await run('SET kept 1 PXAT 9223372036854775807', 'SET deleted 1');
    const file = path.join(dir, 'state.json.rdb');
    writeFileSync(file, 'of another program');
    await source.ask([['FUNCTION', 'LOAD', 'REPLACE', library('first')]]);
    const first = follow();
    await first.prints(/Complete: /);
    // The progress cannot be stored for a while. The import may be using this name just now.
    await waitFor('a folder in the way', () => {
      mkdirSync(path.join(dir, 'state.json.new'));
      return true;
    });
    await waitFor('the trouble', async () => {
      await run('SET late 1');
      return /cannot save the import's progress: .*; trying again/.exec(first.text);
    });
    rmSync(path.join(dir, 'state.json.new'), { recursive: true });
    expect(await first.end('SIGINT')).toBe(0);
    expect(first.text).toMatch(/Stopped\. The cluster has all changes up to now/);
    expect(await onCluster('GET', 'late')).toBe('1');
    await run('CONFIG SET repl-backlog-size 16384 repl-diskless-sync no', 'DEL deleted');
    await run(`SET long ${'x'.repeat(50_000)}`, 'SELECT 3', 'SET other 1 EX 1000', 'SELECT 0');
    await source.ask([['FUNCTION', 'LOAD', 'REPLACE', library('second')]]);
    const second = follow();
    await second.prints(/Complete: /);
    await run('CONFIG SET repl-diskless-sync yes');
    expect(second.text).toMatch(/Continuing the import/);
    expect(readFileSync(file, 'utf8')).toBe('of another program');
    expect(await onCluster('FCALL', 'second', '0')).toBe(5);
    await expectCopied();
    await second.end('SIGKILL');
    expect(await compareHere()).toMatchObject({ code: 0, error: 'All 4 keys are equal\n' });
    await onCluster('SET', 'kept', '2');
    await onCluster('RPUSH', 'own', '1');
    await onCluster('DEL', 'late');
    const { code, error, out } = await compareHere();
    expect([code, error]).toEqual([1, 'tgcache-node: 3 keys differ; see the list above\n']);
    expect(out.split('\n').sort()).toEqual([
      '',
      "'kept' has a different value",
      "'late' is missing from the cluster: a string",
      "'own' exists only in the cluster",
    ]);
  });

  it('never copies from a replica, which may have older values of the cluster itself', async () => {
    await run('SET a 1');
    // The import of all databases begins first, because it refuses a cluster that has any key.
    const importers: RunningCommand[] = [];
    for (const options of [[], ['--no-psync', '--db', '0:5', '--state', 'other.json']]) {
      const importer = follow(...options);
      await importer.prints(/Complete: /);
      importers.push(importer);
    }
    const again = await here();
    expect([again.code, again.error]).toEqual([
      1,
      expect.stringMatching(/another import is copying/),
    ]);
    await run('REPLICAOF 127.0.0.1 1', 'CLIENT KILL TYPE replica', 'CLIENT KILL TYPE pubsub');
    for (const importer of importers) {
      await importer.prints(/ is a replica of \S+: import from its master/);
      expect(await importer.code).toBe(1);
    }
    const { code, error } = await here('--replace');
    expect([code, error]).toEqual([1, expect.stringMatching(/ is a replica of /)]);
  });

  it('continues after a restart of the source, unless that has lost changes', async () => {
    const files = [...atOnce, '--dir', dir, '--appendfsync', 'always', '--appendonly'];
    let server = await RedisProcess.start([...files, 'yes']);
    onTestFinished(() => server.stop());
    const restart = async (...options: string[]) => {
      await server.stop();
      server = await RedisProcess.start([...files, ...options], server.port);
    };
    const write = async (...command: string[]) => {
      const pipe = await RespPipe.open(server.port, 2);
      // It refuses writes while it loads its file.
      await waitFor('a write', async () => {
        const [reply] = await pipe.ask([command]);
        return reply!.raw === '+OK\r\n' ? true : null;
      });
      pipe.close();
    };
    await write('SET', 'long', 'x'.repeat(10_000));
    const words = [`redis://127.0.0.1:${server.port}`, '--connect', connect(), ...state()];
    const importer = startImport(...words);
    await importer.prints(/Complete: /);
    // The next copy begins late enough for the signal.
    await restart('yes', '--repl-diskless-sync-delay', '2');
    await importer.prints(/lost the connection to .*: /);
    await write('SET', 'new', '1');
    expect(await importer.end('SIGINT')).toBe(0);
    expect(await onCluster('MGET', 'long', 'new')).toEqual([expect.stringMatching(/^x/), '1']);
    await restart('no');
    await write('SET', 'other', '1');
    const { code, error } = await call('import', 'follow', ...words);
    expect([code, error]).toEqual([1, expect.stringMatching(/may be missing changes/)]);
    expect(await onCluster('DBSIZE')).toBe(2);
  });

  it('never replaces what clients have written to the cluster', async () => {
    const refusal = [1, expect.stringMatching(/has been written to since/)];
    const expectRefused = async () => {
      const { code, error } = await here();
      expect([code, error]).toEqual(refusal);
    };
    await run('SET a 1');
    const first = follow();
    await first.prints(/Complete: /);
    await onCluster('SET', 'a', '2');
    await first.prints(/clients are writing to the cluster \(set of 'a'\).*\n.* 0 keys behind/);
    expect(await first.code).toBe(1);
    await run('SET a 3', 'SET b 1');
    await expectRefused();
    expect(await onCluster('GET', 'a')).toBe('2');
    const second = follow('--replace');
    await second.prints(/Complete: /);
    await second.end('SIGKILL');
    await run('SET c 1');
    const third = follow();
    await third.prints(/Continuing the import.*Complete: /s);
    expect(await third.end('SIGINT')).toBe(0);
    await onCluster('DEL', 'a');
    await expectRefused();
    // An empty cluster gets all keys, not only what has changed.
    await onCluster('FLUSHALL');
    await follow().prints(/Complete: /);
    expect(await onCluster('DBSIZE')).toBe(3);
  });

  it('names no command for the switch that an old server lacks', async () => {
    const server = await SourceServer.ask({ must: async () => 'redis_version:6.0.16\r\n' });
    expect(pauseSteps([], server).join()).toMatch(/^Stop your applications' writes/);
  });

  it('counts a comparison of all keys as a change, so that no import ends before it', () => {
    const databaseOf = (database: number) => database;
    const scope = { databases: [0], databaseOf, isWanted: () => true };
    const position = { id: 'events', offset: 5, database: 0 };
    const changes = new Changes(position, new CommandKeys([]), scope, () => {});
    changes.suspectAll();
    expect(changes.position.offset).toBeGreaterThan(5);
  });

  it('asks before it replaces or changes keys, and writes nothing until then', async () => {
    await onCluster('SET', 'b', '1');
    const empty = await here('--replace');
    expect([empty.code, empty.error]).toEqual([1, expect.stringMatching(/has no keys/)]);
    expect(await onCluster('KEYS', '*')).toEqual(['b']);
    rmSync(path.join(dir, 'state.json'));
    await run('SET a 1', 'ACL SETUSER app on >pw ~app:* +get (~other:* +set)');
    const refused = await here();
    expect([refused.code, refused.error]).toEqual([1, expect.stringMatching(/already has keys/)]);
    const checked = await call('import', 'check', url);
    expect([checked.code, checked.error]).toEqual([
      2,
      expect.stringMatching(/'import check' needs a file/),
    ]);
    const itself = await call(
      'import',
      'follow',
      `redis://${connect().split(',')[0]}`,
      '--connect',
      connect(),
    );
    expect([itself.code, itself.error]).toEqual([1, expect.stringMatching(/ is a tgcache node/)]);
    const merged = await here('--db', '2:0', '--db', '3:0');
    expect([merged.code, merged.error]).toEqual([
      2,
      expect.stringMatching(/cannot be merged into/),
    ]);
    await onCluster('CONFIG', 'SET', 'default-ttl', '60');
    const changed = await here('--replace');
    expect([changed.code, changed.error]).toEqual([
      1,
      expect.stringMatching(/default-ttl is 60: .*\n.*--yes/),
    ]);
    await onCluster('CONFIG', 'SET', 'default-ttl', '0');
    expect(await onCluster('KEYS', '*')).toEqual(['b']);
    const replacing = follow('--replace');
    await replacing.prints(/Complete: /);
    expect(await onCluster('KEYS', '*')).toEqual(['a']);
    await replacing.prints(/Users copied: app\n/);
    expect(String(await onCluster('ACL', 'LIST'))).toMatch(/user app on .*#.* ~app:\* .*\+get/);
  });

  it('needs few rights at the source, and copies only chosen keys', async () => {
    const rights = '~* +psync +replconf +select +dump +pexpiretime +pttl +scan +command +info';
    await run(`ACL SETUSER mover on >secret ${rights}`, 'SET user:1 a', 'SET other 1');
    const words = [`redis://mover:secret@127.0.0.1:${redis.port}`, '--connect', connect()];
    const choice = ['--match', 'user:*', '--db', '0:5', '--state', 'other.json'];
    const importer = startImport(...words, ...choice);
    await importer.prints(/Complete: /);
    const refused = await compare(...words);
    expect(refused.error).toMatch(/cannot be compared: NOPERM .*type.* needs \+@read/);
    await run('MSET user:2 b other 2', 'FLUSHDB', 'MSET user:3 c other 3');
    await waitFor('the changes', async () => {
      const address = cluster.address(await cluster.leader());
      const commands = [
        ['SELECT', '5'],
        ['KEYS', '*'],
      ];
      const [, keys] = await ask({ address, password: '', commands, timeoutMs: 5000 });
      return String(keys) === 'user:3' ? true : null;
    });
  });

  it('follows all masters of a Redis Cluster, and ends when their writes are held', async () => {
    const masters = await Promise.all(
      [0, 1, 2].map((at) => {
        const names = ['--cluster-config-file', `nodes-${at}.conf`, '--dbfilename', `${at}.rdb`];
        return RedisProcess.start(['--cluster-enabled', 'yes', ...names, '--dir', dir, ...atOnce]);
      }),
    );
    onTestFinished(async () => {
      await Promise.all(masters.map((each) => each.stop()));
    });
    const pipes = await Promise.all(masters.map(({ port }) => RespPipe.open(port, 2)));
    const slots = ['0 5460', '5461 10922', '10923 16383'];
    for (const [at, pipe] of pipes.entries()) {
      const meet = ['CLUSTER', 'MEET', '127.0.0.1', String(masters[0]!.port)];
      await pipe.ask([['CLUSTER', 'ADDSLOTSRANGE', ...slots[at]!.split(' ')], meet]);
    }
    await waitFor('a Redis Cluster', async () => {
      const infos = await Promise.all(pipes.map((pipe) => pipe.ask([['CLUSTER', 'INFO']])));
      const isOk = ([info]: (typeof infos)[0]) => /state:ok.*known_nodes:3/s.test(info!.raw);
      return infos.every(isOk) ? true : null;
    });
    // Each master refuses the keys of the others.
    const write = (from: number, value: string) => {
      const keys = Array.from({ length: 300 }, (_, at) => ['SET', `key:${from + at}`, value]);
      return Promise.all(pipes.map((pipe) => pipe.ask(keys)));
    };
    await write(0, 'a');
    const words = [`redis://127.0.0.1:${masters[1]!.port}`, '--connect', connect()];
    const importer = startImport(...words);
    await importer.prints(/Complete: /);
    await pipes[0]!.ask([['FLUSHALL']]);
    const loads = masters.map(({ port }, at) => new Load(5 + at, port));
    // Their last writes are held until the masters stop.
    for (const { ended } of loads) ended.catch(() => {});
    const times = byTier({ usual: 200, full: 20_000 });
    await expect
      .poll(() => Math.min(...loads.map(({ answered }) => answered)), { timeout: 600_000 })
      .toBeGreaterThan(times);
    await write(200, 'b');
    await importer.prints(/(client pause 600000 write\s+.*){3}/);
    for (const pipe of pipes) await pipe.ask([['CLIENT', 'PAUSE', '600000', 'WRITE']]);
    expect(await importer.end('SIGINT')).toBe(0);
    const compared = new RunningCommand(dir, ['import', 'compare', ...words]);
    expect([await compared.code, compared.text]).toEqual([
      0,
      expect.stringMatching(/^All \d+ keys/),
    ]);
    for (const pipe of pipes) pipe.close();
    // The way back leads to a single server, because nodes of a Redis Cluster refuse REPLICAOF.
    await onCluster('SET', 'after', 'switch');
    const [port] = await freePorts(1);
    const flags = ['export', 'serve', String(port), '--connect', connect()];
    const exporter = spawn(process.execPath, [program, ...flags], { stdio: 'ignore' });
    onTestFinished(() => void exporter.kill('SIGKILL'));
    const listener = await waitFor('the export', () => RespPipe.open(port!, 2));
    await run(`REPLICAOF 127.0.0.1 ${port}`);
    expect((await listener.ask([['WAIT', '1', '60000']]))[0]!.raw).toBe(':1\r\n');
    listener.close();
    await run('REPLICAOF NO ONE');
    await expectCopied();
  });

  it('says what to do if the old server cannot reach its new master', async () => {
    await run('SET a 1');
    const importer = follow();
    await importer.prints(/ failover to /);
    const [closed] = await freePorts(1);
    const at = ['--replicaof', '127.0.0.1', String(redis.port)];
    const announced = ['--replica-announce-port', String(closed), '--dbfilename', 'other.rdb'];
    const replica = await RedisProcess.start([...at, ...announced, '--dir', dir]);
    onTestFinished(() => replica.stop());
    await waitFor('the start of the failover', async () => {
      const [reply] = await run(`FAILOVER TO 127.0.0.1 ${closed} TIMEOUT 10000`);
      return reply === '+OK' ? true : null;
    });
    await importer.prints(/cannot connect to .*--listen:\n.* failover abort/);
    expect(await run('FAILOVER ABORT', 'SET b 2')).toEqual(['+OK', '+OK']);
    await waitFor('the change', async () => ((await onCluster('GET', 'b')) === '2' ? true : null));
  });

  it('follows the events of a server that does not let others replicate', async () => {
    await run('SET a 1', 'SET deleted 1');
    await source.ask([['CONFIG', 'SET', 'notify-keyspace-events', '']]);
    const importer = follow('--no-psync');
    await importer.prints(/Changes that do not trigger events.*Complete: /s);
    await run('SET b 2', 'DEL deleted', 'SELECT 2', 'HSET h f v');
    // What changes while the connection is lost is found by comparing all keys.
    await run('CLIENT KILL TYPE pubsub', 'RPUSH l 1');
    await importer.prints(/lost the connection to .*: .*; trying again/);
    await waitFor('the keys', async () =>
      String(await onCluster('INFO', 'keyspace')).includes('db2:keys=2') ? true : null,
    );
    expect(await importer.end('SIGINT')).toBe(0);
    expect(importer.text).toMatch(/To undo .*\n.* config set notify-keyspace-events ''/);
    expect(await compareHere()).toMatchObject({ code: 0, error: 'All 4 keys are equal\n' });
  });

  it('notices a source without PSYNC, and finds what it has not reported', async () => {
    const server = await RedisProcess.start(['--rename-command', 'PSYNC', '', '--dir', dir]);
    onTestFinished(() => server.stop());
    const pipe = await RespPipe.open(server.port, 2);
    onTestFinished(() => pipe.close());
    const words = [`redis://127.0.0.1:${server.port}`, '--connect', connect(), ...state()];
    const importer = startImport(...words);
    await importer.prints(/does not allow replication.*Complete: /s);
    const below = random(8);
    for (let time = 0; time < byTier({ usual: 200, full: 20_000 }); time++) {
      await pipe.ask(others(below));
    }
    await pipe.ask([
      ['SELECT', '0'],
      ['SET', 'unreported', '1'],
    ]);
    await expectCopied(pipe);
    await pipe.ask([
      ['CONFIG', 'SET', 'notify-keyspace-events', ''],
      ['SELECT', '0'],
      ['SET', 'unreported', '2'],
    ]);
    expect(await importer.end('SIGINT')).toBe(0);
    expect(await onCluster('GET', 'unreported')).toBe('2');
    await expectCopied(pipe);
  });

  it('takes fields that expire in the cluster for no writes of clients', async () => {
    const writer = await OnceWriter.open(cluster.addresses, { password: '' });
    const scope = { databases: [0], databaseOf: () => 0, isWanted: () => true };
    const foreign = new ForeignChanges(writer, scope);
    onTestFinished(() => foreign.close());
    await foreign.skip();
    // Redis has such hashes from 7.4 on, so the cluster makes one in another database.
    const own = await RespPipe.open(cluster.port(await cluster.leader()), 2);
    onTestFinished(() => own.close());
    const script = `
      redis.call('SELECT', 1)
      redis.call('HSET', 'h', 'stays', 1, 'expires', 1)
      redis.call('HPEXPIRE', 'h', 100, 'FIELDS', 1, 'expires')
      local payload = redis.call('DUMP', 'h')
      redis.call('SELECT', 0)
      return redis.call('RESTORE', 'h', 0, payload)`;
    const since = foreign.since!;
    expect((await own.ask([['EVAL', script, '0']]))[0]!.raw).toBe('+OK\r\n');
    await waitFor('the expiry', async () => {
      const [changes] = await own.ask([['XREAD', 'STREAMS', 'tgcache:changed-keys:', since]]);
      return changes!.raw.includes('hexpired') || null;
    });
    expect(await foreign.find({ isImporting: true })).toBeNull();
  });

  it('says how many keys the cluster has evicted, and copies them after a restart', async () => {
    const keys = Array.from({ length: 300 }, (_, at) => ['SET', `key:${at}`, 'x'.repeat(5000)]);
    await source.ask(keys);
    await onCluster('CONFIG', 'SET', 'maxmemory', '1000000', 'evict-prefixes', 'key:');
    onTestFinished(async () => {
      await onCluster('CONFIG', 'SET', 'maxmemory', '0', 'evict-prefixes', '');
    });
    const small = follow('--yes');
    await small.prints(/Incomplete: .*\n.*has evicted \d+ keys\n +Raise maxmemory/);
    expect(await small.end('SIGINT')).toBe(1);
    expect(small.text).not.toMatch(/Complete|failover to/);
    await onCluster('CONFIG', 'SET', 'maxmemory', '0');
    await follow().prints(/Complete: /);
    expect(await onCluster('DBSIZE')).toBe(300);
  });

  it('reads keys from their database while others ask about another one', async () => {
    await run('SELECT 3', 'SET here 1');
    const address = { host: '127.0.0.1', port: redis.port };
    const reader = new SourceReader({ address, login: { password: '' }, name: 'redis' }, () => {});
    const read = () => reader.states(3, ['here']);
    await read();
    const [, found] = await Promise.all([reader.must(0, ['DBSIZE']), read()]);
    expect(found).toEqual([expect.objectContaining({ due: '0' })]);
    reader.close();
  });

  it('says at once that the source cannot be reached, or refuses the login', async () => {
    const at = (login: string, port: number) =>
      call('import', 'follow', `redis://${login}127.0.0.1:${port}`, '--connect', connect());
    expect((await at('', 1)).error).toMatch(/couldn't reach .*127\.0\.0\.1:1: .*ECONNREFUSED/);
    expect((await at('nobody:x@', redis.port)).error).toMatch(/refused a read: WRONGPASS/);
  });
});
