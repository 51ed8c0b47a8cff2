/**
 * Backups under load, a restore, and the recovery of one survivor, with real processes. The tests
 * use one cluster after the other: what one leaves is where the next one begins.
 */

import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { groupId } from '../../../src/admin/restore/restore.js';
import { applyLog } from '../../../src/admin/restore/survivor.js';
import { connect, nearCache, replica } from '../../../src/client/index.js';
import { noHost } from '../../../src/statemachine/api/scripts.js';
import { StateMachine } from '../../../src/statemachine/state-machine.js';
import { DataDirectory } from '../../../src/storage/data-directory.js';
import { program, TestCluster, waitFor } from '../../harness/processes/clusters.js';

let cluster: TestCluster;
let dir: string;
beforeAll(async () => {
  dir = mkdtempSync(path.join(tmpdir(), 'tgcache-backups-'));
  cluster = await TestCluster.start({ set: [`backup-dir=${fileOf('regular')}`] });
});
afterAll(async () => {
  await cluster.destroy();
  rmSync(dir, { recursive: true, force: true });
});

interface Ended {
  readonly code: number;
  readonly out: string;
  readonly error: string;
}

function run(...words: string[]): Promise<Ended> {
  return new Promise((resolve) => {
    execFile(process.execPath, [program, ...words], { cwd: dir }, (failure, out, error) =>
      resolve({ code: failure === null ? 0 : Number(failure.code), out, error }),
    );
  });
}

const done = expect.objectContaining({ code: 0 });
const connected = () => [
  '--connect',
  cluster.addresses.map(({ host, port }) => `${host}:${port}`).join(','),
];
const dataDir = (id: string) => cluster.node(id).dataDir;
const fileOf = (name: string) => path.join(dir, name);

/** Returns the value of a line that `backup check` prints. */
function shown(checked: Ended, name: string): string {
  return new RegExp(`^${name} +(.*)$`, 'm').exec(checked.out)?.[1] ?? checked.error;
}

/** The digest that a node had at an index, from the log that it has on disk. */
async function digestAt(id: string, index: number): Promise<string> {
  const options = { nodeId: id, durability: 'os' } as const;
  const directory = await DataDirectory.open(dataDir(id), options);
  try {
    const log = directory.logStore(groupId);
    await log.load(0);
    const machine = new StateMachine();
    await applyLog(machine, log, index, noHost);
    const hash = createHash('sha1');
    const view = machine.openSnapshot();
    for (let chunk = view.next(); chunk !== null; chunk = view.next()) hash.update(chunk);
    view.close();
    return hash.digest('hex');
  } finally {
    await directory.close();
  }
}

it('a backup under load is the state at one index; all know its age', async () => {
  const leader = await cluster.leader();
  let isDone = false;
  onTestFinished(() => {
    isDone = true;
  });
  let written = 0;
  const writers = Array.from({ length: 4 }, async (_, nth) => {
    for (let at = 0; !isDone; at++) {
      // A write whose outcome is unknown does not count.
      await cluster.command(leader, 'SET', `k${nth}:${at}`, 'v').then(
        () => written++,
        () => {},
      );
    }
  });
  await waitFor('some writes', () => written > 50 || null);
  const before = written;
  const ended = await run('backup', 'create', 'b1', ...connected());
  isDone = true;
  await Promise.all(writers);
  expect(ended).toEqual(done);
  const checked = await run('backup', 'check', 'b1');
  expect(Number(/db0: (\d+)/.exec(shown(checked, 'keys'))?.[1])).toBeGreaterThanOrEqual(before);

  for (const id of cluster.ids) {
    const info = await waitFor('the age of the backup', async () => {
      const found = await cluster.info(id, 'persistence');
      return Number(found.get('backup_age_seconds')) >= 0 ? found : null;
    });
    expect(Number(info.get('backup_last_time'))).toBeGreaterThan(Date.now() / 1000 - 600);
  }
  const [follower] = await cluster.followers();
  await cluster.terminate(follower!);
  const digest = await digestAt(follower!, Number(shown(checked, 'log index')));
  expect(shown(checked, 'digest')).toBe(digest);
  cluster.restart(follower!);
  await cluster.ready();
});

it('each node writes its own backups regularly', async () => {
  const names = await waitFor('a backup of each node', () => {
    const found = readdirSync(fileOf('regular')).filter((name) => name.endsWith('.backup'));
    return found.length === cluster.ids.length ? found.sort() : null;
  });
  expect(names.map((name) => name.split('-')[1])).toEqual(cluster.ids);
  expect(await run('backup', 'check', path.join('regular', names[0]!))).toEqual(done);
});

it('a backup goes through a pipe; damaged ones are refused, with why', async () => {
  const piped = spawn(
    'sh',
    ['-c', '"$0" "$@" > b2', process.execPath, program, 'backup', 'create', '-', ...connected()],
    { cwd: dir },
  );
  expect(await new Promise((resolve) => piped.once('exit', resolve))).toBe(0);
  const bytes = readFileSync(fileOf('b2'));
  // This and the command before are the released spellings.
  expect(await run('backup', 'check', 'b2')).toEqual(done);
  writeFileSync(fileOf('cut'), bytes.subarray(0, bytes.length - 1000));
  bytes[5000]! ^= 1;
  writeFileSync(fileOf('flipped'), bytes);
  const into = ['--data-dir', fileOf('new'), '--id', 'n1'];
  for (const [name, reason] of [
    ['cut', 'cut is cut off after'],
    ['flipped', 'flipped is damaged after byte'],
    ['none', 'no such file'],
  ] as const) {
    const ended = await run('restore', name, ...into);
    expect([ended.code, ended.error]).toEqual([1, expect.stringContaining(reason)]);
    expect(ended.error.trimEnd()).not.toContain('\n');
  }
  expect(existsSync(fileOf('new'))).toBe(false);
});

it('one survivor of three becomes a cluster with everything that it acknowledged', async () => {
  const [survivor, ...lost] = (await cluster.followers()).concat(await cluster.leader());
  const keys = Array.from({ length: 100 }, (_, nth) => `kept:${nth}`);
  await Promise.all(keys.map((key) => cluster.command(survivor!, 'SET', key, 'v')));
  const digest = await cluster.equalDigest();
  const size = await cluster.command(survivor!, 'DBSIZE');
  const recover = ['recover', '--data-dir', dataDir(survivor!)];
  expect((await run(...recover)).error).toContain('another process is using');
  await cluster.terminate(survivor!);
  const refused = await run(...recover, '--yes');
  expect(refused).toMatchObject({ code: 1, error: expect.stringContaining(`${lost[0]} at `) });
  for (const id of lost) await cluster.drop(id);
  const asked = await run(...recover);
  expect(asked.error).toContain(`Writes that other members (${[...lost].sort().join(', ')}) `);
  expect(asked.error).toContain('Nothing was changed: add --yes');
  expect(await run(...recover, '--yes')).toEqual(done);
  cluster.restart(survivor!);
  await cluster.ready();
  expect(await cluster.command(survivor!, 'DBSIZE')).toBe(size);
  expect(await cluster.equalDigest()).not.toBe(digest);

  // A former member returns with its data: it is refused, and changes nothing.
  const [former] = lost;
  cluster.adopt(former!);
  cluster.restart(former!);
  await waitFor(
    'the refusal',
    () => /this is cluster \w+, not \w+/.test(cluster.log(former!)) || null,
  );
  expect((await cluster.raft(survivor!)).get('voters')).toBe(survivor);
  await cluster.kill(former!);
  cluster.wipe(former!);
  cluster.restart(former!);
  await waitFor(
    'the new member',
    async () => (await cluster.raft(survivor!)).get('voters')!.includes(former!) || null,
  );
  await cluster.equalDigest();
});

it('a near cache and a replica that live through a restore show the restored values', async () => {
  const [first, second, ...others] = cluster.ids;
  const client = await connect({
    servers: cluster.addresses.map(({ port }) => `redis://127.0.0.1:${port}`),
  });
  const near = nearCache<number>(client, { prefix: 'n:' });
  const copy = replica<number>(client, { prefix: 'n:' });
  await near.set('a', 1);
  expect(await run('backup', 'create', 'b3', ...connected())).toEqual(done);
  await near.set('a', 2);
  await near.set('b', 2);
  await copy.caughtUp();
  expect([await near.get('a'), await near.get('b'), copy.get('a'), copy.get('b')]).toEqual([
    2, 2, 2, 2,
  ]);

  await cluster.killAll();
  for (const id of others) await cluster.drop(id);
  const restore = ['restore', 'b3', '--data-dir', dataDir(first!), '--id', first!];
  const asked = await run(...restore);
  expect(asked).toMatchObject({
    code: 1,
    error: expect.stringContaining('Restoring will delete it'),
  });
  expect(await killedWhileRestoring(...restore, '--yes')).toBe(true);
  const start = ['start', '--id', first!, '--data-dir', dataDir(first!)];
  const started = await run(...start);
  expect(started.error).toMatch(
    /a restore of .* was interrupted: run 'tgcache-node restore' again/,
  );
  expect(started.code).toBe(1);
  expect(await run(...restore)).toEqual(done);
  cluster.wipe(second!);
  cluster.restart(first!);
  cluster.tell(second!, ['--join', cluster.node(first!).peerAddress]);
  cluster.restart(second!);
  await cluster.ready();

  await waitFor('the restored values', async () => {
    const values = [await near.get('a'), await near.get('b'), copy.get('a'), copy.get('b')];
    return JSON.stringify(values) === '[1,null,1,null]' || null;
  });
  await near.set('a', 3);
  await waitFor('a new value', () => copy.get('a') === 3 || null);
  await cluster.equalDigest();
  await Promise.all([near.close(), copy.close()]);
  client.destroy();
});

/** Kills the command once the directory is marked. Returns whether the mark is still there. */
async function killedWhileRestoring(...words: string[]): Promise<boolean> {
  const mark = path.join(dataDir(cluster.ids[0]!), 'unfinished');
  for (let tries = 0; tries < 20; tries++) {
    const child: ChildProcess = spawn(process.execPath, [program, ...words], { cwd: dir });
    const ended = new Promise((resolve) => child.once('exit', resolve));
    while (child.exitCode === null && !existsSync(mark)) await nextIteration();
    child.kill('SIGKILL');
    await ended;
    if (existsSync(mark)) return true;
  }
  return false;
}
