/** The life of shards on real processes, as an operator types it. The tests follow each other. */

import { execFile } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { createCluster } from 'redis';
import { type LocalCluster, startLocal } from 'tgcache/testing';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ask } from '../../../src/admin/client/ask.js';
import type { ShardsReport } from '../../../src/admin/shards/shards.js';
import { slotsText } from '../../../src/admin/shards/slot-lists.js';
import { freeBasePort } from '../../../src/testing/ports.js';
import { call } from '../../cmd/call.js';
import { program } from '../../harness/processes/clusters.js';
import { slotOfKey } from '../../harness/scenario/shards.js';

const password = 'secret';
const keys = Array.from({ length: 600 }, (_, at) => `key:${at}`);
let home: string;
let dir: string;
let port: number;
let added: LocalCluster;

const run = (...words: string[]) => call(...words, '--dir', dir);
const runAt = (name: string, ...words: string[]) => call(...words, '--dir', path.join(dir, name));
/** Only the built program can start nodes. */
const built = (...words: string[]) => promisify(execFile)(process.execPath, [program, ...words]);

async function shard(...words: string[]): Promise<string> {
  const { code, out, error } = await run('shard', ...words);
  expect(code, error).toBe(0);
  return out;
}

const status = async (): Promise<ShardsReport> => JSON.parse(await shard('status', '--json'));
const ranges = async () => (await status()).shards.map(({ slots }) => slotsText(slots));
const secret = () => JSON.parse(readFileSync(path.join(dir, 's1', 'cluster.json'), 'utf8')).secret;
const atFirst = (...command: string[]) => at(port, ...command);
const at = (port: number, ...command: string[]) =>
  ask({ address: { host: '127.0.0.1', port }, password, commands: [command], timeoutMs: 30_000 });

async function onAllKeys(command: 'set' | 'get') {
  const rootNodes = [{ url: `redis://127.0.0.1:${port}` }];
  const client = await createCluster({ rootNodes, defaults: { password } }).connect();
  const one = (key: string) => (command === 'set' ? client.set(key, key) : client.get(key));
  return Promise.all(keys.map(one)).finally(() => client.destroy());
}

beforeAll(async () => {
  home = mkdtempSync(path.join(tmpdir(), 'tgcache-shards-'));
  dir = path.join(home, 'data');
  port = await freeBasePort(1, [0, 100]);
});
afterAll(async () => {
  await added?.stop();
  await run('cluster', 'stop', '--wipe');
  rmSync(home, { recursive: true, force: true });
});

const start = (...flags: string[]) => built('cluster', 'start', '--detach', '--dir', dir, ...flags);
const two = () => ['--shards', '2', '--nodes', '1', '--base-port', String(port)];

it('starts shards with equal parts of the slots', async () => {
  const { stdout } = await start(...two(), '--set', `requirepass=${password}`);
  expect(stdout).toMatch(/s2 +ok +8192 /);
  expect(await ranges()).toEqual(['0-8191', '8192-16383']);
  expect((await run('cluster', 'status')).out).toMatch(/s1: n1 +leader.*s2: n1 +leader/s);
  await onAllKeys('set');
});

it.each([
  ['cluster kill leader', 'this command works on one shard: choose one of s1, s2'],
  ['member list', 'this command works on one shard'],
  ['cluster start --shards 3', 'contains another cluster'],
  ['shard move 5 --to s9', "there is no shard called 's9': use one of s1, s2"],
])('refuses %s', async (line, text) => {
  expect(await run(...line.split(' '))).toMatchObject({
    code: 2,
    error: expect.stringContaining(text),
  });
});

it.each([
  ['secret', () => ({ requirepass: password }), 'cluster-secret'],
  ['password', () => ({ 'cluster-secret': secret() }), 'with the requirepass of the shards'],
])('refuses a cluster without the %s of the shards', async (_, settings, advice) => {
  const open = await startLocal({ settings: settings() });
  const { error } = await run('shard', 'add', open.url, '--allow-unnamed').finally(() =>
    open.stop(),
  );
  expect(error).toContain(advice);
  expect(await ranges()).toHaveLength(2);
});

it('adds a cluster, and balances', async () => {
  const settings = { requirepass: password, 'cluster-secret': secret() };
  added = await startLocal({ nodes: 3, settings });
  const admin = ['--user', 'admin', '--password', 'other'];
  for (const each of [port, port + 100]) {
    await at(each, 'ACL', 'SETUSER', 'admin', 'on', '>other', '+@all', '~*', '&*');
  }
  const refused = await run('shard', 'add', new URL(added.url).host, ...admin);
  expect(refused.error).toContain('the new cluster refuses the login');
  expect(await shard('add', `third=${added.url}`, '--allow-unnamed', ...admin)).toContain(
    'Added shard third',
  );
  await shard('add', `third=${added.url}`, '--allow-unnamed');
  expect(await shard('rebalance', '--dry-run')).toMatch(/^Would move .* from s1 to third/);
  expect((await ranges())[2]).toBe('-');
  await shard('rebalance');
  for (const { report } of (await status()).shards) expect(report!.keys).toBeCloseTo(200, -2);
  expect(await shard('rebalance')).toBe('The shards are balanced\n');
  expect(await shard('cancel')).toBe('No slots are being migrated\n');
});

it('reports users that differ', async () => {
  await atFirst('ACL', 'SETUSER', 'eve', 'on');
  const { code, error } = await run('shard', 'status');
  expect([code, error]).toEqual([1, 'tgcache-node: these users differ between shards: eve\n']);
  await atFirst('ACL', 'DELUSER', 'eve');
});

it('removes a shard although its leader dies', async () => {
  await shard('move', '0-16383', '--to', 'third');
  const leader = await added.leader();
  const removal = shard('remove', 'third');
  await expect.poll(async () => (await atFirst('DBSIZE'))[0], { interval: 5 }).toBeGreaterThan(0);
  await added.kill(leader);
  expect(await removal).toContain('Removed shard third');
  const there = ['--connect', added.urls.join(','), '--password', password];
  expect(await shard('disable', ...there)).toContain('no longer a shard');
  await added.stop();
  expect(await ranges()).toHaveLength(2);
  expect(await onAllKeys('get')).toEqual(keys);
});

it('says that backups and exports have one shard', async () => {
  await shard('move', '0-8191', '--to', 's1');
  await shard('move', '8192-16383', '--to', 's2');
  for (const words of [
    ['backup', 'create'],
    ['export', 'file'],
  ]) {
    const { code, error } = await runAt('s2', ...words, path.join(home, words[0]!));
    expect([code, error]).toEqual([0, expect.stringContaining('only covers shard s2')]);
  }
  expect((await call('backup', 'check', path.join(home, 'backup'))).out).toMatch(/shard +only s2/);
  const both = ['--connect', `127.0.0.1:${port},127.0.0.1:${port + 100}`, '--password', password];
  expect((await call('cluster', 'status', ...both)).error).toContain('belong to s1 and s2');
  const served = await runAt('s2', 'export', 'serve', String(port));
  expect(served.error).toContain('a server cannot replicate a shard');
});

it('repairs a shard whose slots have moved since its backup', async () => {
  await shard('move', '8000-8191', '--to', 's2');
  await shard('move', '16000-16383', '--to', 's1');
  await run('cluster', 'stop');
  const node = ['--id', 'n1', '--data-dir', path.join(dir, 's2', 'n1'), '--yes'];
  const restored = await call('restore', path.join(home, 'backup'), ...node);
  expect(restored.error).toContain("until you run 'tgcache-node shard repair'");
  expect((await start()).stdout).toMatch(/s2 +restored/);
  expect((await run('shard', 'status')).error).toContain(
    'no reachable shard serves the slots 8000-15999',
  );
  expect((await shard('repair')).split('\n').slice(0, 2)).toEqual([
    's2 got slots without their keys: 8000-8191',
    's2 dropped slots that other shards own: 16000-16383',
  ]);
  expect(await ranges()).toEqual(['0-7999,16000-16383', '8000-15999']);
  const isKept = (key: string) => slotOfKey(key) < 8000 || slotOfKey(key) > 8191;
  expect(await onAllKeys('get')).toEqual(keys.map((key) => (isKept(key) ? key : null)));
});

it('takes a shard back that has lost its disks', async () => {
  await runAt('s1', 'cluster', 'kill', 'n1');
  rmSync(path.join(dir, 's1', 'n1'), { recursive: true });
  await built('cluster', 'restart', 'n1', '--dir', path.join(dir, 's1'));
  expect((await run('shard', 'status')).error).toContain('shard-name is s1');
  expect((await run('shard', 'repair', '--lost', 's2')).error).toContain('so it is not lost');
  expect(await shard('repair', '--dry-run')).toContain(
    's1 would get slots without their keys: 0-7999',
  );
  expect(String(await atFirst('GET', 'b'))).toMatch(/CLUSTERDOWN .* shard-name is s1/);
  expect(await shard('repair', '--token', String(999n << 49n))).toContain(
    's1 got slots without their keys: 0-7999',
  );
  expect(String(await atFirst('TGCACHE', 'GET', 'b'))).toContain('@1001');
  expect(await atFirst('ACL', 'USERS')).toEqual([['admin', 'default']]);
  expect(await shard('status')).not.toContain('shard-name');
});

it('moves slots into a full shard only with --evict', async () => {
  await atFirst('SET', 'b', 'x'.repeat(700_001), 'RELOADABLE');
  await at(port + 100, 'SET', 'a', 'x'.repeat(700_001), 'RELOADABLE');
  await at(port + 100, 'CONFIG', 'SET', 'maxmemory', '1mb');
  const move = ['shard', 'move', String(slotOfKey('b')), '--to'];
  expect(await run(...move, 's2')).toMatchObject({
    code: 1,
    error: expect.stringContaining('--evict'),
  });
  expect(await run(...move, 's2', '--evict')).toMatchObject({
    code: 0,
    error: expect.stringMatching(/^To make space, shard s2 will evict about [23]\d\d\.\d KiB/),
  });
  expect((await run(...move, 's1')).code).toBe(0);
});

it('gives up a shard only if it is lost', async () => {
  expect((await run('shard', 'repair', '--lost', 's2')).error).toContain('so it is not lost');
  await runAt('s2', 'cluster', 'stop', '--wipe');
  expect((await run('shard', 'repair')).error).toContain('give up its keys with --lost s2');
  expect(await shard('repair', '--lost', 's2')).toContain('without their keys: 8000-15999');
  expect(await ranges()).toEqual(['0-16383']);
  await run('cluster', 'stop', '--wipe');
});

it('starts shards with TLS, resumes them without it, and deletes all their files', async () => {
  await start(...two(), '--tls', '--shared');
  expect(await status()).toMatchObject({ sharesUsers: true, orderingShard: 's1' });
  expect(await ranges()).toEqual(['0-8191', '8192-16383']);
  await shard('repair');
  await run('cluster', 'stop');
  expect((await start('--no-tls')).stdout).toMatch(/s2 +ok/);
  await shard('remove', 's2');
  await runAt('s2', 'cluster', 'stop', '--wipe');
  await runAt('s1', 'shard', 'disable');
  await run('cluster', 'stop');
  expect((await start()).stdout).toMatch(/n1 +leader/);
  await run('cluster', 'stop', '--wipe');
  expect(readdirSync(home).sort()).toEqual(['backup', 'export']);
});
