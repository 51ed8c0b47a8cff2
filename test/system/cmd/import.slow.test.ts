/** `tgcache-node import` and `export`: what they set and write, refuse and print. */

import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { open, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import { call } from '../../cmd/call.js';
import type { RespPipe } from '../../harness/conformance/resp-pipe.js';
import { freePorts, waitFor } from '../../harness/processes/clusters.js';
import { withoutLeader } from '../../harness/processes/no-leader.js';
import { type RealNode, startRealNode } from '../../harness/scenario/real-node.js';
import { ask } from '../../harness/scenario/users.js';
import { database, expiry, moduleValue, rdb, string, text } from '../../move/rdb/made-files.js';

let node: RealNode;
let admin: RespPipe;
let dir: string;
let connect: readonly string[];
beforeAll(async () => {
  dir = mkdtempSync(path.join(tmpdir(), 'tgcache-import-'));
  // The keys stay when a test lowers maxmemory.
  node = await startRealNode({ 'maxmemory-policy': 'noeviction' });
  admin = await node.pipe();
  connect = ['--connect', `127.0.0.1:${node.port}`];
});
afterAll(async () => {
  await node.stop();
  rmSync(dir, { recursive: true, force: true });
});
beforeEach(async () => {
  await ask(admin, 'FLUSHALL', 'CONFIG SET default-ttl 0 maxmemory 0 maxkeys 0');
});

const run = async (...lines: string[]) => (await ask(admin, ...lines)).join(' ');

function fileWith(content: string | Buffer): string {
  const file = path.join(dir, 'file');
  writeFileSync(file, content);
  return file;
}

const checkFile = (content: string | Buffer, ...options: string[]) =>
  call('import', 'check', fileWith(content), ...options);
const importFile = (content: string | Buffer, ...options: string[]) =>
  call('import', 'file', fileWith(content), ...connect, ...options);

const dump = rdb(
  [250, ...text('redis-ver'), ...text('7.2.4')],
  string('user:1', 'Ann'),
  [...expiry(Date.now() + 3_600_000), ...string('user:2', 'Bob')],
  [...expiry(1), ...string('user:0', 'old')],
  moduleValue('doc'),
  database(2),
  string('user:1', 'Eve'),
);
const docLine = "'doc' is a value from the module testtype1, which is not supported\n";

it('sets the keys of an RDB file, and lists what it cannot take', async () => {
  const { code, error, out } = await importFile(dump);
  expect([code, out]).toEqual([1, docLine]);
  expect(error).toMatch(
    /^1 keys will be left out, .*\ntgcache-node: 3 keys were imported, 1 had expired, 1 were/,
  );
  expect(await run('MGET user:1 user:2 doc', 'SELECT 2', 'GET user:1', 'SELECT 0')).toBe(
    '[Ann Bob ] +OK Eve +OK',
  );
  expect(await run('TTL user:2')).toMatch(/^:3[56]\d\d$/);
});

it('imports JSON and CSV with the same command', async () => {
  expect(await importFile('key,value\na,1\nb,2\n')).toMatchObject({ code: 0 });
  const json = '{"key":"c","type":"list","value":["x","y"]}\n{"key":"d"}\n';
  const { code, error, out } = await importFile(json, '--db', '0:0');
  expect([code, out]).toEqual([1, 'line 2: its value is missing\n']);
  expect(error).toBe('tgcache-node: 1 keys were imported, 1 were refused (listed above)\n');
  expect(await run('MGET a b', 'LRANGE c 0 -1')).toBe('[1 2] [x y]');
});

it('imports from a pipe that has a name', async () => {
  const pipe = path.join(dir, 'pipe');
  execFileSync('mkfifo', [pipe]);
  const [{ code, error }] = await Promise.all([
    call('import', 'file', pipe, ...connect),
    writeFile(pipe, 'key,value\na,1\nb,2\n'),
  ]);
  expect([code, error]).toEqual([0, '2 keys were imported\n']);
});

it('refuses an append-only file, whose last writes would be lost', async () => {
  const { code, error } = await importFile(Buffer.concat([dump, Buffer.from('*1\r\n$8\r\nFLUSH')]));
  expect([code, error]).toEqual([1, expect.stringMatching(/append-only .*; nothing was imported/)]);
  const base = rdb([250, ...text('aof-base'), 0xc0, 1], string('user:1', 'Ann'));
  expect((await importFile(base)).error).toMatch(/^The file is missing any writes .*\n1 keys were/);
  // 'redis-cli --rdb -' may leave the mark with which Redis ends the transfer.
  const marked = Buffer.concat([dump, Buffer.from('0123456789abcdef'.repeat(3))]);
  expect((await importFile(marked)).error).toMatch(/2 keys were imported, 1 already existed/);
});

it('says what to do with a file that cannot be read', async () => {
  const zipped = await importFile(gzipSync(dump));
  expect(zipped.error).toMatch(/gzip: unpack it first; no keys were imported\n$/);
  const broken = await importFile(Buffer.from('\ufeffkey,value\na,1\n\ud83d', 'utf16le'));
  expect(broken.error).toMatch(/; 1 keys were .* fix the file and run the same command again/);
});

it('check shows what is in the file, and imports nothing', async () => {
  const { code, out } = await checkFile(dump);
  expect(code).toBe(1);
  expect(out).not.toMatch(/complete/);
  expect(out.startsWith(docLine)).toBe(true);
  expect(out).toMatch(/saved by +Redis 7\.2\.4\n/);
  expect(out).toMatch(/keys +2 in database 0, 1 in database 2\n/);
  expect(out).toMatch(/types +3 string\n.*1, plus 1 that have already expired\n/);
  expect(await run('DBSIZE')).toBe(':0');
  expect(await checkFile('key,value\n')).toMatchObject({ code: 2 });
  const library = rdb([245, ...text('#!lua name=mine')]);
  const some = await checkFile(library, '--db', '0');
  expect([some.code, some.out]).toEqual([0, expect.stringMatching(/^The file is complete/)]);
  expect(some.out).toMatch(/functions +1 libraries \(skipped with --match or --db\)\n/);
});

it('keeps existing keys without --replace', async () => {
  await run('SET user:1 known');
  const first = await importFile(dump);
  expect(first.code).toBe(1);
  expect(first.error).toMatch(
    /2 keys were imported, 1 already existed and were kept \(use --replace/,
  );
  expect(await run('GET user:1')).toBe('known');
  expect((await importFile(dump, '--replace')).error).not.toMatch(/existed/);
  expect(await run('GET user:1')).toBe('Ann');
});

it('--match and --db choose keys, and the database that they go to', async () => {
  await importFile(dump, '--db', '2:5', '--db', '0:1', '--match', 'user:1');
  const found = await run('KEYS *', 'SELECT 5', 'GET user:1', 'SELECT 1', 'KEYS *', 'SELECT 0');
  expect(found).toBe('[] +OK Eve +OK [user:1] +OK');
  expect(await importFile(dump, '--db', 'x')).toMatchObject({ code: 2 });
  const { error } = await importFile(dump, '--db', '2:99');
  expect(error).toMatch(/0 keys were imported, 1 were refused/);
  const table = await importFile('key,value\na,1\n', '--db', '0:99');
  expect(table).toMatchObject({ code: 1, error: expect.stringMatching(/database 99: .*range/) });
  expect(await run('DBSIZE')).toBe(':0');
});

it('refuses a damaged file before it imports anything', async () => {
  const { code, error } = await importFile(dump.subarray(0, dump.length - 20));
  expect(code).toBe(1);
  expect(error).toMatch(/the file is truncated \(at byte \d+(, .+)?\); nothing was imported\n$/);
  expect(await run('DBSIZE')).toBe(':0');
});

it('says at once that no node can be reached, or that the login is wrong', async () => {
  const [port] = await freePorts(1);
  const file = fileWith(dump);
  const nowhere = await call('import', 'file', file, '--connect', `127.0.0.1:${port}`);
  const [code, text] = [
    1,
    `couldn't connect to any node: connect ECONNREFUSED 127.0.0.1:${port}\n`,
  ];
  expect(nowhere).toMatchObject({ code, error: expect.stringContaining(text) });
  const { error } = await call(
    'import',
    'file',
    file,
    ...connect,
    '--user',
    'bob',
    '--password',
    'x',
  );
  expect(error).toMatch(/username-password pair.*\. Set the password with /);
});

it('asks before settings of the cluster change or evict the keys', async () => {
  await run('CONFIG SET default-ttl 60');
  const { code, error } = await importFile(dump);
  expect([code, error]).toEqual([1, expect.stringMatching(/default-ttl is 60: keys without/)]);
  expect(await run('DBSIZE')).toBe(':0');
  expect((await importFile(dump, '--yes')).error).toMatch(/3 keys were imported/);
  await run('CONFIG SET default-ttl 0 maxmemory 100');
  expect((await importFile(dump)).error).toMatch(/only 0 B of maxmemory is free, so keys would be/);
  await run('CONFIG SET maxmemory 0 maxkeys 5');
  expect((await importFile(dump)).error).toMatch(
    /cluster has 3 keys and the file has 3, so keys would/,
  );
});

it('continues where a lost connection or an unknown outcome interrupted it', async () => {
  const count = 3000;
  const file = `key,value\n${Array.from({ length: count }, (_, at) => `k${at},${at}\n`).join('')}`;
  const importing = importFile(file);
  let kills = 0;
  while (kills < 3) {
    const [size] = await ask(admin, 'DBSIZE');
    if (Number(size!.slice(1)) > kills * 900) {
      await ask(admin, 'CLIENT KILL TYPE normal SKIPME yes');
      kills++;
    }
  }
  const { code, error } = await importing;
  expect([code, error]).toEqual([0, expect.stringMatching(/^3000 keys were imported\n$/m)]);
});

it('looks for the leader again when its node knows none', async () => {
  const connections = async () =>
    Number(/total_connections_received:(\d+)/.exec(await run('INFO stats'))![1]);
  const pipe = path.join(dir, 'pipe-of-writes');
  execFileSync('mkfifo', [pipe]);
  const importing = call('import', 'file', pipe, ...connect);
  const file = await open(pipe, 'w');
  await file.write('key,value\na,1\n');
  await waitFor('the first key', async () => (await run('DBSIZE')) === ':1' || null);
  const before = await connections();
  const elect = withoutLeader(node);
  await file.write('b,2\n');
  await waitFor('a new connection', async () => (await connections()) > before || null);
  elect();
  await file.close();
  expect(await importing).toMatchObject({ code: 0, error: '2 keys were imported\n' });
});

it.each(['redis7.4', 'valkey9'])('export --for %s writes what import reads', async (version) => {
  await run(
    'SET a 1 PXAT 2000000000123',
    'HSET h f v g w',
    'HPEXPIREAT h 2000000000456 FIELDS 1 f',
  );
  await run('SELECT 9', 'RPUSH l x y', 'SELECT 0');
  const file = path.join(dir, `${version}.rdb`);
  const { code, error } = await call('export', 'file', file, ...connect, '--for', version);
  expect([code, error]).toEqual([0, expect.stringMatching(/^Exported 3 keys for .* \(log index/)]);
  await run('FLUSHALL');
  expect(await call('import', 'file', file, ...connect)).toMatchObject({ code: 0 });
  expect(await run('GET a', 'PEXPIRETIME a', 'HPEXPIRETIME h FIELDS 2 f g')).toBe(
    '1 :2000000000123 [:2000000000456 :-1]',
  );
  expect(await run('SELECT 9', 'LRANGE l 0 -1', 'SELECT 0')).toBe('+OK [x y] +OK');
});

it('export lists keys that the version cannot read, and overwrites only RDB files', async () => {
  await run('SET a 1', 'HSET h f v', 'HEXPIRE h 100 FIELDS 1 f');
  const file = fileWith(dump);
  const { code, error } = await call('export', 'file', file, ...connect);
  expect(code).toBe(1);
  expect(error).toMatch(
    /^'h' has expiring fields, which that server version doesn't support\nExported 1 keys/,
  );
  expect((await call('import', 'check', file)).out).toMatch(/keys +1 in database 0\n/);
  const other = await call('export', 'file', fileWith('notes'), ...connect);
  expect(other).toMatchObject({ code: 2, error: expect.stringContaining('is not an RDB file') });
});

it('export lists the search indexes that it leaves out, and writes their keys', async () => {
  await run('HSET h f v', 'FT.CREATE shop:items SCHEMA f TAG');
  const { code, error } = await call('export', 'file', fileWith(dump), ...connect);
  expect(code).toBe(1);
  expect(error).toMatch(
    /^the search index 'shop:items' was left out: .*FT.CREATE\nExported 1 keys/,
  );
  expect(error).toContain('indexes were left out; see the list above');
});
