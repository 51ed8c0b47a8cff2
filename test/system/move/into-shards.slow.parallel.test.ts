/** Imports into three shards, whose slots are not those of the two masters of the source. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { type LocalCluster, startLocal } from 'tgcache/testing';
import { afterAll, afterEach, beforeAll, beforeEach, expect, it, onTestFinished } from 'vitest';
import { call } from '../../cmd/call.js';
import { RunningCommand } from './running-command.js';
import { Side, startMasters, startServer } from './servers.js';

let dir: string;
let cluster: LocalCluster;
let own: Side;
let server: Side;

beforeAll(async () => {
  dir = mkdtempSync(path.join(tmpdir(), 'tgcache-into-shards-'));
  [cluster, server] = await Promise.all([startLocal({ shards: 3 }), startServer('Redis 8.8', dir)]);
  own = await Side.at(cluster.urls.map((url) => Number(new URL(url).port)));
  await server.run(...content, 'SELECT 3', 'SET a 3', 'SET b 3', 'SELECT 0');
});
afterAll(async () => {
  await Promise.all([own?.stop(), server?.stop(), cluster?.stop()]);
  rmSync(dir, { recursive: true, force: true });
});
beforeEach(() => own.empty());
afterEach(() => RunningCommand.killAll());

const content = [
  ...Array.from({ length: 200 }, (_, at) => `SET k${at} ${at} EX 3600`),
  ['RPUSH', 'large', ...Array.from({ length: 20_000 }, (_, at) => String(Math.sin(at)))],
  'XADD events 1-1 a b',
  'XGROUP CREATE events workers 0',
  ['FUNCTION', 'LOAD', "#!lua name=f\nredis.register_function('f', function() return 1 end)"],
];

const run = (...words: string[]) => call(...words, '--connect', cluster.urls[1]!);
const atEach = async (command: string) =>
  (await Promise.all(own.masters.map((shard) => shard.run(command)))).flat();

async function follow({ url }: Side, ...more: string[]) {
  const importer = new RunningCommand(dir, [
    'import',
    'follow',
    url,
    '--connect',
    cluster.url,
    ...more,
  ]);
  await importer.prints(/Complete: .*Redis Cluster clients.*client pause/s);
  return importer;
}

async function expectEqual({ url }: Side, keys: number): Promise<void> {
  const equal = { code: 0, out: '', error: `All ${keys} keys are equal\n` };
  expect(await run('import', 'compare', url)).toEqual(equal);
}

it('follows a whole cluster, continues, and ends when a client writes to any shard', async () => {
  const source = await startMasters('Valkey 9.1', dir);
  onTestFinished(() => source.stop());
  await source.run(...content, 'ACL SETUSER ann on >secret ~* +@read');
  const first = await follow(source);
  await source.run('RPUSH large x', 'DEL k1', 'INCR k2');
  await expect.poll(() => own.run('LLEN large')).toEqual(['20001']);
  expect(String(await atEach('INFO commandstats'))).toContain('cmdstat_eval:');
  expect(String(await atEach('INFO errorstats'))).not.toContain('CROSSSLOT');
  expect(await first.end('SIGINT'), first.text).toBe(0);
  expect((await atEach('ACL USERS')).map(String)).toEqual(Array(3).fill('ann,default'));
  await source.run('SET later 1');
  const second = await follow(source);
  expect(second.text).toContain('Continuing the import');
  await expect.poll(() => own.run('EXISTS later')).toEqual(['1']);
  await expectEqual(source, 202);
  await own.run('SET a 1');
  await second.prints(/clients are writing to the cluster \(set of 'a'\)/);
});

it('makes all shards a copy of one server, and ends when slots move', async () => {
  await own.run('SET a old');
  const state = ['--state', path.join(dir, 'progress')];
  expect((await run('import', 'follow', server.url, ...state)).error).toContain('already has keys');
  const importer = await follow(server, '--replace');
  await expectEqual(server, 204);
  await run('shard', 'move', '0-99', '--to', 's3');
  await importer.prints(/the shards have changed in the meantime/);
  expect(await importer.code).toBe(1);
});

it('sends the keys of files to their shards, and counts the evictions of each', async () => {
  const [setting] = await server.run('CONFIG GET dir', 'SAVE');
  const dump = path.join(String(setting![1]), 'dump.rdb');
  expect(await run('import', 'file', dump)).toMatchObject({ code: 0 });
  await expectEqual(server, 204);
  const table = path.join(dir, 'keys.csv');
  writeFileSync(table, 'key,value\na,1\nb,2\nZoë,3\n');
  expect((await run('import', 'file', table)).error).toBe('3 keys were imported\n');
  await cluster.flush();
  expect(await atEach('DBSIZE')).toEqual(['0', '0', '0']);
  expect(await cluster.leader('s3')).toBe('n3');
  await own.masters[2]!.run('CONFIG SET maxmemory-policy allkeys-tlru maxkeys 10');
  const { code, error, out } = await run('import', 'file', dump, '--replace', '--yes');
  expect([code, error + out]).toEqual([
    1,
    expect.stringMatching(/s3: maxkeys is 10.*has evicted/s),
  ]);
});
