/** Shared users on real processes, as an operator types it. The tests follow each other. */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ask } from '../../../src/admin/client/ask.js';
import { freeBasePort } from '../../../src/testing/ports.js';
import { call } from '../../cmd/call.js';
import { program } from '../../harness/processes/clusters.js';

let home: string;
let dir: string;
let ports: readonly [number, number];

const run = (...words: string[]) => call(...words, '--dir', dir);
/** Only the built program can start nodes. */
const built = (...words: string[]) => promisify(execFile)(process.execPath, [program, ...words]);
const start = (...flags: string[]) => built('cluster', 'start', '--detach', '--dir', dir, ...flags);
const two = () => ['--shards', '2', '--nodes', '1', '--base-port', String(ports[0])];
const backup = (name: string) => path.join(home, `${name}.backup`);

async function at(port: number, ...command: string[]): Promise<string> {
  const address = { host: '127.0.0.1', port };
  return String(await ask({ address, password: '', commands: [command], timeoutMs: 30_000 }));
}

async function shard(...words: string[]): Promise<string> {
  const { code, out, error } = await run('shard', ...words);
  expect(code, error).toBe(0);
  return out;
}

beforeAll(async () => {
  home = mkdtempSync(path.join(tmpdir(), 'tgcache-sharing-'));
  dir = path.join(home, 'data');
  const port = await freeBasePort(1, [0, 100]);
  ports = [port, port + 100];
});
afterAll(async () => {
  await run('cluster', 'stop', '--wipe');
  rmSync(home, { recursive: true, force: true });
});

it('shows what sharing changes, and then changes it', async () => {
  expect((await run('cluster', 'start', '--shared')).error).toContain('--shared needs --shards');
  await start(...two());
  await at(ports[0], 'ACL', 'SETUSER', 'eve', 'on');
  await at(ports[1], 'ACL', 'SETUSER', 'app', 'on', '>old');
  const changes = 's1 would get the user app\ns1 would lose the user eve\n';
  expect(await shard('share', '--from', 's2', '--dry-run')).toBe(`${changes}Nothing was changed\n`);
  expect(await shard('share', '--from', 's2')).toBe(`${changes}All shards now share s2's users\n`);
  expect(await at(ports[0], 'ACL', 'USERS')).toBe('app,default');
  expect(await shard('status')).toContain('shard s2 orders changes to them');
  for (const name of ['s1', 's2']) {
    await call('backup', 'create', backup(name), '--dir', path.join(dir, name));
  }
});

it('blocks a user and appoints another shard while the ordering one is down', async () => {
  await call('cluster', 'stop', '--dir', path.join(dir, 's2'));
  expect(await at(ports[0], 'ACL', 'DELUSER', 'app')).toContain('CLUSTERDOWN nothing was changed');
  expect(await shard('block', 'app')).toContain('Shard s2 will apply the change later');
  expect(await at(ports[0], 'AUTH', 'app', 'old')).toContain('WRONGPASS');
  expect((await run('shard', 'status')).out).toContain('Blocked users: app');
  expect(await shard('appoint', 's1')).toContain('Shard s1 now orders changes to users');
  await shard('unblock', 'app');
  expect(await at(ports[0], 'ACL', 'DELUSER', 'app')).toContain('not confirmed by the shard s2');
});

it('says that the restore of all shards brings old users back', async () => {
  await run('cluster', 'stop');
  for (const name of ['s1', 's2']) {
    const node = ['--id', 'n1', '--data-dir', path.join(dir, name, 'n1'), '--yes'];
    expect((await call('restore', backup(name), ...node)).code).toBe(0);
  }
  await start('--shared');
  expect(await shard('repair', '--shards', 's1', 's2')).toContain('revoke it again');
  expect(await at(ports[0], 'AUTH', 'app', 'old')).toBe('OK');
});

it('repairs a shard at a new address whose backup lacks the login', async () => {
  expect(await at(ports[1], 'ACL', 'SETUSER', 'admin', 'on', '>new', '+@all', '~*', '&*')).toBe(
    'OK',
  );
  await call('cluster', 'stop', '--wipe', '--dir', path.join(dir, 's2'));
  const [elsewhere, port] = [path.join(home, 'elsewhere'), await freeBasePort(1)];
  const there = ['--dir', elsewhere, '--nodes', '1', '--base-port', String(port)];
  try {
    await built('cluster', 'start', '--detach', ...there);
    await call('cluster', 'stop', '--dir', elsewhere);
    await call(
      'restore',
      backup('s2'),
      '--id',
      'n1',
      '--data-dir',
      path.join(elsewhere, 'n1'),
      '--yes',
    );
    await built('cluster', 'start', '--detach', ...there);
    const admin = ['--connect', `127.0.0.1:${ports[0]}`, '--user', 'admin', '--password', 'new'];
    const repair = await call('shard', 'repair', '--via', `127.0.0.1:${port}`, ...admin);
    expect(repair.out, repair.error).toContain('All shards are serving their slots');
    expect(repair.out).not.toContain('revoke it again');
  } finally {
    await call('cluster', 'stop', '--wipe', '--dir', elsewhere);
  }
});
