/** Imports and comparisons that generated-moves.slow.parallel.test.ts doesn't reach. */

import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createConnection, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, expect, it, onTestFinished } from 'vitest';
import { moveLimits } from '../../../src/move/limits.js';
import { call } from '../../cmd/call.js';
import { freePorts, TestCluster, waitFor } from '../../harness/processes/clusters.js';
import { RunningCommand } from './running-command.js';
import { Side, startMasters, startServer } from './servers.js';

let dir: string;
let cwd: string;
let cluster: TestCluster;
let own: Side;
let source: Side;
let connect: readonly string[];

beforeAll(async () => {
  dir = mkdtempSync(path.join(tmpdir(), 'tgcache-verdicts-'));
  [cluster, source] = await Promise.all([
    TestCluster.start({ nodes: 1 }),
    startServer('Redis 8.8', dir, '--databases', '32'),
  ]);
  const port = cluster.port(await cluster.leader());
  own = await Side.at([port]);
  connect = ['--connect', `127.0.0.1:${port}`];
});
afterAll(async () => {
  await Promise.all([own?.stop(), source?.stop(), cluster?.destroy()]);
  rmSync(dir, { recursive: true, force: true });
});
beforeEach(async () => {
  cwd = mkdtempSync(path.join(dir, 'import-'));
  await source.run('REPLICAOF NO ONE', 'CLIENT UNPAUSE', [
    'CONFIG',
    'SET',
    'masteruser',
    '',
    'masterauth',
    '',
  ]);
  await own.run('CONFIG SET maxmemory-policy reloadable-tlru maxkeys 0 cluster-enabled yes');
  for (const side of [source, own]) await side.empty();
});
afterEach(() => RunningCommand.killAll());

const follow = (url: string, ...more: string[]) =>
  new RunningCommand(cwd, ['import', 'follow', url, ...connect, ...more]);
const urlOf = (user: string) => source.url.replace('//', `//${user}:secret@`);
const library = (name: string, code = '') => [
  'FUNCTION',
  'LOAD',
  'REPLACE',
  `#!lua name=${name}\nredis.register_function('${name}', function() ${code} end)`,
];

/** Runs the printed commands of redis-cli as the user that they name. */
async function runPrinted(text: string): Promise<void> {
  const lines = [...text.matchAll(/redis-cli .*--user (\S+) --askpass (.*)/g)];
  expect(lines).not.toEqual([]);
  for (const [, user, command] of lines) {
    const side = await Side.at(source.ports);
    await side.run(`AUTH ${user} secret`, command!).finally(() => side.stop());
  }
}

/** Returns what a process has open. A file may be closed meanwhile, which `ls` only mentions. */
const openFiles = (pid: number) =>
  spawnSync('ls', ['-l', `/proc/${pid}/fd`], { encoding: 'utf8' }).stdout.split('\n');

async function addMover(): Promise<void> {
  const manual = readFileSync(
    new URL('../../../docs/operate/migration.md', import.meta.url),
    'utf8',
  );
  await source.run(/^ACL SETUSER mover .*/m.exec(manual)![0].replace('PASSWORD', 'secret'));
}

it('refuses a switch that it has printed before a loss, until that is mended', async () => {
  await source.run('SET a 1');
  const importer = follow(source.url);
  const [, step] = await importer.prints(/cluster-enabled no.*\nTo switch .*\n.* (failover to .*)/);
  await source.run('ARSET later 0 x', step!);
  await importer.prints(/switch was refused: .*\n +'later' is an array/);
  await waitFor('a write', () => source.run('DEL later', 'ACL SETUSER last on >secret'));
  await waitFor('the start of the switch', () => source.run(step!));
  await importer.prints(/Switched: the cluster has every write/);
  expect(await own.run('ACL USERS')).toEqual([['default', 'last']]);
  expect(await importer.end('SIGINT')).toBe(0);
});

it('prints a switch that works for the user of the manual, and with masteruser', async () => {
  await addMover();
  await source.run('SET a 1', 'CONFIG SET masteruser replicas masterauth other');
  await own.run('CONFIG SET cluster-enabled no');
  const importer = follow(urlOf('mover'), '--listen-password', 'word');
  await importer.prints(/config set masterauth word\n.* failover to .*\n/);
  expect(importer.text).not.toMatch(/administrator|cluster-enabled/);
  await runPrinted(importer.text);
  await importer.prints(/Switched: the cluster has every write/);
  expect(await importer.end('SIGINT')).toBe(0);
});

it('warns of eviction and of events that only the source has', async () => {
  await source.run('CONFIG SET notify-keyspace-events Ex maxmemory-policy volatile-lru');
  const first = follow(source.url);
  await first.prints(/failover to /);
  expect(first.text).toContain(
    "maxmemory-policy is 'volatile-lru' at the source and 'reloadable-tlru'",
  );
  expect(first.text).toContain(
    "notify-keyspace-events is 'xE' at the source and '' in the cluster",
  );
  expect(await first.end('SIGINT')).toBe(0);
  await source.run('CONFIG SET maxmemory-policy noeviction', [
    'CONFIG',
    'SET',
    'notify-keyspace-events',
    '',
  ]);
  const second = follow(source.url, '--no-psync');
  await second.prints(/client pause /);
  expect(second.text).not.toContain('Warning');
});

it('needs no more rights without PSYNC, and then notices a flush by itself', async () => {
  await addMover();
  await source.run('SET a 1');
  const importer = follow(urlOf('mover'), '--no-psync');
  await importer.prints(/client pause .*\n/);
  await source.run('FLUSHALL', library('late'));
  await expect.poll(() => own.ask([['DBSIZE'], ['FCALL', 'late', '0']])).toEqual(['0', '']);
  await runPrinted(importer.text);
  expect(await importer.end('SIGINT')).toBe(0);
});

it('copies the streams again at its end without PSYNC, and no other keys', async () => {
  await source.run('SET a 1', 'XADD jobs 1-1 n 1', 'XADD jobs 2-1 n 2', 'XGROUP CREATE jobs g 0');
  await source.run('XGROUP CREATECONSUMER jobs g c');
  const importer = follow(source.url, '--no-psync');
  await importer.prints(/client pause /);
  const dumps = async () =>
    Number(/cmdstat_dump:calls=(\d+)/.exec(String(await source.run('INFO commandstats')))![1]);
  const before = await dumps();
  await source.run('XREADGROUP GROUP g c STREAMS jobs >', 'XACK jobs g 1-1', library('late'));
  expect(await importer.end('SIGINT')).toBe(0);
  expect(await own.run('XPENDING jobs g', 'FCALL late 0')).toEqual([
    ['1', '2-1', '2-1', [['c', '1']]],
    '',
  ]);
  expect(await dumps()).toBe(before + 1);
});

it('names the rights that the user lacks, and what it cannot see without them', async () => {
  await addMover();
  await source.run('SET a 1', library('mine'), 'ACL SETUSER mover -failover -function -acl|list');
  await own.run('ACL SETUSER ann on >own', library('own'));
  const importer = follow(urlOf('mover'), '--accept-loss');
  await importer.prints(
    /Incomplete: .*\n +can't copy the functions from .*NOPERM.*\n +the users cannot be /,
  );
  await importer.prints(/run: ACL SETUSER mover \+failover\nTo switch with the accepted loss/);
  await source.run(
    'ACL SETUSER mover +function +acl|list',
    'ACL SETUSER ann on >other',
    library('next'),
  );
  await importer.prints(/the user ann has a different password in the cluster\n/);
  expect(await importer.end('SIGINT')).toBe(1);
  expect(importer.text).toMatch(/not a complete copy:\n +the user ann .*\n.*ann resetpass #\w+\n$/);
  // What the cluster had before is kept.
  await own.run('FCALL own 0', 'FCALL mine 0', 'FCALL next 0');
});

it('leaves the functions of the cluster alone if it copies only some keys', async () => {
  await own.run(library('own'));
  const importer = follow(source.url, '--db', '20:2');
  await importer.prints(/Complete: .*cluster-enabled no.*To finish without/s);
  await source.run(library('theirs'), 'SELECT 20', 'SET a 1', 'SELECT 21', 'SET b 1');
  expect(await importer.end('SIGINT')).toBe(0);
  expect(String(await own.run('FUNCTION LIST', 'INFO keyspace'))).toMatch(
    /^library_name,own(?!.*theirs).*db2:keys=1/s,
  );
});

it('copies all keys again if it cannot know what an earlier run has lost', async () => {
  await source.run('MSET a 1 b 2 c 3');
  const first = follow(source.url);
  await first.prints(/Complete: /);
  await first.end('SIGKILL');
  await own.run('CONFIG SET maxmemory-policy allkeys-tlru maxkeys 1');
  await expect.poll(() => own.run('DBSIZE')).toEqual(['1']);
  await own.run('CONFIG SET maxkeys 0');
  const second = follow(source.url);
  await second.prints(/Continuing .*Complete: /s);
  expect([await second.end('SIGINT'), await own.run('DBSIZE')]).toEqual([0, ['3']]);
  // The progress of 0.4.0 has no findings.
  await source.run('ARSET early 0 x');
  const file = path.join(cwd, readdirSync(cwd)[0]!);
  const { findings: _, ...saved } = JSON.parse(readFileSync(file, 'utf8'));
  const [, offset] = /master_repl_offset:(\d+)/.exec(String(await source.run('INFO replication')))!;
  writeFileSync(
    file,
    JSON.stringify({ ...saved, position: { ...saved.position, offset: Number(offset) } }),
  );
  await follow(source.url).prints(/Continuing .*Incomplete: .*'early'/s);
});

it('fails for a file whose keys the cluster evicts', async () => {
  await own.run('CONFIG SET maxmemory-policy allkeys-tlru maxkeys 2');
  const file = path.join(cwd, 'keys.csv');
  writeFileSync(file, 'key,value\na,1\nb,2\nc,3\n');
  const { code, out } = await call('import', 'file', file, ...connect);
  expect([code, out]).toEqual([1, expect.stringMatching(/has evicted \d keys/)]);
});

it('gives up if the source never sends all keys, and keeps no files open', async () => {
  /** The number of open copies at each PSYNC. */
  const open: number[] = [];
  // It ends each copy after its first line, as a source does that cannot write its keys.
  const relay = createServer((client) => {
    const server = createConnection(source.ports[0]!, '127.0.0.1');
    for (const each of [client, server]) each.on('error', () => client.destroy());
    client.on('close', () => server.destroy()).pipe(server);
    server.on('data', (bytes) => {
      const [line] = /\+FULLRESYNC .*\r\n/.exec(String(bytes)) ?? [];
      if (line === undefined) return void client.write(bytes);
      open.push(openFiles(importer.pid).filter((name) => name.includes('.copy-')).length);
      client.end(line);
      server.destroy();
    });
  });
  const [port] = await freePorts(1);
  await once(relay.listen(port!, '127.0.0.1'), 'listening');
  onTestFinished(() => void relay.close());
  const importer = follow(`redis://127.0.0.1:${port}`);
  expect(await importer.code).toBe(1);
  expect(importer.text).toMatch(/failed to send its snapshot 5 times: .*--no-psync/);
  expect(open).toEqual(Array(moveLimits.importFullCopiesMax).fill(0));
});

it('is incomplete after slots have moved, and then copies all keys again', async () => {
  const masters = await startMasters('Valkey 9.1', dir);
  onTestFinished(() => masters.stop());
  const [from, to] = masters.masters as [Side, Side];
  const [fromId, slot] = await from.run('CLUSTER MYID', 'CLUSTER KEYSLOT b');
  const [toId] = await to.run('CLUSTER MYID');
  await from.run('SET b 1');
  const first = follow(masters.url);
  await first.prints(/Complete: /);
  await to.run(`CLUSTER SETSLOT ${slot} IMPORTING ${fromId}`);
  await from.run(
    `CLUSTER SETSLOT ${slot} MIGRATING ${toId}`,
    `MIGRATE 127.0.0.1 ${to.ports[0]} b 0 10000`,
  );
  await to.run('ASKING', 'SET b 2');
  expect(await first.end('SIGINT')).toBe(1);
  expect(first.text).toMatch(/not a complete copy:\n +slots have moved between/);
  for (const master of [to, from]) await master.run(`CLUSTER SETSLOT ${slot} NODE ${toId}`);
  await follow(masters.url).prints(/Complete: /);
  expect(await own.run('GET b')).toEqual(['2']);
});

it('compares all that belongs to a value, the functions and all databases', async () => {
  const streams = ['group', 'consumer', 'progress', 'pending', 'owner', 'last', 'same'];
  for (const side of [source, own]) {
    for (const key of streams) {
      await side.run(
        `XADD ${key} 1-1 a 1`,
        `XADD ${key} 2-1 a 1`,
        `XGROUP CREATE ${key} g 0`,
        `XGROUP CREATECONSUMER ${key} g other`,
        `XREADGROUP GROUP g c COUNT 1 STREAMS ${key} >`,
      );
    }
    await side.run('HSET field f 1', 'HPEXPIREAT field 4000000000000 FIELDS 1 f', library('code'));
  }
  const compare = () => call('import', 'compare', source.url, ...connect);
  expect(await compare()).toMatchObject({ code: 0, error: 'All 8 keys are equal\n' });
  await source.run(
    'XGROUP CREATE group more 0',
    'XGROUP CREATECONSUMER consumer g more',
    'XGROUP SETID progress g 2-1',
    'XACK pending g 1-1',
    'XCLAIM owner g other 0 1-1 JUSTID',
    'XSETID last 9-9',
    'HPEXPIREAT field 4000000000001 FIELDS 1 f',
    library('code', 'return 1'),
    library('theirs'),
    'SELECT 31',
    'SET high 1',
  );
  await own.run(library('own'));
  const { code, error, out } = await compare();
  expect([code, error]).toEqual([
    1,
    expect.stringMatching(/6 keys and 3 function libraries and 1 databases/),
  ]);
  expect(out.trim().split('\n').sort()).toEqual([
    "'field' has fields that expire at different times",
    "'group' has different consumer groups",
    "'last' has a different last ID",
    "'owner' has different pending entries",
    "'pending' has different pending entries",
    "'progress' has different consumer groups",
    'database 31 exists only at the source, and has keys',
    'the library code has different code',
    'the library own exists only in the cluster',
    'the library theirs is missing from the cluster',
  ]);
});

it('compares the types that only modules of Redis have, with a node as the source', async () => {
  await own.run('BF.ADD filter a', 'JSON.SET document $ {"a":[1.5]}');
  const result = await call('import', 'compare', own.url, ...connect);
  expect(result).toMatchObject({ code: 0, error: 'All 2 keys are equal\n' });
});
